"""A subscription: a loop that fetches messages when there is room, and passes them to its sink."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from datetime import datetime
from typing import TYPE_CHECKING

from acemq.clock import Clock
from acemq.transport import (
    Delivery,
    LostBy,
    NotConnected,
    QueueMissing,
    Sink,
    SubscriptionPhase,
    SubscriptionState,
    TransportError,
)
from acemq.transports.base.events import TimedEvent

from .exclusive import EXCLUSIVE_RENEW_SECONDS, ExclusiveLease
from .fetch import FetchResult, to_delivery
from .settle import DeliveryHandle, SettleCommand

if TYPE_CHECKING:
    from .operations import SqlOperations

log = logging.getLogger("acemq.sql")

FIRST_POLL_SECONDS = 0.05
"""First pause between two fetches of an idle consumer. Each further one is twice as long, up to `poll`."""
MAX_MESSAGES_PER_FETCH = 500
STANDBY_POLL_SECONDS = 1.0
"""How often a standby consumer tries to take over an exclusive queue."""


class DeliveryHolder:
    """Holds the unacknowledged deliveries of one subscription, or of all pulls of a transport."""

    def __init__(self) -> None:
        self.held: dict[DeliveryHandle, Delivery] = {}
        self.settling_count = 0
        """Deliveries whose settlement has not reached the database yet, where they still count as unacknowledged."""

    def drop(self, handle: DeliveryHandle) -> None:
        """Forget a delivery whose lease was lost."""
        self.held.pop(handle, None)

    def extend(self, handle: DeliveryHandle, until: float) -> None:
        """Note the new end of a lease, which may be earlier than before."""
        handle.lease_until = until

    def begin_settling(self, handle: DeliveryHandle) -> None:
        """Count a delivery as being settled."""
        self.held.pop(handle, None)
        self.settling_count += 1

    def end_settling(self, count: int) -> None:
        """Stop counting deliveries whose settlement has arrived, or whose caller has stopped waiting."""
        self.settling_count -= count


class Subscription(DeliveryHolder):
    """A subscription to a queue in the database."""

    def __init__(
        self,
        queue: str,
        sink: Sink,
        operations: SqlOperations,
        clock: Clock,
        *,
        prefetch: int,
        lease: float,
        exclusive: bool,
        on_end: Callable[[Subscription], None],
    ) -> None:
        super().__init__()
        self._queue, self._sink, self._operations, self._clock = queue, sink, operations, clock
        self._prefetch, self.lease = prefetch, lease
        self.wake_up = TimedEvent()
        self.queue_id: int | None = None
        self.exclusive = ExclusiveLease(operations) if exclusive else None
        self._consumer_id = "" if self.exclusive is None else self.exclusive.consumer_id
        self._on_end = on_end
        self._phase = SubscriptionPhase.RECOVERING
        self._since: datetime = clock.now()
        self._paused = self._stopped = self._closed = False
        self.generation, self.gap, self._error = 0, False, ""
        self._last_contact = clock.monotonic()
        self._task: asyncio.Task[None] | None = None
        self._fetch_done = asyncio.Event()
        self._fetch_done.set()
        self._idle_poll_seconds = FIRST_POLL_SECONDS
        self._next_due_at: float | None = None
        self._unanswered_fetch_id: str | None = None
        """Id of a fetch that has had no answer. The next fetch uses it again."""
        self._lapsed: list[DeliveryHandle] = []
        """Deliveries of an exclusive queue whose lease has ended here. The database may have renewed it without an
        answer, so they are requeued before the next fetch, which would pass them."""
        self._expects_messages = False
        """The last fetch has found messages, so the next may, too."""
        self._reported_phase: SubscriptionPhase | None = None
        self._next_lease_end = float("inf")
        """The earliest end of a lease, or earlier: it is not corrected when a delivery is settled."""

    @property
    def queue(self) -> str:
        return self._queue

    @property
    def state(self) -> SubscriptionState:
        return SubscriptionState(
            phase=self._current_phase(),
            since=self._since,
            generation=max(self.generation, 1),
            gap=self.gap,
            held=len(self.held),
            last_contact=self._last_contact,
            error=self._error or None,
        )

    def _current_phase(self) -> SubscriptionPhase:
        if self._closed:
            return SubscriptionPhase.CLOSED
        if self._stopped:
            return SubscriptionPhase.STOPPED
        if self._phase is SubscriptionPhase.ACTIVE and self._paused:
            return SubscriptionPhase.PAUSED
        return self._phase

    # What the engine calls

    def pause(self) -> None:
        self._paused, self._since = True, self._clock.now()

    def resume(self) -> None:
        self._paused, self._since = False, self._clock.now()
        self.wake_up.set()

    async def stop(self) -> None:
        self.stop_fetching()
        await self._fetch_done.wait()

    async def close(self) -> None:
        if self._closed:
            return
        await self.stop()
        held = list(self.held.values())
        self.discard()
        await self._operations.give_back(held)
        await self.release()

    # What the transport calls

    def stop_fetching(self) -> None:
        """Fetch no more messages. `stop` also waits for the fetch in progress."""
        if not self._stopped:
            self._stopped, self._since = True, self._clock.now()
            self.wake_up.set()

    async def release(self) -> None:
        """Give up an exclusive queue, so that a standby consumer can take over."""
        if self.exclusive is not None and self.queue_id is not None:
            await self.exclusive.release(self.queue_id)

    def discard(self) -> None:
        """End without notifying the sink and without returning messages."""
        self._closed = True
        if self._task is not None:
            self._task.cancel()
        if self.queue_id is not None:
            self._operations.remove_waiter(self.queue_id, self.wake_up)
        self.held.clear()
        self._on_end(self)

    async def start(self) -> None:
        """Begin to fetch. Raises `QueueMissing` if there is no such queue."""
        self.queue_id = await self._operations.find_queue(self._queue)
        self._operations.add_waiter(self.queue_id, self.wake_up)
        self.generation = 1
        if self.exclusive is not None:
            await self.exclusive.acquire(self.queue_id)
        self._phase = self._active_phase()
        self._reported_phase = self._phase
        self._task = asyncio.create_task(self._fetch_loop(), name=f"acemq fetches from {self._queue}")

    def drop(self, handle: DeliveryHandle) -> None:
        super().drop(handle)
        self.wake_up.set()

    def extend(self, handle: DeliveryHandle, until: float) -> None:
        super().extend(handle, until)
        self._next_lease_end = min(self._next_lease_end, until)

    def end_settling(self, count: int) -> None:
        super().end_settling(count)
        self.wake_up.set()

    def check_queue(self, *, gap: bool = False) -> None:
        """Check whether the queue still exists, after a change of the topology or a reconnect."""
        if self._closed:
            return
        try:
            queue_id = self._operations.queue_id_of(self._queue)
        except QueueMissing as error:
            self._lose(list(self.held.values()), LostBy.QUEUE)
            self._follow_queue(None)
            self._error = f"{error}; consuming continues once it is declared"
            self._enter_phase(SubscriptionPhase.RECOVERING)
            return
        if queue_id != self.queue_id or self._phase is SubscriptionPhase.RECOVERING:
            if self.queue_id is not None and queue_id != self.queue_id:
                self._lose(list(self.held.values()), LostBy.QUEUE)
            self.generation += 1
            self.gap = self.gap or gap or (self.queue_id is not None and queue_id != self.queue_id)
            if self.exclusive is not None and queue_id == self.queue_id:
                self.exclusive.renew_soon()
            elif self.exclusive is not None:
                self.exclusive.reset()
            self._follow_queue(queue_id)
            self._error = ""
            self._enter_phase(self._active_phase())
        self.wake_up.set()

    def _follow_queue(self, queue_id: int | None) -> None:
        if self.queue_id is not None:
            self._operations.remove_waiter(self.queue_id, self.wake_up)
        self.queue_id = queue_id
        if queue_id is not None:
            self._operations.add_waiter(queue_id, self.wake_up)

    def connection_lost(self) -> None:
        """The connection is lost. The deliveries keep their leases, as the database does not tie those to
        connections."""
        if not self._closed:
            self._enter_phase(SubscriptionPhase.RECOVERING)

    def _active_phase(self) -> SubscriptionPhase:
        if self.exclusive is not None and not self.exclusive.is_held:
            return SubscriptionPhase.WAITING
        return SubscriptionPhase.ACTIVE

    def _enter_phase(self, phase: SubscriptionPhase) -> None:
        if phase is not self._phase or phase is SubscriptionPhase.RECOVERING:
            self._phase, self._since = phase, self._clock.now()
        if not self._stopped and (phase is not self._reported_phase or self._error):
            self._reported_phase = phase
            self._notify_sink(self._sink.changed, self.state)

    # Fetching

    async def _fetch_loop(self) -> None:
        while not self._closed:
            try:
                await self._fetch_once()
            except NotConnected:
                await self._operations.reconnector.wait_connected(float("inf"))
            except TransportError as error:
                log.warning("fetching from %r has failed: %s; tried again", self._queue, error)
                await asyncio.sleep(1)
            except asyncio.CancelledError:
                raise
            except Exception:
                log.exception("fetching from %r has failed by a bug in acemq; tried again", self._queue)
                await asyncio.sleep(1)

    async def _fetch_once(self) -> None:
        self._expects_messages = self._expects_messages or self.wake_up.is_set
        self.wake_up.clear()
        self._drop_lapsed_leases()
        if self._closed:
            return
        if self._needs_exclusivity and self.queue_id is not None:
            await self._renew_exclusivity(self.queue_id)
        room = min(self._prefetch - len(self.held) - self.settling_count, MAX_MESSAGES_PER_FETCH)
        if self._phase is not SubscriptionPhase.ACTIVE or self._paused or self._stopped or room <= 0:
            await self.wake_up.wait(self._until_lease_end(self._standby_seconds()))
            return
        if self._lapsed:
            await self._operations.settle(
                [SettleCommand(each.seq, each.fetch_id, each.queue_id, 0) for each in self._lapsed]
            )
            self._lapsed = []
            return
        taken = await self._fetch(room)
        if taken is None:
            return
        count = len(taken.rows)
        self._next_due_at = None if taken.next_due_seconds is None else self._clock.monotonic() + taken.next_due_seconds
        if count or taken.expired_count:
            self._idle_poll_seconds = FIRST_POLL_SECONDS
            if count == room or taken.expired_count:
                return
        await self.wake_up.wait(self._until_lease_end(self._poll_seconds()))
        if not self.wake_up.is_set:
            self._idle_poll_seconds = min(self._idle_poll_seconds * 2, self._operations.poll_seconds)

    async def _fetch(self, room: int) -> FetchResult | None:
        queue_id, fence = self.queue_id, None
        assert queue_id is not None
        if self.exclusive is not None:
            fence = self.exclusive.fence
        self._fetch_done.clear()
        began = self._clock.monotonic()
        fetch_id = self._unanswered_fetch_id or self._operations.next_id()
        try:
            taken = await self._operations.fetch(
                self._queue,
                queue_id,
                room,
                self.lease,
                fetch_id=fetch_id,
                is_retry=fetch_id == self._unanswered_fetch_id,
                fence=fence,
                consumer_id=self._consumer_id,
                expects_messages=self._expects_messages,
            )
            self._unanswered_fetch_id, self._expects_messages = None, bool(taken.rows)
            self._last_contact = self._clock.monotonic()
            if taken.rows:
                until = began + self.lease
                deliveries = [to_delivery(row, self._queue, queue_id, fetch_id, self, until) for row in taken.rows]
                if self._stopped or self._closed or queue_id != self.queue_id:
                    await self._operations.give_back(deliveries)
                else:
                    self._deliver(deliveries)
            if taken.lost_exclusivity:
                self._become_standby()
                return None
            return taken
        except TransportError:
            self._unanswered_fetch_id = fetch_id
            raise
        finally:
            self._fetch_done.set()

    def _deliver(self, deliveries: list[Delivery]) -> None:
        for each in deliveries:
            self.held[handle_of(each)] = each
        self._next_lease_end = min(self._next_lease_end, handle_of(deliveries[0]).lease_until)
        self._notify_sink(self._sink.deliver, deliveries)

    def _notify_sink(self, call: Callable[..., None], *what: object) -> None:
        try:
            call(*what)
        except Exception:
            log.exception("the sink of queue %r has failed; its deliveries stay unacknowledged", self._queue)

    def _poll_seconds(self) -> float:
        """Seconds until the next fetch without a wake-up."""
        wait = self._operations.poll_seconds if self._operations.is_notified else self._idle_poll_seconds
        if self.exclusive is not None:
            wait = min(wait, EXCLUSIVE_RENEW_SECONDS)
        if self._next_due_at is not None:
            wait = min(wait, max(self._next_due_at - self._clock.monotonic(), 0.001))
        return wait

    def _standby_seconds(self) -> float | None:
        """Seconds until a consumer that fetches nothing checks again; `None`: until a wake-up."""
        if self.exclusive is None or not self._needs_exclusivity:
            return None
        return EXCLUSIVE_RENEW_SECONDS if self.exclusive.is_held else STANDBY_POLL_SECONDS

    # Leases

    def _until_lease_end(self, wait: float | None) -> float | None:
        if not self.held:
            return wait
        first = self._next_lease_end - self._clock.monotonic() + 0.001
        return max(first if wait is None else min(wait, first), 0.001)

    def _drop_lapsed_leases(self) -> None:
        now = self._clock.monotonic()
        if now < self._next_lease_end:
            return  # no lease can have ended
        lapsed = [each for handle, each in self.held.items() if handle.lease_until <= now]
        if lapsed:
            self._lose(lapsed, LostBy.LEASE)
            if self.exclusive is not None:
                self._lapsed += map(handle_of, lapsed)
        self._next_lease_end = min((handle.lease_until for handle in self.held), default=float("inf"))

    def _lose(self, lost: list[Delivery], by: LostBy) -> None:
        for each in lost:
            handle = handle_of(each)
            handle.is_released = True
            self.held.pop(handle, None)
        if lost and not self._closed:
            self._notify_sink(self._sink.lost, lost, by)

    # Exclusive queues

    @property
    def _needs_exclusivity(self) -> bool:
        """Whether to acquire or renew the lease. It is also renewed after `stop`, as handlers may still run."""
        return self.exclusive is not None and (self.exclusive.is_held or not self._stopped)

    async def _renew_exclusivity(self, queue_id: int) -> None:
        assert self.exclusive is not None
        fence = self.exclusive.fence
        await self.exclusive.acquire(queue_id)
        if self.exclusive.fence != fence:
            # Another consumer has taken over these messages, even if it has left the queue since.
            self._lose(list(self.held.values()), LostBy.LEASE)
        if self._phase is SubscriptionPhase.ACTIVE and not self.exclusive.is_held:
            self._become_standby()
        elif self._phase is SubscriptionPhase.WAITING:
            self._enter_phase(self._active_phase())

    def _become_standby(self) -> None:
        """Another consumer has taken over the queue, and with it the messages that were unacknowledged here."""
        assert self.exclusive is not None
        self.exclusive.reset()
        self._lose(list(self.held.values()), LostBy.LEASE)
        self._enter_phase(SubscriptionPhase.WAITING)


def handle_of(delivery: Delivery) -> DeliveryHandle:
    handle = delivery.receipt
    assert isinstance(handle, DeliveryHandle)
    return handle
