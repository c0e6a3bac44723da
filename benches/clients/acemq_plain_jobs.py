"""Jobs of acemq whose plain function does nothing, in the threads of the worker or in its child processes."""

import asyncio
import os
import tempfile
import time
from pathlib import Path

from acemq import DbJobStore
from acemq.jobs import Jobs
from benches.running import Figures, Task, cpu_of_children, serve


def meet(folder: str, number: int, count: int) -> None:
    """Return once `count` calls run at the same time."""
    Path(folder, str(number)).touch()
    while len(os.listdir(folder)) < count:
        time.sleep(0.05)


def nothing(number: int) -> None:
    pass


async def _work(task: Task, folder: str, *, process: bool) -> Figures:
    """The first jobs start all threads or children. Two `async` jobs mark the ends of the backlog that follows."""
    marks: asyncio.Queue[tuple[float, float]] = asyncio.Queue()
    async with Jobs(DbJobStore(task.url, create_schema=True)) as jobs:
        first, empty = (jobs.task(each.__name__, queue=task.queue, process=process)(each) for each in (meet, nothing))

        @jobs.task("mark", queue=task.queue)
        async def mark() -> None:
            marks.put_nowait((time.perf_counter(), time.process_time() + cpu_of_children()))

        await jobs.enqueue_many(first.call(folder, number, task.prefetch) for number in range(task.prefetch))
        for count in (task.count // 10, task.count):
            await jobs.enqueue_many(empty.call(number) for number in range(count))
            await mark.enqueue()
        async with jobs.work(task.queue, concurrency=task.prefetch):
            (began, cpu_before), (ended, cpu) = await marks.get(), await marks.get()
    return {
        "rate": round(task.count / (ended - began), 1),
        "messages": task.count,
        "cpu_per_10k": round((cpu - cpu_before) / task.count * 10_000, 4),
        "ms": round((ended - began) / task.count * 1_000, 4),
    }


async def in_threads(task: Task) -> Figures:
    with tempfile.TemporaryDirectory(prefix="acemq-") as folder:
        return await _work(task, folder, process=False)


async def in_processes(task: Task) -> Figures:
    with tempfile.TemporaryDirectory(prefix="acemq-") as folder:
        return await _work(task, folder, process=True)


if __name__ == "__main__":
    serve({job.__name__: job for job in (in_threads, in_processes)})
