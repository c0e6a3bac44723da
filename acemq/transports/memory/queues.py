"""A queue of the memory broker: its messages, their order, and its consumers.

All methods run under the broker's lock, but for `ClientLink._flush` and those that the engine calls.
"""

import asyncio
import logging
import threading
from collections import deque
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from heapq import heappop, heappush
from typing import Final, Literal, Protocol

import msgspec

from acemq.core.clock import Clock
from acemq.core.headers import HeaderValue
from acemq.core.topology import Queue
from acemq.core.transport import Capabilities, Delivery, LostBy, Outgoing, Sink, SubscriptionPhase, SubscriptionState
from acemq.transports.memory.headers import copy_headers
from acemq.transports.memory.profiles import Profile

log: Final = logging.getLogger("acemq.transports.memory")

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
        self.declaration = declaration
        self.owner = owner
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


class GroupedQueue(MemoryQueue):
    """A queue that keeps the order of each ordering key among competing consumers, as a FIFO queue of SQS does.

    It withholds the messages of a key while one of them is unacknowledged or delayed. Those without one are a group.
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
        requeued = self._requeued
        self._requeued = []
        return [
            each
            for each in self.held.values()
            if any(first.ordering_key == each.ordering_key and first.position < each.position for first in requeued)
        ]

    def ready_messages(self) -> Iterator[QueuedMessage]:
        entries = sorted(entry for group in self._groups.values() for entry in group)
        return (message for _, message in entries if message.state is READY)


# The consumers of a queue


class DeliveryHandle(msgspec.Struct, frozen=True, eq=False):
    message: QueuedMessage
    token: int

    def is_valid_for(self, link: ClientLink | None) -> bool:
        """Whether the message is still unacknowledged from this delivery, on this connection."""
        holder = self.message.holder
        return self.message.token == self.token and holder is not None and holder.link is link


class ClientLink:
    """A client's connection to the broker. It can call functions on the client's event loop."""

    def __init__(
        self,
        lock: threading.Lock,
        name: str,
        *,
        lost: Callable[[ClientLink, str], None],
        changed: Callable[[], None],
        restore: Callable[[], None],
    ) -> None:
        self._lock = lock
        self.name = name
        self.lost = lost
        self.changed = changed
        self.restore = restore
        self.loop = asyncio.get_running_loop()
        self.thread = threading.get_ident()
        self.alive = True
        self.pulled: dict[int, Delivery] = {}
        self.owned: list[MemoryQueue] = []
        """Exclusive queues of this connection."""
        self.subscriptions: list[Subscription] = []
        self._awaits_calls: list[Subscription] = []

    def call(self, what: Callable[[], object]) -> None:
        """Call a function on the client's event loop, soon."""
        try:
            if threading.get_ident() == self.thread:
                self.loop.call_soon(what)
            else:
                self.loop.call_soon_threadsafe(what)
        except RuntimeError:
            log.warning("the event loop of %r was closed before its transport; no callback can reach it", self.name)

    def request_calls(self, subscription: Subscription) -> None:
        """Call the subscription's sink once in this turn of the loop, with everything that has gathered by then."""
        if not self._awaits_calls:
            self.call(self._flush)
        self._awaits_calls.append(subscription)

    def _flush(self) -> None:
        with self._lock:
            flagged, self._awaits_calls = self._awaits_calls, []
            calls = [call for subscription in flagged for call in subscription.take_calls()]
        for subscription, tell, what in calls:
            if not subscription.closed:
                try:
                    tell(*what)
                except Exception:
                    log.exception(
                        "the sink of queue %r has failed; its deliveries stay unacknowledged", subscription.queue
                    )


class DeliveryHolder:
    """Holds the unacknowledged deliveries of a subscription, or of a connection's pulls, by token."""

    def __init__(self, link: ClientLink, lease: float | None, held: dict[int, Delivery]) -> None:
        self.link = link
        self.lease = lease
        self.held = held
        self.undelivered: dict[int, Delivery] = {}
        """Deliveries of the fetch that is under way, which the client has not seen."""

    def add(self, token: int, delivery: Delivery) -> None:
        self.held[token] = self.undelivered[token] = delivery

    def remove(self, token: int, by: LostBy | None) -> bool:
        """Remove a delivery that was lost because of `by`, or settled if that is `None`. Returns whether the client has
        seen it."""
        del self.held[token]
        return True


class SubscriptionHost(Protocol):
    """The broker, as a subscription calls it."""

    clock: Clock

    def withhold(self, subscription: Subscription) -> None: ...

    def give_back(self, subscription: Subscription) -> None: ...

    def resume(self, subscription: Subscription) -> None: ...

    def end(self, subscription: Subscription) -> None: ...


class Subscription(DeliveryHolder):
    """A subscription to a queue of the memory broker."""

    def __init__(
        self,
        broker: SubscriptionHost,
        link: ClientLink,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        exclusive: bool,
        lease: float | None,
    ) -> None:
        super().__init__(link, lease, {})
        self.exclusive = exclusive
        self.prefetch = prefetch
        self.memory_queue: MemoryQueue | None = None
        self.active = self.paused = self.stopped = self.closed = False
        self.is_paused_for_link = False
        """Paused until this connection is lost."""
        self.in_turn = False
        self.was_standby = False
        """Was on standby behind an exclusive subscription."""
        self.generation = 0
        self.gap = False
        self.error = ""
        self._broker = broker
        self._queue = queue
        self._sink = sink
        self._since = self._broker.clock.now()
        self._contact = self._broker.clock.monotonic()
        self._awaits_calls = False
        self._lost: dict[LostBy, list[Delivery]] = {}
        self._changes: list[SubscriptionState] = []

    @property
    def queue(self) -> str:
        return self._queue

    @property
    def state(self) -> SubscriptionState:
        phase = self._phase()
        if phase in (SubscriptionPhase.ACTIVE, SubscriptionPhase.WAITING):
            self._contact = (
                self._broker.clock.monotonic()
            )  # within one process, only a test's control can interrupt the contact
        return SubscriptionState(
            phase=phase,
            since=self._since,
            generation=self.generation,
            gap=self.gap,
            held=len(self.held) - len(self.undelivered),
            last_contact=self._contact,
            error=self.error or None,
        )

    def _phase(self) -> SubscriptionPhase:
        if self.closed:
            return SubscriptionPhase.CLOSED
        if self.stopped:
            return SubscriptionPhase.STOPPED
        if self.memory_queue is None:
            return SubscriptionPhase.RECOVERING
        if not self.active:
            return SubscriptionPhase.WAITING
        return SubscriptionPhase.PAUSED if self.paused else SubscriptionPhase.ACTIVE

    # What the engine calls

    def pause(self) -> None:
        self.paused = True
        self._since = self._broker.clock.now()
        self._broker.withhold(self)

    async def give_back(self) -> None:
        self.is_paused_for_link = True
        self.pause()
        self._broker.give_back(self)

    def resume(self) -> None:
        self.is_paused_for_link = False
        self.paused = False
        self._since = self._broker.clock.now()
        self._broker.resume(self)

    async def stop(self) -> None:
        self.stopped = True
        self._since = self._broker.clock.now()
        self._broker.withhold(self)

    async def close(self) -> None:
        self._broker.end(self)

    # What the broker calls

    def activate(self) -> None:
        if not self.active:
            self.active = True
            if self.was_standby:
                self.state_changed()
            self.take_turn()

    def take_turn(self) -> None:
        """Join the end of the queue's turns, if it has room and may receive messages."""
        queue = self.memory_queue
        if queue is None or self.in_turn or not self.active or len(self.held) >= self.prefetch:
            return
        if self.link.alive and not (self.paused or self.stopped or self.closed):
            self.in_turn = True
            queue.turns.append(self)

    def leave_turn(self) -> None:
        if self.in_turn and self.memory_queue is not None:
            self.in_turn = False
            self.memory_queue.turns.remove(self)

    def add(self, token: int, delivery: Delivery) -> None:
        self.held[token] = self.undelivered[token] = delivery
        self.request_calls()

    def remove(self, token: int, by: LostBy | None) -> bool:
        delivery = self.held.pop(token)
        if self.undelivered.pop(token, None) is not None:
            return False
        if by is not None:
            self._lost.setdefault(by, []).append(delivery)
            self.request_calls()
        return True

    def on_link_lost(self) -> None:
        if self.is_paused_for_link:
            self.is_paused_for_link = self.paused = False
        self.state_changed()

    def state_changed(self) -> None:
        """Report a change of state that the client did not ask for."""
        self._since = self._broker.clock.now()
        self._changes.append(self.state)
        self.request_calls()

    def request_calls(self) -> None:
        if not self._awaits_calls:
            self._awaits_calls = True
            self.link.request_calls(self)

    def take_calls(self) -> list[SinkCall]:
        """Return the calls for the sink, to be made outside of the lock. Losses come first, because those deliveries
        are from an earlier turn."""
        self._awaits_calls = False
        calls: list[SinkCall] = []
        if self._lost:
            calls += [(self, self._sink.lost, (deliveries, by)) for by, deliveries in self._lost.items()]
            self._lost = {}
        if self._changes:
            calls += [(self, self._sink.changed, (state,)) for state in self._changes]
            self._changes = []
        if self.undelivered:
            calls.append((self, self._sink.deliver, (tuple(self.undelivered.values()),)))
            self.undelivered = {}
        return calls


type SinkCall = tuple[Subscription, Callable[..., None], tuple[object, ...]]
