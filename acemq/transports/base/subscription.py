"""Base classes for subscriptions to a broker that is polled. A transport adds its fetch loop and `close`."""

import logging
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from math import inf
from typing import Any, Protocol

import msgspec

from acemq.core.clock import Clock, Timer
from acemq.core.transport import Delivery, LostBy, Settled, Settlement, Sink, SubscriptionPhase, SubscriptionState

from .events import TimedEvent


class PolledSubscription(ABC):
    """Keeps the state of a subscription, and calls its sink."""

    def __init__(self, queue: str, sink: Sink, prefetch: int, clock: Clock, log: logging.Logger) -> None:
        self.queue = queue
        self._sink = sink
        self._prefetch = prefetch
        self._clock = clock
        self._log = log
        self.wake_up = TimedEvent()
        """Set when the fetch loop has a reason to look again."""
        self._phase = SubscriptionPhase.ACTIVE
        self._since = clock.now()
        self._is_paused = self._is_stopped = self._is_closed = False
        self._generation = 1
        self._has_gap = False
        self._last_contact = clock.monotonic()
        self._error: str | None = None

    @abstractmethod
    def _count_unacknowledged(self) -> int: ...

    def _interrupt_fetch(self) -> None:  # noqa: B027  only for fetches that wait on the broker
        """End the current fetch soon, as its messages are not wanted."""

    @property
    def state(self) -> SubscriptionState:
        phase = self._phase
        if self._is_stopped:
            phase = SubscriptionPhase.CLOSED if self._is_closed else SubscriptionPhase.STOPPED
        elif self._is_paused and phase is SubscriptionPhase.ACTIVE:
            phase = SubscriptionPhase.PAUSED
        return SubscriptionState(
            phase=phase,
            since=self._since,
            generation=self._generation,
            gap=self._has_gap,
            held=self._count_unacknowledged(),
            last_contact=self._last_contact,
            error=self._error,
        )

    def pause(self) -> None:
        self._is_paused = True
        self._since = self._clock.now()
        self._interrupt_fetch()

    def resume(self) -> None:
        self._is_paused = False
        self._since = self._clock.now()
        self.wake_up.set()

    async def stop(self) -> None:
        self.stop_fetching()

    def stop_fetching(self) -> None:
        """Begin no further fetch. The current one may still be in progress."""
        if not self._is_stopped:
            self._is_stopped = True
            self._since = self._clock.now()
            self._interrupt_fetch()
        self.wake_up.set()

    def _mark_closed(self) -> None:
        self.stop_fetching()
        self._is_closed = True

    def _enter_phase(self, phase: SubscriptionPhase, error: str | None = None) -> None:
        """Set the phase and the error, and report a change to the sink."""
        if phase is self._phase and error == self._error:
            return
        if phase is not self._phase:
            self._since = self._clock.now()
        self._phase = phase
        self._error = error
        if not self._is_stopped:
            self._notify_sink(self._sink.changed, self.state)

    def _notify_sink(self, call: Callable[..., None], *arguments: object) -> None:
        try:
            call(*arguments)
        except Exception:
            self._log.exception("the sink of queue %r has failed; its deliveries stay unacknowledged", self.queue)


class LeasedSubscription[L: DeliveryLease](PolledSubscription):
    """A `LeaseHolder` that reports a delivery as lost when its lease ends."""

    def __init__(
        self, queue: str, sink: Sink, prefetch: int, clock: Clock, log: logging.Logger, *, exclusive: bool
    ) -> None:
        super().__init__(queue, sink, prefetch, clock, log)
        self.held: dict[L, Delivery] = {}
        """A delivery keeps its room here until its settlement has ended."""
        self._is_exclusive = exclusive
        self._lapsed: list[L] = []
        """Leases of an exclusive queue that have ended here. The broker may have renewed them without an answer, so
        the fetch loop must requeue them before it delivers later messages."""
        self._next_lease_end = inf
        """The earliest end of a lease, or earlier: it is not corrected when a delivery is settled."""
        self._lease_timer: Timer | None = None
        self._active_until = inf
        """From this time on, a standby consumer may have the exclusive queue and its messages."""
        self.kept_until = -inf
        """The time until which the thread of a `LeaseStandby` has kept the exclusive queue.

        It lets no handler start.
        """

    def needs_keeping(self, since: float, lease: float) -> bool:
        """Whether that thread should let the lease of the exclusive queue run from `since`."""
        now = self._clock.monotonic()
        ends_at = max(self._active_until, self.kept_until)
        return bool(self.held) and ends_at < now + lease / 2 and max(ends_at, now) < since + lease

    def release(self, lease: L, *, has_failed: bool = False) -> None:
        if has_failed and self._is_exclusive:
            self._watch_lease(lease.until)  # it keeps its room, so that no later message passes it
        elif self.held.pop(lease, None) is not None and not self.wake_up.is_set:
            self.wake_up.set()

    def extend(self, lease: L, until: float) -> None:
        lease.until = until
        self._watch_lease(until)

    def _count_unacknowledged(self) -> int:
        return len(self.held)

    def _mark_closed(self) -> None:
        super()._mark_closed()
        if self._lease_timer is not None:
            self._lease_timer.cancel()

    def _note_active_until(self, until: float) -> None:
        """Note the end of this consumer's lease of the exclusive queue. `inf`: it has none."""
        self._active_until = until
        self._watch_lease(until)

    @property
    def _may_be_replaced(self) -> bool:
        """While this holds, the phase is `RECOVERING`, in which an exclusive consumer starts no message."""
        return self._is_exclusive and self._active_until <= self._clock.monotonic()

    def _deliver(self, fetched: dict[L, Delivery]) -> None:
        """Pass the deliveries of one fetch to the sink. Their leases end together."""
        self.held.update(fetched)
        self._watch_lease(next(iter(fetched)).until)
        self._notify_sink(self._sink.deliver, list(fetched.values()))

    def _lose(self, leases: Iterable[L], by: LostBy) -> None:
        lost = {lease: self.held[lease] for lease in leases if not lease.is_released}
        for lease in lost:
            lease.is_released = True
            self.release(lease)
        if lost and not self._is_closed:
            self._notify_sink(self._sink.lost, list(lost.values()), by)

    def _watch_lease(self, until: float) -> None:
        if until < self._next_lease_end and not self._is_closed:
            if self._lease_timer is not None:
                self._lease_timer.cancel()
            self._next_lease_end = until
            self._lease_timer = self._clock.call_later(until - self._clock.monotonic(), self._end_leases)

    def _end_leases(self) -> None:
        now = self._clock.monotonic()
        self._next_lease_end = inf
        lapsed = [lease for lease in self.held if lease.until <= now and not lease.is_released]
        self._lose(lapsed, LostBy.LEASE)
        if lapsed and self._is_exclusive:
            self._lapsed += lapsed
            self._interrupt_fetch()
        if self._active_until <= now:
            self._enter_phase(SubscriptionPhase.RECOVERING, self._error)
            self.wake_up.set()
        else:
            self._watch_lease(self._active_until)
        self._watch_lease(min((lease.until for lease in self.held if not lease.is_released), default=inf))


# Leases and their holders: a subscription, or all pulls of a transport


class DeliveryLease(msgspec.Struct, eq=False, kw_only=True):
    """The receipt of a delivery. A transport adds the fields by which its broker finds the message."""

    holder: LeaseHolder
    until: float
    """End of the lease, by the transport's clock."""
    is_released: bool = False
    """The delivery is lost, settled, or being settled."""
    is_unanswered: bool = False
    """A settlement had no answer. It may have taken effect, and can be repeated."""
    has_logged_stale: bool = False

    def keep_instead(self, emptied: Delivery, /) -> None:
        if self in self.holder.held:
            self.holder.held[self] = emptied


class LeaseHolder(Protocol):
    held: dict[Any, Delivery]

    def release(self, lease: Any, *, has_failed: bool = False) -> None:
        """Forget a delivery. `has_failed`: its settlement had no answer."""

    def extend(self, lease: Any, until: float) -> None:
        """Note the new end of a lease, which may be earlier than before."""


class PulledDeliveries[L: DeliveryLease]:
    """The `LeaseHolder` of all pulls of a transport."""

    def __init__(self) -> None:
        self.held: dict[L, Delivery] = {}
        self._prune_at = 0

    def release(self, lease: L, *, has_failed: bool = False) -> None:
        self.held.pop(lease, None)

    def extend(self, lease: L, until: float) -> None:
        lease.until = until

    def prune(self, now: float) -> None:
        """Forget the deliveries whose lease has ended. To stay cheap, it looks only when their number has doubled."""
        if len(self.held) >= self._prune_at:
            for lease in [each for each in self.held if each.until <= now]:
                del self.held[lease]
            self._prune_at = 2 * len(self.held)


async def renew_held[L: DeliveryLease](
    batch: Sequence[Delivery], kind: type[L], until: float, write: Callable[[list[L]], Awaitable[Collection[L]]]
) -> list[Delivery]:
    """Do `renew_apart` with `write`, which returns the leases that it has renewed.

    The holders belong to another thread. Their timers read the new end when they fire.
    """
    held = {lease: each for each in batch if isinstance(lease := each.receipt, kind) and not lease.is_released}
    renewed = await write(list(held)) if held else ()
    for lease in renewed:
        lease.until = until
    return [held[lease] for lease in renewed]


def report_stale(item: Settlement, log: logging.Logger) -> Settled:
    """Log that a settlement came too late, once for each delivery."""
    delivery = item.delivery
    if isinstance(lease := delivery.receipt, DeliveryLease):
        if lease.has_logged_stale:
            return Settled.STALE
        lease.has_logged_stale = True
    text = "%s of message %r from %r came too late: it is not held for this delivery any more"
    log.warning(text, item.verb, delivery.message_id, delivery.queue)
    return Settled.STALE
