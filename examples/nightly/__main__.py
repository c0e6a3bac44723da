"""Two nights of the report on a moved clock: `make demo-jobs`.

In the first night the download succeeds at its third attempt. In the second it uses up its attempts, and an operator
requeues it in the morning. In production, `acemq jobs work` takes the place of the harness.
"""

import asyncio
import logging
import tempfile
from argparse import ArgumentParser
from collections import Counter
from collections.abc import Awaitable, Callable
from datetime import date, datetime, timedelta
from pathlib import Path

from acemq import MemoryJobStore
from acemq.jobs import DeadReason, JobContext, JobFilter, Jobs, Place
from acemq.testing import JobsHarness
from examples.nightly.server import flight_server
from examples.nightly.tasks import NEW_YORK, define_tasks

FAILURES = {date(2013, 1, 1): 2, date(2013, 1, 2): 3}


async def two_nights(port: int, folder: Path) -> None:
    jobs = Jobs(MemoryJobStore())
    define_tasks(jobs, port, folder)
    harness = JobsHarness(jobs, at=datetime(2013, 1, 1, 9, tzinfo=NEW_YORK))

    def say(text: str) -> None:
        print(f"{harness.clock.now().astimezone(NEW_YORK):%b %d %H:%M}  {text}")

    async def log_run(job: JobContext, proceed: Callable[[], Awaitable[object]]) -> None:
        say(f"{job.task}({', '.join(map(str, job.arguments.values()))})")
        try:
            await proceed()
        except ConnectionError as error:
            say(f"  attempt {job.attempt} of {job.max_attempts} failed: {error}")
            raise

    jobs.use(log_run)
    async with harness:
        await harness.advance(timedelta(days=2))

        for reason, count in Counter(job.reason for job in await harness.dead()).items():
            say(f"{count} dead as {reason}: {reason.meaning}")
        (fault,) = await jobs.dead.faults(JobFilter(reason=DeadReason.TRANSIENT))
        say(f"an operator requeues the jobs that failed with {fault.error_type}")
        await jobs.dead.requeue_fault(fault.fault, by="operator")
        await harness.run_until_idle()

        succeeded = await jobs.read.count(Place.ARCHIVE)
        say(f"{succeeded.value} jobs have succeeded, {len(await harness.dead())} are dead")


if __name__ == "__main__":
    ArgumentParser("python -m examples.nightly", description=__doc__).parse_args()
    logging.getLogger("acemq").setLevel(logging.CRITICAL)  # `log_run` prints the failures
    with flight_server(Counter(FAILURES)) as port, tempfile.TemporaryDirectory() as folder:
        asyncio.run(two_nights(port, Path(folder)))
