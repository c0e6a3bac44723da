"""A queue of the memory broker: its messages, their order, and its consumers."""

import asyncio
from collections import deque
from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta
from heapq import heappop, heappush
from typing import Final, Literal

import msgspec

from acemq.core.headers import Headers, HeaderValue, check
from acemq.core.topology import Queue
from acemq.core.transport import BadHeader, Capabilities, Outgoing
from acemq.errors import ConfigurationError
from acemq.transports.memory.profiles import Profile
lazy from acemq.transports.memory.subscription import ClientLink, DeliveryHolder, Subscription

type MessageState = Literal["ready", "held", "delayed", "gone"]
READY: Final = "ready"
HELD: Final = "held"
DELAYED: Final = "delayed"
GONE: Final = "gone"


class QueuedMessage(msgspec.Struct, eq=False):
    """A message in a queue. It keeps its position for ever, and returns to it when it is requeued."""

    queue: MemoryQueue
    position: int
    body: bytes
    headers: dict[str, HeaderValue]
    has_flat_headers: bool
    """No header is a list or dict, so that a shallow copy is enough."""
    message_id: str
    content_type: str | None
    exchange: str
    routing_key: str
    reply_to: str | None
    ordering_key: str | None
    priority: int | None
    enqueued_at: datetime
    expires_in: timedelta | None = None
    expires_at: float | None = None
    state: MessageState = READY
    redelivered: bool = False
    deliveries: int = 0
    token: int = 0
    """Number of its last delivery. A settlement with another one is stale."""
    holder: DeliveryHolder | None = None
    delivered_at: float = 0.0
    until: float | None = None
    """End of the lease, of the hold limit or of the delay."""

    def copy_headers(self) -> dict[str, HeaderValue]:
        """Return a copy that a consumer may change."""
        return self.headers.copy() if self.has_flat_headers else copy_headers(self.headers)

    def discard(self) -> None:
        self.state = GONE
        # The content is freed now, because a timer may refer to the message until its time.
        self.body = b""
        self.headers = {}


class MemoryQueue:
    """A queue that delivers its ready messages by priority, then by position.

    Without priorities, ready messages are in `_in_order`, a deque in the order of their positions. Only messages that
    return out of order go into the heap `_out_of_order`. With priorities, all are in the heap.
    """

    def __init__(self, declaration: Queue, profile: Profile, general: Capabilities, owner: ClientLink | None) -> None:
        self.declaration, self.owner = declaration, owner
        """An exclusive queue is deleted with the connection that owns it."""
        self.name = declaration.name
        self.capabilities = profile.of_queue(general, declaration)
        self.levels = self.capabilities.priorities
        self.counts_deliveries = self.capabilities.counts_deliveries
        self.limit = declaration.max_length
        self.ttl = declaration.ttl or self.capabilities.retention
        self.loses_places = profile.has_groups and not declaration.ordered
        """Every message that returns goes to the end."""
        self.hold_seconds = profile.hold(general, declaration)
        """Seconds until the end of a lease or the hold limit; `None`: as long as the connection lasts."""
        self.ready = 0
        self.delayed: dict[int, QueuedMessage] = {}
        """Delayed messages by position."""
        self.held: dict[int, QueuedMessage] = {}
        """Unacknowledged messages by token."""
        self.subscriptions: list[Subscription] = []
        """Subscriptions in the order in which they were made."""
        self.turns: deque[Subscription] = deque()
        """Active subscriptions with room. Each takes one message, then goes to the end."""
        self.pullers: dict[asyncio.Future[None], ClientLink] = {}
        """Pulls that wait. One is woken for each message that no subscription takes."""
        self._dead_letter_route = profile.dead_letters(declaration)
        self._in_order: deque[QueuedMessage] = deque()
        self._out_of_order: list[tuple[int, int, QueuedMessage]] = []

    @property
    def is_full(self) -> bool:
        return self.limit is not None and self.ready + len(self.delayed) >= self.limit

    @property
    def has_available(self) -> bool:
        """Whether a new fetch would get a message."""
        return self.ready > 0

    @property
    def is_empty(self) -> bool:
        return not (self.ready or self.held or self.delayed)

    def dead_letter_of(self, message: QueuedMessage) -> Outgoing | None:
        """Return what is published in place of an expired message. It does not expire again."""
        if self._dead_letter_route is None:
            return None
        exchange, key = self._dead_letter_route
        return Outgoing(
            exchange=exchange,
            routing_key=message.routing_key if key is None else key,
            body=message.body,
            headers=message.headers,
            message_id=message.message_id,
            content_type=message.content_type,
            reply_to=message.reply_to,
            priority=message.priority,
            ordering_key=message.ordering_key,
        )

    def activate_next(self) -> None:
        """Activate subscriptions. An exclusive one is active alone, if it is the first; later ones are on standby."""
        exclusive = False
        for place, subscription in enumerate(self.subscriptions):
            exclusive = exclusive or subscription.exclusive
            if place == 0 or not exclusive:
                subscription.activate()

    def wake_puller(self) -> None:
        """Wake the pull that has waited longest. It looks for messages itself."""
        waiter = next(iter(self.pullers))
        self.pullers.pop(waiter).call(lambda: None if waiter.done() else waiter.set_result(None))

    def add(self, message: QueuedMessage) -> None:
        """Add a new message, whose position is the highest so far."""
        self.ready += 1
        if self.levels:
            heappush(self._out_of_order, (self._rank(message), message.position, message))
        else:
            self._in_order.append(message)

    def put_back(self, message: QueuedMessage) -> None:
        """Requeue a message at its position."""
        message.state = READY
        self.ready += 1
        if (
            not self.levels
            and not self._out_of_order
            and self._in_order
            and message.position < self._in_order[0].position
        ):
            self._in_order.appendleft(message)
        else:
            heappush(self._out_of_order, (self._rank(message), message.position, message))

    def _rank(self, message: QueuedMessage) -> int:
        """Lower ranks are delivered first. A copy can have a priority above the levels of this queue."""
        return -min(message.priority or 0, self.levels - 1) if self.levels else 0

    def take(self, holder: DeliveryHolder) -> QueuedMessage | None:
        fresh = self._in_order
        placed = self._out_of_order
        while self.ready:
            if placed and (not fresh or placed[0][1] < fresh[0].position):
                message = heappop(placed)[2]
            else:
                message = fresh.popleft()
            if message.state is READY:
                self.ready -= 1
                return message
        return None

    def remove(self, message: QueuedMessage) -> None:
        """Remove a ready or delayed message. Its entry stays until it is reached, or until half of all entries are
        dead."""
        if message.state is DELAYED:
            del self.delayed[message.position]
        else:
            self.ready -= 1
        message.discard()
        if len(self._in_order) + len(self._out_of_order) > 2 * self.ready + 64:
            self._in_order = deque(left for left in self._in_order if left.state is READY)
            self._out_of_order = sorted(entry for entry in self._out_of_order if entry[2].state is READY)

    def purge(self) -> int:
        """Delete all ready messages and return their number."""
        count = self.ready
        for message in self.ready_messages():
            message.discard()
        self.ready = 0
        self._in_order.clear()
        self._out_of_order.clear()
        return count

    def ready_messages(self) -> Iterator[QueuedMessage]:
        """Return the ready messages in the order of delivery."""
        messages = [*self._in_order, *(entry[2] for entry in self._out_of_order)]
        messages.sort(key=lambda message: (self._rank(message), message.position))
        return (message for message in messages if message.state is READY)


# Headers


def check_headers(headers: Headers) -> tuple[dict[str, HeaderValue], int, bool]:
    """Check the headers and return a private copy, its size in bytes, and whether it is flat. Raises `BadHeader`."""
    copy = dict(headers)
    size = 0
    flat = True
    for name, value in copy.items():
        try:
            # Most are ASCII text and small integers with known names: those need no further check.
            size += _checked_names.get(name) or _size_of_name(name)
            if type(value) is str and value.isascii():
                size += len(value)
            elif type(value) is int and -(2**63) <= value < 2**63:
                size += 8
            else:
                check(name, value)
                size += _size(value)
                if isinstance(value, Mapping | list | tuple):
                    flat = False
        except ConfigurationError as error:
            raise BadHeader(str(error), name=str(name)) from error
    return copy if flat else copy_headers(copy), size, flat


def copy_headers(headers: Headers) -> dict[str, HeaderValue]:
    return {name: _copy(value) for name, value in headers.items()}


_checked_names: dict[str, int] = {}
"""Length in bytes of names that were checked. Limited, because a sender may invent names."""


def _size_of_name(name: str) -> int:
    check(name, None)
    size = len(name.encode())
    if len(_checked_names) < 4096:
        _checked_names[name] = size
    return size


def _size(value: HeaderValue) -> int:
    match value:
        case None | bool():
            return 1
        case str():
            return len(value.encode())
        case bytes():
            return len(value)
        case Mapping():
            return sum(len(name.encode()) + _size(item) for name, item in value.items())
        case int() | float() | datetime():
            return 8
        case _:
            return sum(map(_size, value))


def _copy(value: HeaderValue) -> HeaderValue:
    match value:
        case str() | bytes():
            return value
        case Mapping():
            return {name: _copy(item) for name, item in value.items()}
        case list() | tuple():
            return [_copy(item) for item in value]
        case _:
            return value


# A queue that keeps the order of each ordering key among competing consumers, as a FIFO queue of SQS does.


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
