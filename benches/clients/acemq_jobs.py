"""Jobs of acemq: backlogs of tasks, tenants and sagas, and what other clients need to prepare a store."""

import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from datetime import timedelta
from importlib import import_module
from typing import Any

from acemq import DbJobStore, RedisJobStore, Saga
from acemq.jobs import JobContext, Jobs, Rate
from acemq.jobs.values import JobFetchRequest, Start, Succeed
from benches.order import Order, new_order, now
from benches.running import Figures, Meter, Task, serve

asyncpg: Any = import_module("asyncpg")  # without types

_LEASE = timedelta(minutes=10)
_BATCH = 1_000
_NEVER_REACHED = Rate(1_000_000_000, per=60)


def jobs_of(task: Task) -> Jobs:
    if task.url.startswith("redis"):
        return Jobs(RedisJobStore(task.url, max_active=10_000_000))
    return Jobs(DbJobStore(task.url, create_schema=True))


def define(jobs: Jobs, task: Task, hit: Callable[[int], None] = lambda _: None, name: str = "job") -> Any:
    @jobs.task(name, queue=task.queue)
    async def handle(order: Order) -> None:
        hit(order.t)

    return handle


async def fill(jobs: Jobs, count: int, *handlers: Any) -> None:
    order = new_order()
    for first in range(0, count, _BATCH):
        numbers = range(first, min(count, first + _BATCH))
        await jobs.enqueue_many(handlers[number % len(handlers)].call(order.stamped()) for number in numbers)


@asynccontextmanager
async def _connected(task: Task) -> AsyncIterator[Any]:
    connection = await asyncpg.connect(task.url)
    try:
        yield connection
    finally:
        await connection.close()


async def execute(task: Task, *statements: str) -> None:
    async with _connected(task) as connection:
        for statement in statements:
            await connection.execute(statement)


# A backlog


async def work(task: Task) -> Figures:
    """The jobs belong to `task.tasks` tasks in turns. Each of `task.keys` groups has jobs of all tasks."""
    meter = Meter(task.count, task.limit)
    async with jobs_of(task) as jobs:
        handlers = [define(jobs, task, meter.hit, f"job{number}") for number in range(task.tasks)]
        await fill(jobs, task.count, *_in_groups(handlers, task.keys))
        if task.url.startswith("postgresql"):
            await execute(task, "ANALYZE")
        return await work_off(jobs, task, meter)


async def below(task: Task) -> Figures:
    """The jobs belong to `task.keys` tenants, which can have a rate that they never reach."""
    meter = Meter(task.count, task.limit)

    async def handle(order: Order) -> None:
        meter.hit()

    async with jobs_of(task) as jobs:
        rate = _NEVER_REACHED if "group_rate" in task.promises else None
        handler = jobs.task("job", queue=task.queue, group_rate=rate)(handle)
        await fill(jobs, task.count, *_in_groups([handler.options(cost=100)], task.keys))
        await execute(task, "ANALYZE")
        return await work_off(jobs, task, meter)


def _in_groups(handlers: list[Any], groups: int) -> list[Any]:
    return [each.options(group=f"tenant {number}") for number in range(groups) for each in handlers] or handlers


async def sagas(task: Task) -> Figures:
    meter = Meter(task.count, task.limit)

    async def step(order: Order) -> int:
        return order.t

    async def undo(order: Order, result: int) -> None: ...

    async def count(job: JobContext, proceed: Callable[[], Awaitable[object]]) -> None:
        await proceed()
        meter.hit(now())

    saga = Saga("place", Order).step("pay", step).undo(undo).step("reserve", step).undo(undo).step("book", step)
    async with jobs_of(task) as jobs:
        jobs.use(count)
        await fill(jobs, task.count, jobs.saga(saga, queue=task.queue))
        await execute(task, "ANALYZE")
        figures = await work_off(jobs, task, meter)
        assert not (await jobs.dead.page()).rows
        return figures


async def work_off(jobs: Jobs, task: Task, meter: Meter) -> Figures:
    async with jobs.work(task.queue, concurrency=task.prefetch):
        await meter.over.wait()
    meter.stop()  # again, now that the last end is recorded
    return meter.figures()


# Single steps


async def pass_through(jobs: Jobs, task: Task, count: int) -> float:
    """Fetch, start and archive jobs. Return the seconds that the fetch took."""
    request = JobFetchRequest(
        fetch_id="bench", worker="bench", queues=(task.queue,), tasks=frozenset({"job"}), most=count, lease=_LEASE
    )
    began = time.perf_counter()
    found = await jobs.store.fetch(request)
    took = time.perf_counter() - began
    runs = [each.job for each in found.jobs]
    await jobs.store.start(
        [Start(job=run, lease=_LEASE, max_attempts=1, max_age=None, retry_after_crash=False) for run in runs]
    )
    assert sum(await jobs.store.settle([Succeed(job=run) for run in runs])) == count
    return took


async def multiply(task: Task, table: str) -> None:
    """Copy the rows of a table until it has `task.waiting`. Enqueueing and running them would take minutes."""
    changed = {"id": "lpad(copy::text, 8, '0') || substr(id, 9)", "due_at": "due_at + copy"}
    async with _connected(task) as connection:
        sample = dict(await connection.fetchrow(f"SELECT * FROM {table} LIMIT 1"))
        values = ", ".join(changed.get(column, f'"{column}"') for column in sample)
        copies = f"generate_series(2, {task.waiting // _BATCH}) AS copy"
        await connection.execute(f"INSERT INTO {table} SELECT {values} FROM {copies}, {table}")
        await connection.execute(f"VACUUM ANALYZE {table}")


if __name__ == "__main__":
    serve({job.__name__: job for job in (work, below, sagas)})
