"""Workers with recorded steps and a rate limit, which tests kill: `python -m tests.jobs.steps_program PLAN`."""

import asyncio
import os
import signal
import sys
import threading
from datetime import timedelta

import msgspec

from acemq.jobs import JobContext, Jobs, Rate, current_job
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.jobs.databases import job_store
from tests.jobs.program import Plan, die, times

NAMES = "abcde"
POINTS = [f"{moment}-{name}" for name in NAMES for moment in ("before-call", "after-call", "after-record")]


def register(jobs, recorder):
    """Return the tasks. The first attempt of a job kills its worker at the point that its queue names."""

    def reach(point):
        if (current_job().queue, current_job().attempt) == (point, 1):
            die()

    def append(text: str, name: str) -> str:
        reach(f"before-call-{name}")
        recorder.note("step", current_job().step_key)
        reach(f"after-call-{name}")
        return text + name

    async def append_async(text: str, name: str) -> str:
        return append(text, name)

    @jobs.task("async", retry_after_crash=True, keep_result=timedelta(hours=1))
    async def awaiting(job: JobContext, text: str = "") -> str:
        for name in NAMES:
            text = await job.step(name, append_async, text, name)
            reach(f"after-record-{name}")
        return text

    @jobs.task("plain", retry_after_crash=True, keep_result=timedelta(hours=1))
    def plain(job: JobContext, text: str = "") -> str:
        for name in NAMES:
            text = job.step_sync(name, append, text, name)
            reach(f"after-record-{name}")
        return text

    @jobs.task("limited", rate=Rate(100, per=timedelta(seconds=1)))
    async def limited(job: JobContext) -> None:
        recorder.note("began", job.id)

    return {task.name: task for task in (awaiting, plain, limited)}


async def work(plan, queues):
    threading.Thread(target=end_with_stdin, daemon=True).start()
    jobs, recorder = Jobs(job_store(plan.url)), Recorder(plan.record)
    register(jobs, recorder)
    async with jobs, jobs.work(*queues, **times(heartbeat=10, recovery_interval=60)):
        recorder.note("ready")
        await asyncio.Event().wait()


def main(plan):
    if not plan.dies_at_each:
        asyncio.run(work(plan, plan.queues))
    for point in plan.queues:
        if (child := os.fork()) == 0:
            asyncio.run(work(plan, [point]))
        assert os.waitpid(child, 0)[1] == signal.SIGKILL


if __name__ == "__main__":
    main(msgspec.json.decode(sys.argv[1], type=Plan))
