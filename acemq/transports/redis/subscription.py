"""A subscription: a loop that fetches messages when there is room, and passes them to its sink."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable
from datetime import timedelta
from math import inf
from typing import TYPE_CHECKING

from acemq._aio import supervise
from acemq._redis import ReplyLost
from acemq.errors import ClosedError
from acemq.transport import (
    LostBy,
    NotConnected,
    QueueMissing,
    Sink,
    SubscriptionPhase,
    SubscriptionState,
    TransportError,
)
from acemq.transports.base.events import TimedEvent

from .entries import EntryLease, LeaseHolder
from .fetch import MAX_WAIT_SECONDS, RedisFetcher
from .keys import RedisQueue
from .reconnector import RETRY_SECONDS
from .settle import REQUEUE

if TYPE_CHECKING:
    from .parts import RedisParts

log = logging.getLogger("acemq.redis")

MAX_FAILURE_PAUSE_SECONDS = 2.5


class RedisSubscription(LeaseHolder):
    def __init__(
        self,
        parts: RedisParts,
        queue: RedisQueue,
        sink: Sink,
        *,
        prefetch: int,
        lease: timedelta | None,
        exclusive: bool,
    ) -> None:
        super().__init__()
        self._parts, self._server, self._sink, self._prefetch = parts, parts.server, sink, prefetch
        self._clock = parts.server.options.clock
        self._fetcher = RedisFetcher(parts, queue, self, lease, exclusive=exclusive)
        self._phase, self._since = SubscriptionPhase.ACTIVE, self._clock.now()
        self._is_paused = self._is_stopped = False
        self._generation, self._failures = 1, 0
        self._error: str | None = None
        self._last_contact = self._clock.monotonic()
        self._contact_due_at = 0.0
        self._lapsed: list[EntryLease] = []
        """Leases of an exclusive queue that the server may still have. Later messages must not pass them."""
        self._next_lease_end = inf
        self._lease_timer: asyncio.TimerHandle | None = None
        self._task: asyncio.Task[object] | None = None
        self._closing: asyncio.Task[None] | None = None
        self.wake_up = TimedEvent()

    @property
    def queue(self) -> str:
        return self._fetcher.queue.name

    @property
    def state(self) -> SubscriptionState:
        phase = self._phase
        if self._is_stopped:
            phase = SubscriptionPhase.STOPPED if self._closing is None else SubscriptionPhase.CLOSED
        elif self._is_paused and phase is SubscriptionPhase.ACTIVE:
            phase = SubscriptionPhase.PAUSED
        return SubscriptionState(
            phase=phase,
            since=self._since,
            generation=self._generation,
            gap=self._fetcher.repairs > 0,
            held=len(self.held),
            last_contact=self._last_contact,
            error=self._error,
        )

    def pause(self) -> None:
        self._is_paused, self._since = True, self._clock.now()
        self._fetcher.withdraw()

    def resume(self) -> None:
        self._is_paused, self._since = False, self._clock.now()
        self.wake_up.set()

    async def stop(self) -> None:
        if not self._is_stopped:
            self._is_stopped = True
            self.pause()

    async def close(self) -> None:
        await asyncio.wait([self.begin_closing()])

    # What the transport calls

    async def start(self, until: float) -> None:
        """Find out whether this is the active consumer, then fetch in the background."""
        self._parts.subscriptions.add(self)
        try:
            if self._fetcher.is_exclusive:
                self._task = self._server.track(self._server.retry(lambda: self._fetcher.fetch(0), until))
                await self._parts.result_of(self._task)
            if self._is_stopped or self._parts.is_closing:
                raise ClosedError("the transport is closed")
        except BaseException:
            self.begin_closing()
            raise
        self._phase = self._working_phase()
        self._task = supervise(self._fetch_loop, f"acemq fetches from {self.queue}")

    def begin_closing(self) -> asyncio.Task[None]:
        if self._closing is None:
            self._is_stopped = True
            self.pause()
            self.wake_up.set()
            self._closing = self._server.track(self._close())
        return self._closing

    def connection_changed(self) -> None:
        """Deliveries keep their leases in an outage, as those do not depend on a connection."""
        if not self._server.is_connected:
            self._enter_phase(SubscriptionPhase.RECOVERING)
        self.wake_up.set()

    def topology_changed(self) -> None:
        if self._parts.topology.stored.queues.get(self.queue) is not self._fetcher.queue:
            self._contact_due_at = 0.0
            self._fetcher.withdraw()
            self.wake_up.set()

    def release(self, lease: EntryLease, *, has_failed: bool = False) -> None:
        if has_failed and self._fetcher.is_exclusive:
            self._watch_lease(lease.until)  # it keeps its room, so that no later message passes it
        elif self.held.pop(lease, None) is not None and not self.wake_up.is_set:
            self.wake_up.set()

    def extend(self, lease: EntryLease, until: float) -> None:
        super().extend(lease, until)
        self._watch_lease(until)

    async def _close(self) -> None:
        try:
            if self._task is not None:
                # `start` has reported its error. An event loop that ends has cancelled it.
                await asyncio.gather(self._task, return_exceptions=True)
            unsettled = [lease for lease in self.held if not lease.is_released]
            await self._parts.settler.release([*self._lapsed, *unsettled], REQUEUE)
            await self._fetcher.close()
        finally:
            if self._lease_timer is not None:
                self._lease_timer.cancel()
            self._parts.subscriptions.discard(self)

    # Fetching

    async def _fetch_loop(self) -> None:
        while self._closing is None:
            self.wake_up.clear()
            if not self._server.is_connected or (self._is_stopped and not self._fetcher.term):
                await self.wake_up.wait()
                continue
            try:
                await self._fetch_once()
            except (TransportError, ClosedError) as error:
                await self._pause_after(error)

    async def _fetch_once(self) -> None:
        fetcher = self._fetcher
        if lapsed := self._lapsed[:]:
            if not await self._parts.settler.release(lapsed, REQUEUE):
                raise NotConnected(f"no answer from {self._server.name}")
            del self._lapsed[: len(lapsed)]
            return
        room = 0 if self._is_paused else self._prefetch - len(self.held)
        is_recovering = self._phase is SubscriptionPhase.RECOVERING
        can_wait = (room > 0 or fetcher.is_standby) and not is_recovering
        # Without room, a fetch of nothing renews the exclusive queue and notices a deleted one.
        if not can_wait and not is_recovering and (pause := self._contact_due_at - self._server.time()) > 0:
            await self.wake_up.wait(pause)
            return
        term, repairs = fetcher.term, fetcher.repairs
        try:
            fetched = await fetcher.fetch(room, MAX_WAIT_SECONDS if can_wait else 0)
        finally:
            if fetcher.repairs != repairs:
                self._lose(self.held, LostBy.QUEUE)
                self._enter_phase(SubscriptionPhase.RECOVERING, self._error)
            elif fetcher.term != term:
                self._lose(self.held, LostBy.LEASE)
        self._last_contact, self._failures = self._clock.monotonic(), 0
        self._contact_due_at = self._server.time() + MAX_WAIT_SECONDS
        if self._phase is SubscriptionPhase.RECOVERING:
            self._generation += 1
        self._enter_phase(self._working_phase())
        if fetched:
            self.held.update(fetched)
            self._watch_lease(next(iter(fetched)).until)
            self._notify_sink(self._sink.deliver, list(fetched.values()))
            if len(fetched) < room:
                await asyncio.sleep(0)  # the queue seems empty, so handlers are more urgent than the next fetch

    async def _pause_after(self, error: TransportError | ClosedError) -> None:
        text = f"{error}; consuming continues once it is declared" if isinstance(error, QueueMissing) else str(error)
        if text != self._error and not isinstance(error, NotConnected | ReplyLost | QueueMissing | ClosedError):
            log.warning("fetching from %r has failed: %s; tried again", self.queue, error)
        # The state of the transport explains an outage.
        self._enter_phase(SubscriptionPhase.RECOVERING, text if self._server.client.is_connected else None)
        self._failures += 1
        await self.wake_up.wait(min(RETRY_SECONDS * self._failures, MAX_FAILURE_PAUSE_SECONDS))

    def _working_phase(self) -> SubscriptionPhase:
        return SubscriptionPhase.WAITING if self._fetcher.is_standby else SubscriptionPhase.ACTIVE

    def _enter_phase(self, phase: SubscriptionPhase, error: str | None = None) -> None:
        if phase is self._phase and error == self._error:
            return
        if phase is not self._phase:
            self._since = self._clock.now()
        self._phase, self._error = phase, error
        if not self._is_stopped:
            self._notify_sink(self._sink.changed, self.state)

    def _notify_sink(self, call: Callable[..., None], *what: object) -> None:
        try:
            call(*what)
        except Exception:
            log.exception("the sink of queue %r has failed; its deliveries stay unacknowledged", self.queue)

    # Leases

    def _watch_lease(self, until: float) -> None:
        if until < self._next_lease_end and self._closing is None:
            if self._lease_timer is not None:
                self._lease_timer.cancel()
            self._next_lease_end = until
            self._lease_timer = self._parts.own_loop.loop.call_later(until - self._clock.monotonic(), self._end_leases)

    def _end_leases(self) -> None:
        now, self._next_lease_end = self._clock.monotonic(), inf
        lapsed = [lease for lease in self.held if lease.until <= now and not lease.is_released]
        self._lose(lapsed, LostBy.LEASE)
        if lapsed and self._fetcher.is_exclusive:
            self._lapsed += lapsed
            self._fetcher.withdraw()
        self._watch_lease(min((lease.until for lease in self.held if not lease.is_released), default=inf))

    def _lose(self, leases: Iterable[EntryLease], by: LostBy) -> None:
        lost = {lease: self.held[lease] for lease in leases if not lease.is_released}
        for lease in lost:
            lease.is_released = True
            self.release(lease)
        if lost and self._closing is None:
            self._notify_sink(self._sink.lost, list(lost.values()), by)
