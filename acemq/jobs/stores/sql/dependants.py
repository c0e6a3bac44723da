"""Carries the end or the requeue of a job to the jobs that wait for it.

The waits for a job are updated under the lock of its row, which also gets the mark `awaited`. So either its end finds
the mark, or this update finds the end. Each function returns the jobs that another transaction had locked.
"""

from collections.abc import Collection, Sequence
from typing import Any

import sqlalchemy as sa

from acemq.jobs.stores.order import dependency_failure
from acemq.jobs.stores.sql.duplicates import put_off_ends
from acemq.jobs.stores.sql.ending import Ends
from acemq.jobs.stores.sql.groups import restore_turns
from acemq.jobs.stores.sql.inserting import ensure_subqueues, retake_keys
from acemq.jobs.stores.sql.locks import due_from_now, make_due
from acemq.jobs.stores.sql.results import keep_results
from acemq.jobs.stores.sql.rows import DELAYED, LOCKED, WAITING, Row
from acemq.jobs.stores.sql.tables import KEPT
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT, JobTransaction, chunks
from acemq.jobs.stores.sql.waits import come_back, find_jobs, join_lock
from acemq.jobs.values import DeadReason

_COLUMNS = (
    "id",
    "queue",
    "task",
    "node",
    "rank_key",
    "state",
    "reason",
    "fence",
    "attempt",
    "lock_key",
    "after_end",
    "awaited",
    "dedupe_key",
    "dedupe_until",
    "headers",
)


class _LockedJobs:
    """Locks jobs wherever they are, without waiting for any."""

    def __init__(self, tx: JobTransaction, ids: Sequence[str]) -> None:
        self._tx = tx
        self._left = set(ids)
        self.active = self._lock(tx.tables.jobs)
        self.done = self._lock(tx.tables.done)
        self.dead = self._lock(tx.tables.dead)
        self.busy = set(find_jobs(tx, self._left))
        self.deleted = self._left - self.busy

    def _lock(self, table: sa.Table) -> Sequence[Row]:
        if not self._left:
            return ()
        tx = self._tx
        columns = [table.c[name] for name in _COLUMNS if name in table.c]
        rows = tx.lock(tx.through_key(sa.select(*columns).where(tx.by_id(table, self._left))), skip=True)
        self._left.difference_update(_ids(rows))
        return rows


def update_waits(tx: JobTransaction, parents: Collection[str]) -> set[str]:
    """Make the waits for these jobs say where the jobs are now. One that was deleted counts as dead."""
    w = tx.tables.waits
    busy: set[str] = set()
    for chunk in chunks(sorted(parents)):
        jobs = _LockedJobs(tx, chunk)
        busy |= jobs.busy
        for table, rows in ((tx.tables.jobs, jobs.active), (tx.tables.dead, jobs.dead)):
            if unmarked := [row["id"] for row in rows if not row["awaited"]]:
                tx.change(sa.update(table).where(tx.by_id(table, unmarked)).values(awaited=1))
        keep_results(tx, _ids(jobs.done))
        tx.delete_each(w, _outdated(tx, _ids(jobs.done)))
        for failed, ids in ((0, _ids(jobs.active)), (1, [*_ids(jobs.dead), *jobs.deleted])):
            waits = _outdated(tx, ids, failed=1 - failed)
            tx.update_each(w, [{**row, "failed": failed} for row in waits], w.c.failed == 1 - failed)
    return busy


def _outdated(tx: JobTransaction, parents: Sequence[str], *, failed: int | None = None) -> Sequence[Row]:
    """Return waits that the caller must change, and note their jobs. Of a wide fan, the rest follows later."""
    if not parents:
        return ()
    rows = tx.all(_select_waits_for(tx, parents, failed).limit(ROWS_PER_STATEMENT))
    tx.followups["dependant"].update(row["job_id"] for row in rows)
    if len(rows) == ROWS_PER_STATEMENT:
        tx.followups["parent"].update(parents)
    return rows


def _select_waits_for(tx: JobTransaction, parents: Sequence[str], failed: int | None) -> sa.Select[Any]:
    w = tx.tables.waits
    if tx.dialect != "postgresql":
        found = sa.select(w).where(tx.by_id(w, parents, "parent"))
        return found if failed is None else found.where(w.c.failed == failed)
    # For a list of jobs, PostgreSQL would read all waits of a table that it takes to be small. So each job gets a
    # search of its own, in an order that only the index by `parent` has.
    given = sa.func.unnest(sa.cast(parents, sa.ARRAY(sa.Text))).table_valued("id").render_derived()
    of_one = sa.select(w).where(w.c.parent == given.c.id).order_by(w.c.failed)
    if failed is not None:
        of_one = of_one.where(w.c.failed.between(failed, failed))
    waits = of_one.limit(ROWS_PER_STATEMENT).lateral()
    return sa.select(waits).join_from(given, waits, sa.true())


def decide(tx: JobTransaction, ids: Collection[str]) -> set[str]:
    """Release, bury or revive jobs, as their waits say."""
    busy: set[str] = set()
    for chunk in chunks(sorted(ids)):
        jobs = _LockedJobs(tx, chunk)
        ends = Ends(tx)
        busy |= jobs.busy
        free: list[Row] = []
        waiting = _with_waits(tx, tx.tables.jobs, [row for row in jobs.active if row["state"] == WAITING])
        stored = find_jobs(tx, {row["failed"] for row in waiting if row["failed"] and not row["after_end"]})
        busy |= put_off_ends(tx, (row for row in waiting if row["failed"] is not None and not row["after_end"]))
        for row in waiting:
            if row["id"] in busy:
                continue
            if row["failed"] is not None and not row["after_end"]:
                failure = dependency_failure(row["failed"], is_deleted=row["failed"] not in stored)
                ends.bury(row, DeadReason.DEPENDENCY, failure)
            elif row["unfinished"] is None:
                free.append(row)
        ends.write()
        _release(tx, free)
        dead = _with_waits(tx, tx.tables.dead, [row for row in jobs.dead if row["reason"] == DeadReason.DEPENDENCY])
        dead = [row for row in dead if row["failed"] is None]
        held = retake_keys(tx, dead)
        if revived := [row for row in dead if row["id"] not in held]:
            _revive(tx, revived)
    return busy


def _with_waits(tx: JobTransaction, table: sa.Table, rows: Sequence[Row]) -> list[Row]:
    """Add one unfinished and one failed dependency to each job. A statement that locks could read an older state."""
    if not rows:
        return []
    w = tx.tables.waits

    def one(failed: int) -> sa.Select[Any]:
        any_wait = sa.select(w.c.parent).where(w.c.job_id == table.c.id).limit(1)
        # Only an order keeps PostgreSQL from searching all waits of the job by the primary key.
        if tx.dialect == "postgresql":
            return any_wait.where(w.c.failed.between(failed, failed)).order_by(w.c.failed)
        return any_wait.where(w.c.failed == failed)

    found = sa.select(table.c.id, one(failed=0).label("unfinished"), one(failed=1).label("failed"))
    waits = {row["id"]: row for row in tx.all(found.where(tx.by_id(table, _ids(rows))))}
    return [{**row, **waits[row["id"]]} for row in rows]


def _release(tx: JobTransaction, rows: Sequence[Row]) -> None:
    j = tx.tables.jobs
    tx.delete(tx.tables.waits.c.job_id, [row["id"] for row in rows if row["failed"] is not None])
    if locked := {row["id"] for row in rows if join_lock(tx, row) == LOCKED}:
        tx.change(sa.update(j).where(tx.by_id(j, locked)).values(state=LOCKED))
    if due := [row for row in rows if row["id"] not in locked]:
        make_due(tx, due)


def _revive(tx: JobTransaction, rows: Sequence[Row]) -> None:
    d = tx.tables.dead
    for row in rows:
        come_back(tx, row)
    shared = ensure_subqueues(tx, {(row["queue"], row["task"], row["node"], row["rank_key"]) for row in rows})
    values: dict[str, sa.ColumnElement[Any]] = {
        **{name: d.c[name] for name in KEPT},
        **{name: due_from_now(tx, d) for name in ("due_at", "eligible_since")},
        "state": sa.literal(WAITING),
        "waiting": sa.literal(DELAYED),
    }
    moved = sa.select(*values.values()).where(tx.by_id(d, _ids(rows)))
    tx.change(sa.insert(tx.tables.jobs).from_select(list(values), tx.through_key(moved)))
    restore_turns(tx, rows, shared)
    tx.delete(d.c.id, _ids(rows))


def _ids(rows: Sequence[Row]) -> list[str]:
    return [row["id"] for row in rows]
