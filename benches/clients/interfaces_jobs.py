"""The same jobs through each interface of acemq. `benches/interfaces.py` has the measures."""

import asyncio
import sys
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import Any

import msgspec
lazy from django.core.management import call_command
lazy from django.db import transaction
lazy from sqlalchemy import create_engine
lazy from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbJobStore, MemoryJobStore
from acemq.jobs import BlockingJobs, Call, JobContext, JobHandle, Jobs, Rate
from benches.clients.interfaces import set_up_django
from benches.running import Figures, Meter, Task, pump, pump_blocking
lazy from acemq.contrib.django import enqueue_many, get_jobs
lazy from acemq.contrib.django.testing import TaskHarness
lazy from acemq.testing import JobsHarness

_CHILD: dict[str, Any] = {
    "keep_result": timedelta(days=1),
    "retry_after_crash": True,
    "group_rate": Rate(1_000_000_000, per=60),
}


async def child(number: int) -> int:
    return number


def blocking_child(number: int) -> int:
    return number


def _calls(jobs: Jobs, function: Callable[[int], object], count: int) -> Sequence[Call[Any]]:
    declared: Any = jobs.task("child", **_CHILD)(function)
    return [declared.options(group="tenant", cost=100).call(number) for number in range(count)]


def _jobs_on_database(task: Task) -> Jobs:
    return Jobs(DbJobStore(task.database, create_schema=True))


def _jobs_of_django(task: Task) -> Jobs:
    set_up_django(task, TASKS={"default": {"BACKEND": "acemq.contrib.django.TaskBackend"}})
    call_command("migrate", verbosity=0)
    return get_jobs()


# Calls in a transaction. The first batch creates the queue, and does not count.


async def enqueue(task: Task) -> Figures:
    async def commit() -> None:
        async with engine.begin() as connection:
            await jobs.enqueue_many_in(connection, calls)

    engine = create_async_engine(task.database.replace("postgresql:", "postgresql+asyncpg:"))
    async with _jobs_on_database(task) as jobs:
        calls = _calls(jobs, child, task.batch)
        await commit()
        figures = await pump(commit, task)
    await engine.dispose()
    return figures


async def enqueue_blocking(task: Task) -> Figures:
    def commit() -> None:
        with engine.begin() as connection:
            jobs.enqueue_many_in_sync(connection, calls)

    engine = create_engine(task.database.replace("postgresql:", "postgresql+psycopg:"))
    async with _jobs_on_database(task) as jobs:
        calls = _calls(jobs, blocking_child, task.batch)
        await asyncio.to_thread(commit)
        return await asyncio.to_thread(pump_blocking, commit, task)


def enqueue_in_django(task: Task) -> Figures:
    def commit() -> None:
        with transaction.atomic():
            enqueue_many(calls)

    calls = _calls(_jobs_of_django(task), blocking_child, task.batch)
    commit()
    return pump_blocking(commit, task)


# Workflows with children


async def _run_parents(jobs: Jobs, parent: Any, task: Task) -> Figures:
    async def run() -> None:
        assert await (await parent.enqueue()).result() == task.batch

    async with jobs, jobs.work("default"):
        await run()
        return await pump(run, task)


async def fan_out(task: Task) -> Figures:
    jobs = _jobs_on_database(task)
    calls = _calls(jobs, child, task.batch)

    @jobs.task("parent", keep_result=60)
    async def parent(job: JobContext) -> int:
        children = await job.step("start", jobs.enqueue_many, calls)
        return len(await job.wait_for_jobs("all", children, return_exceptions=True))

    return await _run_parents(jobs, parent, task)


def _fan_out_blocking(jobs: Jobs, start: Callable[[Sequence[Call[Any]]], list[JobHandle]], task: Task) -> Figures:
    calls = _calls(jobs, blocking_child, task.batch)

    @jobs.task("parent", keep_result=60)
    def parent(job: JobContext) -> int:
        return len(job.wait_for_jobs_sync("all", job.step_sync("start", start, calls), return_exceptions=True))

    return asyncio.run(_run_parents(jobs, parent, task))


def fan_out_blocking(task: Task) -> Figures:
    jobs = _jobs_on_database(task)
    return _fan_out_blocking(jobs, BlockingJobs(jobs).enqueue_many, task)


def fan_out_in_django(task: Task) -> Figures:
    return _fan_out_blocking(_jobs_of_django(task), enqueue_many, task)


# A user's test


def _figures_of_test(meter: Meter, task: Task) -> Figures:
    meter.messages = task.count
    meter.stop()
    return meter.figures()


async def _test(task: Task, function: Callable[[int], object]) -> Figures:
    jobs, meter = Jobs(MemoryJobStore()), Meter(task.count, task.limit)
    calls = _calls(jobs, function, task.count)
    meter.start()
    async with JobsHarness(jobs, crashes="crashes" in task.promises) as harness:
        await jobs.enqueue_many(calls)
        await harness.run_until_idle()
    return _figures_of_test(meter, task)


async def test(task: Task) -> Figures:
    return await _test(task, child)


async def test_blocking(task: Task) -> Figures:
    return await _test(task, blocking_child)


def test_in_django(task: Task) -> Figures:
    calls, meter = _calls(_jobs_of_django(task), blocking_child, task.count), Meter(task.count, task.limit)
    meter.start()
    with transaction.atomic(), TaskHarness(crashes="crashes" in task.promises) as harness:
        enqueue_many(calls)
        harness.run_until_idle()
    return _figures_of_test(meter, task)


if __name__ == "__main__":
    given = msgspec.json.decode(sys.argv[1], type=Task)
    result = globals()[given.job](given)
    print(msgspec.json.encode(result if isinstance(result, dict) else asyncio.run(result)).decode())
