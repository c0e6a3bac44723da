"""Runs whose end is hard to record. None may run twice at once, stay for ever, or delay other jobs."""

import asyncio
import gc
import threading
import time
from datetime import timedelta

import pytest
import sqlalchemy as sa

from acemq import DbJobStore, MemoryJobStore, RetryPolicy
from acemq.jobs import Breaker, JobContext, Jobs
from acemq.jobs.values import JobFilter, Place
from tests.jobs.databases import async_engine
from tests.support.waiting import LIMIT, until, until_async

AT_ONCE = RetryPolicy.fixed(2, timedelta(0))


async def test_a_plain_function_that_a_middleware_cancels_is_not_retried_while_it_runs(jobs):
    steps, expiring = [], []

    @jobs.use
    async def impatient(job, proceed):
        async def expire_once_it_runs(before):
            await until(lambda: steps.count("begins") > before)
            limit.reschedule(0)

        async with asyncio.timeout(None) as limit:
            expiring.append(asyncio.create_task(expire_once_it_runs(steps.count("begins"))))
            await proceed()

    @jobs.task("slow", retry=AT_ONCE)
    def slow(job: JobContext):
        steps.append("begins")
        while not job.cancelled and steps != ["begins"] * 2:
            time.sleep(0.01)
        steps.append("ends")
        job.raise_if_cancelled()

    async with jobs.work("default"):
        job = await (await slow.enqueue()).wait(LIMIT)
    assert (steps, job.reason) == (["begins", "ends"] * 2, "timeout")


async def test_a_failure_that_cannot_be_judged_makes_its_job_dead(sim):
    class Incomparable(float):
        def __gt__(self, other):
            raise ArithmeticError

        __lt__ = __gt__

    class BusyError(Exception):
        retry_after = Incomparable(1)

    @sim.jobs.task("fail")
    async def fail():
        raise BusyError

    handle = await fail.enqueue()
    await sim.jobs.work("default")
    await sim.advance(1)
    assert await sim.state(handle) == ("fatal", 1)


async def test_a_transaction_that_outlasts_its_handler_delays_no_other_job(postgres_url, caplog):
    engine = async_engine(postgres_url, poolclass=sa.NullPool)
    async with Jobs(DbJobStore(postgres_url, create_schema=True)) as jobs, engine.connect() as connection:

        @jobs.task("forgets")
        async def forgets(job: JobContext):
            await connection.begin()
            await job.finish_in(connection)
            returned.set()

        returned, other = asyncio.Event(), jobs.task("other")(lambda: None)
        handle, worker = await forgets.enqueue(), await jobs.work("default")
        await returned.wait()
        assert (await (await other.enqueue()).wait(LIMIT)).state == "succeeded"
        assert f"job {handle.id} of forgets has ended, but" in caplog.text
        await connection.commit()
        assert (await worker.close()).is_clean


@pytest.mark.full
async def test_objects_tasks_and_threads_do_not_grow_with_the_number_of_jobs(caplog):
    """JC-52"""
    caplog.set_level("CRITICAL", "acemq")
    jobs = Jobs(MemoryJobStore(max_done=1, max_dead=1), retry=AT_ONCE)

    async def fails():
        await asyncio.sleep(0)
        raise OSError

    async def hangs():
        await asyncio.Event().wait()

    async def reports(job: JobContext):
        job.progress(1)
        await asyncio.sleep(0)

    tasks = (
        jobs.task("fails", breaker=Breaker(failures=10_000))(fails),
        jobs.task("hangs", timeout=timedelta(milliseconds=1))(hangs),
        jobs.task("reports")(reports),
        jobs.task("plain")(lambda: None),
    )

    async def objects_after(rounds):
        await jobs.enqueue_many([task.call() for task in tasks] * rounds)
        await until_async(is_empty)
        gc.collect()
        return len(gc.get_objects())

    async def is_empty():
        return not (await jobs.store.count(Place.ACTIVE, JobFilter(), 1)).value

    async with jobs, jobs.work("default"):
        objects, threads, running = await objects_after(30), threading.active_count(), len(asyncio.all_tasks())
        assert await objects_after(300) < objects + 900
        assert threading.active_count() <= threads + 10
        await until(lambda: len(asyncio.all_tasks()) <= running + 2)  # those of an idle wait
