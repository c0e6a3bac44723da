import asyncio
from datetime import UTC, datetime, timedelta

from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import JobContext, Jobs
from acemq.testing import JobsHarness

jobs = Jobs(MemoryJobStore(), retry=RetryPolicy.none())  # AsyncIOScheduler()


@jobs.task("say")
def say(job: JobContext, text: str) -> None:
    print(f"{job.scheduled_for:%a %H:%M} UTC", text)


# add_job(say, "cron", day_of_week=0, hour=7, minute=15, timezone=…)
jobs.schedule("weekly", "15 7 * * MON", say.call("weekly"), zone="Europe/Paris")
# add_job(say, "interval", minutes=90)
jobs.schedule("refresh", "@every 90m", say.call("refresh"))


async def main() -> None:
    monday = datetime(2027, 1, 4, 5, tzinfo=UTC)
    # In production: async with jobs, jobs.work("default"):
    async with JobsHarness(jobs, at=monday) as harness:
        # add_job(say, "date", run_date=…)
        await say.options(run_at=monday + timedelta(hours=2)).enqueue("once")
        # add_job(say, "cron", hour=8, id="user-7", replace_existing=True)
        digest = say.call("digest")
        await jobs.schedules.save("user-7", "0 8 * * *", digest, by="web")

        await harness.advance(timedelta(hours=3))


asyncio.run(main())
