"""Makes suspended jobs due when their signals have come."""

from collections.abc import Collection, Iterable

import sqlalchemy as sa

from acemq.jobs.stores.sql.rows import PENDING, SUSPENDED, sorted_ids
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks


def with_one_of(tx: JobTransaction, steps: Collection[tuple[str, str]]) -> set[str]:
    """Return the jobs that have one of these steps, each given by its job and its name."""
    t = tx.tables.steps
    found = set[str]()
    for chunk in chunks(steps):
        is_named = tx.by_id(t, {job for job, _ in chunk}, "job_id") & t.c.name.in_({name for _, name in chunk})
        rows = tx.connection.execute(sa.select(t.c.job_id, t.c.name).where(is_named))
        found.update(job for job, _ in set(map(tuple, rows)).intersection(chunk))
    return found


def wake(tx: JobTransaction, signals: Iterable[str]) -> set[str]:
    """Make the suspended jobs due that have got these signals, each given as `{job id} {name}`.

    Returns the signals whose job another transaction has locked. Those whose job has ended go to `tx.late_signals`.
    """
    j = tx.tables.jobs
    named = {each: each.split(" ", 1) for each in signals}
    ids = sorted_ids([job for job, _ in named.values()])
    chosen = sa.select(*j.c["id", "state", "waiting", "queue"]).where(tx.by_id(j, ids))
    rows = {row["id"]: row for row in tx.lock(tx.through_key(chosen), skip=True)}
    woken = {job for job, row in rows.items() if (row["state"], row["waiting"]) == (PENDING, SUSPENDED)}
    if woken:
        due = sa.case((j.c.due_at < tx.now, j.c.due_at), else_=sa.literal(tx.now, sa.BigInteger))
        tx.change(sa.update(j).where(tx.by_id(j, woken)).values(due_at=due, eligible_since=due, waiting=0))
        tx.wakes.update(rows[job]["queue"] for job in woken)
    locked = set[str]() if len(rows) == len(ids) else {row["id"] for row in tx.all(chosen)} - rows.keys()
    tx.late_signals.update(each for each, (job, _) in named.items() if job not in rows and job not in locked)
    return {each for each, (job, _) in named.items() if job in locked}
