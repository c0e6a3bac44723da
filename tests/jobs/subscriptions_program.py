"""A worker of subscriptions that starts again whenever it is killed: `python -m tests.jobs.subscriptions_program PLAN`.

Each start takes the build that the file of the calendar names. That file also has the time of the store.
"""

import asyncio
import os
import sys
import threading
from datetime import UTC, datetime, timedelta
from itertools import count
from pathlib import Path

import msgspec

from acemq import RetryPolicy
from acemq.core.clock import SystemClock
from acemq.jobs import JobContext, JobRestart, Jobs
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.jobs.databases import job_store
from tests.jobs.program import Plan, times

MONTH = timedelta(days=30)
MONTHS_PER_ROUND = 5
FEES = ("tax", "tip")
"""Each deploy adds one."""


class Calendar(SystemClock):
    def __init__(self, record):
        self._path = Path(f"{record}.calendar")

    def write(self, ahead, deploys):
        self._path.with_suffix(".new").write_text(f"{ahead.total_seconds()} {deploys}")
        self._path.with_suffix(".new").replace(self._path)

    def read(self):
        seconds, deploys = self._path.read_text().split()
        return timedelta(seconds=float(seconds)), int(deploys)

    def now(self):
        return datetime.now(UTC) + self.read()[0]


def register(jobs, recorder, deploys):
    @jobs.task("subscription", version=deploys + 1, retry=RetryPolicy.fixed(50, 0), retry_after_crash=True)
    async def subscription(job: JobContext, customer: int, first: int) -> JobRestart:
        async def book(what: str, month: int) -> None:
            recorder.note(what, job.step_key.replace(" ", "_"), month, customer)

        for turn, month in enumerate(range(first, first + MONTHS_PER_ROUND)):
            await job.step(f"plan {turn}", book, "plan", month)
            for fee in FEES[:deploys]:
                if await job.changed(f"{fee} {turn}"):
                    await job.step(f"{fee} {turn}", book, fee, month)
            for number in count():
                try:
                    order = await job.wait_for(f"order {turn}.{number}", int, signal="order", timeout=MONTH)
                except TimeoutError:
                    break
                await job.step(f"obey {turn}.{number}", book, "order", order)
        return JobRestart(subscription.call(customer, first + MONTHS_PER_ROUND))

    return subscription


async def work(plan):
    threading.Thread(target=end_with_stdin, daemon=True).start()
    calendar, recorder = Calendar(plan.record), Recorder(plan.record)
    jobs, (_, deploys) = Jobs(job_store(plan.url, clock=calendar)), calendar.read()
    register(jobs, recorder, deploys)
    async with jobs, jobs.work("default", concurrency=plan.concurrency, **times(heartbeat=2)):
        recorder.note("ready", str(os.getppid()), deploys)
        await asyncio.Event().wait()


def main(plan):
    while child := os.fork():
        if not os.WIFSIGNALED(os.waitpid(child, 0)[1]):
            return
    asyncio.run(work(plan))


if __name__ == "__main__":
    main(msgspec.json.decode(sys.argv[1], type=Plan))
