"""Renews the leases of a connection's unacknowledged deliveries, and reports leases that are lost.

One timer serves the whole connection. It has no work with brokers that keep a delivery until the connection ends.
If the timer is late, a `LeaseStandby` steps in.
"""

import asyncio
import logging
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from datetime import timedelta
from functools import partial
from itertools import batched
from math import ceil
from typing import Protocol, runtime_checkable

import msgspec

from acemq._util.aio import TaskSet, run_in_driver_loop
from acemq._util.inspection import implements
from acemq.core.clock import Clock, Timer
from acemq.core.lease_standby import LeaseStandby
from acemq.core.transport import Delivery, LostBy, Renewal, Transport
from acemq.engine.telemetry import Telemetry
from acemq.errors import AcemqError

log = logging.getLogger("acemq")

type OnLost = Callable[[Sequence[Delivery], LostBy], None]

MAX_CALL_SECONDS = 30.0
"""Time limit of one call. The rest of the lease limits it, too."""
_MAX_RENEWALS_PER_CALL = 10_000
"""A search of dead letters can hold more leases than a statement has parameters."""
_MAX_RETRY_SECONDS = 1.0
"""Longest time between a failed renewal and the next."""
_OVERDUE_SHARE = 0.4
"""A renewal is overdue when this share of the lease is left. It is due at a half."""
_WATCHED_LEASE_SECONDS = 15.0
"""The standby checks often enough for this lease, which is that of an exclusive queue."""


@runtime_checkable
class RenewsApart(Protocol):
    """Optional part of a transport, for the `LeaseStandby`."""

    async def renew_apart(self, batch: Sequence[Delivery], until: float) -> Sequence[Delivery]:
        """Let leases end at `until`, on a new connection in another thread's event loop. Return those renewed."""
        ...


@runtime_checkable
class KeepsQueuesApart(Protocol):
    """Optional part of a transport whose exclusive queues have leases, for the `LeaseStandby`."""

    async def keep_queues_apart(self, since: float) -> Collection[str]:
        """Let overdue leases of exclusive queues run from `since`, in the way of `renew_apart`. Return the queues."""
        ...


class _TrackedLease(msgspec.Struct):
    delivery: Delivery
    lost: OnLost | None
    duration: int
    """Seconds of the whole lease."""
    until: float
    renew_at: float


class LeaseKeeper:
    def __init__(self, transport: Transport, clock: Clock, telemetry: Telemetry) -> None:
        self._transport = transport
        self._clock = clock
        self._telemetry = telemetry
        self._tracked: dict[int, _TrackedLease] = {}
        self._timer: Timer | None = None
        self._timer_at = 0.0
        self._standby: LeaseStandby | None = None
        self._is_late = self._is_closed = False
        self._renewing = TaskSet(
            lambda _, error: log.error("renewing leases has failed inside the library", exc_info=error)
        )

    def track(self, batch: Iterable[Delivery], lost: OnLost | None = None) -> None:
        """Renew the leases of these deliveries until `release`. `lost`: called with deliveries whose lease is lost."""
        now = self._clock.monotonic()
        soonest = float("inf")
        for delivery in batch:
            until = delivery.lease_until
            if until is None:
                return
            left = max(until - now, 0.0)
            tracked = _TrackedLease(delivery, lost, max(ceil(left), 1), until, now + left / 2)
            self._tracked[id(delivery)] = tracked
            soonest = min(soonest, tracked.renew_at)
        self._schedule(soonest)

    def release(self, delivery: Delivery) -> None:
        """Stop renewing the lease of a delivery that is settled or lost."""
        self._tracked.pop(id(delivery), None)

    def mark_lost(self, batch: Iterable[Delivery], by: LostBy) -> None:
        """Forget deliveries that the broker has taken back, or whose lease has ended. Each is counted once."""
        gone = Counter(each.queue for each in batch if self._tracked.pop(id(each), None) is not None)
        if by is LostBy.LEASE and self._telemetry.metering:
            for queue, count in gone.items():
                self._telemetry.leases_lost(queue, count)

    def release_all_of(self, lost: OnLost) -> None:
        """Stop renewing the leases of one consumer's deliveries."""
        self._tracked = {key: tracked for key, tracked in self._tracked.items() if tracked.lost != lost}

    def close(self) -> None:
        self._tracked.clear()
        self._is_closed = True
        if self._standby is not None:
            self._standby.close()
        if self._timer is not None:
            self._timer.cancel()
        for renewing in self._renewing:
            renewing.cancel()

    def _schedule(self, at: float) -> None:
        if at == float("inf") or (self._timer is not None and self._timer_at <= at):
            return
        if self._timer is not None:
            self._timer.cancel()
        elif self._standby is None and not self._is_closed:
            self._start_standby()
        self._timer_at = at
        self._timer = self._clock.call_later(max(at - self._clock.monotonic(), 0.0), self._renew_due)

    def _renew_due(self) -> None:
        """Renew leases that are due, and those due within a tenth of their duration. That saves calls."""
        self._timer = None
        now = self._clock.monotonic()
        due: defaultdict[int, list[_TrackedLease]] = defaultdict(list)
        for tracked in self._tracked.values():
            if tracked.renew_at <= now + tracked.duration / 10:
                tracked.renew_at = float("inf")  # it is not due again before the answer
                due[tracked.duration].append(tracked)
        for duration, group in due.items():
            for part in batched(group, _MAX_RENEWALS_PER_CALL, strict=False):
                self._renewing.start(self._renew(duration, part))
        self._schedule(min((tracked.renew_at for tracked in self._tracked.values()), default=float("inf")))

    async def _renew(self, duration: int, group: Sequence[_TrackedLease]) -> None:
        group = [tracked for tracked in group if id(tracked.delivery) in self._tracked]
        left = min((tracked.until for tracked in group), default=0.0) - self._clock.monotonic()
        answers: Sequence[Renewal]
        try:
            async with asyncio.timeout(min(MAX_CALL_SECONDS, max(left, 0.05))):
                answers = await self._transport.renew(
                    [tracked.delivery for tracked in group], timedelta(seconds=duration)
                )
        except (AcemqError, TimeoutError) as error:
            log.debug("%d leases could not be renewed: %s", len(group), error)
            answers = [Renewal("failed")] * len(group)
        if self._telemetry.metering:
            for outcome, count in Counter(answer.outcome for answer in answers).items():
                self._telemetry.leases_renewed(outcome, count)
        lost: list[_TrackedLease] = []
        now = self._clock.monotonic()
        soonest = float("inf")
        for tracked, answer in zip(group, answers, strict=True):
            if id(tracked.delivery) not in self._tracked:
                continue  # it was settled meanwhile
            if answer.outcome == "renewed" and answer.until is not None:
                tracked.until = answer.until
                self._is_late = False
                tracked.renew_at = now + (tracked.until - now) / 2
            elif answer.outcome == "failed" and now < tracked.until:
                tracked.renew_at = now + min(_MAX_RETRY_SECONDS, (tracked.until - now) / 4)
            else:
                lost.append(tracked)
                continue
            soonest = min(soonest, tracked.renew_at)
        self._schedule(soonest)
        self._report_lost(lost)

    def _start_standby(self) -> None:
        transport = self._transport
        terms = self._transport.capabilities.lease
        if terms is not None and implements(transport, RenewsApart):
            shortest = partial(self._shortest_lease, min(terms.default.total_seconds(), _WATCHED_LEASE_SECONDS))
            self._standby = LeaseStandby(self._clock, shortest, partial(self._renew_overdue, transport))

    def _shortest_lease(self, default: float) -> float:
        return min([default, *(tracked.duration for tracked in self._tracked.copy().values())])

    def _renew_overdue(self, transport: RenewsApart, since: float) -> None:
        """Renew the leases whose renewal is overdue. This runs in the thread of the standby."""
        if self._tracked and implements(self._transport, KeepsQueuesApart):
            keeping = self._transport.keep_queues_apart(since)
            for queue in run_in_driver_loop(asyncio.wait_for(keeping, _WATCHED_LEASE_SECONDS / 4)):
                self._warn_of_lateness(queue)
        now = self._clock.monotonic()
        overdue: defaultdict[int, dict[Delivery, _TrackedLease]] = defaultdict(dict)
        for tracked in self._tracked.copy().values():
            if now < tracked.until < min(now + tracked.duration * _OVERDUE_SHARE, since + tracked.duration):
                overdue[tracked.duration][tracked.delivery] = tracked
        for duration, group in overdue.items():
            renewing = transport.renew_apart(list(group), until := since + duration)
            for delivery in run_in_driver_loop(asyncio.wait_for(renewing, min(MAX_CALL_SECONDS, duration / 4))):
                group[delivery].until = until
                self._warn_of_lateness(delivery.queue)

    def _warn_of_lateness(self, queue: str) -> None:
        if not self._is_late:
            self._is_late = True
            log.warning(
                "the leases of messages of %s wait for the event loop or for a connection, so they are renewed on an "
                "extra one. Unless the server was just unreachable or the process frozen, look for calls that block",
                queue,
            )

    def _report_lost(self, lost: list[_TrackedLease]) -> None:
        together: defaultdict[tuple[OnLost | None, str], list[Delivery]] = defaultdict(list)
        for tracked in lost:
            together[tracked.lost, tracked.delivery.queue].append(tracked.delivery)
        for (tell, queue), deliveries in together.items():
            log.warning(
                "the lease of %d deliveries of %s was lost; the broker delivers them again", len(deliveries), queue
            )
            self.mark_lost(deliveries, LostBy.LEASE)
            if tell is not None:
                tell(deliveries, LostBy.LEASE)
