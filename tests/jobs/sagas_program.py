"""Workers with a saga, which tests kill: `python -m tests.jobs.sagas_program PLAN`."""

import asyncio
import os
import signal
import sys
import threading
from functools import partial

import msgspec

from acemq import RetryPolicy, Saga
from acemq.jobs import Jobs, current_job
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.jobs.databases import job_store
from tests.jobs.program import Plan, die, times

CALLS = ("a", "b", "c", "d", "undo-c", "undo-b", "undo-a")
MOMENTS = ("before-call", "after-call", "after-record")
POINTS = [f"{moment}-{call}" for call in CALLS for moment in MOMENTS]


def register(jobs, recorder):
    """Return a saga whose subject says whether `d` fails. Its first attempt dies at the point that its queue names."""
    last_call = {}

    def reach(moment):
        job = current_job()
        if (job.queue, job.attempt) == (f"{moment}-{last_call.get(job.id)}", 1):
            die()

    def call(name):
        last_call[current_job().id] = name
        reach("before-call")
        recorder.note(name, current_job().step_key)
        reach("after-call")

    async def do(name: str, fails: bool) -> str:
        call(name)
        if fails and name == "d":
            raise ConnectionError("no courier")
        return name

    async def undo(fails: bool, name: str) -> None:
        call(f"undo-{name}")

    async def record_step(*arguments, record=jobs.store.record_step):
        is_recorded = await record(*arguments)
        reach("after-record")
        return is_recorded

    jobs.store.record_step = record_step
    saga = Saga("place", bool)
    for name in "abcd":
        saga = saga.step(name, partial(do, name)).undo(undo)
    return jobs.saga(saga, retry=RetryPolicy.none())


async def work(plan, queue):
    threading.Thread(target=end_with_stdin, daemon=True).start()
    jobs = Jobs(job_store(plan.url))
    register(jobs, Recorder(plan.record))
    async with jobs, jobs.work(queue, **times(heartbeat=10, recovery_interval=60)):
        await asyncio.Event().wait()


def main(plan):
    for point in plan.queues:
        if (child := os.fork()) == 0:
            asyncio.run(work(plan, point))
        assert os.waitpid(child, 0)[1] == signal.SIGKILL


if __name__ == "__main__":
    main(msgspec.json.decode(sys.argv[1], type=Plan))
