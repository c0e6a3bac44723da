"""Deletes what is older than the retention."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import sqlalchemy as sa

from acemq.stores.job_rules import WORKER_KEPT, describe_keep
from acemq.stores.job_values import Actor, Purged, Retention
from acemq.stores.job_values.schedules import NODE_KEPT, Scope
from acemq.stores.sql.jobs.controls import lock_queue, write_audit
from acemq.stores.sql.jobs.dead import delete_ended
from acemq.stores.sql.jobs.ending import MINUTE
from acemq.stores.sql.jobs.rows import to_microseconds
from acemq.stores.sql.jobs.transaction import JobTransaction


def keep(tx: JobTransaction, queue: str, done: timedelta | None, dead: timedelta | None, actor: Actor) -> None:
    q = tx.tables.queues
    lock_queue(tx, queue)
    keep_done, keep_dead = (None if kept is None else to_microseconds(kept) for kept in (done, dead))
    tx.change(sa.update(q).where(q.c.name == queue).values(keep_done=keep_done, keep_dead=keep_dead))
    write_audit(tx, actor, "keep", queue, detail=describe_keep(done, dead))


def take_lease(tx: JobTransaction, worker: str, lease: timedelta) -> timedelta:
    """Return zero, or the time that the lease of another worker has left."""
    m = tx.tables.maintenance
    own = {"name": "retention", "worker": worker, "lease_until": tx.now + to_microseconds(lease)}
    tx.upsert(m, own, {"name": own["name"]})  # creates the row, or only locks it
    row = tx.lock(sa.select(m).where(m.c.name == own["name"]))[0]
    if row["worker"] != worker and row["lease_until"] > tx.now:
        return timedelta(microseconds=row["lease_until"] - tx.now)
    tx.upsert(m, own)
    return timedelta()


def purge_expired(tx: JobTransaction, retention: Retention, most: int) -> Purged:
    """Delete at most `most` rows of each kind."""
    tables = tx.tables
    t = tables.claims.c
    is_orphan = t.expires_at.is_(None) & ~sa.exists().where(tables.jobs.c.id == t.job_id)
    ticks = tables.ticks.c
    is_gone_node = (ticks.scope != Scope.CLUSTER.value) & (ticks.checked_until <= tx.now - to_microseconds(NODE_KEPT))
    old = (
        (tables.audit, tables.audit.c.at, retention.audit),
        (tables.occurrences, tables.occurrences.c.made_at, retention.occurrences),
        (tables.workers, tables.workers.c.heartbeat_at, WORKER_KEPT),
        (tables.results, tables.results.c.expires_at, timedelta()),
        (tables.starts, tables.starts.c.expires_at, timedelta()),
    )
    return Purged(
        done=_purge_ended(tx, tables.done, tables.done.c.finished_at, tables.queues.c.keep_done, retention.done, most),
        dead=_purge_ended(tx, tables.dead, tables.dead.c.dead_at, tables.queues.c.keep_dead, retention.dead, most),
        keys=_purge(tx, tables.dedupe_keys, tables.dedupe_keys.c.expires_at, timedelta(), most)
        + _purge(tx, tables.claims, t.expires_at, timedelta(), most)
        + _delete(tx, tables.claims, is_orphan, most),
        other=sum(_purge(tx, table, at, kept, most) for table, at, kept in old)
        + _delete(tx, tables.ticks, is_gone_node, most)
        + _purge(tx, tables.series, tables.series.c.minute, retention.series, most, unit=MINUTE),
    )


def _purge_ended(tx: JobTransaction, table: sa.Table, at: Any, own_time: Any, kept: timedelta | None, most: int) -> int:
    """Delete jobs that have ended. The time of their queue wins, if it has one."""
    q = tx.tables.queues
    special = tx.all(sa.select(q.c.name, own_time.label("kept")).where(own_time.is_not(None)))
    groups: list[tuple[sa.ColumnElement[bool], int | None]] = [
        (table.c.queue == row["name"], row["kept"]) for row in special
    ]
    others = table.c.queue.not_in([row["name"] for row in special]) if special else sa.true()
    groups.append((others, None if kept is None else to_microseconds(kept)))
    ids: list[str] = []
    for is_in, time in groups:
        if time is not None and len(ids) < most:
            old = sa.select(table.c.id).where(is_in, at <= tx.now - time).order_by(at).limit(most - len(ids))
            ids += [row["id"] for row in tx.lock(old, skip=True)]  # another worker may delete at the same time
    delete_ended(tx, table, sorted(ids))
    return len(ids)


def _purge(tx: JobTransaction, table: sa.Table, at: Any, kept: timedelta | None, most: int, *, unit: int = 1) -> int:
    return 0 if kept is None else _delete(tx, table, at <= (tx.now - to_microseconds(kept)) // unit, most)


def _delete(tx: JobTransaction, table: sa.Table, where: sa.ColumnElement[bool], most: int) -> int:
    rows = tx.lock(sa.select(*table.primary_key).where(where).limit(most), skip=True)
    tx.delete_each(table, rows)
    return len(rows)
