"""A worker with its default times keeps its jobs while its event loop is slow, and loses them when the loop hangs."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest

from acemq import DbJobStore
from acemq.jobs import JobContext, Jobs
from tests.support.blocked_loop import clock as clock
from tests.support.waiting import until


@pytest.fixture
def program(clock, tmp_path):
    return lambda: Jobs(DbJobStore(f"sqlite:///{tmp_path}/jobs.db", clock=clock), clock=clock)


@pytest.fixture
async def job(program):
    """The context of a running job."""
    jobs, runs, may_end = program(), [], asyncio.Event()

    @jobs.task("wait")
    async def wait(job: JobContext):
        runs.append(job)
        await may_end.wait()

    async with jobs:
        await wait.enqueue()
        async with jobs.work("default", concurrency=1):
            await until(lambda: runs)
            yield runs[0]
            may_end.set()


@pytest.fixture
def elsewhere(program):
    """Calls the store as another process would, without a turn of this loop."""

    async def call(step):
        async with program() as other:
            return await step(other.store)

    with ThreadPoolExecutor(1) as thread:
        yield lambda step: thread.submit(asyncio.run, call(step)).result()


async def test_a_worker_whose_loop_is_blocked_again_and_again_stays_alive_and_keeps_its_job(job, clock, elsewhere):
    began = clock.now()
    for _ in range(3):
        await asyncio.sleep(0)
        clock.block(40)
    assert elsewhere(lambda store: store.recover(10)).total == 0
    assert job.has_lease
    (worker,) = elsewhere(lambda store: store.workers())
    assert worker.heartbeat_at > began


async def test_a_worker_whose_loop_is_blocked_for_a_whole_lease_loses_its_job_for_good(job, clock, elsewhere):
    clock.block(10)
    await asyncio.sleep(0)
    clock.block(65)
    assert elsewhere(lambda store: store.recover(10)).total == 1
    await asyncio.sleep(0)
    clock.block(5)
    assert not job.has_lease
