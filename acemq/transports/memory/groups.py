"""A queue that keeps the order of each ordering key among competing consumers, as a FIFO queue of SQS does."""

from collections.abc import Iterator
from heapq import heappop, heappush

from acemq.core.topology import Queue
from acemq.core.transport import Capabilities
from acemq.transports.memory.profiles import Profile
from acemq.transports.memory.queues import READY, MemoryQueue, QueuedMessage
lazy from acemq.transports.memory.subscription import ClientLink, DeliveryHolder


class GroupedQueue(MemoryQueue):
    """Withholds the messages of a key while one of them is unacknowledged or delayed. Those without one are a group.

    One fetch can get several messages of a group.
    """

    def __init__(self, declaration: Queue, profile: Profile, general: Capabilities, owner: ClientLink | None) -> None:
        super().__init__(declaration, profile, general, owner)
        self._groups: dict[str | None, list[tuple[int, QueuedMessage]]] = {}
        """A heap of ready messages for each key, by position. Removed messages stay until they are first."""
        self._requeued: list[QueuedMessage] = []

    @property
    def has_available(self) -> bool:
        return self._next_for(None) is not None

    def add(self, message: QueuedMessage) -> None:
        self.put_back(message)

    def put_back(self, message: QueuedMessage) -> None:
        message.state = READY
        self.ready += 1
        heappush(self._groups.setdefault(message.ordering_key, []), (message.position, message))

    def take(self, holder: DeliveryHolder) -> QueuedMessage | None:
        message = self._next_for(holder)
        if message is not None:
            heappop(self._groups[message.ordering_key])
            self.ready -= 1
        return message

    def _next_for(self, holder: DeliveryHolder | None) -> QueuedMessage | None:
        out = [each for each in self.held.values() if holder is None or each.token not in holder.undelivered]
        withheld = {each.ordering_key for each in (*out, *self.delayed.values())}
        for key, group in tuple(self._groups.items()):
            while group and group[0][1].state is not READY:
                heappop(group)
            if not group:
                del self._groups[key]
        firsts = [group[0] for key, group in self._groups.items() if key not in withheld]
        return min(firsts)[1] if firsts else None

    def note_requeue(self, message: QueuedMessage) -> None:
        self._requeued.append(message)

    def take_overtakers(self) -> list[QueuedMessage]:
        """Return the unacknowledged messages that would pass one that was requeued since the last call."""
        requeued, self._requeued = self._requeued, []
        return [
            each
            for each in self.held.values()
            if any(first.ordering_key == each.ordering_key and first.position < each.position for first in requeued)
        ]

    def ready_messages(self) -> Iterator[QueuedMessage]:
        entries = sorted(entry for group in self._groups.values() for entry in group)
        return (message for _, message in entries if message.state is READY)
