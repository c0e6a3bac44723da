import asyncio
import tempfile
from datetime import timedelta

from acemq import DbJobStore, RetryPolicy, Saga
from acemq.jobs import Jobs, current_job

folder = tempfile.TemporaryDirectory()
jobs = Jobs(DbJobStore(f"sqlite:///{folder.name}/jobs.db"))


async def charge(order: str) -> str:
    print("charging", order)
    return current_job().step_key  # the provider's idempotency key


async def refund(order: str, payment: str) -> None:
    print("refunding", order)


async def book(order: str) -> None:
    print("booking", order)
    raise ConnectionError("no courier today")


place = (
    Saga("place-order", str)
    .step("take-payment", charge)
    .undo(refund)
    .step("book-courier", book)
)
placing = jobs.saga(place, retry=RetryPolicy.fixed(2, timedelta(seconds=0.1)))


async def main() -> None:
    async with jobs, jobs.work("default"):
        handle = await placing.enqueue("o-7")
        job = await handle.wait(timedelta(seconds=30))
        print(f"{job.reason}: {await jobs.read.saga(job.id)}")


with folder:
    asyncio.run(main())
