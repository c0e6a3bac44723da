"""The operations of `acemq.jobs.stores.cancelled` in memory."""

from collections.abc import AsyncGenerator, Sequence
from datetime import datetime

from acemq.jobs.stores.cancelled import Follower
from acemq.jobs.stores.memory.data import JobData
from acemq.jobs.stores.memory.rows import JobRow
from acemq.jobs.stores.sagas import HALF_DONE_FAULT
from acemq.jobs.values import DeadReason


class MemoryCancelledJobs:
    """No operation waits, so no job changes between two of them."""

    def __init__(self, data: JobData, until: datetime) -> None:
        self._data, self._until = data, until

    def _is_expired(self, row: JobRow) -> bool:
        is_old = row.finished_at is not None and row.finished_at <= self._until
        return is_old and self._data.keep_dead.get(row.queue) is None

    async def expired(self) -> AsyncGenerator[Sequence[str]]:
        rows = (row for row in self._data.dead.values() if row.reason in (DeadReason.CANCELLED, DeadReason.COMPENSATED))
        yield [row.id for row in rows if row.fault != HALF_DONE_FAULT and self._is_expired(row)]

    async def followers(self, ids: Sequence[str]) -> Sequence[Follower]:
        dead = self._data.dead
        return [
            Follower(row.id, job_id, self._is_expired(row))
            for job_id in ids
            for row in map(dead.get, dead[job_id].dependants or ())
            if row is not None and row.reason is DeadReason.DEPENDENCY
        ]

    async def delete(self, ids: Sequence[str]) -> int:
        return sum(self._data.delete(self._data.dead, job_id) for job_id in ids)
