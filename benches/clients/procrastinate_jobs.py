"""procrastinate as a worker for a backlog, with so many jobs at once as the task says."""

import asyncio
import logging

from benches.clients.procrastinate_postgresql import app_of, rows
from benches.running import Figures, Meter, Task, serve


async def work(task: Task) -> Figures:
    logging.disable(logging.CRITICAL)
    meter = Meter(task.count, task.limit)
    app, job = app_of(task, meter)
    async with app.open_async():
        await app.schema_manager.apply_schema_async()
        for _ in range(max(task.count // 500, 1)):
            await job.batch_defer_async(*rows(min(500, task.count), task.size))
        await app.connector.execute_query_async("ANALYZE")
        worker = asyncio.create_task(
            app.run_worker_async(queues=[task.queue], concurrency=task.prefetch, install_signal_handlers=False)
        )
        await meter.over.wait()
        worker.cancel()
        await asyncio.wait({worker}, timeout=5)
    return meter.figures()


if __name__ == "__main__":
    serve({"work": work})
