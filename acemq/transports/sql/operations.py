"""The operations of an open transport, on one event loop, from `open` to `close`."""

from __future__ import annotations

import asyncio
import logging
import random
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from datetime import timedelta
from functools import partial
from itertools import count
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq._drivers.sql.errors import error_text
from acemq._drivers.sql.idle_limit import with_idle_limit
from acemq._util.aio import OwnLoop
from acemq.core.clock import SYSTEM
from acemq.core.envelope import new_id
from acemq.core.topology import Topology, merge_latest
from acemq.core.transport import (
    ApplyMode,
    Capabilities,
    Finding,
    NotConnected,
    Published,
    PublishResult,
    QueueMissing,
    SchemaMissing,
    Settled,
    TransportError,
)
from acemq.errors import AcemqError
from acemq.transports.base.coalescer import Coalescer
from acemq.transports.base.events import TimedEvent
from acemq.transports.base.leases import PulledDeliveries
from acemq.transports.base.topology import is_private

from . import cleanup, topology
from .database import Database, FileDatabase, ReadOnlyServer, UnstorableValue
from .fetch import FetchRequest, FetchResult, fetch_messages, peek
from .notifications import NOTIFIED_POLL_SECONDS, TOPOLOGY_CHANGED, Debounce, channel_of, make_notifier
from .publish import Notification, PreparedMessage, split_batch, write_messages
from .reconnector import Reconnector
from .routes import RoutingTable, load_routes, topology_version
from .settle import DeliveryHandle, SettleCommand, find_settled, renew, settle
from .subscription import Subscription

log = logging.getLogger("acemq.sql")

ANSWER_TIMEOUT_SECONDS = 10.0
"""Time limit of operations that get none from their caller."""
UNDO_TIMEOUT_SECONDS = 2.0
"""How long a stop waits for the undo of a fetch. After that, its messages are requeued with their count."""
_MICROSECONDS_PER_SECOND = 1_000_000
SETTLE_AGAIN_SECONDS = 0.2
LISTENER_RESTART_SECONDS = 0.2
"""Pause before a new listening connection is opened: the server may be closing all of them."""
RESTORE_SECONDS = 60.0
"""How long after a loss of declarations the topology is loaded again and again. Some backups are restored table by
table, and the table of the queues may be replaced after that of the markers, which leaves no other sign."""
LOCKED_RETRY_SECONDS = 0.01
"""Pause before the next look at messages that other consumers have locked."""
COMPLETE_FETCH_SECONDS = 0.25
"""How often a busy consumer also looks for messages that are due or were requeued, besides new ones."""


class LastFetch(msgspec.Struct):
    """What the next fetch of a queue needs to know of earlier ones."""

    first_seq: int | None = None
    """First row of the last fetch that found messages. Only for queues without priorities, where a fetch is one
    statement."""
    complete_at: float = 0.0
    """When a fetch last looked for all messages, by the event loop's clock."""


class SqlOperations:
    def __init__(
        self, database: Database, capabilities: Callable[[], Capabilities], changed: Callable[[], None]
    ) -> None:
        self.database, self.statements = database, database.statements
        self.options = database.options
        self.instance_id = new_id()[:18]
        self.routes = RoutingTable()
        self.applied = Topology()
        """The topology that this transport has declared."""
        self._marker: str | None = None
        """Marker of the last declaration; `None` before the first."""
        self._unconfirmed_markers: list[str] = []
        """Markers of later declarations that may not have been committed."""
        self.topology_lock = asyncio.Lock()
        """Held while the topology is read or changed, so that an older version never replaces a newer one."""
        self.subscriptions: set[Subscription] = set()
        self.pulled = PulledDeliveries[DeliveryHandle]()
        self.own_loop = OwnLoop()
        self.loop = self.own_loop.loop
        self.reconnector = Reconnector(
            database,
            on_change=changed,
            on_loss=self._on_connection_lost,
            on_reconnect=self._on_reconnect,
            probe=self._probe,
        )
        self.context = topology.TopologyContext(self.statements, capabilities(), self.instance_id)
        self._capabilities = capabilities
        self._waiters: dict[int, set[TimedEvent]] = {}
        self._ids = count(1)
        self._notifier = make_notifier(
            database,
            self._on_notification,
            self.reconnector.report_loss,
            lambda: self.reconnector.track(self._restart_listener()),
            self.instance_id,
        )
        is_file = isinstance(database, FileDatabase)
        trips = 1 if is_file else min(4, self.options.pool)
        self.publishing: Coalescer[PreparedMessage, PublishResult] = Coalescer(
            self._write, max_concurrent=trips, max_items=1_000, may_send=lambda: self.reconnector.is_connected
        )
        self.settling: Coalescer[SettleCommand, Settled] = Coalescer(
            self.settle, max_concurrent=trips, max_items=1_000, may_send=lambda: True
        )
        self.counting: Coalescer[str, topology.DepthCounts | None] = Coalescer(
            self._count, max_concurrent=1, max_items=400, may_send=lambda: True
        )
        """One connection counts for all callers. SQLite joins at most 500 queries."""
        self._has_lost_listener = False
        """The listening connection has ended. Each cleanup tries to open a new one."""
        self._channel = channel_of(database.tables)
        self._notifies = database.dialect.name == "postgresql" and self.options.listen
        self._debounce = Debounce(self._notify_queues)
        self._last_fetches: dict[int, LastFetch] = {}
        """By the id of the queue."""
        self._refresh_task: asyncio.Task[None] | None = None
        self._restored_by = float("-inf")
        """When a backup that is being restored is surely complete, by the event loop's clock."""
        self._cleanup_task: asyncio.Task[None] | None = None
        self._cleanup_requested = asyncio.Event()
        self._has_warned_of_snapshot = False

    # Time

    def now(self) -> int:
        """Return the host's time in microseconds. Only SQLite uses it; servers use their own clock."""
        clock = self.options.clock
        return time.time_ns() // 1_000 if clock is SYSTEM else int(clock.now().timestamp() * _MICROSECONDS_PER_SECOND)

    @property
    def poll_seconds(self) -> float:
        poll = self.options.poll.total_seconds()
        return max(NOTIFIED_POLL_SECONDS, poll) if self._notifies and self._notifier.is_connected else poll

    @property
    def is_notified(self) -> bool:
        return self._notifier.is_connected

    # Opening and closing

    async def open(self, within: float) -> None:
        await self.reconnector.open(within)
        self.context = topology.TopologyContext(self.statements, self._capabilities(), self.instance_id)
        self.routes, _ = await self._read_topology()
        await self._notifier.start()
        self._start_cleanup()

    def open_at_once(self) -> None:
        self.reconnector.open_at_once()
        self._start_cleanup()

    def _start_cleanup(self) -> None:
        self._cleanup_task = asyncio.create_task(self._cleanup_loop(), name="acemq cleans up a database")

    async def close(self, grace: float) -> None:
        if self._cleanup_task is None:  # `open` has not finished
            await self.abandon()
            return
        until = self.loop.time() + grace
        for subscription in self.subscriptions:
            subscription.stop_fetching()
        for request in self.publishing.withdraw_all():
            request.answer_all(PublishResult(Published.REFUSED, NotConnected("the transport is closing")))
        self._cleanup_task.cancel()
        with suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                await asyncio.gather(*(subscription.stop() for subscription in self.subscriptions))
                await self.publishing.wait_idle()
        held = [*self.pulled.held, *(each for subscription in self.subscriptions for each in subscription.leases)]
        if self.reconnector.is_connected:
            with suppress(TimeoutError, TransportError):
                async with asyncio.timeout_at(max(until, self.loop.time() + 0.5)):
                    await self._release_subscriptions()
                    await self.give_back(held)
                    await self.settling.wait_idle()
                    self._marker = None  # the queues given up now are not to be declared again
                    await self.reconnector.run_now(
                        lambda connection: topology.release_private_queues(connection, self.now(), self.context)
                    )
        for subscription in tuple(self.subscriptions):
            subscription.discard()
        self._debounce.stop()
        await self._disconnect(max(until - self.loop.time(), 0.2))

    async def abandon(self) -> None:
        """Clean up after an `open` that has failed or was cancelled."""
        if self._cleanup_task is not None:
            self._cleanup_task.cancel()
        await self._disconnect(0)

    async def _disconnect(self, within: float) -> None:
        await self._notifier.stop()
        self._wake_all()  # waiting pulls
        try:
            await self.reconnector.close(within)
        finally:
            await self._notifier.stop()  # unfinished work may have started it again
        self.publishing.close()
        self.settling.close()
        self.counting.close()

    def kill(self) -> None:
        """End like a killed process, for tests. Closing afterwards has nothing left to do."""
        for subscription in tuple(self.subscriptions):
            subscription.discard()
        self.pulled.held.clear()
        if self._cleanup_task is not None:
            self._cleanup_task.cancel()

    async def _release_subscriptions(self) -> None:
        await asyncio.gather(*(subscription.leave_queue() for subscription in self.subscriptions))

    # The connection

    def _on_connection_lost(self) -> None:
        self.topology_lock = asyncio.Lock()  # work that hangs on the old connection must not block the new one
        for subscription in tuple(self.subscriptions):
            subscription.connection_lost()

    async def _on_reconnect(self) -> None:
        """Prepare a new connection, before other work uses it."""
        self.context = topology.TopologyContext(self.statements, self._capabilities(), self.instance_id)
        async with self.topology_lock:
            self.routes, gap = await self._read_topology()
        await self._notifier.stop()  # the address may lead to another server now
        await self._notifier.start()
        self.loop.call_soon(self._resume_work, gap)

    def _resume_work(self, gap: bool) -> None:
        self.publishing.resume()
        self.request_cleanup()  # which first renews the ownership of private queues
        for subscription in tuple(self.subscriptions):
            subscription.check_queue(gap=gap)

    async def _probe(self) -> None:
        """Send a small query. It shows whether the connection works and whether the topology has changed."""
        self.note_version(
            await self.reconnector.probe(lambda connection: topology_version(connection, self.statements))
        )

    async def _restart_listener(self) -> None:
        """Replace the listening connection, and probe whether the main one is lost, too."""
        self._has_lost_listener = True
        await asyncio.sleep(LISTENER_RESTART_SECONDS)
        if self.reconnector.is_connected:
            await self._probe()
        if self.reconnector.is_connected:
            await self._notifier.start()
            self._has_lost_listener = not self._notifier.is_connected

    # Topology

    def note_version(self, version: str) -> None:
        """Reload the topology if a statement has returned another version of it."""
        if version != self.routes.version:
            self._refresh()

    def _refresh(self) -> None:
        if self._refresh_task is None or self._refresh_task.done():
            self._refresh_task = self.reconnector.track(self.refresh_topology())

    async def refresh_topology(self) -> None:
        """Load the current topology."""
        await self.reconnector.wait_connected(self.loop.time() + ANSWER_TIMEOUT_SECONDS)
        async with self.topology_lock:
            routes, gap = await self._read_topology()
            self._update_routes(routes, gap=gap)

    async def _read_topology(self) -> tuple[RoutingTable, bool]:
        """Load the topology, and declare again what the database has lost. Also returns whether it had lost
        something."""

        known = self._known_routes

        def work(connection: Any) -> tuple[RoutingTable, bool, bool]:
            routes = load_routes(connection, self.statements, known)
            is_intact = routes is known or self._is_intact(connection, routes)
            return routes, is_intact, is_intact or self._has_marker(connection, routes)

        routes, is_intact, has_marker = await self.reconnector.run_now(work, autocommit=True, read_only=True)
        if is_intact:
            return routes, False
        where = self.database.address.endpoint
        if has_marker and not self._is_being_restored:
            log.warning(
                "another program has removed a private queue of this one from %s, as happens after a minute in which "
                "a program is frozen or cut off; it is declared again, and other queues are not affected",
                where,
            )
        else:
            log.warning("%s has lost declarations of this program (restored or emptied); they are made again", where)
        if not self._is_being_restored:
            self._restored_by = self.loop.time() + RESTORE_SECONDS
            self.reconnector.report_restore()  # once, although a backup may come back in several steps
            self.request_cleanup()
        # Two programs may each bind a queue to the other's exchange. Neither could begin with its bindings.
        for wanted in (self.applied, replace(self.applied, bindings=())):
            try:
                _, routes, _ = await self._declare(wanted, ApplyMode.CREATE, anew=wanted is self.applied)
                break
            except (NotConnected, SchemaMissing):
                raise
            except AcemqError as error:
                log.warning(
                    "%s does not accept all declarations yet; trying again after its next change: %s", where, error
                )
        self.notify_topology_changed()
        return routes, True

    def _is_intact(self, connection: Any, routes: RoutingTable) -> bool:
        """Whether the database still has what this transport declared."""
        if self._marker is None:
            return True
        if not self._has_marker(connection, routes):
            return False
        applied = self.applied
        if self._is_being_restored:
            return (
                all(queue.name in routes.queues for queue in applied.queues)
                and all(exchange.name in routes.exchanges for exchange in applied.exchanges)
                and all(routes.is_bound(binding) for binding in applied.bindings)
            )
        # Other programs remove a private queue whose owner has not renewed it for a minute. They may delete anything
        # else on purpose.
        return all(queue.name in routes.queues for queue in applied.queues if is_private(queue))

    def _has_marker(self, connection: Any, routes: RoutingTable) -> bool:
        markers = [each for each in (self._marker, *self._unconfirmed_markers) if each is not None]
        return topology.has_marker(connection, self.context, routes, markers)

    @property
    def _is_being_restored(self) -> bool:
        return self.loop.time() < self._restored_by

    @property
    def _known_routes(self) -> RoutingTable | None:
        """What need not be loaded again while the database has the same version of the topology."""
        return None if self._is_being_restored else self.routes

    def _update_routes(self, routes: RoutingTable, *, gap: bool = False) -> None:
        known, self.routes = self.routes, routes
        # A restore may replace the table of the queues and leave the version as it is.
        if routes is not known and (routes.version != known.version or routes.queues != known.queues):
            self._last_fetches = {queue: last for queue, last in self._last_fetches.items() if queue in routes.by_id}
            for subscription in tuple(self.subscriptions):
                subscription.check_queue(gap=gap)
            self._wake_all()

    async def apply(self, wanted: Topology, mode: ApplyMode) -> list[Finding]:
        await self.reconnector.wait_connected(self.loop.time() + ANSWER_TIMEOUT_SECONDS)
        async with self.topology_lock:
            findings, routes, was_intact = await self._declare(wanted, mode)
            if mode is not ApplyMode.CREATE:
                return findings
            self.applied = merge_latest(self.applied, wanted)
            if was_intact:
                self._update_routes(routes)
            else:
                routes, gap = await self._read_topology()
                self._update_routes(routes, gap=gap)
        self.notify_topology_changed()
        return findings

    async def _declare(
        self, wanted: Topology, mode: ApplyMode, *, anew: bool = False
    ) -> tuple[list[Finding], RoutingTable, bool]:
        """Declare `wanted`, and leave a marker. Also returns whether the database had the earlier declarations.

        If not, no marker is written, unless this call repeats all of them (`anew`).
        """
        known = self._known_routes

        def work(connection: Any) -> tuple[list[Finding], RoutingTable, bool, str | None]:
            findings, routes = topology.apply(connection, self.now(), self.context, known, wanted, mode)
            was_intact, marker = anew or self._is_intact(connection, routes), self._marker
            if was_intact and mode is ApplyMode.CREATE and routes.epoch:
                marker = topology.write_marker(connection, self.now(), self.context, routes)
                self._unconfirmed_markers.append(marker)
            return findings, routes, was_intact, marker

        findings, routes, was_intact, self._marker = await self.reconnector.run_now(work)
        self._unconfirmed_markers = []
        return findings, routes, was_intact

    def notify_topology_changed(self) -> None:
        if self._notifies:
            self._notify(TOPOLOGY_CHANGED)

    async def _count(self, queues: list[str]) -> list[topology.DepthCounts | None]:
        """`None` for a queue that does not exist. It does not wait for a declaration that is under way."""

        def work(connection: Any) -> tuple[str, list[topology.DepthCounts | None]]:
            routes = load_routes(connection, self.statements, self._known_routes)
            ids = {queue: routes.queues[queue].id for queue in queues if queue in routes.queues}
            counts = topology.depths(connection, self.now(), self.context, list(ids.values())) if ids else {}
            return routes.version, [counts[ids[queue]] if queue in ids else None for queue in queues]

        version, found = await self.reconnector.run(work, within=ANSWER_TIMEOUT_SECONDS, read_only=True)
        self.note_version(version)
        return found

    def queue_id_of(self, queue: str) -> int:
        row = self.routes.queues.get(queue)
        if row is None:
            raise QueueMissing(f"there is no queue {queue!r}")
        return row.id

    async def find_queue(self, queue: str) -> int:
        """Return the id of a queue by the current topology."""
        await self.refresh_topology()
        row = self.routes.queues.get(queue)
        if row is not None and row.queue.exclusive:
            work = partial(topology.check_owner, context=self.context, row=row, now=self.now())
            await self.reconnector.run(
                lambda connection: work(connection), within=ANSWER_TIMEOUT_SECONDS, autocommit=True, read_only=True
            )
        return self.queue_id_of(queue)

    # Publishing

    async def _write(self, batch: list[PreparedMessage]) -> list[PublishResult]:
        results: list[PublishResult] = []
        for portion in split_batch(batch):
            results.extend(await self._write_portion(portion))
        return results

    async def _write_portion(self, portion: Sequence[PreparedMessage]) -> Sequence[PublishResult]:
        routes, began = self.routes, time.monotonic()
        notice = Notification(self._channel, self.instance_id, self._debounce.recent()) if self._notifies else None
        try:
            result = await self.reconnector.run_now(
                lambda connection: write_messages(
                    connection, self.now(), self.database.dialect, self.statements, routes, portion, notice=notice
                ),
                autocommit=True,
            )
        except UnstorableValue as error:
            if len(portion) == 1:
                return [PublishResult(Published.REFUSED, error)]
            # One message must not cause others to be refused: the batch is halved until the message is alone.
            half = len(portion) // 2
            return [*await self._write_portion(portion[:half]), *await self._write_portion(portion[half:])]
        except AcemqError as error:
            # Only after a lost connection is the outcome unknown. What a database refuses has no effect.
            is_lost = isinstance(error, NotConnected) and not isinstance(error, ReadOnlyServer)
            outcome = Published.FAILED if is_lost else Published.REFUSED
            return [PublishResult(outcome, error)] * len(portion)
        if result.routes is not routes:
            self.note_version(result.routes.version)
        for queue in result.queue_ids:
            self.wake_consumers(queue)
        if self._notifies:
            self._debounce.sent(result.notified, began)
            self._debounce.schedule(result.queue_ids - result.notified)
        return result.results

    def caller_notification(self) -> Notification | None:
        """Return the notification for a caller's transaction. It is for all processes, this one included, because no
        process sees that commit."""
        return Notification(self._channel, "") if self._notifies else None

    def _notify_queues(self, queues: set[int]) -> None:
        for queue in queues:
            self._notify(str(queue))

    def _notify(self, what: str) -> None:
        parameters = {"channel": self._channel, "payload": f"{what}@{self.instance_id}"}
        if self.reconnector.is_connected:
            self.reconnector.run_background(
                lambda connection: connection.execute(self.statements["notify"], parameters), autocommit=True
            )

    # Waking consumers

    def wake_consumers(self, queue: int) -> None:
        for wake_up in self._waiters.get(queue, ()):
            wake_up.set()

    def add_waiter(self, queue: int, wake_up: TimedEvent) -> None:
        self._waiters.setdefault(queue, set()).add(wake_up)

    def remove_waiter(self, queue: int, wake_up: TimedEvent) -> None:
        waiters = self._waiters.get(queue)
        if waiters is not None:
            waiters.discard(wake_up)
            if not waiters:
                del self._waiters[queue]

    def _on_notification(self, queue: int | None) -> None:
        if queue is not None:
            self.wake_consumers(queue)
            return
        self._wake_all()
        if self._notifies and self.reconnector.is_connected:
            self.reconnector.track(self._probe())

    def _wake_all(self) -> None:
        for each in tuple(self._waiters):
            self.wake_consumers(each)

    # Fetching

    def next_id(self) -> str:
        return f"{self.instance_id}/{next(self._ids)}"

    async def fetch(
        self,
        queue: str,
        queue_id: int,
        most: int,
        lease: float,
        *,
        fetch_id: str,
        is_retry: bool = False,
        fence: int | None = None,
        consumer_id: str = "",
        expects_messages: bool = False,
    ) -> FetchResult:
        """Fetch messages once, without waiting.

        After `NotConnected`, messages may have been taken. To get them, fetch again with the same `fetch_id` and
        `is_retry`.
        """
        dialect, statements = self.database.dialect, self.statements
        if not dialect.array_statements and not expects_messages and not is_retry:
            # Peeking takes no lock, and most times the queue is empty.
            seen = await self.reconnector.run_now(
                lambda connection: peek(connection, self.now(), statements, queue_id), read_only=True
            )
            if seen is not None:
                self.note_version(seen.topology_version)
                return seen
        known = self.routes.queues.get(queue)
        last, now = self._last_fetches.setdefault(queue_id, LastFetch()), self.loop.time()
        first_seq = last.first_seq if fence is None else None
        # Some fetches look for all messages. Those in between look only for new ones, from the first row of the last
        # fetch on.
        is_complete = is_retry or now - last.complete_at >= COMPLETE_FETCH_SECONDS
        is_complete = is_complete or (first_seq is None if dialect.array_statements else not expects_messages)
        if is_complete:
            last.complete_at, first_seq = now, None
        request = FetchRequest(
            queue=queue_id,
            limit=most,
            lease_microseconds=int(lease * _MICROSECONDS_PER_SECOND),
            fetch_id=fetch_id,
            is_retry=is_retry,
            consumer_id=consumer_id,
            fence=fence,
            include_due=is_complete,
            first_seq=first_seq or 0,
            dead_letter_queue_id=self.routes.dead_letter_queue_of(queue),
        )

        def work(connection: Any) -> FetchResult:
            nonlocal request
            # A second attempt must also return the messages that the first one has taken.
            this_request, request = request, replace(request, is_retry=True)
            return fetch_messages(connection, self.now(), dialect, statements, this_request)

        taken = await self.reconnector.run_now(with_idle_limit(work), autocommit=not is_retry)
        if is_complete:
            # Beside an old snapshot, it can take longer than the interval. Then each fetch would be a complete one.
            last.complete_at = self.loop.time()
        if taken.rows and dialect.array_statements and known is not None and not known.levels:
            # There may be more due messages, which come before new ones.
            last.first_seq = None if taken.due_count else taken.rows[0][0]
        if taken.due_count and len(taken.rows) == most:
            # This fetch has also locked messages that it did not take. Other consumers have skipped them, and may have
            # found nothing.
            self.wake_consumers(queue_id)
            if self._notifies:
                self._debounce.schedule({queue_id})
        if taken.rows and taken.topology_version != self.routes.version:
            await self.refresh_topology()
        elif taken.topology_version:
            self.note_version(taken.topology_version)
        here = self.routes.queues.get(queue)
        if taken.rows and (here is None or here.id != queue_id):
            # After a restore, this id may belong to another queue.
            await self._requeue([SettleCommand(row[0], fetch_id, queue_id, 0) for row in taken.rows])
            taken.rows = []
        if first_seq is not None and len(taken.rows) < most:
            if not taken.rows:
                last.first_seq = None
                return await self.fetch(
                    queue,
                    queue_id,
                    most,
                    lease,
                    fetch_id=fetch_id,
                    consumer_id=consumer_id,
                    expects_messages=expects_messages,
                )
            # There may be messages before `first_seq`.
            taken.next_due_seconds = max(last.complete_at + COMPLETE_FETCH_SECONDS - now, 0.0)
        if not (taken.rows or self.is_notified) and dialect.array_statements and fence is None:
            # Another consumer may have locked messages that it did not take, and sends no notification when they are
            # free again.
            seen = await self.reconnector.run_now(
                lambda connection: peek(connection, self.now(), statements, queue_id), read_only=True
            )
            taken.next_due_seconds = LOCKED_RETRY_SECONDS if seen is None else taken.next_due_seconds
        return taken

    async def undo_fetch(self, queue_id: int, fetch_id: str, seqs: list[int]) -> bool:
        """Requeue messages that no consumer has seen, and take back their count. Returns whether it had an answer."""

        def work(connection: Any) -> None:
            connection.execute(self.statements["undo_fetch"], {"seqs": seqs, "fetch_id": fetch_id, "now": self.now()})

        try:
            async with asyncio.timeout(UNDO_TIMEOUT_SECONDS):
                await self.reconnector.run_now(with_idle_limit(work), autocommit=True)
        except (AcemqError, TimeoutError):
            return False
        self._on_requeued({queue_id})
        return True

    async def give_back(self, handles: Iterable[DeliveryHandle]) -> None:
        """Requeue deliveries. If that fails, they are available again when their lease ends."""
        commands: list[SettleCommand] = []
        for handle in handles:
            if not handle.is_released:
                handle.is_released = True
                commands.append(SettleCommand(handle.seq, handle.fetch_id, handle.queue_id, 0))
        if commands:
            await self._requeue(commands)

    async def _requeue(self, commands: list[SettleCommand]) -> None:
        try:
            await self.settling.submit(commands, ANSWER_TIMEOUT_SECONDS).future
        except (AcemqError, TimeoutError) as error:
            why = error_text(error)
            log.warning(
                "%d deliveries could not be requeued (%s); they are available again when their lease ends",
                len(commands),
                why,
            )

    def _on_requeued(self, queue_ids: set[int]) -> None:
        """Wake the consumers of queues that have requeued messages."""
        for queue_id in queue_ids:
            # Removed instead of changed, because a running fetch may still write to it.
            self._last_fetches.pop(queue_id, None)
            self.wake_consumers(queue_id)
        if self._notifies:
            self._debounce.schedule(queue_ids)

    # Settling

    async def settle(self, commands: list[SettleCommand]) -> Sequence[Settled]:
        # Settle even if the caller has stopped waiting. Otherwise the messages would be handled again.
        await self.reconnector.wait_connected(float("inf"))
        dialect, statements = self.database.dialect, self.statements

        def work(connection: Any) -> set[int]:
            return settle(connection, self.now(), dialect, statements, commands)

        repeated = [command for command in commands if command.is_repeated]
        done, has_failed = set[int](), False
        while True:
            try:
                done |= await self.reconnector.run_now(with_idle_limit(work), autocommit=True)
                done |= await self._settled_before([command for command in repeated if command.seq not in done])
                break
            except NotConnected:
                if has_failed and max(each.lease_until for each in commands) <= self.options.clock.monotonic():
                    raise
            # The answer was lost, but the settlement may have taken effect. Settle again, then check what is left.
            await asyncio.sleep(SETTLE_AGAIN_SECONDS if has_failed else 0)
            repeated, has_failed = commands, True
            await self.reconnector.wait_connected(float("inf"))
        back = {command.queue_id for command in commands if command.delay is not None}
        if back:
            self._on_requeued(back)
        return [Settled.DONE if command.seq in done else Settled.STALE for command in commands]

    async def _settled_before(self, commands: list[SettleCommand]) -> set[int]:
        """Return the rows that an earlier try has settled, whose answer was lost."""
        if not commands:
            return set()
        found = await self.reconnector.run_now(
            lambda connection: find_settled(connection, self.statements, commands), autocommit=True, read_only=True
        )
        # After the lease has ended, another consumer may have fetched and settled the message. Then ours is unknown.
        now = self.options.clock.monotonic()
        return found & {command.seq for command in commands if command.lease_until > now}

    async def renew(self, handles: Sequence[DeliveryHandle], lease: timedelta, *, apart: bool = False) -> set[int]:
        """Return the rows that are renewed. `apart`: see `Database.run_apart`."""
        dialect, statements = self.database.dialect, self.statements
        commands = [SettleCommand(each.seq, each.fetch_id, each.queue_id) for each in handles]
        work = with_idle_limit(lambda connection: renew(connection, self.now(), dialect, statements, commands, lease))
        if apart:
            return await self.database.run_apart(work)
        return await self.reconnector.run(work, within=ANSWER_TIMEOUT_SECONDS, autocommit=True)

    # Cleaning up

    def request_cleanup(self) -> None:
        self._cleanup_requested.set()

    async def _cleanup_loop(self) -> None:
        cleaner_id = self.next_id()
        while True:
            pause = 1.0 if self._is_being_restored else random.uniform(*cleanup.CLEANUP_INTERVAL_SECONDS)
            with suppress(TimeoutError):
                async with asyncio.timeout(pause):
                    await self._cleanup_requested.wait()
            self._cleanup_requested.clear()
            try:
                if self._is_being_restored:
                    await self.refresh_topology()
                await self._clean_up(cleaner_id)
            except TransportError as error:
                log.debug("cleaning up has failed, and is tried again later: %s", error)
            except Exception:
                log.exception("cleaning up has failed by a bug in acemq")

    async def _clean_up(self, cleaner_id: str) -> None:
        await self.reconnector.wait_connected(float("inf"))
        if self._has_lost_listener:
            await self._restart_listener()
        start, context, statements = self.reconnector.run_now, self.context, self.statements
        await start(lambda connection: topology.renew_owner(connection, self.now(), context))
        await self._renew_marker()
        if not await start(lambda connection: cleanup.acquire_cleanup(connection, self.now(), statements, cleaner_id)):
            return
        # After an outage of the database, every owner has had time to renew its queues.
        is_settled = self.options.clock.now() - self.reconnector.since >= topology.OWNER_LEASE
        if is_settled and await start(
            lambda connection: cleanup.remove_ownerless_queues(connection, self.now(), context)
        ):
            self.notify_topology_changed()
            await self.refresh_topology()
        kept = self.options.keep_dead_letters
        left = cleanup.MAX_STATEMENTS_PER_CLEANUP
        works: list[Callable[[Any], int]] = [
            lambda connection: cleanup.remove_expired(connection, self.now(), context, self.routes),
            lambda connection: cleanup.remove_messages_of_deleted_queues(connection, self.now(), context),
            lambda connection: topology.remove_old_markers(connection, self.now(), context),
        ]
        if kept is not None:
            works.append(
                lambda connection: cleanup.remove_old_dead_letters(connection, self.now(), context, self.routes, kept)
            )
        for work in works:
            while left and await start(work):
                left -= 1
        if self.database.dialect.name == "postgresql":
            self._warn_of_snapshot(
                await start(
                    lambda connection: cleanup.oldest_snapshot_age(connection, statements),
                    autocommit=True,
                    read_only=True,
                )
            )
        if not left:
            self.request_cleanup()

    async def _renew_marker(self) -> None:
        if self._marker is None or self.now() - topology.marker_time(self._marker) < topology.MARKER_RENEW_MICROSECONDS:
            return
        async with self.topology_lock:
            await self._declare(Topology(), ApplyMode.CREATE)

    def _warn_of_snapshot(self, snapshot: timedelta) -> None:
        is_old = snapshot >= cleanup.OLD_SNAPSHOT_AGE
        if is_old and not self._has_warned_of_snapshot:
            log.warning(
                "%s: a transaction has held its snapshot for %d s; until it ends, the rows of handled messages are not "
                "removed, and fetching slows down. It is in pg_stat_activity, with the oldest xact_start",
                self.database.address.endpoint,
                snapshot.total_seconds(),
            )
        self._has_warned_of_snapshot = is_old
