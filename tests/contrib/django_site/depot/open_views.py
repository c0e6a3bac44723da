"""A view whose transaction stays open beside a worker. It hangs if its locks hold that worker up."""

import asyncio
import threading
from unittest.mock import patch

from django.db import connection, transaction

from acemq.contrib.django import cancel, get_jobs, save_schedule
from acemq.jobs import BlockingJobs, CancelResult, current_job

jobs, plain = get_jobs(), BlockingJobs(get_jobs())
begun, may_end, ticks = threading.Semaphore(0), threading.Event(), threading.Semaphore(0)


@jobs.task("hold")
def hold() -> None:
    begun.release()
    may_end.wait()


@jobs.task("until-cancelled", queue="single")
async def until_cancelled() -> None:
    begun.release()
    await asyncio.Event().wait()


@jobs.task("tick")
def tick(name: str) -> None:
    if name == "other" and current_job().occurrence:
        ticks.release()


def main():
    for name in ("changed", "other"):
        save_schedule(name, "@every 1s", tick, args=[name])
    plain.run(lambda _: jobs.work("default", poll=0.1))
    plain.run(lambda _: jobs.work("single", poll=0.1, concurrency=1))

    held = plain.enqueue(hold)
    begun.acquire()
    with transaction.atomic():
        assert cancel(held) is CancelResult.REQUESTED
        save_schedule("changed", "@every 1s", tick, args=["changed again"])
        may_end.set()
        print(plain.wait(held).state)
        for _ in range(4):
            ticks.acquire()
        transaction.set_rollback(True)

    running = plain.enqueue(until_cancelled)
    begun.acquire()
    with transaction.atomic():
        cancel(running, by="amy", note="at the commit")
    print(plain.wait(running).cancel_note)

    running = plain.enqueue(until_cancelled)
    begun.acquire()
    with transaction.atomic(), patch.object(connection, "run_on_commit", []):  # as if the process died at the commit
        cancel(running, by="bob", note="by a worker")
    print(plain.wait(running).cancel_note)
    plain.close()
