from datetime import timedelta

from clients import books, mailer
from tasks import jobs

from acemq.jobs import JobContext


# [graph]
@jobs.task("revenue.region.v1", keep_result=timedelta(days=7))
async def revenue(region: str) -> int:
    return await books.revenue(region)


@jobs.task("revenue.total.v1")
async def mail_total(job: JobContext, to: str) -> None:
    total = sum(job.results[job_id] for job_id in job.after)
    await mailer.send(to, f"Revenue: {total}")


async def report_revenue(regions: list[str], to: str) -> None:
    parts = [revenue.call(region) for region in regions]
    total = mail_total.options(after=range(len(parts))).call(to)
    await jobs.enqueue_many([*parts, total])
