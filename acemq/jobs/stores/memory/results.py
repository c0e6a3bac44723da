"""Kept results and recorded steps in a job store in memory. They belong to the job's row, and are deleted with it."""

from collections.abc import Sequence
from datetime import datetime
from itertools import islice

from acemq.jobs.stores.memory.data import JobData
from acemq.jobs.stores.signals import is_progress
from acemq.jobs.values import EncodedResult, FencedId, TaskResult


class MemoryResults:
    _data: JobData

    async def results(self, ids: Sequence[str]) -> dict[str, TaskResult]:
        now = self._data.now()
        return {
            row.id: TaskResult(row.task, row.result.value)
            for row in map(self._data.archive.get, ids)
            if row and row.result and not row.has_expired_result(now)
        }

    async def record_step(self, job: FencedId, name: str, result: EncodedResult) -> bool:
        self._data.now()
        row = self._data.active.running(job)
        if row is None:
            return False
        row.recorded_steps = {name: result} | (row.recorded_steps or {})
        if is_progress(name):
            row.attempt = 1
            row.interruptions = 0
        return True

    async def steps(self, job_id: str) -> dict[str, EncodedResult]:
        self._data.now()
        row = self._data.find(job_id)
        return {} if row is None else dict(row.recorded_steps or {})


def purge_results(data: JobData, now: datetime, most: int) -> int:
    rows = list(islice((row for row in data.archive.values() if row.has_expired_result(now)), most))
    for row in rows:
        row.result = None
    return len(rows)
