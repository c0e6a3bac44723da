"""Jobs in `task.keys` groups: work off a backlog, enqueue, fetch, and start beside the backlog of another group."""

import asyncio
from datetime import timedelta
from itertools import cycle, islice
from statistics import median
from typing import Any

from acemq.jobs import Jobs
from benches.clients.acemq_jobs import define, execute, jobs_of, pass_through, work_off
from benches.order import Order, new_order
from benches.running import Figures, Meter, Task, pump, serve

_BATCH = 1_000
_LATECOMERS = 10


def in_groups(handle: Any, groups: int) -> list[Any]:
    return [handle.options(group=f"tenant {number}") for number in range(groups)] or [handle]


async def fill(jobs: Jobs, count: int, handlers: list[Any]) -> None:
    order = new_order()
    calls = (each.call(order.stamped()) for each in islice(cycle(handlers), count))
    while batch := list(islice(calls, _BATCH)):
        await jobs.enqueue_many(batch)


async def analyze(task: Task) -> None:
    if task.url.startswith("postgresql"):
        await execute(task, "ANALYZE")


async def work(task: Task) -> Figures:
    meter = Meter(task.count, task.limit)
    async with jobs_of(task) as jobs:
        await fill(jobs, task.count, in_groups(define(jobs, task, meter.hit), task.keys))
        await analyze(task)
        return await work_off(jobs, task, meter)


async def enqueue(task: Task) -> Figures:
    order = new_order()
    async with jobs_of(task) as jobs:
        handlers = cycle(in_groups(define(jobs, task), task.keys))
        await next(handlers).enqueue(order)  # connects
        if task.batch == 1:
            return await pump(lambda: next(handlers).enqueue(order.stamped()), task)
        return await pump(
            lambda: jobs.enqueue_many([each.call(order.stamped()) for each in islice(handlers, task.batch)]), task
        )


async def fetch(task: Task) -> Figures:
    """Ten jobs at a time, while `task.waiting` are due. Each group also has a job that is due later."""
    async with jobs_of(task) as jobs:
        handlers = in_groups(define(jobs, task), task.keys)
        await fill(jobs, task.waiting, handlers)
        await fill(jobs, task.keys, [each.options(delay=timedelta(hours=1)) for each in handlers])
        await analyze(task)
        return {"p50_ms": round(median([await pass_through(jobs, task, 10) for _ in range(task.count)]) * 1_000, 3)}


async def latecomer(task: Task) -> Figures:
    """Count the starts of four workers until the ten jobs of a second tenant have started."""
    started: list[bool] = []
    is_over = asyncio.Event()
    all_jobs = [jobs_of(task) for _ in range(4)]

    async def handle(order: Order, is_late: bool = False) -> None:
        if not is_over.is_set():
            started.append(is_late)
        if is_late and sum(started) == _LATECOMERS:
            is_over.set()

    async def run(jobs: Jobs) -> None:
        async with jobs.work(task.queue):
            await is_over.wait()

    handler, *_ = [jobs.task("job", queue=task.queue)(handle) for jobs in all_jobs]
    await fill(all_jobs[0], task.waiting, [handler.options(group="first")])
    await all_jobs[0].enqueue_many(handler.options(group="second").call(new_order(), True) for _ in range(_LATECOMERS))
    await asyncio.gather(*map(run, all_jobs))
    for jobs in all_jobs:
        await jobs.close()
    return {"messages": len(started)}


if __name__ == "__main__":
    serve({job.__name__: job for job in (work, enqueue, fetch, latecomer)})
