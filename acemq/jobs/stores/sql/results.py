"""Kept results of jobs, and their recorded steps. Each has a table of its own."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

import sqlalchemy as sa
from msgspec.structs import asdict

from acemq._drivers.sql.compiled import execute_compiled
from acemq.jobs.stores.signals import is_progress
from acemq.jobs.stores.sql.postgresql_statements import RECORD_NEW_STEP, statement_for
from acemq.jobs.stores.sql.rows import RUNNING, Row, Values, sorted_ids
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks, clock_of, latest_rows
from acemq.jobs.values import EncodedResult, FencedId, TaskResult

MAX_SHARED_STEPS = 100
"""Most steps in one transaction."""
_NEVER = 2**62


class NewStep(NamedTuple):
    job: FencedId
    name: str
    result: EncodedResult

    def size(self) -> int:
        return len(self.result.payload)


def read_results(tx: JobTransaction, ids: Sequence[str]) -> dict[str, TaskResult]:
    t = tx.tables.results
    kept = sa.select(t, clock_of(tx.tables))
    rows = (row for chunk in chunks(ids) for row in tx.all(kept.where(tx.by_id(t, chunk, "job_id"))))
    return {row["job_id"]: result for row in rows if (result := to_result(tx, row))}


def result_of_each(tx: JobTransaction, ids: Sequence[str]) -> list[TaskResult | None]:
    return list(map(read_results(tx, ids).get, ids))


def to_result(tx: JobTransaction, row: Row) -> TaskResult | None:
    return TaskResult(row["task"], to_encoded(row)) if row["expires_at"] > tx.now else None


def keep_results(tx: JobTransaction, ids: Sequence[str]) -> None:
    """Let the results of these dependencies last as long as their jobs. The caller has locked those."""
    if ids:
        t = tx.tables.results
        tx.change(sa.update(t).where(tx.by_id(t, ids, "job_id"), t.c.expires_at < _NEVER).values(expires_at=_NEVER))


def record_steps(tx: JobTransaction, steps: Sequence[NewStep], *, skip_locked: bool) -> list[bool]:
    """Return for each step whether its run has the job. With `skip_locked`, it is false for a locked job too."""
    j = tx.tables.jobs
    columns = j.c["id", "fence", "state", "attempt", "interruptions"]
    running = sa.select(*columns).where(tx.by_id(j, sorted_ids([each.job.id for each in steps])))
    # The lock keeps recovery away until the commit, so that the next run reads these steps.
    rows = tx.lock(tx.through_key(running), skip=True) if skip_locked else tx.lock(running)
    runs = {FencedId(row["id"], row["fence"]) for row in rows if row["state"] == RUNNING}
    tx.insert_missing(tx.tables.steps, [_row_of(each) for each in steps if each.job in runs])
    have_failed = {row["id"] for row in rows if row["attempt"] > 1 or row["interruptions"]}
    if renewed := have_failed.intersection(job.id for job, name, _ in steps if job in runs and is_progress(name)):
        tx.change(sa.update(j).where(tx.by_id(j, renewed)).values(attempt=1, interruptions=0))
    return [each.job in runs for each in steps]


def record_new_step(tx: JobTransaction, step: NewStep) -> bool:
    """Record a step in its own transaction, which must not commit if another one has recorded it."""
    if tx.dialect == "postgresql":
        values = {**_row_of(step), "run": step.job.fence}
        return execute_compiled(tx.connection, statement_for(tx.tables, RECORD_NEW_STEP), values).first() is not None
    j = tx.tables.jobs
    with latest_rows(tx.connection):
        rows = tx.lock(_select_run(tx, step.job))
        if not _has_job(step.job, rows):
            return False
        tx.insert(tx.tables.steps, [_row_of(step)])
        if rows[0]["attempt"] > 1 or rows[0]["interruptions"]:
            tx.change(sa.update(j).where(j.c.id == step.job.id).values(attempt=1, interruptions=0))
    return True


def record_step_without_lock(tx: JobTransaction, step: NewStep, earlier: Mapping[str, EncodedResult]) -> bool:
    """Record a step in a transaction that may stay open for long, and must not keep heartbeats from the job."""
    if not _has_job(step.job, tx.all(_select_run(tx, step.job))):
        return False
    tx.insert_missing(tx.tables.steps, [_row_of(NewStep(step.job, *each)) for each in earlier.items()])
    tx.insert(tx.tables.steps, [_row_of(step)])
    return True


def committed_step(tx: JobTransaction, job_id: str, name: str) -> EncodedResult | None:
    """The transaction of `record_new_step` has locked the job, so this waits for a commit that is under way."""
    j = tx.tables.jobs
    t = tx.tables.steps
    tx.lock(sa.select(j.c.id).where(j.c.id == job_id))
    row = tx.first(sa.select(t).where(t.c.job_id == job_id, t.c.name == name))
    return None if row is None else to_encoded(row)


def _select_run(tx: JobTransaction, job: FencedId) -> sa.Executable:
    j = tx.tables.jobs
    return sa.select(j.c.fence, j.c.state, j.c.attempt, j.c.interruptions).where(j.c.id == job.id)


def _has_job(run: FencedId, rows: Sequence[Row]) -> bool:
    return any(row["fence"] == run.fence and row["state"] == RUNNING for row in rows)


def _row_of(step: NewStep) -> Values:
    return {"job_id": step.job.id, "name": step.name, **asdict(step.result)}


def read_steps(tx: JobTransaction, ids: Sequence[str]) -> Sequence[Row]:
    t = tx.tables.steps
    return tx.all(sa.select(t).where(tx.by_id(t, ids, "job_id")))


def steps_of_each(ids: Sequence[str], rows: Iterable[Row]) -> list[dict[str, EncodedResult]]:
    found: defaultdict[str, dict[str, EncodedResult]] = defaultdict(dict)
    for row in rows:
        found[row["job_id"]][row["name"]] = to_encoded(row)
    return [dict(found[job_id]) for job_id in ids]


def to_encoded(row: Row) -> EncodedResult:
    return EncodedResult(row["payload"], row["content_type"])
