"""A subscription: a loop that fetches messages when there is room, and passes them to its sink."""

import asyncio
import logging
from collections.abc import Callable
from datetime import timedelta

from acemq._drivers.redis import ReplyLost
from acemq._util.aio import supervise
from acemq.core.transport import LostBy, NotConnected, QueueMissing, Sink, SubscriptionPhase, TransportError
from acemq.errors import ClosedError
from acemq.transports.base.subscription import LeasedSubscription

from . import fetch, scripts
from .entries import EntryLease
from .fetch import MAX_WAIT_SECONDS, FetchParts, RedisFetcher
from .keys import RedisQueue
from .options import make_client
from .reconnector import RETRY_SECONDS
from .settle import REQUEUE

log = logging.getLogger("acemq.redis")

MAX_FAILURE_PAUSE_SECONDS = 2.5


class RedisSubscription(LeasedSubscription[EntryLease]):
    def __init__(
        self,
        parts: FetchParts,
        queue: RedisQueue,
        sink: Sink,
        *,
        prefetch: int,
        lease: timedelta | None,
        exclusive: bool,
        on_closed: Callable[[RedisSubscription], None],
    ) -> None:
        super().__init__(queue.name, sink, prefetch, parts.server.options.clock, log, exclusive=exclusive)
        self._parts = parts
        self._server = parts.server
        self._fetcher = RedisFetcher(parts, queue, self, lease, exclusive=exclusive)
        self._on_closed = on_closed
        self._failures = 0
        self._contact_due_at = 0.0
        self._task: asyncio.Task[object] | None = None
        self._closing: asyncio.Task[None] | None = None

    async def close(self) -> None:
        await asyncio.wait([self.begin_closing()])

    # Calls of the transport

    async def start(self, until: float, is_transport_closing: Callable[[], bool]) -> None:
        """Find out whether this is the active consumer, then fetch in the background."""
        try:
            if self._is_exclusive:
                self._task = self._server.track(self._server.retry(lambda: self._fetcher.fetch(0), until))
                await self._server.result_of(self._task)
            if self._is_stopped or is_transport_closing():
                raise ClosedError("the transport is closed")
        except BaseException:
            self.begin_closing()
            raise
        self._note_active_until(self._fetcher.active_until)
        self._phase = self._working_phase()
        self._has_gap = self._fetcher.repairs > 0
        self._task = supervise(self._fetch_loop, f"acemq fetches from {self.queue}")

    def begin_closing(self) -> asyncio.Task[None]:
        if self._closing is None:
            self._mark_closed()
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

    async def keep_queue_apart(self, since: float) -> bool:
        """Extend the lease of the exclusive queue, as `KeepsQueuesApart` describes.

        Return whether it has extended the lease.
        """
        lease = fetch.EXCLUSIVE_LEASE_SECONDS
        queue = self._fetcher.queue
        if not self.needs_keeping(since, lease):
            return False
        arguments = (*queue.arguments, self._fetcher.term, int((since + lease - self._clock.monotonic()) * 1000))
        client = make_client(self._server.client.address, self._server.options)
        try:
            if is_kept := bool(await client.run(scripts.KEEP_ACTIVE, queue.keys, arguments)):
                self.kept_until = since + lease
        finally:
            await client.close(for_good=True)
        return is_kept

    async def _close(self) -> None:
        try:
            if self._task is not None:
                # `start` has reported its error. An event loop that ends has cancelled it.
                await asyncio.gather(self._task, return_exceptions=True)
            unsettled = [lease for lease in self.held if not lease.is_released]
            await self._parts.settler.release([*self._lapsed, *unsettled], REQUEUE)
            await self._fetcher.close()
        finally:
            self._on_closed(self)

    # Fetching

    async def _fetch_loop(self) -> None:
        while not self._is_closed:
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
        if self._is_paused or self._is_stopped:
            room = 0
        else:
            room = self._prefetch - len(self.held)
        is_recovering = self._phase is SubscriptionPhase.RECOVERING
        can_wait = (room > 0 or fetcher.is_standby) and not is_recovering
        # Without room, a fetch of nothing renews the exclusive queue and notices a deleted one.
        if not can_wait and not is_recovering and (pause := self._contact_due_at - self._server.time()) > 0:
            await self.wake_up.wait(pause)
            return
        term = fetcher.term
        repairs = fetcher.repairs
        try:
            fetched = await fetcher.fetch(room, MAX_WAIT_SECONDS if can_wait else 0)
        finally:
            if fetcher.repairs != repairs:
                self._has_gap = True
                self._lose(self.held, LostBy.QUEUE)
                self._enter_phase(SubscriptionPhase.RECOVERING, self._error)
            elif fetcher.term != term:
                self._lose(self.held, LostBy.LEASE)
        self._note_active_until(fetcher.active_until)
        self._last_contact = self._clock.monotonic()
        self._failures = 0
        self._contact_due_at = self._server.time() + MAX_WAIT_SECONDS
        if self._phase is SubscriptionPhase.RECOVERING:
            self._generation += 1
        self._enter_phase(self._working_phase())
        if fetched:
            self._deliver(fetched)
            if len(fetched) < room:
                await asyncio.sleep(0)  # the queue seems empty, so handlers are more urgent than the next fetch

    def _interrupt_fetch(self) -> None:
        self._fetcher.withdraw()

    async def _pause_after(self, error: TransportError | ClosedError) -> None:
        if isinstance(error, QueueMissing):
            text = f"{error}; consuming continues once it is declared"
        else:
            text = str(error)
        if text != self._error and not isinstance(error, NotConnected | ReplyLost | QueueMissing | ClosedError):
            log.warning("fetching from %r has failed: %s; tried again", self.queue, error)
        # The state of the transport explains an outage.
        self._enter_phase(SubscriptionPhase.RECOVERING, text if self._server.client.is_connected else None)
        self._failures += 1
        await self.wake_up.wait(min(RETRY_SECONDS * self._failures, MAX_FAILURE_PAUSE_SECONDS))

    def _working_phase(self) -> SubscriptionPhase:
        if self._may_be_replaced:
            return SubscriptionPhase.RECOVERING
        return SubscriptionPhase.WAITING if self._fetcher.is_standby else SubscriptionPhase.ACTIVE
