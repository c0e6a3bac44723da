import os

from shop_services import post_entry

from acemq import RetryPolicy
from acemq.jobs import Jobs

jobs = Jobs(os.environ["ACEMQ_JOBS_URL"])  # postgresql://… or redis://…


@jobs.task("book", retry=RetryPolicy.fixed(3, 60), retry_after_crash=True)
async def book(account: str, cents: int) -> None:
    await post_entry(account, cents)


async def pay(account: str, cents: int) -> None:
    await book.options(lock=account).enqueue(account, cents)


jobs.schedule("rent", "0 6 1 * *", book.call("rent", 900), zone="Europe/Paris")
