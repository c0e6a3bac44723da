"""pgqueuer on asyncpg, as its documentation shows it: one queue manager in this process."""

import asyncio
import logging
from itertools import cycle, islice

import asyncpg
import msgspec
from pgqueuer.db import AsyncpgDriver
from pgqueuer.models import Job
from pgqueuer.qm import QueueManager
from pgqueuer.queries import Queries

from benches.order import Order, orders
from benches.running import Figures, Meter, Task, serve

_BATCH = 1_000


async def _queries(task: Task) -> Queries:
    connection = await asyncpg.connect(task.url)
    queries = Queries(AsyncpgDriver(connection))
    await queries.install()
    return queries


async def work(task: Task) -> Figures:
    logging.disable(logging.CRITICAL)
    meter = Meter(task.count, task.limit)
    queries = await _queries(task)
    entrypoints = [f"job{number}" for number in range(task.tasks)]
    in_turns = list(islice(cycle(entrypoints), _BATCH))
    for _ in range(task.count // _BATCH):
        await queries.enqueue(in_turns, [msgspec.json.encode(order) for order in orders(_BATCH)], [0] * _BATCH)
    await queries.driver.execute("ANALYZE")
    manager = QueueManager(queries)

    async def handle(job: Job) -> None:
        assert job.payload is not None
        meter.hit(msgspec.json.decode(job.payload, type=Order).t)

    for entrypoint in entrypoints:
        manager.entrypoint(entrypoint)(handle)
    running = asyncio.create_task(manager.run(batch_size=task.prefetch))
    await meter.over.wait()
    manager.shutdown.set()
    await asyncio.wait([running], timeout=5)
    return meter.figures()


if __name__ == "__main__":
    serve({"work": work})
