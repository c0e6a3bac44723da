"""A subscription: a loop that fetches messages when there is room, and passes them to its sink."""

import asyncio
import logging
from collections.abc import Callable, Iterable, Sequence
from datetime import UTC, datetime, timedelta

import sqlalchemy as sa

from acemq._drivers.sql.idle_limit import with_idle_limit
from acemq._drivers.sql.statements import Row, decode_text
from acemq._util.aio import shielded
from acemq._util.inspection import implements
from acemq.core.builds import HEAD_START, UNREADABLE_AFTER
from acemq.core.headers import ID, NONE, Headers, from_text
from acemq.core.optional_parts import FetchesInBatches
from acemq.core.transport import Delivery, LostBy, NotConnected, QueueMissing, Sink, SubscriptionPhase, TransportError
from acemq.transports.base.subscription import LeasedSubscription, LeaseHolder

from . import exclusive
from .database import Database
from .declarations import SqlTopology
from .exclusive import ExclusiveLease
from .fetch import FetchResult, SqlFetcher
from .publish import StoredProperties, decode_properties
from .reconnector import Reconnector
from .settle import DeliveryHandle, SettleCommand, SqlSettler
from .wake_ups import WakeUps

log = logging.getLogger("acemq.sql")

FIRST_POLL_SECONDS = 0.05
"""First pause between two fetches of an idle consumer. Each further one is twice as long, up to `poll`."""
MAX_MESSAGES_PER_FETCH = 500
FEW_LEFT = 2
"""A sink that fetches in batches, and has emptied its queue, fetches again when it has only so many messages left."""
STANDBY_POLL_SECONDS = 1.0
"""How often a standby consumer tries to take over an exclusive queue."""

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class Subscription(LeasedSubscription[DeliveryHandle]):
    """A subscription to a queue in the database."""

    def __init__(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        lease: float,
        exclusive_lease: ExclusiveLease | None,
        reconnector: Reconnector,
        topology: SqlTopology,
        wake_ups: WakeUps,
        fetcher: SqlFetcher,
        settler: SqlSettler,
        next_id: Callable[[], str],
        on_closed: Callable[[Subscription], None],
    ) -> None:
        clock = reconnector.database.options.clock
        super().__init__(queue, sink, prefetch, clock, log, exclusive=exclusive_lease is not None)
        self._reconnector = reconnector
        self._topology = topology
        self._wake_ups = wake_ups
        self._fetcher = fetcher
        self._settler = settler
        self._next_id = next_id
        self._on_closed = on_closed
        self.lease = lease
        self._least_fetch = sink.least_fetch if implements(sink, FetchesInBatches) else 1
        self.queue_id: int | None = None
        self.exclusive = exclusive_lease
        self._consumer_id = "" if self.exclusive is None else self.exclusive.consumer_id
        # The subscription is not active until `start` has found the queue.
        self._phase = SubscriptionPhase.RECOVERING
        self._generation = 0
        self._task: asyncio.Task[None] | None = None
        self._closing: asyncio.Task[None] | None = None
        self._fetch_done = asyncio.Event()
        self._fetch_done.set()
        self._idle_poll_seconds = FIRST_POLL_SECONDS
        self._next_due_at: float | None = None
        self._head_start_until = float("-inf")
        self._unanswered_fetch_id: str | None = None
        """Id of a fetch that has had no answer. The next fetch uses it again."""
        self._is_fetch_outdated = False
        """Deliveries may have returned to the exclusive queue since the current fetch was first sent. Its messages must
        not pass them."""
        self._expects_messages = False
        """The last fetch has found messages, so the next may, too."""
        self._has_backlog = True
        """The last fetch has filled its room."""
        self._needs_room = False
        """The fetch loop waits for a settlement."""

    async def stop(self) -> None:
        self.stop_fetching()
        await self._fetch_done.wait()

    async def close(self) -> None:
        if self._closing is None and not self._is_closed:
            self.stop_fetching()
            # Closing has its own task, so that the queue is given up even if the caller stops waiting.
            self._closing = self._reconnector.track(self._close())
        if self._closing is not None and not self._closing.done():
            await shielded(self._closing)

    async def _close(self) -> None:
        await self.stop()
        held = self.leases
        self.discard()
        await self._settler.give_back(held)
        await self.leave_queue()

    # Calls of the transport

    @property
    def leases(self) -> list[DeliveryHandle]:
        """The deliveries that the database may still keep for this subscription."""
        return [*self.held, *self._lapsed]

    async def leave_queue(self) -> None:
        """Give up an exclusive queue, so that a standby consumer can take over."""
        if self.exclusive is not None and self.queue_id is not None:
            await self.exclusive.release(self.queue_id)

    def release(self, lease: DeliveryHandle, *, has_failed: bool = False) -> None:
        if has_failed or self._fetches_after_release():
            super().release(lease, has_failed=has_failed)
        else:
            self.held.pop(lease, None)

    def _fetches_after_release(self) -> bool:
        """Whether the room of one more delivery is a reason to wake the fetch loop."""
        if self._needs_room:
            return self._prefetch - len(self.held) + 1 >= self._least_room
        return not self._wake_ups.is_notified  # A fetch would find nothing, unless a notification wakes the loop.

    def _lose(self, leases: Iterable[DeliveryHandle], by: LostBy) -> None:
        super()._lose(leases, by)
        self.wake_up.set()

    def give_head_start(self) -> None:
        """Let other consumers fetch due messages first, as this one has left a message for another build."""
        self._head_start_until = self._clock.monotonic() + UNREADABLE_AFTER.total_seconds()

    def discard(self) -> None:
        """End without notifying the sink and without returning messages."""
        self._mark_closed()
        if self._task is not None:
            self._task.cancel()
        if self.queue_id is not None:
            self._wake_ups.remove_waiter(self.queue_id, self.wake_up)
        self.held.clear()
        self._on_closed(self)

    async def start(self) -> None:
        """Begin to fetch. Raises `QueueMissing` if there is no such queue."""
        self.queue_id = self._topology.queue_id_of(self.queue)
        self._wake_ups.add_waiter(self.queue_id, self.wake_up)
        self._generation = 1
        if self.exclusive is not None:
            await self.exclusive.acquire(self.queue_id)
            self._note_active_until(self.exclusive.until)
        self._phase = self._active_phase()
        self._task = asyncio.create_task(self._fetch_loop(), name=f"acemq fetches from {self.queue}")

    def check_queue(self, *, gap: bool = False) -> None:
        """Check whether the queue still exists, after a change of the topology or a reconnect."""
        if self._is_closed:
            return
        try:
            queue_id = self._topology.queue_id_of(self.queue)
        except QueueMissing as error:
            self._lose(self.held, LostBy.QUEUE)
            self._has_gap = self._has_gap or self.queue_id is not None
            self._follow_queue(None)
            self._enter_phase(SubscriptionPhase.RECOVERING, f"{error}; consuming continues once it is declared")
            return
        if queue_id != self.queue_id or self._phase is SubscriptionPhase.RECOVERING:
            is_replaced = self.queue_id is not None and queue_id != self.queue_id
            if is_replaced:
                self._lose(self.held, LostBy.QUEUE)
            self._generation += 1
            self._has_gap = self._has_gap or gap or is_replaced
            if self.exclusive is not None and queue_id == self.queue_id:
                self.exclusive.renew_soon()
            elif self.exclusive is not None:
                self.exclusive.reset()
            self._follow_queue(queue_id)
            self._enter_phase(self._active_phase())
        self.wake_up.set()

    def _follow_queue(self, queue_id: int | None) -> None:
        if self.queue_id is not None:
            self._wake_ups.remove_waiter(self.queue_id, self.wake_up)
        self.queue_id = queue_id
        if queue_id is not None:
            self._wake_ups.add_waiter(queue_id, self.wake_up)

    def connection_lost(self) -> None:
        """The connection is lost. The deliveries keep their leases, as the database does not tie those to
        connections."""
        self._enter_phase(SubscriptionPhase.RECOVERING, self._error)

    def _active_phase(self) -> SubscriptionPhase:
        if self.exclusive is not None and not self.exclusive.is_held:
            return SubscriptionPhase.WAITING
        return SubscriptionPhase.RECOVERING if self._may_be_replaced else SubscriptionPhase.ACTIVE

    def _count_unacknowledged(self) -> int:
        """Leave out the deliveries that are being settled."""
        return sum(not handle.is_released for handle in self.held)

    # Fetching

    def _interrupt_fetch(self) -> None:
        self._is_fetch_outdated = self.exclusive is not None

    async def _fetch_loop(self) -> None:
        while not self._is_closed:
            try:
                await self._fetch_once()
            except NotConnected:
                await self._reconnector.wait_connected(float("inf"))
            except TransportError as error:
                log.warning("fetching from %r has failed: %s; tried again", self.queue, error)
                await asyncio.sleep(1)
            except Exception:
                log.exception("fetching from %r has failed by a bug in acemq; tried again", self.queue)
                await asyncio.sleep(1)

    async def _fetch_once(self) -> None:
        # A settlement can wake this loop, too. A sink that is still busy can wait for a look that takes no lock.
        is_sink_busy = self._least_fetch > 1 and bool(self.held)
        self._expects_messages = self._expects_messages or (self.wake_up.is_set and not is_sink_busy)
        self.wake_up.clear()
        if self._needs_exclusivity and self.queue_id is not None:
            await self._renew_exclusivity(self.queue_id)
        is_active = self._phase is SubscriptionPhase.ACTIVE
        if is_active and self._lapsed:
            lapsed = [SettleCommand(each.seq, each.fetch_id, each.queue_id, 0) for each in self._lapsed]
            await self._settler.settle(lapsed)
            del self._lapsed[: len(lapsed)]
            return
        free = self._prefetch - len(self.held)
        self._needs_room = free < self._least_room
        if not is_active or self._is_paused or self._is_stopped or self._needs_room:
            await self.wake_up.wait(self._standby_seconds())
            return
        room = min(free, MAX_MESSAGES_PER_FETCH)
        taken = await self._fetch(room)
        if taken is None:
            return
        count = len(taken.rows)
        self._has_backlog = count == room
        self._next_due_at = None if taken.next_due_seconds is None else self._clock.monotonic() + taken.next_due_seconds
        if count or taken.expired_count:
            self._idle_poll_seconds = FIRST_POLL_SECONDS
            if count == room or taken.expired_count:
                return
        await self.wake_up.wait(self._poll_seconds())
        if not self.wake_up.is_set:
            self._idle_poll_seconds = min(self._idle_poll_seconds * 2, self._wake_ups.poll_seconds)

    @property
    def _least_room(self) -> int:
        if self._least_fetch == 1 or self._has_backlog:
            return self._least_fetch
        return max(self._prefetch - FEW_LEFT, self._least_fetch)

    async def _fetch(self, room: int) -> FetchResult | None:
        queue_id = self.queue_id
        fence = None
        assert queue_id is not None
        if self.exclusive is not None:
            fence = self.exclusive.fence
        self._fetch_done.clear()
        began = self._clock.monotonic()
        if self._unanswered_fetch_id is None:
            self._is_fetch_outdated = False
        fetch_id = self._unanswered_fetch_id or self._next_id()
        try:
            taken = await self._fetcher.fetch(
                self.queue,
                queue_id,
                room,
                self.lease,
                fetch_id=fetch_id,
                is_retry=fetch_id == self._unanswered_fetch_id,
                fence=fence,
                consumer_id=self._consumer_id,
                expects_messages=self._expects_messages,
            )
            self._unanswered_fetch_id = None
            self._expects_messages = bool(taken.rows)
            self._last_contact = self._clock.monotonic()
            if taken.rows:
                fetched = to_deliveries(taken.rows, self.queue, queue_id, fetch_id, self, began + self.lease)
                if not (self._is_stopped or self._is_paused or self._is_fetch_outdated) and queue_id == self.queue_id:
                    self._deliver(fetched)
                elif not await self._fetcher.undo_fetch(queue_id, fetch_id, [each.seq for each in fetched]):
                    self._lapsed += fetched
                    self.wake_up.set()
            if taken.lost_exclusivity:
                self._become_standby()
                return None
            return taken
        except TransportError:
            self._unanswered_fetch_id = fetch_id
            if self.exclusive is not None:
                self.exclusive.revoke_fence()
            raise
        finally:
            self._fetch_done.set()

    def _poll_seconds(self) -> float:
        """Seconds until the next fetch without a wake-up."""
        if self._wake_ups.is_notified:
            wait = self._wake_ups.poll_seconds
        else:
            wait = self._idle_poll_seconds
        if self._next_due_at is not None:
            now = self._clock.monotonic()
            due_in = max(self._next_due_at - now, 0.001)
            head_start = HEAD_START.total_seconds() if now < self._head_start_until else 0
            if due_in < wait + head_start:  # A poll around that time would take the head start away.
                wait = due_in + head_start
        if self.exclusive is not None:
            wait = min(wait, self.exclusive.seconds_to_renewal())
        return wait

    def _standby_seconds(self) -> float | None:
        """Seconds until a consumer that fetches nothing checks again; `None`: until a wake-up."""
        if self.exclusive is None or not self._needs_exclusivity:
            return None
        if self.exclusive.is_held:
            return self.exclusive.seconds_to_renewal()
        # All standby consumers wake at the same moment, so that one statement asks for their leases.
        return STANDBY_POLL_SECONDS - asyncio.get_running_loop().time() % STANDBY_POLL_SECONDS

    # Exclusive queues

    @property
    def _needs_exclusivity(self) -> bool:
        """Whether to acquire or renew the lease. It is also renewed after `stop`, as handlers may still run."""
        return self.exclusive is not None and (self.exclusive.is_held or not self._is_stopped)

    async def _renew_exclusivity(self, queue_id: int) -> None:
        assert self.exclusive is not None
        fence = self.exclusive.fence
        if self._may_be_replaced:
            self.exclusive.renew_soon()
        await self.exclusive.acquire(queue_id)
        was_in_doubt = self._may_be_replaced and queue_id == self.queue_id
        self._note_active_until(self.exclusive.until)
        if not self.exclusive.was_kept_since(fence):
            # Another consumer has taken over these messages, even if it has left the queue since.
            self._lose(self.held, LostBy.LEASE)
        if self._phase is SubscriptionPhase.ACTIVE and not self.exclusive.is_held:
            self._become_standby()
        elif self._phase is SubscriptionPhase.WAITING or was_in_doubt:
            self._enter_phase(self._active_phase())

    def _become_standby(self) -> None:
        """Another consumer has taken over the queue, and with it the messages that were unacknowledged here."""
        assert self.exclusive is not None
        self.exclusive.reset()
        self._note_active_until(self.exclusive.until)
        self._lose(self.held, LostBy.LEASE)
        self._enter_phase(SubscriptionPhase.WAITING)


async def keep_queues_apart(database: Database, subscriptions: Iterable[Subscription], since: float) -> list[str]:
    """Extend the overdue leases of exclusive queues, as `KeepsQueuesApart` describes. Return those queues."""
    lease = exclusive.EXCLUSIVE_LEASE_SECONDS
    overdue = [each for each in subscriptions if each.needs_keeping(since, lease)]
    until = since + lease

    def keep(connection: sa.Connection) -> list[Subscription]:
        return [each for each in overdue if each.exclusive and each.exclusive.extend(connection, each.queue_id, until)]

    kept = await database.run_apart(with_idle_limit(keep)) if overdue else []
    for each in kept:
        each.kept_until = until
    return [each.queue for each in kept]


# Deliveries of fetched rows


def _message_id_in(headers: Headers) -> str | None:
    found = headers.get(ID)
    return found if isinstance(found, str) else None


def to_deliveries(
    rows: Sequence[Row], queue: str, queue_id: int, fetch_id: str, holder: LeaseHolder, until: float
) -> dict[DeliveryHandle, Delivery]:
    deliveries: dict[DeliveryHandle, Delivery] = {}
    for row in rows:
        handle = DeliveryHandle(row[0], fetch_id, queue_id, holder=holder, until=until)
        deliveries[handle] = _to_delivery(row, queue, handle)
    return deliveries


def _to_delivery(row: Row, queue: str, handle: DeliveryHandle) -> Delivery:
    _, token, _, written_at, exchange, routing_key, headers_text, properties_text, body, _ = row
    fault = None
    headers: Headers = NONE
    enqueued_at = expires_in = None
    try:
        enqueued_at = _EPOCH + timedelta(0, 0, written_at)  # microseconds; the keyword argument takes twice as long
        headers = from_text(headers_text)
        properties = decode_properties(properties_text)
        if properties.expires_in is not None:
            expires_in = timedelta(microseconds=properties.expires_in)
    except (ValueError, OverflowError) as error:
        properties = StoredProperties()
        fault = f"its row cannot be read: {error}"
    return Delivery(
        queue=queue,
        body=body,
        headers=headers,
        message_id=properties.message_id or _message_id_in(headers),
        content_type=properties.content_type,
        exchange=exchange if type(exchange) is str else decode_text(exchange),
        routing_key=routing_key if type(routing_key) is str else decode_text(routing_key),
        reply_to=properties.reply_to,
        redelivered=token > 1,
        deliveries=token,
        fence=token,
        lease_until=handle.until,
        enqueued_at=enqueued_at,
        priority=properties.priority,
        expires_in=expires_in,
        arrived_at=None if expires_in is None else datetime.now(UTC),
        ordering_key=properties.ordering_key,
        fault=fault,
        receipt=handle,
    )
