from clients import bank

from acemq import RetryPolicy
from acemq.jobs import JobContext, Jobs

jobs = Jobs("sqlite:///jobs.db")


# [transfer]
@jobs.task("transfer.v1", retry_after_crash=True)
async def transfer(job: JobContext, source: str, to: str, cents: int) -> None:
    retry = RetryPolicy.fixed(5, 60)
    await job.step("withdraw", bank.withdraw, source, cents)
    try:
        await job.step("deposit", bank.deposit, to, cents, retry=retry)
    except bank.RefusedError:
        await job.step("refund", bank.deposit, source, cents)
