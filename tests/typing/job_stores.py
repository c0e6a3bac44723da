"""The included job stores have the whole port, and both checkers refuse a store that lacks one method."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from acemq import DbJobStore, MemoryJobStore, RedisJobStore
from acemq.jobs import Jobs
from acemq.jobs.stores.memory.reading import MemoryReading
from acemq.jobs.stores.memory.results import MemoryResults
from acemq.jobs.stores.memory.schedules import MemorySchedules
from acemq.jobs.stores.memory.worker_operations import WorkerOperations
from acemq.stores.jobs import Acted, Actor, JobRecord, JobStore, Signal


class WithoutSignal(MemorySchedules, WorkerOperations, MemoryReading, MemoryResults):
    name = "own"

    async def open(self) -> None: ...
    async def close(self) -> None: ...
    async def check(self) -> None: ...
    async def key_holder(self, task: str, key: str) -> str | None: ...
    async def reveal(self, job_id: str, actor: Actor) -> JobRecord | None: ...
    async def record_act(self, actor: Actor, action: str, target: str, acted: Acted, detail: str = "") -> None: ...

    async def create(self) -> bool:
        return False

    async def now(self) -> datetime:
        return self._data.now()

    async def wait(self, queues: Sequence[str], timeout: timedelta, *, since: int | None = None) -> bool:
        return False


class Whole(WithoutSignal):
    async def signal(self, signal: Signal) -> bool:
        return True


def accepted(memory: MemoryJobStore, redis: RedisJobStore, database: DbJobStore, own: Whole) -> list[JobStore]:
    return [memory, redis, database, own]


def refused(store: WithoutSignal) -> None:
    Jobs(store)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
