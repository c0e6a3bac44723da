"""Workers that call a provider for many tenants, which tests kill: `python -m tests.jobs.tenants_program PLAN`."""

import asyncio
import os
import sys
import threading
import time
from contextlib import suppress
from http import HTTPStatus

import msgspec

from acemq import RetryPolicy, StoreUnavailableError, ThrottledError
from acemq.jobs import JobContext, Jobs, Rate
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.jobs.databases import job_store
from tests.jobs.program import SHORT_LEASES, Plan, times

RATE = Rate(1_000, per=2)
WORKERS = 4


def register(jobs):
    @jobs.task("ask", group_rate=RATE, retry=RetryPolicy.fixed(50, 0.1), retry_after_crash=True)
    async def ask(job: JobContext, port: int, tokens: int) -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        try:
            writer.write(f"{job.group} {job.id} {tokens}\n".encode())
            status, retry_after = (await reader.readline()).split()
        finally:
            writer.close()
        if int(status) == HTTPStatus.TOO_MANY_REQUESTS:
            raise ThrottledError(retry_after=float(retry_after))

    return ask


async def work(plan):
    threading.Thread(target=end_with_stdin, daemon=True).start()
    register(jobs := Jobs(job_store(plan.url)))
    async with jobs, jobs.work("default", concurrency=plan.concurrency, **times(**SHORT_LEASES)):
        Recorder(plan.record).note("ready")
        await asyncio.Event().wait()


def keep_workers(plan):
    """Replace each worker that ends. A fork needs no imports, which take seconds on a busy machine."""
    running = 0
    while True:
        if running == WORKERS:
            os.wait()
            running -= 1
            time.sleep(0.1)
        if os.fork() == 0:
            with suppress(StoreUnavailableError):  # A worker does not start while its store is down.
                asyncio.run(work(plan))
            os._exit(0)
        running += 1


if __name__ == "__main__":
    keep_workers(msgspec.json.decode(sys.argv[1], type=Plan))
