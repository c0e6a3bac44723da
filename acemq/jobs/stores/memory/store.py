"""A job store in the memory of one process."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from acemq._util.checks import check_range
from acemq.core.clock import SYSTEM, Clock
from acemq.jobs.stores.memory.data import JobData
from acemq.jobs.stores.memory.reading import MemoryReading
from acemq.jobs.stores.memory.results import MemoryResults
from acemq.jobs.stores.memory.schedules import MemorySchedules
from acemq.jobs.stores.memory.signals import MemorySignals
from acemq.jobs.stores.memory.worker_operations import WorkerOperations
from acemq.jobs.stores.rules import details_of
from acemq.jobs.values import MAX_RESULT_BYTES, Acted, Actor, JobRecord, JobStoreCapabilities


class MemoryJobStore(MemorySchedules, WorkerOperations, MemoryReading, MemorySignals, MemoryResults):
    """A job store in memory, for tests and for jobs that may be lost when the process ends.

    It is used from one event loop at a time.
    """

    name = "memory"

    def __init__(
        self, *, clock: Clock = SYSTEM, max_active: int = 100_000, max_done: int = 100_000, max_dead: int = 100_000
    ) -> None:
        """`max_active`: most jobs that have not ended; beyond it `insert` raises `StoreFullError`. Of those that have
        succeeded and of the dead ones, the store keeps the newest `max_done` and `max_dead`."""
        for option, most in (("max_active", max_active), ("max_done", max_done), ("max_dead", max_dead)):
            check_range(option, most, 1)
        self._data = JobData(clock, max_active=max_active, max_done=max_done, max_dead=max_dead)
        self.deaths = self._data.deaths
        self.capabilities = JobStoreCapabilities(
            durable=False,
            shared=False,
            transactional=False,
            push=False,
            max_result=MAX_RESULT_BYTES,
            max_active=max_active,
        )

    async def open(self) -> None:
        """Open the store, also after a close: its jobs are still there."""
        self._data.is_closed = False

    async def close(self) -> None:
        self._data.is_closed = True
        self._data.changes.end()

    async def create(self) -> bool:
        self._data.now()
        return False

    async def check(self) -> None:
        self._data.now()

    async def now(self) -> datetime:
        return self._data.now()

    async def reveal(self, job_id: str, actor: Actor) -> JobRecord | None:
        if (record := await self.get(job_id)) is not None:
            self._write_audit(actor, "reveal", job_id, self._data.now(), affected=(job_id,))
        return record

    async def record_act(self, actor: Actor, action: str, target: str, acted: Acted, detail: str = "") -> None:
        self._write_audit(actor, action, target, self._data.now(), **details_of(acted, detail))

    async def wait(self, queues: Sequence[str], timeout: timedelta, *, since: int | None = None) -> bool:
        self._data.now()
        return await self._data.changes.wait(queues, timeout, since)
