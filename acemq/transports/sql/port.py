"""The transport: implements `acemq.transport.Transport` on a database."""

import asyncio
import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from math import ceil

from msgspec.structs import replace

from acemq._drivers.sql.address import Address
from acemq._drivers.sql.asyncmy_driver import sendable_bytes
from acemq._drivers.sql.watch.engines import note_worker
from acemq._util.aio import Pauses, shielded
from acemq.core.headers import UNREADABLE_SINCE
from acemq.core.optional_parts import Unbinding
from acemq.core.security.exposure import exposure_notes
from acemq.core.topology import Binding, Topology
from acemq.core.transport import (
    FOREVER,
    ApplyMode,
    Capabilities,
    Delivery,
    Depth,
    Finding,
    Kind,
    NotConnected,
    Outgoing,
    Phase,
    PublishResult,
    Renewal,
    Settled,
    Settlement,
    Sink,
    TransportError,
    TransportState,
)
from acemq.errors import ClosedError, ConfigurationError
from acemq.transports.base.events import TimedEvent
from acemq.transports.base.life_cycle import LifeCycle
from acemq.transports.base.options import check_lease, check_mode, check_pull, check_subscription, lease_terms
from acemq.transports.base.subscription import renew_held, report_stale
from acemq.transports.base.topology import check_supported, with_dead_letter_queues

from . import topology as tables
from .database import Database, database_of
from .message_tables import MessageTables
from .options import MAX_MESSAGE_BYTES, DatabaseOptions
from .parts import SqlParts
from .publish import PreparedMessage, prepare
from .reconnector import ANSWER_TIMEOUT_SECONDS
from .settle import DeliveryHandle, SettleCommand, settle_command
from .subscription import Subscription, keep_queues_apart, to_deliveries
from .transaction import publish_in_transaction

log = logging.getLogger("acemq.sql")

_PACKET_RESERVE_BYTES = 64 * 1024
"""Part of a packet to MariaDB or MySQL that is reserved for everything except the body."""


def _capabilities_of(address: Address, options: DatabaseOptions) -> Capabilities:
    return Capabilities(
        transport="sql",
        durable=True,
        ordering="fifo",
        ordered_queues=True,
        requeue_place="head",
        unroutable="told",
        publish_delay=FOREVER,
        requeue_delay=FOREVER,
        requeue_rewrites=True,
        expiry=True,
        priorities=256,
        lease=lease_terms(options.lease),
        fenced=True,
        counts_deliveries=True,
        exclusive=True,
        transactions=True,
        max_message=options.max_message,
        depth="exact",
        notes=_notes(address, options),
    )


def _notes(address: Address, options: DatabaseOptions) -> tuple[str, ...]:
    notes = (
        f"A depth above {tables.MAX_EXACT_DEPTH:,} messages is not counted further, and says that it is not exact.",
    )
    if address.dialect.name == "sqlite" and options.durability == "process":
        return (*notes, "durability='process': the last confirmed messages may be lost in a power failure.")
    return (*notes, *exposure_notes(options.tls))


class SqlTransport(LifeCycle[SqlParts]):
    """A `Transport` on SQLite, PostgreSQL, MariaDB or MySQL."""

    default_partition_prefetch = 32

    def __init__(self, address: Address, options: DatabaseOptions) -> None:
        super().__init__(address.endpoint, options.clock, options.on_change, log)
        self._address = address
        self._options = options
        self._capabilities = _capabilities_of(address, options)
        self._max_packet_bytes = MAX_MESSAGE_BYTES
        """Largest message that the database accepts. `max_message` may allow less."""

    @property
    def store_options(self) -> dict[str, object]:
        """Arguments for a store beside these queues."""
        options = self._options
        shared = ("prefix", "create_schema", "listen", "durability", "tls", "credentials")
        return {
            "engine": options.engine or self._address.url.render_as_string(hide_password=False),
            "schema": options.schema or None,
            **{name: getattr(options, name) for name in shared},
        }

    @property
    def message_tables(self) -> MessageTables:
        return MessageTables(self._address, self._options)

    # State

    @property
    def capabilities(self) -> Capabilities:
        return self._capabilities

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        row = None
        if kind == "queue" and self._parts is not None:
            row = self._parts.topology.routes.queues.get(name)
        if row is None:
            return self._capabilities
        return replace(self._capabilities, priorities=row.levels)

    @property
    def state(self) -> TransportState:
        if self._parts is None:
            return TransportState(phase=self._phase, since=self._since, endpoint=self._name)
        return self._state_with(self._parts.reconnector, outstanding=self._parts.publisher.batches.outstanding)

    def _on_connection_change(self) -> None:
        if self._parts is not None and self._is_open:
            self._enter_phase(self._parts.reconnector.phase)

    # Opening

    def _make_parts(self) -> SqlParts:
        database = database_of(self._address, self._options)
        return SqlParts(database, lambda: self._update_capabilities(database), self._on_connection_change)

    def _not_reached(self, parts: SqlParts, seconds: float) -> NotConnected:
        where = self._address.endpoint
        last = parts.reconnector.last_error or "no answer"
        text = f"no database reached at {where} within {seconds:g} s. Is it running there? Last: {last}"
        return NotConnected(text, hosts=(where,), last=last)

    def _update_capabilities(self, database: Database) -> Capabilities:
        """Limit messages to what a packet can hold. In the worst case, each byte is sent as two."""
        info = database.server_info
        if info is not None and info.max_packet is not None:
            sendable = sendable_bytes(info.max_packet)
            self._max_packet_bytes = max(sendable - _PACKET_RESERVE_BYTES, 1024) // 2
            most = min(self._options.max_message, self._max_packet_bytes)
            self._capabilities = replace(self._capabilities, max_message=most)
        return self._capabilities

    @property
    def server(self) -> str:
        """Name and version of the server; empty before the first connection."""
        info = self._parts.database.server_info if self._parts is not None else None
        return f"{info.dialect.title} {info.version}" if info is not None else ""

    # Topology

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        parts = self._require_open()
        check_mode(mode)
        check_supported(topology, self._capabilities)
        return await shielded(parts.reconnector.track(parts.topology.apply(with_dead_letter_queues(topology), mode)))

    async def depth(self, queue: str) -> Depth:
        counts = await self._require_open().topology.depth(queue)
        return Depth(
            ready=counts.ready, held=counts.held, delayed=counts.delayed, exact=counts.exact, at=self._clock.now()
        )

    async def exists(self, name: str, kind: Kind = "queue") -> bool:
        parts = self._require_open()
        await parts.topology.refresh()
        return name in (parts.topology.routes.queues if kind == "queue" else parts.topology.routes.exchanges)

    def count_bound(self, exchange: str, key: str) -> int:
        return len(self._require_open().topology.routes.queues_for(exchange, key) or ())

    async def is_claimed(self, queue: str) -> bool:
        parts = self._require_open()
        queue_id = await parts.topology.find_queue(queue)
        return await parts.lease_holders.holder_of(queue_id) is not None

    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool:
        parts = self._require_open()
        return await shielded(parts.reconnector.track(parts.topology.delete(name, kind, only_if_empty)))

    def stored_bindings_of(self, queue: str, /) -> Sequence[Binding]:
        return self._require_open().topology.routes.bindings_of(queue)

    async def unbind(self, request: Unbinding, /) -> bool:
        parts = self._require_open()
        return await shielded(parts.reconnector.track(parts.topology.unbind(request.binding)))

    async def purge(self, queue: str) -> int | None:
        parts = self._require_open()
        queue_id = await parts.topology.find_queue(queue)
        purged = 0
        # The purge runs in parts, because a transaction that deletes a million rows would block every consumer.
        while some := await parts.reconnector.run(
            lambda connection: tables.purge_some(connection, parts.database.now(), parts.topology.context, queue_id),
            within=ANSWER_TIMEOUT_SECONDS,
        ):
            purged += some
        return purged

    # Publishing

    async def wait_for_late_publishes(self) -> None:
        if self._parts is not None:
            await self._parts.publisher.batches.wait_for_sent()

    def size_of(self, message: Outgoing, /) -> int:
        prepared = prepare(message, self._capabilities.max_message or 0, self._max_packet_bytes)
        if isinstance(prepared, PublishResult):
            assert prepared.error is not None
            raise prepared.error
        return prepared.size

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        parts = self._require_open()
        limit = self._capabilities.max_message or 0
        answers = [prepare(message, limit, self._max_packet_bytes) for message in batch]
        ready = [each for each in answers if isinstance(each, PreparedMessage)]
        if not ready:
            return [each for each in answers if isinstance(each, PublishResult)]
        if transaction is not None:
            results = await publish_in_transaction(transaction, parts, ready, within.total_seconds())
        else:
            results = await parts.publisher.publish(ready, within.total_seconds())
        if len(ready) == len(answers):
            return results
        remaining = iter(results)
        return [next(remaining) if isinstance(each, PreparedMessage) else each for each in answers]

    # Receiving

    async def subscribe(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        exclusive: bool = False,
        lease: timedelta | None = None,
        options: Mapping[str, object] | None = None,
    ) -> Subscription:
        parts = self._require_open()
        check_subscription("sql", prefetch, options)
        if (engine := parts.database.options.engine) is not None:
            note_worker(engine)
        if lease is not None:
            lease = check_lease("lease", lease)
        await parts.topology.find_queue(queue)
        length = self._lease(parts, queue, lease)
        subscription = parts.add_subscription(queue, sink, prefetch=prefetch, lease=length, exclusive=exclusive)
        starting = parts.reconnector.track(subscription.start())
        try:
            await shielded(starting)
        except asyncio.CancelledError:
            # The database may still give it the lease of an exclusive queue. Others would wait until that ends.
            subscription.stop_fetching()
            parts.reconnector.track(_close_when_started(subscription, starting))
            raise
        except BaseException:
            subscription.discard()
            raise
        return subscription

    def _lease(self, parts: SqlParts, queue: str, lease: timedelta | None) -> float:
        """Return the lease in seconds, rounded up to the millisecond."""
        row = parts.topology.routes.queues.get(queue)
        own = None if row is None else row.queue.lease
        length = lease or own or self._options.lease
        return ceil(length / timedelta(milliseconds=1)) / 1000

    async def pull(
        self, queue: str, *, most: int, wait: timedelta, lease: timedelta | None = None
    ) -> Sequence[Delivery]:
        parts = self._require_open()
        parts.pulled.prune(self._clock.monotonic())
        wait, lease = check_pull(most, wait, lease)
        until = parts.loop.time() + wait.total_seconds()
        wake_up = TimedEvent()
        is_cancelled = asyncio.Event()
        pulling = parts.reconnector.track(self._pull(parts, queue, most, until, lease, wake_up, is_cancelled))
        try:
            return list((await shielded(pulling)).values())
        except asyncio.CancelledError:
            # The pull ends after its current fetch, and returns the messages that it got.
            is_cancelled.set()
            wake_up.set()
            pulling.add_done_callback(lambda done: _give_back(parts, done))
            raise

    async def _pull(
        self,
        parts: SqlParts,
        queue: str,
        most: int,
        until: float,
        lease: timedelta | None,
        wake_up: TimedEvent,
        is_cancelled: asyncio.Event,
    ) -> dict[DeliveryHandle, Delivery]:
        loop = parts.loop
        unanswered: str | None = None
        queue_id = await self._find(parts, queue, until)
        length = self._lease(parts, queue, lease)
        parts.wake_ups.add_waiter(queue_id, wake_up)
        pauses = Pauses(0.05, parts.wake_ups.poll_seconds)
        try:
            while True:
                wake_up.clear()
                here = parts.topology.routes.queues.get(queue)
                if here is not None and here.id != queue_id:  # the queue was deleted and declared again
                    parts.wake_ups.remove_waiter(queue_id, wake_up)
                    queue_id = here.id
                    parts.wake_ups.add_waiter(queue_id, wake_up)
                fetch_id = unanswered or parts.next_id()
                began = self._clock.monotonic()
                try:
                    await parts.reconnector.wait_connected(max(until, loop.time() + 0.001))
                    taken = await parts.fetcher.fetch(
                        queue, queue_id, most, length, fetch_id=fetch_id, is_retry=fetch_id == unanswered
                    )
                    unanswered = None
                except NotConnected:
                    unanswered = fetch_id
                    if loop.time() >= until:
                        raise
                    continue
                if taken.rows:
                    fetched = to_deliveries(taken.rows, queue, queue_id, fetch_id, parts.pulled, began + length)
                    parts.pulled.held.update(fetched)
                    return fetched
                if loop.time() >= until or is_cancelled.is_set():
                    return {}
                wait = parts.wake_ups.poll_seconds if parts.wake_ups.is_notified else pauses.next()
                if taken.next_due_seconds is not None:
                    wait = min(wait, max(taken.next_due_seconds, 0.001))
                await wake_up.wait(min(wait, max(until - loop.time(), 0)))
        finally:
            parts.wake_ups.remove_waiter(queue_id, wake_up)

    async def _find(self, parts: SqlParts, queue: str, until: float) -> int:
        await parts.reconnector.wait_connected(max(until, parts.loop.time() + 0.001))
        row = parts.topology.routes.queues.get(queue)
        if row is not None and not row.queue.exclusive:
            return row.id
        return await parts.topology.find_queue(queue)

    # Settling

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        parts = self._parts
        if parts is None or self._phase is Phase.CLOSED:
            return [report_stale(item, log) for item in batch]
        self._check_loop(parts)
        prepared = [self._settle_command(item) for item in batch]
        changes = [each for each in prepared if isinstance(each, tuple)]
        try:
            answers = iter(await self._settle(parts, [command for _, command in changes]) if changes else ())
        finally:
            for handle, _ in changes:
                handle.holder.release(handle)
        settled: list[Settled] = []
        for item, each in zip(batch, prepared, strict=True):
            if not isinstance(each, tuple):
                settled.append(each)
                continue
            settled.append(next(answers))
            if settled[-1] is Settled.STALE:
                report_stale(item, log)
            elif settled[-1] is Settled.FAILED:
                each[0].is_released = False
                each[0].is_unanswered = True
        return settled

    def _settle_command(self, item: Settlement) -> tuple[DeliveryHandle, SettleCommand] | Settled:
        """Return the command for the database, or the result if none is needed."""
        handle = item.delivery.receipt
        if not isinstance(handle, DeliveryHandle) or handle.is_released:
            return report_stale(item, log)
        try:
            command = settle_command(item, handle)
        except ConfigurationError as error:
            log.warning("settling %r of %r: %s", item.delivery.message_id, item.delivery.queue, error)
            return Settled.FAILED
        handle.is_released = True
        if item.headers and UNREADABLE_SINCE in item.headers and isinstance(handle.holder, Subscription):
            handle.holder.give_head_start()
        return handle, command

    async def _settle(self, parts: SqlParts, commands: list[SettleCommand]) -> Sequence[Settled]:
        try:
            return await parts.settler.batches.submit(commands, ANSWER_TIMEOUT_SECONDS).future
        except (TimeoutError, TransportError, ClosedError) as error:
            log.warning("%d settlements had no answer (%s); these messages may come again", len(commands), error)
            return [Settled.FAILED] * len(commands)

    async def renew(self, batch: Sequence[Delivery], lease: timedelta) -> Sequence[Renewal]:
        parts = self._require_open()
        lease = check_lease("lease", lease)
        length = ceil(lease / timedelta(milliseconds=1)) / 1000
        handles = [each.receipt for each in batch]
        to_renew = [each for each in handles if isinstance(each, DeliveryHandle) and not each.is_released]
        if not to_renew:
            return [Renewal("lost")] * len(batch)
        until = self._clock.monotonic() + length
        try:
            renewed = await parts.settler.renew(to_renew, timedelta(seconds=length))
        except TransportError as error:
            return [
                Renewal("failed", error=error)
                if isinstance(each, DeliveryHandle) and not each.is_released
                else Renewal("lost")
                for each in handles
            ]
        for each in to_renew:
            if each.seq in renewed:
                each.holder.extend(each, until)
            elif not each.is_released:
                each.is_released = True
                each.holder.release(each)
        return [
            Renewal("renewed", until) if isinstance(each, DeliveryHandle) and each.seq in renewed else Renewal("lost")
            for each in handles
        ]

    async def renew_apart(self, batch: Sequence[Delivery], until: float) -> Sequence[Delivery]:
        async def write(handles: list[DeliveryHandle]) -> list[DeliveryHandle]:
            lease = timedelta(seconds=until - self._clock.monotonic())
            if self._parts is None:
                return []
            rows = await self._parts.settler.renew(handles, lease, apart=True)
            return [each for each in handles if each.seq in rows]

        return await renew_held(batch, DeliveryHandle, until, write)

    async def keep_queues_apart(self, since: float) -> Sequence[str]:
        parts = self._parts
        return await keep_queues_apart(parts.database, parts.subscriptions.copy(), since) if parts else ()


async def _close_when_started(subscription: Subscription, starting: asyncio.Task[None]) -> None:
    await asyncio.wait({starting})
    await subscription.close()


def _give_back(parts: SqlParts, pulled: asyncio.Task[dict[DeliveryHandle, Delivery]]) -> None:
    if pulled.cancelled() or pulled.exception() is not None:
        return
    for handle in pulled.result():
        parts.pulled.release(handle)
    if pulled.result():
        with suppress(RuntimeError):
            parts.reconnector.track(parts.settler.give_back(pulled.result()))
