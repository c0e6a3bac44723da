"""Connections of clients, with their subscriptions and pulls.

All methods run under the broker's lock, but for `ClientLink._flush` and those that the engine calls.
"""

import asyncio
import logging
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import msgspec

from acemq.core.transport import Delivery, LostBy, Sink, SubscriptionPhase, SubscriptionState
lazy from acemq.transports.memory.broker import Broker
lazy from acemq.transports.memory.queues import MemoryQueue

if TYPE_CHECKING:
    from acemq.transports.memory.queues import QueuedMessage

log: Final = logging.getLogger("acemq.transports.memory")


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
        broker: Broker,
        name: str,
        *,
        lost: Callable[[ClientLink, str], None],
        changed: Callable[[], None],
        restore: Callable[[], None],
    ) -> None:
        self.broker, self.name = broker, name
        self.lost, self.changed, self.restore = lost, changed, restore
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
        with self.broker.lock:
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
        self.link, self.lease, self.held = link, lease, held
        self.undelivered: dict[int, Delivery] = {}
        """Deliveries of the fetch that is under way, which the client has not seen."""

    def add(self, token: int, delivery: Delivery) -> None:
        self.held[token] = self.undelivered[token] = delivery

    def remove(self, token: int, by: LostBy | None) -> bool:
        """Remove a delivery that was lost because of `by`, or settled if that is `None`. Returns whether the client has
        seen it."""
        del self.held[token]
        return True


class Subscription(DeliveryHolder):
    """A subscription to a queue of the memory broker."""

    def __init__(
        self, link: ClientLink, queue: str, sink: Sink, *, prefetch: int, exclusive: bool, lease: float | None
    ) -> None:
        super().__init__(link, lease, {})
        self.exclusive, self.prefetch = exclusive, prefetch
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
        self._broker = link.broker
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
