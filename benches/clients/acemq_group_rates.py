"""Tenants with a rate each: with backlogs, beside held tenants, and below their rates."""

import asyncio
import time
from collections import defaultdict
from contextlib import AsyncExitStack
from datetime import datetime, timedelta
from itertools import batched
from typing import Any

from acemq import ThrottledError
from acemq.jobs import JobContext, Jobs, Place, Rate
from acemq.jobs.stores.sql.groups import holds_key
from benches.clients.acemq_groups import analyze, fill, in_groups
from benches.clients.acemq_jobs import execute, jobs_of, work_off
from benches.order import Order, new_order
from benches.running import Figures, Meter, Task, serve

_PLAN, _JOBS_PER_PERIOD = Rate(1_000, per=2), 5
_NEVER_REACHED = Rate(1_000_000_000, per=60)
_HOUR = timedelta(hours=1)


async def shares(task: Task) -> Figures:
    """The share of its rate that each tenant gets in `task.count` periods, by the times of the store."""
    wanted = task.count * _JOBS_PER_PERIOD + 1
    paused = "tenant 0" if "pause" in task.promises else None
    meter = Meter(wanted * (task.keys - bool(paused)), task.limit)

    async def handle(job: JobContext, order: Order) -> None:
        if job.group == paused:
            raise ThrottledError(retry_after=_HOUR)
        meter.hit()

    all_jobs = [jobs_of(task) for _ in range(task.processes)]
    handler, *_ = [jobs.task("job", queue=task.queue, group_rate=_PLAN)(handle) for jobs in all_jobs]
    async with AsyncExitStack() as programs:
        for jobs in all_jobs:
            await programs.enter_async_context(jobs)
        tenants = in_groups(handler.options(cost=_PLAN.starts // _JOBS_PER_PERIOD), task.keys)
        await fill(all_jobs[0], wanted * task.keys, tenants)
        await analyze(task)
        async with AsyncExitStack() as workers:
            for jobs in all_jobs:
                await workers.enter_async_context(jobs.work(task.queue, concurrency=task.prefetch))
            await meter.over.wait()
        starts = await _starts_by_tenant(all_jobs[0])
    found = [task.count * _PLAN.per / (max(times) - min(times)) for times in starts.values()]
    return {**meter.figures(), "lowest": round(min(found), 4), "highest": round(max(found), 4)}


async def _starts_by_tenant(jobs: Jobs) -> dict[str | None, list[datetime]]:
    starts: defaultdict[str | None, list[datetime]] = defaultdict(list)
    pages = [await jobs.read.page(Place.ARCHIVE, most=200)]
    while pages[-1].next is not None:
        pages.append(await jobs.read.page(Place.ARCHIVE, after=pages[-1].next, most=200))
    for job in (job for page in pages for job in page.rows):
        starts[job.group] += filter(None, [job.started_at])
    return starts


async def busy(task: Task) -> Figures:
    """The rate of one tenant beside `task.waiting` held ones, and the longest wait of three new tenants."""
    meter = Meter(task.count, task.limit)
    waits: asyncio.Queue[float] = asyncio.Queue()

    async def handle(order: Order, enqueued_at: float = 0) -> None:
        if enqueued_at:
            waits.put_nowait(time.perf_counter() - enqueued_at)
        else:
            meter.hit()

    async with jobs_of(task) as jobs:
        handler: Any = jobs.task("job", queue=task.queue, group_rate=_NEVER_REACHED)(handle)
        await fill(jobs, task.waiting, in_groups(handler, task.waiting))
        await _hold_all(jobs, task)
        await fill(jobs, task.count, [handler.options(group="busy")])
        await analyze(task)
        async with jobs.work(task.queue, concurrency=task.prefetch):
            while not meter.messages:
                await asyncio.sleep(0.01)
            for number in range(3):
                await handler.options(group=f"new {number}").enqueue(new_order(), time.perf_counter())
            longest = max([await waits.get() for _ in range(3)])
            await meter.over.wait()
    return {**meter.figures(), "ms": round(longest * 1_000, 1)}


async def _hold_all(jobs: Jobs, task: Task) -> None:
    """On PostgreSQL, a commit for each hold would take longer than the measure."""
    if task.url.startswith("postgresql"):
        until = int((time.time() + _HOUR.total_seconds()) * 1_000_000)
        holds = f"SELECT '{holds_key(task.queue)}', turn, {until}, {until} FROM acemq_jobs"
        await execute(task, f"INSERT INTO acemq_job_starts (rate_key, number, at, expires_at) {holds}")
        return
    hold = jobs.store.hold_group
    for numbers in batched(range(task.waiting), 20, strict=False):
        await asyncio.gather(*(hold(task.queue, f"tenant {number}", _HOUR) for number in numbers))


async def below(task: Task) -> Figures:
    meter = Meter(task.count, task.limit)

    async def handle(order: Order) -> None:
        meter.hit()

    async with jobs_of(task) as jobs:
        rate = _NEVER_REACHED if "group_rate" in task.promises else None
        handler = jobs.task("job", queue=task.queue, group_rate=rate)(handle)
        await fill(jobs, task.count, in_groups(handler.options(cost=100), task.keys))
        await analyze(task)
        return await work_off(jobs, task, meter)


if __name__ == "__main__":
    serve({job.__name__: job for job in (shares, busy, below)})
