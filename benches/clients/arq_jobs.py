"""arq with one worker in this process. It keeps no results, and polls often, so that it never waits for its timer."""

import asyncio
import logging
from typing import Any

import msgspec
from arq import Worker, create_pool
from arq.connections import RedisSettings

from benches.order import new_order
from benches.running import Figures, Meter, Task, serve


async def work(task: Task) -> Figures:
    logging.disable(logging.CRITICAL)
    meter, order = Meter(task.count, task.limit), new_order()
    settings = RedisSettings.from_dsn(task.url)
    settings.max_connections = 2 * task.prefetch  # redis-py allows 100 by default, and each job needs one
    pool = await create_pool(settings)

    async def job(_: object, order: dict[str, Any]) -> None:
        meter.hit(order["t"])

    for _ in range(task.count):
        await pool.enqueue_job(job.__qualname__, msgspec.to_builtins(order.stamped()))
    worker = Worker(
        [job], redis_pool=pool, max_jobs=task.prefetch, poll_delay=0.01, keep_result=0, handle_signals=False, burst=True
    )
    running = asyncio.create_task(worker.async_run())
    await meter.over.wait()
    await running
    await pool.aclose()
    return meter.figures()


if __name__ == "__main__":
    serve({"work": work})
