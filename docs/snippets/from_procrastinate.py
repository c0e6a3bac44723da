import asyncio
from datetime import timedelta

from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import Dedupe, JobContext, Jobs, Until

jobs = Jobs(MemoryJobStore(), retry=RetryPolicy.none())  # App(connector=…)


# retry=RetryStrategy(max_attempts=2), pass_context=True
@jobs.task("book", queue="ledger", retry=RetryPolicy.fixed(3, timedelta()))
async def book(job: JobContext, account: str, amount: int) -> None:
    if amount > 0 and job.attempt < 3:
        raise ConnectionError
    print("booked", amount, "at attempt", job.attempt)


@jobs.task("statement", queue="ledger")
async def statement(account: str) -> None:
    print("statement for", account)


@jobs.task("close", queue="ledger")
async def close_year(job: JobContext) -> None:  # def close_year(timestamp)
    print("closed", job.scheduled_for.year - 1)


jobs.schedule("close", "0 0 1 1 *", close_year.call())  # @app.periodic(cron=…)


async def main() -> None:
    async with jobs:  # app.open_async()
        for amount in (10, -4):  # book.configure(lock=…).defer_async(…)
            await book.options(lock="acct-7").enqueue("acct-7", amount)

        key = Dedupe("acct-7", until=Until.STARTED)  # queueing_lock=…
        once = statement.options(lock="acct-7", dedupe=key)
        for _ in range(2):
            handle = await once.enqueue("acct-7")
            if not handle.was_new:  # except AlreadyEnqueued
                print("already enqueued")

        # app.run_worker_async(queues=["ledger"], wait=False)
        await jobs.run("ledger", until_idle=True)


asyncio.run(main())
