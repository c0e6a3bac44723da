"""A worker that runs for long. `ACEMQ_SOAK_JOBS=200000` is the full size."""

import asyncio
import os
import threading

import pytest

from acemq import DbJobStore, MemoryJobStore, RetryPolicy
from acemq.jobs import JobContext, Jobs
from tests.support import processes

JOBS = int(os.environ.get("ACEMQ_SOAK_JOBS", "40000"))


def resident_mb():
    return processes.resident_bytes() / 1e6


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("kind", ["memory", "sqlite"])
async def test_memory_tasks_and_threads_stay_level(kind, tmp_path, caplog):
    """JC-52"""
    caplog.set_level("CRITICAL", "acemq")
    store = (
        MemoryJobStore(max_done=1_000, max_dead=100) if kind == "memory" else DbJobStore(f"sqlite:///{tmp_path}/j.db")
    )
    jobs = Jobs(store, retry=RetryPolicy.none())

    @jobs.task("take")
    async def take(job: JobContext, fails: bool):
        job.progress(50)
        if fails:
            raise OSError

    async def used_after(count):
        for _ in range(count // 1_000):
            await (await jobs.enqueue_many(take.call(number % 20 == 0) for number in range(1_000)))[-1].wait()
        return resident_mb(), len(asyncio.all_tasks()), threading.active_count()

    async with jobs, jobs.work("default", concurrency=200):
        before, after = await used_after(JOBS // 4), await used_after(JOBS * 3 // 4)
    assert all(late - early <= most for early, late, most in zip(before, after, (20, 5, 5), strict=True)), (
        before,
        after,
    )
