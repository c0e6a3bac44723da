"""Forks one worker after another for a workflow with steps under `once`, children and a sleep of three days.

Each worker is killed at the first moment that no other has reached: around each await of the workflow, around each call
of the job store within it, and at the four moments of each transaction. The arguments are a URL, the kind of the
functions, and a folder for the moments.
"""

import asyncio
import os
import re
import signal
import sys
from contextlib import contextmanager
from datetime import timedelta
from functools import partialmethod
from pathlib import Path

from sqlalchemy.ext.asyncio import AsyncSession

from acemq import DbJobStore
from acemq.jobs import BlockingJobs, JobContext, JobHandle
from tests.jobs.cluster import AheadClock
from tests.jobs.databases import execute
from tests.jobs.once.bank import AT_ONCE, Bank, current_label

url, kind, folder = sys.argv[1:]
TRIAL = timedelta(days=3)
LEASE = timedelta(minutes=5)
clock = AheadClock()
place = "start"
"""The latest await of the workflow in this process."""


def reach(moment):
    try:
        Path(folder, moment.replace("/", " ")).touch(exist_ok=False)
    except FileExistsError:
        return
    signal.raise_signal(signal.SIGKILL)


@contextmanager
def around(moment):
    reach(f"before {moment}")
    yield
    reach(f"after {moment}")


@contextmanager
def at(name):
    global place
    place = name
    with around(f"await {name}"):
        yield


def stop_around(method):
    call = getattr(DbJobStore, method)

    async def stopping(store, *arguments, **options):
        # The name of a record may have a number or an id that changes with each run.
        name = re.sub(r"\S*\d\S*", "", arguments[1]) if method == "record_step" else ""
        with around(" ".join(f"{method} {name} in {place}".split())):
            return await call(store, *arguments, **options)

    setattr(DbJobStore, method, stopping)


def declare(bank):
    def task(name, function):
        return bank.jobs.task(name, retry=AT_ONCE, retry_after_crash=True)(function)

    joined, apart = task("joined", bank.book), task("apart", bank.book)
    if kind == "async":

        @bank.app.once()
        async def start(subject: str, session: AsyncSession = bank.session) -> JobHandle:
            await bank.book(subject, session)
            return await joined.enqueue(subject)

        async def flow(job: JobContext, subject: str) -> None:
            with at("open"):
                await job.step("open", bank.book, subject)
            with at("start"):
                first = await job.step("start", start, subject)
            with at("enqueue"):
                second = await job.step("enqueue", apart.enqueue, subject)
            with at("trial"):
                await job.sleep("trial", TRIAL)
            with at("children"):
                await job.wait_for_jobs("children", [first, second])
            with at("bill"):
                await job.step("bill", bank.book, subject)

        return task("flow", flow)

    from django.db import transaction

    from acemq.contrib.django import enqueue

    @bank.app.once()
    def start_plain(subject: str) -> JobHandle:
        bank.book(subject)
        return enqueue(joined, subject)

    def plain_flow(job: JobContext, subject: str) -> None:
        with at("open"):
            job.step_sync("open", bank.book, subject)
        with at("start"):
            first = job.step_sync("start", start_plain, subject)
        with at("enqueue"):
            second = job.step_sync("enqueue", BlockingJobs(bank.jobs).enqueue, apart, subject)
        with at("trial"):
            job.sleep_sync("trial", TRIAL)
        with at("children"):
            job.wait_for_jobs_sync("children", [first, second])
        with at("block"), transaction.atomic(), at("bill"):
            job.step_sync("bill", bank.book, subject)

    return task("flow", plain_flow)


def unfinished(condition="true"):
    return execute(url, f"SELECT id FROM acemq_jobs WHERE queue = 'default' AND ({condition})")


async def work(bank, flow, is_first):
    """Return when no job runs or is due within the hour."""
    async with bank.jobs as jobs:
        if is_first:
            await flow.enqueue("a-1")
        while await asyncio.to_thread(unfinished, "state > 0"):
            await jobs.store.recover(100)  # It skips a job that the dead worker's connection still locks.
        clock.ahead += LEASE
        for method in ("steps", "record_step", "insert", "results", "settle"):
            stop_around(method)
        soon = (clock.now() + timedelta(hours=1)).timestamp() * 1e6
        async with jobs.work("default", concurrency=1, poll=0.1, heartbeat_timeout=LEASE):
            while await asyncio.to_thread(unfinished, f"state > 0 OR due_at < {soon}"):
                await asyncio.sleep(0.1)


def main():
    DbJobStore.__init__ = partialmethod(DbJobStore.__init__, clock=clock)
    bank = Bank(url, kind, lambda moment: reach(f"{current_label()}, {moment}"))
    flow = declare(bank)
    is_first = True
    while is_first or unfinished():
        if not (worker := os.fork()):
            signal.alarm(60)
            asyncio.run(work(bank, flow, is_first))
            os._exit(0)
        status = os.waitpid(worker, 0)[1]
        assert status in (0, signal.SIGKILL)
        clock.ahead += 3 * LEASE if status else TRIAL
        is_first = False


if __name__ == "__main__":
    signal.alarm(280)
    main()
