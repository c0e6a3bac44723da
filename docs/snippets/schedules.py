import asyncio
from datetime import UTC, datetime, timedelta

from acemq import MemoryJobStore
from acemq.jobs import JobContext, Jobs
from acemq.testing import JobsHarness

jobs = Jobs(MemoryJobStore())


@jobs.task("report.build.v1")
async def build_report(job: JobContext, account: str) -> None:
    print("report for", account, "due at", job.scheduled_for)


jobs.schedule(
    "nightly", "30 2 * * *", build_report.call("all"), zone="Europe/Paris"
)


async def main() -> None:
    saturday = datetime(2027, 3, 27, tzinfo=UTC)
    async with JobsHarness(jobs, at=saturday) as harness:
        await harness.advance(timedelta(days=3))


asyncio.run(main())
