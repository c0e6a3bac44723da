"""pgqueuer on asyncpg, as its documentation shows it: one queue manager in this process."""

import asyncio
import logging

import asyncpg
import msgspec
from pgqueuer.db import AsyncpgDriver
from pgqueuer.models import Job
from pgqueuer.qm import QueueManager
from pgqueuer.queries import Queries

from benches.order import Order, new_order
from benches.running import Figures, Meter, Task, pump, serve


async def _queries(task: Task) -> Queries:
    connection = await asyncpg.connect(task.url)
    queries = Queries(AsyncpgDriver(connection))
    await queries.install()
    return queries


async def _add(queries: Queries, order: Order, count: int) -> None:
    bodies = [msgspec.json.encode(order.stamped()) for _ in range(count)]
    await queries.enqueue(["job"] * count, bodies, [0] * count)  # type: ignore[arg-type]


async def work(task: Task) -> Figures:
    logging.disable(logging.CRITICAL)
    meter = Meter(task.count, task.limit)
    queries = await _queries(task)
    order = new_order(task.size)
    for _ in range(task.count // 1_000):
        await _add(queries, order, 1_000)
    await queries.driver.execute("ANALYZE")
    manager = QueueManager(queries)

    @manager.entrypoint("job")
    async def handle(job: Job) -> None:
        assert job.payload is not None
        meter.hit(msgspec.json.decode(job.payload, type=Order).t)

    # At ten at once, its own limit of tasks, with the largest batch that allows.
    limits = {"batch_size": 200} if task.prefetch >= 200 else {"batch_size": 5, "max_concurrent_tasks": 10}
    running = asyncio.create_task(manager.run(**limits))  # type: ignore[arg-type]
    await meter.over.wait()
    manager.shutdown.set()
    await asyncio.wait([running], timeout=5)
    return meter.figures()


async def enqueue(task: Task) -> Figures:
    queries, order = await _queries(task), new_order(task.size)
    return await pump(lambda: _add(queries, order, task.batch), task)


if __name__ == "__main__":
    serve({"work": work, "enqueue": enqueue})
