"""Kept results of jobs, and their recorded steps. Each has a table of its own, which other jobs never touch."""

from __future__ import annotations

from collections.abc import Sequence

import sqlalchemy as sa
from msgspec.structs import asdict

from acemq.stores.job_values import EncodedResult, FencedId, TaskResult
from acemq.stores.sql.jobs.rows import RUNNING, Row
from acemq.stores.sql.jobs.transaction import JobTransaction, chunks


def read_results(tx: JobTransaction, ids: Sequence[str]) -> dict[str, TaskResult]:
    t = tx.tables.results
    return {
        row["job_id"]: TaskResult(row["task"], _encoded(row))
        for chunk in chunks(ids)
        for row in tx.all(sa.select(t).where(tx.by_id(t, chunk, "job_id")))
        if row["expires_at"] > tx.now
    }


def record_step(tx: JobTransaction, job: FencedId, name: str, result: EncodedResult) -> bool:
    j = tx.tables.jobs
    # The lock keeps recovery away until the commit, so that the next run reads this step.
    rows = tx.lock(sa.select(j.c.fence, j.c.state).where(j.c.id == job.id))
    if not rows or (rows[0]["fence"], rows[0]["state"]) != (job.fence, RUNNING):
        return False
    tx.upsert(tx.tables.steps, {"job_id": job.id, "name": name, **asdict(result)}, {"job_id": job.id})
    return True


def read_steps(tx: JobTransaction, job_id: str) -> dict[str, EncodedResult]:
    t = tx.tables.steps
    return {row["name"]: _encoded(row) for row in tx.all(sa.select(t).where(t.c.job_id == job_id))}


def _encoded(row: Row) -> EncodedResult:
    return EncodedResult(row["payload"], row["content_type"])
