"""Workflows with many children: a cancel, watches, a summary in two levels, and a batch in the caller's transaction."""

import asyncio
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta

import msgspec
from msgspec.structs import replace
from sqlalchemy import event
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbJobStore, RedisJobStore
from acemq.jobs import JobContext, JobFilter, Jobs, JobUpdate, JobView, Place
from acemq.jobs import Task as JobTask
from benches.running import Figures, Task, peak_rss_mb, python_client, rss_mb, serve

CHILDREN_PER_WORKFLOW = 1_000
PAGE_SECONDS = 0.05
PAGES_AT_ONCE = 20
READS = ("get", "count_dependencies", "steps", "statuses")
DAY = timedelta(days=1)


def _open(task: Task) -> Jobs:
    if task.url.startswith("redis"):
        return Jobs(RedisJobStore(task.url, max_active=1_000_000))
    return Jobs(DbJobStore(task.url, create_schema=True))


async def cancel(task: Task) -> Figures:
    async with _open(task) as jobs, asyncio.timeout(task.limit):

        @jobs.task("child", queue=task.queue)
        async def child(number: int) -> None: ...

        @jobs.task("parent", queue=task.queue)
        async def parent(job: JobContext) -> None:
            calls = [child.options(delay=DAY).call(number) for number in range(task.count)]
            await job.wait_for_jobs("all", await job.step("start", jobs.enqueue_many, calls))

        handle = await parent.enqueue()
        async with jobs.work(task.queue):
            while (job := await handle.get()) is None or job.view is not JobView.SUSPENDED:
                await asyncio.sleep(0.2)
            began = time.perf_counter()
            await handle.cancel(children=True)
            returned = time.perf_counter()
            assert not (await jobs.read.count(Place.ACTIVE, JobFilter(task="child"))).value
        assert (await jobs.read.count(Place.DEAD, JobFilter(task="child"))).value == task.count
    return {"seconds": round(returned - began, 2)}


def _document(jobs: Jobs, task: Task) -> JobTask[[], object]:
    @jobs.task("page", queue=task.queue, keep_result=DAY)
    async def page(number: int) -> int:
        await asyncio.sleep(PAGE_SECONDS)
        return number

    @jobs.task("document", queue="workflows")
    async def document(job: JobContext) -> None:
        calls = [page.call(number) for number in range(task.count)]
        await job.wait_for_jobs("pages", await job.step("start", jobs.enqueue_many, calls))

    return document


async def watched(task: Task) -> Figures:
    """Time a workflow that `task.window` watches of another process follow from its beginning."""
    async with _open(task) as jobs, asyncio.timeout(task.limit):
        handle = await _document(jobs, task).enqueue()
        command = python_client("acemq_children", replace(task, job="watch"))
        watchers = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE)
        assert watchers.stdout is not None
        await watchers.stdout.readline()
        began = time.process_time()
        async with jobs.work(task.queue, concurrency=PAGES_AT_ONCE), jobs.work("workflows"):
            await handle.wait()
        figures = msgspec.json.decode((await watchers.communicate())[0], type=Figures)
        job = await handle.get()
        assert job is not None
        assert job.finished_at is not None
        first_run = (await jobs.read.attempts(job.id))[0].started_at or job.created_at
    seconds = (job.finished_at - first_run).total_seconds()
    return {"seconds": round(seconds, 2), "cpu_of_workers": round(time.process_time() - began, 2), **figures}


async def watch(task: Task) -> Figures:
    """Follow the only job, and count the calls of the store. The first line says that the watches have begun."""
    calls = Counter[str]()

    def counted(name: str, read: Callable[..., Awaitable[object]]) -> Callable[..., Awaitable[object]]:
        async def call(*arguments: object) -> object:
            calls[name] += 1
            return await read(*arguments)

        return call

    async def follow(updates: AsyncIterator[JobUpdate]) -> None:
        assert [update.done async for update in updates][-1] == task.count

    async with _open(task) as jobs, asyncio.timeout(task.limit):
        (job,) = (await jobs.read.page(Place.ACTIVE)).rows
        handle = _document(jobs, task).handle(job.id)
        for name in READS:
            setattr(jobs.store, name, counted(name, getattr(jobs.store, name)))
        print("watching", flush=True)
        began = time.process_time()
        await asyncio.gather(*(follow(handle.watch()) for _ in range(task.window)))
    reads = {f"calls_of_{name}": calls[name] for name in READS}
    return {"cpu_of_watches": round(time.process_time() - began, 2), **reads}


async def summary(task: Task) -> Figures:
    """The recipe of the manual. One process runs all jobs, and each child returns `task.size` bytes."""
    async with _open(task) as jobs, asyncio.timeout(task.limit):

        @jobs.task("row", queue=task.queue, keep_result=DAY)
        async def row(number: int) -> str:
            return str(number).zfill(task.size)

        @jobs.task("part", queue="workflows", keep_result=DAY)
        async def part(job: JobContext, first: int) -> int:
            calls = [row.call(number) for number in range(first, first + CHILDREN_PER_WORKFLOW)]
            children = await job.step("start", jobs.enqueue_many, calls)
            outcomes = await job.wait_for_jobs("rows", children, return_exceptions=True)
            return sum(isinstance(each, str) for each in outcomes)

        @jobs.task("whole", queue="workflows", keep_result=DAY)
        async def whole(job: JobContext) -> int:
            calls = [part.call(first) for first in range(0, task.count, CHILDREN_PER_WORKFLOW)]
            parts = await job.step("start", jobs.enqueue_many, calls)
            return sum(await job.wait_for_jobs("parts", parts))

        async with jobs.work(task.queue, concurrency=200), jobs.work("workflows"):
            before, began = rss_mb(), time.perf_counter()
            assert await (await whole.enqueue()).result() == task.count
            seconds = time.perf_counter() - began
    return {"grown_mb": round(peak_rss_mb() - before, 1), "seconds": round(seconds, 1)}


async def batch(task: Task) -> Figures:
    """Count the statements of the second batch, as the first also creates the queue."""
    engine = create_async_engine(task.url.replace("postgresql:", "postgresql+asyncpg:"))
    statements: list[object] = []

    def note(*arguments: object) -> None:
        statements.append(arguments)

    async with _open(task) as jobs:

        @jobs.task("child", queue=task.queue)
        async def child(number: int) -> None: ...

        event.listen(engine.sync_engine, "before_cursor_execute", note)
        for _ in range(2):
            statements.clear()
            async with engine.begin() as connection:
                await jobs.enqueue_many_in(connection, map(child.call, range(task.count)))
    await engine.dispose()
    return {"statements": len(statements)}


if __name__ == "__main__":
    serve({job.__name__: job for job in (cancel, watched, watch, summary, batch)})
