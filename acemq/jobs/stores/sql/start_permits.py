"""Lets a fetch start its jobs, and takes that back.

A permit is valid while `alive_until` in the row of its worker is what the heartbeat wrote. A fetch that starts jobs
locks that row. So a change of the row waits for a fetch under way, and no later one starts a job with that permit.
"""

from collections.abc import Sequence
from functools import lru_cache
from operator import itemgetter

import sqlalchemy as sa

from acemq.jobs.stores.sql.ending import Ends, lock_runs
from acemq.jobs.stores.sql.rows import FETCHED, RUNNING, UNTIL_STARTED, Row, maybe_microseconds, to_microseconds
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import DeadReason, JobFetchRequest, StartPermit

_LIMITS = ("task", "max_attempts", "max_age", "retry_after_crash")
PERMIT_COLUMNS = (*_LIMITS, "attempt", "dedupe_until")
"""Columns on which it depends whether a permit covers a job."""

_covered_by = itemgetter(*PERMIT_COLUMNS)


def valid_until(permit: StartPermit) -> int:
    return to_microseconds(permit.heartbeat_at + permit.lease)


@lru_cache(maxsize=16)
def stored_limits(permit: StartPermit) -> frozenset[tuple[object, ...]]:
    """Return the limits of the permit's tasks as the rows of their jobs have them."""
    return frozenset(
        (each.task, each.max_attempts, maybe_microseconds(each.max_age), int(each.retry_after_crash))
        for each in permit.tasks
    )


def may_start(tx: JobTransaction, request: JobFetchRequest, rows: Sequence[Row]) -> bool:
    """Whether the request has a valid permit that covers all these jobs."""
    if request.start is None or not rows or (until := valid_until(request.start)) <= tx.now:
        return False
    known = stored_limits(request.start)
    return all(
        tuple(limits) in known and attempt == 0 and dedupe_until != UNTIL_STARTED
        for *limits, attempt, dedupe_until in set(map(_covered_by, rows))
    ) and bool(tx.all(_lock_worker(tx.tables), {"worker": request.worker, "until": until}))


@lru_cache(maxsize=8)
def _lock_worker(tables: JobTables) -> sa.Executable:
    c = tables.workers.c
    found = sa.select(c.id).where(c.id == sa.bindparam("worker"), c.alive_until == sa.bindparam("until"))
    return found.with_for_update(skip_locked=True)


def holders(tx: JobTransaction, queue: str) -> list[str]:
    """Return the workers that may have a permit for jobs of this queue."""
    c = tx.tables.workers.c
    live = tx.all(sa.select(c.id, c.queues).where(c.alive_until > tx.now))
    return [row["id"] for row in live if queue in row["queues"].split("\n")]


def revoke(tx: JobTransaction, worker: str) -> None:
    w = tx.tables.workers
    tx.change(sa.update(w).where(w.c.id == worker).values(alive_until=w.c.alive_until - 1))


def undo_starts(tx: JobTransaction, worker: str, fetch_id: str) -> None:
    revoke(tx, worker)
    j = tx.tables.jobs
    of_fetch = sa.select(j.c.id, j.c.fence).where(j.c.state > sa.literal_column("0"), j.c.fetch_id == fetch_id)
    fences = {row["id"]: row["fence"] for row in tx.all(of_fetch)}
    rows = [row for row in lock_runs(tx, fences) if row["state"] == RUNNING and row["fence"] == fences[row["id"]]]
    unstarted = {"state": FETCHED, "attempt": 0, "started_at": None}
    tx.change(sa.update(j).where(tx.by_id(j, (row["id"] for row in rows))).values(unstarted))
    ends = Ends(tx)
    for row in rows:
        if row["cancel_at"] is not None:
            ends.bury(row, DeadReason.CANCELLED)
    ends.write()
