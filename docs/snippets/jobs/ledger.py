from clients import books

from acemq.jobs import Jobs

jobs = Jobs("sqlite:///jobs.db")


@jobs.task("ledger.post.v1")
async def post(account: str, cents: int) -> None:
    await books.post(account, cents)


async def book(account: str, cents: int) -> None:
    await post.options(lock=f"account:{account}").enqueue(account, cents)
