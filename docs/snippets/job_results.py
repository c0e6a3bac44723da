import asyncio
import tempfile
from dataclasses import dataclass
from datetime import timedelta

from acemq import DbJobStore, RetryPolicy
from acemq.jobs import JobContext, Jobs, current_job

folder = tempfile.TemporaryDirectory()
jobs = Jobs(DbJobStore(f"sqlite:///{folder.name}/jobs.db"))


@dataclass
class Payment:
    cents: int
    key: str


async def charge(cents: int) -> Payment:
    print("charging", cents)
    # Give this key to the payment provider as its idempotency key.
    return Payment(cents, key=current_job().step_key)


async def ship(order: str) -> None:
    print("shipping", order)
    if current_job().attempt == 1:
        raise ConnectionError("the carrier did not answer")


@jobs.task(
    "order.place.v1",
    retry=RetryPolicy.fixed(3, timedelta(seconds=0.1)),
    retry_after_crash=True,
    keep_result=timedelta(hours=1),
)
async def place(job: JobContext, order: str, cents: int) -> Payment:
    payment = await job.step("charge", charge, cents)
    await job.step("ship", ship, order)
    return payment


async def main() -> None:
    async with jobs, jobs.work("default"):
        handle = await place.enqueue("o-7", 1250)
        payment = await handle.result(timedelta(seconds=30))
    print("paid", payment.cents)


with folder:
    asyncio.run(main())
