"""Removes expired messages, messages of deleted queues, and private queues whose owner is gone.

One process at a time cleans up, with a limited number of statements.
"""

import asyncio
import logging
import random
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from datetime import timedelta
from math import inf
from typing import Concatenate

import sqlalchemy as sa

from acemq._drivers.sql.old_snapshots import SnapshotWatch
from acemq._drivers.sql.statements import Statements, decode_text
from acemq.core.transport import (
    TransportError,
)

from .declarations import SqlTopology
from .exclusive import acquire_lease
from .reconnector import Reconnector
from .routes import RoutingTable, load_routes
from .topology import (
    MAX_ROWS_PER_DELETE,
    OWNER_LEASE,
    TopologyContext,
    remove_old_markers,
    remove_queues,
    renew_owner,
    with_lock_limit,
)
from .wake_ups import WakeUps

log = logging.getLogger("acemq.sql")


CLEANUP_INTERVAL_SECONDS = (15.0, 45.0)
"""Shortest and longest pause between two cleanups. The pause is random."""
MAX_STATEMENTS_PER_CLEANUP = 20
"""A cleanup stops after this many statements that found something, and continues soon."""
CLEANUP_LEASE_SECONDS = 30.0
DELETED_QUEUE_MICROSECONDS = 3600 * 1_000_000
"""How long a deleted queue is remembered: a caller's open transaction may still write messages into it."""
CLEANUP_QUEUE_ID = 0
"""Id of the lease for cleaning up, in the table of exclusive consumers. No queue has it."""


def acquire_cleanup(connection: sa.Connection, now: int, statements: Statements, cleaner_id: str) -> bool:
    return acquire_lease(connection, now, statements, CLEANUP_QUEUE_ID, cleaner_id, CLEANUP_LEASE_SECONDS) is not None


def remove_expired(connection: sa.Connection, now: int, context: TopologyContext, routes: RoutingTable) -> int:
    found = connection.execute(context.statements["some_expired"], {"now": now, "most": MAX_ROWS_PER_DELETE}).all()
    if found:
        routes = load_routes(connection, context.statements, routes)  # their queue may be new to this process
    by_queue: dict[int, list[int]] = {}
    for seq, queue in found:
        by_queue.setdefault(queue, []).append(seq)
    for queue, seqs in by_queue.items():
        row = routes.by_id.get(queue)
        dead_letter_queue_id = None if row is None else routes.dead_letter_queue_of(row.queue.name)
        if dead_letter_queue_id is not None:
            connection.execute(
                context.statements["dead_letter"], {"seqs": seqs, "dead_letter_queue": dead_letter_queue_id, "now": now}
            )
        connection.execute(context.statements["remove"], {"seqs": seqs})
    return len(found)


def remove_messages_of_deleted_queues(connection: sa.Connection, now: int, context: TopologyContext) -> int:
    """Remove some messages of deleted queues. There may be thousands of such queues, most of them empty."""
    gone = {
        int(decode_text(name).partition(":")[2]): at
        for name, at in connection.execute(context.statements["deleted_queues"])
    }
    context.statements.use_indexes(connection)
    for queues in _chunks([*gone]):
        seqs = [
            row[0]
            for row in connection.execute(
                context.statements["some_of"], {"queues": queues, "most": MAX_ROWS_PER_DELETE}
            )
        ]
        if seqs:
            connection.execute(context.statements["remove"], {"seqs": seqs})
            return len(seqs)
    for names in _chunks(
        [f"gone:{queue}" for queue, at in gone.items() if now - int(decode_text(at)) > DELETED_QUEUE_MICROSECONDS]
    ):
        connection.execute(context.statements["delete_metas"], {"names": names})
    return 0


def _chunks[T](whole: list[T]) -> Iterator[list[T]]:
    return (whole[first : first + MAX_ROWS_PER_DELETE] for first in range(0, len(whole), MAX_ROWS_PER_DELETE))


def remove_ownerless_queues(connection: sa.Connection, now: int, context: TopologyContext) -> bool:
    """Remove private queues whose owners have stopped renewing them. Returns whether there were any."""
    has_owner: dict[int, bool] = {}
    for queue, _, left in connection.execute(context.statements["ownerships"], {"now": now}).all():
        has_owner[queue] = has_owner.get(queue, False) or left > 0
    ownerless = [queue for queue, is_owned in has_owner.items() if not is_owned]
    if ownerless:
        remove_queues(connection, now, context, ownerless)
    return bool(ownerless)


def remove_old_dead_letters(
    connection: sa.Connection, now: int, context: TopologyContext, routes: RoutingTable, kept: timedelta
) -> int:
    """Remove some messages that have been in a dead-letter queue for longer than `kept`."""
    age = kept // timedelta(microseconds=1)
    for name, row in routes.queues.items():
        if not name.endswith(".dlq"):
            continue
        for rank in range(min(1 - row.levels, 0), 1):
            parameters = {"queue": row.id, "rank": rank, "age": age, "now": now, "most": MAX_ROWS_PER_DELETE}
            seqs = [row[0] for row in connection.execute(context.statements["some_old"], parameters)]
            if seqs:
                connection.execute(context.statements["remove"], {"seqs": seqs})
                return len(seqs)
    return 0


class SqlCleaner:
    """Runs the cleanups of one transport, in a task of its own."""

    def __init__(self, reconnector: Reconnector, topology: SqlTopology, wake_ups: WakeUps, cleaner_id: str) -> None:
        self._reconnector = reconnector
        self._database = reconnector.database
        self._topology = topology
        self._wake_ups = wake_ups
        self._id = cleaner_id
        self._task: asyncio.Task[None] | None = None
        self._requested = asyncio.Event()
        self._snapshots = SnapshotWatch(self._database.address.endpoint)

    @property
    def was_started(self) -> bool:
        return self._task is not None

    def start(self) -> None:
        self._task = asyncio.create_task(self._cleanup_loop(), name="acemq cleans up a database")

    def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()

    def request_cleanup(self) -> None:
        self._requested.set()

    async def _cleanup_loop(self) -> None:
        while True:
            pause = 1.0 if self._topology.is_being_restored else random.uniform(*CLEANUP_INTERVAL_SECONDS)
            with suppress(TimeoutError):
                async with asyncio.timeout(pause):
                    await self._requested.wait()
            self._requested.clear()
            try:
                if self._topology.is_being_restored:
                    await self._topology.refresh()
                await self._clean_up()
            except TransportError as error:
                log.debug("cleaning up has failed, and is tried again later: %s", error)
            except Exception:
                log.exception("cleaning up has failed by a bug in acemq")

    async def _clean_up(self) -> None:
        await self._reconnector.wait_connected(inf)
        if self._wake_ups.has_lost_listener:
            await self._wake_ups.restart_listener()
        await self._run(renew_owner, self._topology.context)
        await self._topology.renew_marker()
        if not await self._run(acquire_cleanup, self._database.statements, self._id):
            return
        await self._remove_ownerless_queues()
        is_finished = await self._remove_rows()
        if self._database.dialect.name == "postgresql" and self._snapshots.is_due:
            await self._reconnector.run_now(self._snapshots.check, autocommit=True, read_only=True)
        if not is_finished:
            self.request_cleanup()

    async def _run[**P, T](
        self, work: Callable[Concatenate[sa.Connection, int, P], T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Run `work` in a transaction of its own, with the connection and the time before the other arguments."""
        return await self._reconnector.run_now(
            lambda connection: work(connection, self._database.now(), *args, **kwargs)
        )

    async def _remove_ownerless_queues(self) -> None:
        context = self._topology.context
        # After an outage of the database, every owner has had time to renew its queues.
        is_settled = self._database.options.clock.now() - self._reconnector.since >= OWNER_LEASE
        removal = with_lock_limit(lambda each: remove_ownerless_queues(each, self._database.now(), context))
        if is_settled and await self._reconnector.run_now(removal):
            self._wake_ups.notify_topology_changed()
            await self._topology.refresh()

    async def _remove_rows(self) -> bool:
        """Remove old messages and markers. Returns False if that has used all statements of this cleanup."""
        context = self._topology.context
        removals: list[Callable[[], Awaitable[int]]] = [
            lambda: self._run(remove_expired, context, self._topology.routes),
            lambda: self._run(remove_messages_of_deleted_queues, context),
            lambda: self._run(remove_old_markers, context),
        ]
        kept = self._database.options.keep_dead_letters
        if kept is not None:
            removals.append(lambda: self._run(remove_old_dead_letters, context, self._topology.routes, kept))
        left = MAX_STATEMENTS_PER_CLEANUP
        for remove_some in removals:
            while left and await remove_some():
                left -= 1
        return left > 0
