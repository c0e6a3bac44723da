"""Gives each free lock to its oldest job. The others have the state `LOCKED`, which no fetch reads.

A row of `job_locks` names the job that has the lock, its head. Every change to the jobs of a lock is followed by a look
under that row's lock. Of two concurrent changes, the second look therefore sees both.

Each look writes that row, even if it changes nothing. The statements `SUCCEED_AND_PASS_ON` and `PASS_ON` rely on this.
"""

from collections.abc import Collection, Sequence
from functools import lru_cache
from typing import Any

import sqlalchemy as sa

from acemq.jobs.stores.sql.rows import LOCKED, PENDING, Row
from acemq.jobs.stores.sql.tables import MYSQL, JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks


def pass_on(tx: JobTransaction, keys: Collection[str]) -> set[str]:
    """Return the locks that have to be tried again, because another transaction is changing their next job."""
    j = tx.tables.jobs
    t = tx.tables.locks
    busy: set[str] = set()
    for chunk in chunks(sorted(keys)):  # Without a fixed order, two transactions would deadlock.
        tx.insert_or_change(t, [{"lock_key": key} for key in chunk], lambda _: {"head": t.c.head})  # locks them
        free = {row["lock_key"]: row["next"] for row in tx.all(_select_free(tx.tables), {"keys": chunk})}
        rows: Sequence[Row] = ()
        if ids := [each for each in free.values() if each is not None]:
            chosen = sa.select(*j.c["id", "state", "lock_key", "queue"]).where(tx.by_id(j, ids))
            rows = tx.lock(tx.through_key(chosen), skip=True)
        busy |= {key for key, first in free.items() if first is not None} - {row["lock_key"] for row in rows}
        if heads := [row for row in rows if row["state"] == LOCKED]:
            make_due(tx, heads)
            tx.update_each(t, [{"lock_key": row["lock_key"], "head": free.pop(row["lock_key"])} for row in heads])
        tx.delete_each(t, [{"lock_key": key} for key in free])
    return busy


def make_due(tx: JobTransaction, rows: Sequence[Row]) -> None:
    """Show blocked jobs to the fetch. The time that they have waited is no lag, and no part of their age."""
    j = tx.tables.jobs
    due = due_from_now(tx, j)
    tx.change(
        sa.update(j)
        .where(tx.by_id(j, [row["id"] for row in rows]))
        .values(state=PENDING, due_at=due, eligible_since=due)
    )
    tx.wakes.update(row["queue"] for row in rows)


def due_from_now(tx: JobTransaction, table: sa.Table) -> sa.ColumnElement[Any]:
    return sa.case((table.c.due_at > tx.now, table.c.due_at), else_=sa.literal(tx.now, sa.BigInteger))


@lru_cache(maxsize=8)
def _select_free(tables: JobTables) -> sa.Executable:
    """The locks whose head has ended, each with its oldest job. A head that was requeued since is blocked."""
    j = tables.jobs
    t = tables.locks
    oldest = (
        sa.select(j.c.id)
        .where(j.c.lock_key == t.c.lock_key, j.c.state < sa.literal_column("0"))
        .order_by(j.c.created_at, j.c.id)
        .limit(1)
    )
    for dialect in MYSQL:
        oldest = oldest.with_hint(j, f"FORCE INDEX ({j.name}_blocked)", dialect)
    state_of_head = sa.select(j.c.state).where(j.c.id == t.c.head).scalar_subquery()
    return sa.select(t.c.lock_key, oldest.scalar_subquery().label("next")).where(
        t.c.lock_key.in_(sa.bindparam("keys")), sa.func.coalesce(state_of_head, LOCKED) < 0
    )
