"""Keeps the column `turn`, by which a fetch goes round the groups of a queue.

It is a hash of the job's group. In a queue with groups, a job without one has `UNGROUPED`. Elsewhere it has null, and
costs no index an entry. Releases up to 0.2 have stored null too, so the header decides when a fetch admits a job.

The index `turns` has the jobs that are due. Later ones stay in the index `later` until a fetch admits them.
"""

from collections.abc import Container, Mapping, Sequence
from functools import lru_cache
from typing import Any, cast

import sqlalchemy as sa

from acemq._drivers.sql.install_lock import stable_hash
from acemq.jobs.stores.sql.rows import PENDING, Row, Values, to_headers, to_time
from acemq.jobs.stores.sql.tables import MYSQL, JobTables
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT, JobTransaction, chunks, clock_of
from acemq.jobs.values import GROUP_HEADER, GroupView

SUBQUEUE_KEY = ("queue", "task", "node", "rank_key")
UNGROUPED = 0
TURNS = 2**62
"""Turns are below this number."""
ALL_JOBS = 2**31 - 1
_ADMITTED_AT_ONCE = 10_000


@lru_cache(maxsize=4_096)
def turn_of(group: str | None) -> int:
    return UNGROUPED if group is None else 1 + stable_hash(group) % (TURNS - 1)


def holds_key(queue: str) -> str:
    """Return the key of `job_starts` under which the held groups of a queue are stored."""
    return f"holds:{queue}"


def throttles_key(queue: str) -> str:
    """Return the key of a second row for each hold after a throttled failure. It only tells readers the cause."""
    return f"throttled:{queue}"


def select_hold(tables: JobTables, queue: str, turn: Any) -> sa.ScalarSelect[int]:
    """Select the end of the last hold of a group."""
    s = tables.starts.c
    return sa.select(s.at).where(s.rate_key == holds_key(queue), s.number == turn).scalar_subquery()


def group_of(row: Row) -> str | None:
    return to_headers(row["headers"]).get(GROUP_HEADER)


def turns_of(rows: Sequence[Row], shared: Container[str]) -> list[int | None]:
    """Return the turn of each job that enters a queue. `shared`: the queues that have groups."""
    groups = [group_of(row) for row in rows]
    named = {row["queue"] for row, group in zip(rows, groups, strict=True) if group is not None}
    return [
        turn_of(group) if row["queue"] in named or row["queue"] in shared else None
        for row, group in zip(rows, groups, strict=True)
    ]


def restore_turns(tx: JobTransaction, rows: Sequence[Row], shared: Container[str]) -> None:
    """Give turns to jobs that have come back from the dead jobs."""
    turns = zip(rows, turns_of(rows, shared), strict=True)
    tx.update_each(tx.tables.jobs, [{"id": row["id"], "turn": turn} for row, turn in turns if turn is not None])


def select_in(
    tables: JobTables, index: str, key: Mapping[str, Any], *columns: Any, through: str | None = None
) -> sa.Select[Any]:
    """Read the index `turns` or `later` in its order. `key`: values of its first columns."""
    j = tables.jobs
    found: Any = sa.select(*columns).where(*tables.conditions[index], *(j.c[name] == key[name] for name in key))
    for dialect in MYSQL:
        found = found.with_hint(j, f"FORCE INDEX ({j.name}_{through or index})", dialect)
    order = ("task", "node", "rank_key", *(("due_at",) if index == "later" else ("turn", "due_at", "created_at", "id")))
    # On MySQL, the index `later` has one range for each reason to wait.
    is_sorted = index != "later" or tables.dialect not in MYSQL
    return cast("sa.Select[Any]", found.order_by(*(j.c[name] for name in order if is_sorted and name not in key)))


def admit(tx: JobTransaction, subqueue: Values, reach: int) -> bool:
    """Move due jobs of a sub-queue into the index `turns`. Returns whether more may be left.

    Only MySQL has an index of the jobs without a turn. Elsewhere it looks for them among the first `reach` due jobs.
    """
    j = tx.tables.jobs
    values = {**subqueue, "now": tx.now, "reach": reach}
    ids = sorted(set(tx.connection.scalars(_select_outside(tx.tables, tuple(subqueue)), values)))
    for chunk in chunks(ids):
        still = sa.select(*j.c["id", "turn", "headers"]).where(tx.by_id(j, chunk), j.c.state + 0 == PENDING)
        rows = tx.lock(tx.through_key(still.where(j.c.due_at <= tx.now)), skip=True)
        of_older_versions = (row for row in rows if row["turn"] is None and group_of(row) is not None)
        tx.update_each(j, [{"id": row["id"], "turn": turn_of(group_of(row))} for row in of_older_versions])
        admitted = sa.update(j).where(tx.by_id(j, (row["id"] for row in rows)))
        if rows:
            tx.change(admitted.values(turn=sa.func.coalesce(j.c.turn, UNGROUPED), waiting=0))
    return len(ids) >= _ADMITTED_AT_ONCE


@lru_cache(maxsize=8)
def _select_outside(tables: JobTables, names: tuple[str, ...]) -> sa.Executable:
    c = tables.jobs.c
    key: Values = {name: sa.bindparam(name) for name in names}
    is_due = c.due_at <= sa.bindparam("now")
    pending = sa.select(c.id, c.turn).where(
        c.state == sa.literal_column(str(PENDING)), *(c[name] == key[name] for name in key), is_due
    )
    if tables.dialect in MYSQL:
        pending = pending.with_hint(tables.jobs, f"FORCE INDEX ({tables.jobs.name}_turns)")
        unturned = pending.with_only_columns(c.id).where(c.waiting == 0, c.turn.is_(None))
    else:
        first = pending.order_by(c.due_at, c.created_at, c.id).limit(sa.bindparam("reach", type_=sa.Integer)).subquery()
        unturned = sa.select(first.c.id).where(first.c.turn.is_(None))
    later = select_in(tables, "later", key, c.id).where(is_due)
    newest = later.order_by(None).order_by(c.due_at.desc()).limit(ROWS_PER_STATEMENT)  # they may be behind a flood
    parts = (later.limit(_ADMITTED_AT_ONCE), newest, unturned.limit(_ADMITTED_AT_ONCE))
    return sa.union_all(*(sa.select(part.subquery()) for part in parts))


def largest(tx: JobTransaction, queue: str, most: int) -> list[GroupView]:
    """If the queue has groups, it reads all unfinished jobs."""
    if not _has_groups(tx, queue):
        return []
    c = tx.tables.jobs.c
    size = sa.func.count()
    running = sa.func.count(sa.case((c.state > PENDING, 1)))
    found = sa.select(c.turn, size.label("size"), running.label("running"), sa.func.min(c.headers).label("headers"))
    found = found.where(c.queue == queue, c.turn > UNGROUPED).group_by(c.turn).order_by(size.desc()).limit(most)
    sizes = found.subquery()
    rows = tx.all(sa.select(sizes, select_hold(tx.tables, queue, sizes.c.turn).label("hold"), clock_of(tx.tables)))
    views = (
        GroupView(
            name=group_of(row) or "",
            pending=row["size"] - row["running"],
            running=row["running"],
            held_until=to_time(row["hold"]) if (row["hold"] or 0) > tx.now else None,
        )
        for row in rows
    )
    return sorted(views, key=lambda each: (-each.pending - each.running, each.name))


def _has_groups(tx: JobTransaction, queue: str) -> bool:
    c = tx.tables.jobs.c
    zero = sa.literal_column("0", sa.Integer)
    in_indexes = (*tx.tables.conditions.values(), (c.state > zero,), (c.state < zero,))
    return any(
        tx.first(sa.select(c.id).where(*each, c.queue == queue, c.turn > UNGROUPED).limit(1)) for each in in_indexes
    )
