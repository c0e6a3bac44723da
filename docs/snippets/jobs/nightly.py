from datetime import timedelta
from zoneinfo import ZoneInfo

from clients import books

from acemq.jobs import JobContext, Jobs

jobs = Jobs("sqlite:///jobs.db")


@jobs.task("report.build.v1")
async def build_report(job: JobContext) -> None:
    today = job.scheduled_for.astimezone(ZoneInfo("Europe/Paris")).date()
    await books.report(today - timedelta(days=1))


jobs.schedule("nightly", "30 2 * * *", build_report.call(), zone="Europe/Paris")
