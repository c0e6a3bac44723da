"""Jobs that wait: the time from a signal to the handler, and a fetch beside many suspended jobs."""

import asyncio
from datetime import timedelta
from statistics import median

from acemq.jobs import JobContext, Jobs
from acemq.jobs.values import JobFetchRequest, Snooze, Start
from benches.clients.acemq_jobs import define, execute, fill, jobs_of, multiply, pass_through
from benches.order import now
from benches.running import Arrivals, Figures, Task, serve

_BATCH, _LEASE = 1_000, timedelta(minutes=1)


async def signal(task: Task) -> Figures:
    """The worker has a store of its own, so that the server must wake it."""
    arrivals = Arrivals(task.count, task.limit)

    async def handle(job: JobContext) -> None:
        arrivals.hit(await job.wait_for("approval", int))
        has_continued.set()

    async with jobs_of(task) as sending, jobs_of(task) as working:
        sent, _ = (jobs.task("job", queue=task.queue)(handle) for jobs in (sending, working))
        async with working.work(task.queue):
            for _ in range(task.count):
                has_continued, waiting = asyncio.Event(), await sent.enqueue()
                await asyncio.sleep(0.1)
                await sending.signal(waiting.id, "approval", now())
                await has_continued.wait()
    return {name: value for name, value in arrivals.figures().items() if name.endswith("_ms")}


async def fetch(task: Task) -> Figures:
    """Ten jobs at a time, while `task.waiting` of the same task are suspended."""
    async with jobs_of(task) as jobs:
        handle, is_database = define(jobs, task), task.url.startswith("postgresql")
        for _ in range(1 if is_database else task.waiting // _BATCH):
            await fill(jobs, _BATCH, handle)
            await _suspend(jobs, task)
        if is_database:
            await multiply(task, "acemq_jobs")
            await execute(task, "CHECKPOINT")
        took: list[float] = []
        for _ in range(task.count):
            await fill(jobs, 10, handle)
            took.append(await pass_through(jobs, task, 10))
    return {"p50_ms": round(median(took) * 1_000, 3)}


async def _suspend(jobs: Jobs, task: Task) -> None:
    tasks, store = frozenset({"job"}), jobs.store
    request = JobFetchRequest(fetch_id="f", worker="w", queues=(task.queue,), tasks=tasks, most=_BATCH, lease=_LEASE)
    runs = [each.job for each in (await store.fetch(request)).jobs]
    await store.start(
        [Start(job=run, lease=_LEASE, max_attempts=1, max_age=None, retry_after_crash=False) for run in runs]
    )
    assert sum(await store.settle([Snooze(job=run, delay=timedelta(days=30), suspends=True) for run in runs])) == _BATCH


if __name__ == "__main__":
    serve({job.__name__: job for job in (signal, fetch)})
