"""The history of one job, as its store knows it."""

from collections.abc import Sequence
from datetime import datetime

import msgspec

from acemq.jobs.stores import JobStore
from acemq.jobs.values import AttemptRecord, JobRecord, TaskResult


class History(msgspec.Struct, frozen=True):
    job: JobRecord
    attempts: Sequence[AttemptRecord]
    """Its latest runs that have not succeeded, the oldest first."""
    result: TaskResult | None
    now: datetime
    """The time of the read, by the clock of the store."""


async def read_history(store: JobStore, job_id: str) -> History | None:
    if (job := await store.get(job_id)) is None:
        return None
    results = await store.results([job_id])
    return History(job, await store.attempts(job_id), results.get(job_id), await store.now())
