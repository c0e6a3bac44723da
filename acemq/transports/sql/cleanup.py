"""Removes expired messages, messages of deleted queues, and private queues whose owner is gone.

One process at a time cleans up, with a limited number of statements.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta
from typing import TypeVar

import sqlalchemy as sa

from acemq._drivers.sql.statements import Statements, decode_text

from .exclusive import acquire_lease
from .routes import RoutingTable, load_routes
from .topology import MAX_ROWS_PER_DELETE, TopologyContext, remove_queues

T = TypeVar("T")

CLEANUP_INTERVAL_SECONDS = (15.0, 45.0)
"""Shortest and longest pause between two cleanups. The pause is random."""
MAX_STATEMENTS_PER_CLEANUP = 20
"""A cleanup stops after this many statements that found something, and continues soon."""
CLEANUP_LEASE_SECONDS = 30.0
DELETED_QUEUE_MICROSECONDS = 3600 * 1_000_000
"""How long a deleted queue is remembered: a caller's open transaction may still write messages into it."""
OLD_SNAPSHOT_AGE = timedelta(minutes=10)
"""A transaction that reads for longer keeps the database from removing dead rows. That is logged."""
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


def _chunks(whole: list[T]) -> Iterator[list[T]]:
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


def oldest_snapshot_age(connection: sa.Connection, statements: Statements) -> timedelta:
    """Age of the oldest snapshot that keeps dead rows from being removed, as far as this user may see it. PostgreSQL
    only."""
    seconds: int | None = connection.execute(statements["oldest_snapshot"]).scalar()
    return timedelta(seconds=seconds or 0)
