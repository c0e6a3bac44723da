"""Workflows with many children: a cancel, a summary in two levels, and a batch in the caller's transaction."""

import asyncio
import time
from datetime import timedelta

from sqlalchemy import event
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbJobStore, RedisJobStore
from acemq.jobs import JobContext, JobFilter, Jobs, JobView, Place
from benches.running import Figures, Task, peak_rss_mb, rss_mb, serve

CHILDREN_PER_WORKFLOW = 1_000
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
            while (await jobs.read.count(Place.ACTIVE)).value:
                await asyncio.sleep(0.2)
            ended = time.perf_counter()
        assert (await jobs.read.count(Place.DEAD, JobFilter(task="child"))).value == task.count
    return {"ms": round((returned - began) * 1_000, 1), "seconds": round(ended - began, 2)}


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
    serve({job.__name__: job for job in (cancel, summary, batch)})
