from contextlib import suppress
from datetime import timedelta

from clients import bank

from acemq.jobs import Dedupe, JobContext, Jobs, Until

jobs = Jobs("sqlite:///jobs.db")
MONTH = timedelta(days=30)


# [subscription]
@jobs.task("subscription.v1", retry_after_crash=True)
async def subscription(job: JobContext, customer: str) -> None:
    for month in range(36):
        await job.step(f"charge {month}", bank.withdraw, customer, 900)
        with suppress(TimeoutError):
            await job.wait_for(
                f"month {month}", None, signal="cancel", timeout=MONTH
            )
            return


async def subscribe(customer: str) -> None:
    await subscription.options(dedupe=Dedupe(customer, Until.DONE)).enqueue(
        customer
    )


async def unsubscribe(customer: str) -> None:
    if found := await subscription.find(customer):
        await jobs.signal(found.id, "cancel")
