"""Workers with an order that waits, which tests kill: `python -m tests.jobs.waits_program PLAN`."""

import asyncio
import os
import signal
import sys
import threading

import msgspec

from acemq.jobs import JobContext, Jobs
from acemq.jobs.values import Snooze
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.jobs.databases import job_store
from tests.jobs.program import Plan, die, times

_CALLS = {
    "approved": ("reserve", "acemq.wait", "suspend", "acemq.waited", "ship"),
    "late": ("reserve", "acemq.wait", "timeout", "acemq.waited", "release"),
}
POINTS = [f"{end}-{when}-{call}" for end in _CALLS for call in _CALLS[end] for when in ("before", "after")]
"""Before and after each write of the store. An order that is `late` gets no signal in time."""


def register(jobs, recorder):
    @jobs.task("order", retry_after_crash=True)
    async def order(job: JobContext) -> None:
        async def call(name: str) -> None:
            recorder.note(name, job.step_key)

        await job.step("reserve", call, "reserve")
        try:
            await job.wait_for("approval", bool, timeout=0 if job.queue.startswith("late") else None)
        except TimeoutError:
            await job.step("release", call, "release")
        else:
            await job.step("ship", call, "ship")

    return order


async def work(plan, point):
    threading.Thread(target=end_with_stdin, daemon=True).start()
    jobs = Jobs(job_store(plan.url))
    register(jobs, Recorder(plan.record))
    store, (_, when, deadly) = jobs.store, point.split("-")
    record_step, settle, send = store.record_step, store.settle, store.signal

    async def at(name, call):
        if (when, name) == ("before", deadly):
            die()
        result = await call
        if name == deadly:
            die()
        return result

    async def settle_and_approve(outcomes):
        if not isinstance(outcomes[0], Snooze):
            return await settle(outcomes)
        settled = await at("suspend", settle(outcomes))
        store.signal = send
        await jobs.signal(outcomes[0].job.id, "approval", True)
        return settled

    store.record_step = lambda job, name, result: at(name.split()[0], record_step(job, name, result))
    store.settle, store.signal = settle_and_approve, lambda timeout: at("timeout", send(timeout))
    async with jobs, jobs.work(point, **times(heartbeat=10, recovery_interval=60)):
        await asyncio.Event().wait()


def main(plan):
    for point in plan.queues:
        if (child := os.fork()) == 0:
            asyncio.run(work(plan, point))
        assert os.waitpid(child, 0)[1] == signal.SIGKILL


if __name__ == "__main__":
    main(msgspec.json.decode(sys.argv[1], type=Plan))
