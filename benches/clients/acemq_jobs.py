"""Jobs of acemq: work off a backlog, enqueue, wake an idle worker, fetch."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from datetime import timedelta
from importlib import import_module
from statistics import quantiles
from typing import Any

from acemq import DbJobStore, RedisJobStore, Saga
from acemq.jobs import JobContext, Jobs
from acemq.jobs.values import JobFetchRequest, Start, Succeed
from benches.order import Order, new_order, now
from benches.running import Arrivals, Figures, Meter, Task, pump, serve

asyncpg: Any = import_module("asyncpg")  # without types

_LEASE = timedelta(minutes=10)
_BATCH = 1_000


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


async def work(task: Task, tasks: int = 1) -> Figures:
    meter = Meter(task.count, task.limit)
    async with jobs_of(task) as jobs:
        await fill(jobs, task.count, *(define(jobs, task, meter.hit, f"job{number}") for number in range(tasks)))
        if task.url.startswith("postgresql"):
            await execute(task, "ANALYZE")
        return await work_off(jobs, task, meter)


async def ten_tasks(task: Task) -> Figures:
    return await work(task, tasks=10)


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


async def old_snapshot(task: Task) -> Figures:
    """Beside a transaction like that of a backup, for which the server keeps every deleted row."""
    async with _connected(task) as old, old.transaction(isolation="repeatable_read"):
        await old.execute("SELECT 1")
        return await work(task)


async def burst(task: Task) -> Figures:
    """With the statistics of empty tables, and with the plans that the server has made for those."""
    meter = Meter(task.count, task.limit)
    async with jobs_of(task) as jobs:
        handle, rare = define(jobs, task, meter.hit), define(jobs, task, name="rare")
        async with jobs.work(task.queue):
            await execute(task, "ALTER TABLE acemq_jobs SET (autovacuum_enabled = false)", "VACUUM ANALYZE")
            for _ in range(10):  # from its sixth call on, a statement keeps its plan
                await (await rare.enqueue(new_order())).wait()
        await fill(jobs, task.count, handle)
        return await work_off(jobs, task, meter)


async def work_off(jobs: Jobs, task: Task, meter: Meter) -> Figures:
    async with jobs.work(task.queue, concurrency=task.prefetch):
        await meter.over.wait()
    meter.stop()  # again, now that the last end is recorded
    return meter.figures()


# Single steps


async def enqueue(task: Task) -> Figures:
    order = new_order(task.size)
    async with jobs_of(task) as jobs:
        handle = define(jobs, task)
        await handle.enqueue(order)  # connects
        if task.batch == 1:
            return await pump(lambda: handle.enqueue(order.stamped()), task)
        return await pump(lambda: jobs.enqueue_many([handle.call(order.stamped()) for _ in range(task.batch)]), task)


async def wake(task: Task) -> Figures:
    """From the call of `enqueue` to the handler. The worker has a store of its own, so that the server must wake it."""
    arrivals, started = Arrivals(task.count, task.limit), asyncio.Event()

    async def handle(sent: int) -> None:
        arrivals.hit(sent)
        started.set()

    async with jobs_of(task) as sending, jobs_of(task) as working:
        sent, _ = (jobs.task("job", queue=task.queue)(handle) for jobs in (sending, working))
        async with working.work(task.queue):
            for _ in range(task.count):
                await asyncio.sleep(0.05)
                started.clear()
                await sent.enqueue(now())
                await started.wait()
    return {name: value for name, value in arrivals.figures().items() if name.endswith("_ms")}


async def idle(task: Task) -> Figures:
    """Count the statements of an idle worker, heartbeats included. The server reports each to the client's log."""
    statements: list[str] = []
    connect = asyncpg.connect

    async def connect_and_listen(*args: Any, **options: Any) -> Any:
        connection = await connect(*args, **options)
        connection.add_log_listener(lambda _, entry: statements.append(entry.message.partition(": ")[2]))
        await connection.execute("SET log_statement = 'all'; SET client_min_messages = log")
        return connection

    asyncpg.connect = connect_and_listen
    async with jobs_of(task) as jobs:
        handle = define(jobs, task)
        async with jobs.work(task.queue):
            await (await handle.enqueue(new_order())).wait()
            await asyncio.sleep(1)
            assert statements
            statements.clear()
            await asyncio.sleep(task.limit)
            queries = [each for each in statements if not each.startswith(("BEGIN", "COMMIT", "ROLLBACK"))]
    return {"queries": round(len(queries) / task.limit, 2)}


async def fetch(task: Task) -> Figures:
    """Ten jobs at a time, while `task.waiting` wait and as many are archived. Half of those that wait are delayed."""
    async with jobs_of(task) as jobs:
        handle = define(jobs, task)
        await fill(jobs, _BATCH, handle)
        await pass_through(jobs, task, _BATCH)
        await fill(jobs, _BATCH, handle, handle.options(delay=timedelta(hours=1)))
        await asyncio.gather(*(multiply(task, table) for table in ("acemq_jobs", "acemq_jobs_done")))
        return await _time_fetches(jobs, task, handle)


async def fetch_by_lock(task: Task, *, is_lock: bool = True) -> Figures:
    """The same beside `task.waiting` older jobs of the same task, which one delayed job blocks."""
    async with jobs_of(task) as jobs:
        handle = define(jobs, task)
        first = await handle.options(lock="one", delay=timedelta(hours=1)).enqueue(new_order())
        await fill(jobs, task.waiting, handle.options(lock="one") if is_lock else handle.options(after=[first]))
        await fill(jobs, _BATCH, handle)
        await execute(task, "VACUUM ANALYZE")
        return await _time_fetches(jobs, task, handle)


async def fetch_by_dependants(task: Task) -> Figures:
    return await fetch_by_lock(task, is_lock=False)


async def _time_fetches(jobs: Jobs, task: Task, handle: Any) -> Figures:
    took: list[float] = []
    await execute(task, "CHECKPOINT")
    for _ in range(task.count):
        took.append(await pass_through(jobs, task, 10))
        await fill(jobs, 10, handle)
    hundredths = quantiles(took, n=100)
    return {"p50_ms": round(hundredths[49] * 1_000, 3), "p99_ms": round(hundredths[98] * 1_000, 3)}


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
    serve(
        {
            job.__name__: job
            for job in (
                work,
                ten_tasks,
                sagas,
                old_snapshot,
                burst,
                enqueue,
                wake,
                idle,
                fetch,
                fetch_by_lock,
                fetch_by_dependants,
            )
        }
    )
