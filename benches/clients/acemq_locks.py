"""A worker of acemq on PostgreSQL, with jobs that share `Task.keys` locks."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

import acemq
from acemq.jobs import Jobs
from benches.bursts import Burst, RunBurst, Stopwatch, serve_bursts
from benches.running import Task


@asynccontextmanager
async def work(task: Task) -> AsyncGenerator[RunBurst]:
    jobs = Jobs(acemq.DbJobStore(task.database, create_schema=True))
    handled = asyncio.Queue[int]()

    @jobs.task("deliver", queue=task.queue)
    async def deliver(number: int) -> None:
        handled.put_nowait(number)

    async def take(count: int) -> None:
        for _ in range(count):
            await handled.get()

    async def run(burst: Task) -> Burst:
        """The first fifth of the jobs is not measured, because it has the start of the worker."""
        variants = [deliver.options(lock=f"lock-{number}") for number in range(task.keys)] or [deliver]
        await jobs.enqueue_many(variants[number % len(variants)].call(number) for number in range(burst.count))
        skipped = burst.count // 5
        async with jobs.work(task.queue, concurrency=task.prefetch):
            await take(skipped)
            stopwatch = Stopwatch(task)
            await take(burst.count - skipped)
            return stopwatch.stop(burst.count - skipped)

    async with jobs:
        yield run


if __name__ == "__main__":
    serve_bursts({"work": work})
