"""Kept results of jobs, and their recorded steps. Each has a table of its own, which other jobs never touch."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import sqlalchemy as sa
from msgspec.structs import asdict

from acemq.jobs.stores.signals import is_progress
from acemq.jobs.stores.sql.rows import RUNNING, Row, sorted_ids
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks
from acemq.jobs.values import EncodedResult, FencedId, TaskResult

MAX_SHARED_STEPS = 100
"""Most steps in one transaction. Each may have 64 KiB."""


class NewStep(NamedTuple):
    job: FencedId
    name: str
    result: EncodedResult


def read_results(tx: JobTransaction, ids: Sequence[str]) -> dict[str, TaskResult]:
    t = tx.tables.results
    return {
        row["job_id"]: TaskResult(row["task"], to_encoded(row))
        for chunk in chunks(ids)
        for row in tx.all(sa.select(t).where(tx.by_id(t, chunk, "job_id")))
        if row["expires_at"] > tx.now
    }


def record_steps(tx: JobTransaction, steps: Sequence[NewStep], *, skip_locked: bool) -> list[bool]:
    """Return for each step whether its run has the job. With `skip_locked`, it is false for a locked job too."""
    j = tx.tables.jobs
    columns = j.c["id", "fence", "state", "attempt", "interruptions"]
    running = sa.select(*columns).where(tx.by_id(j, sorted_ids([each.job.id for each in steps])))
    # The lock keeps recovery away until the commit, so that the next run reads these steps.
    rows = tx.lock(tx.through_key(running), skip=True) if skip_locked else tx.lock(running)
    runs = {FencedId(row["id"], row["fence"]) for row in rows if row["state"] == RUNNING}
    new = [{"job_id": job.id, "name": name, **asdict(result)} for job, name, result in steps if job in runs]
    tx.insert_missing(tx.tables.steps, new)
    have_failed = {row["id"] for row in rows if row["attempt"] > 1 or row["interruptions"]}
    if renewed := have_failed.intersection(job.id for job, name, _ in steps if job in runs and is_progress(name)):
        tx.change(sa.update(j).where(tx.by_id(j, renewed)).values(attempt=1, interruptions=0))
    return [each.job in runs for each in steps]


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
