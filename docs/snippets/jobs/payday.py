from datetime import timedelta

from clients import bank

from acemq.jobs import JobContext, Jobs

jobs = Jobs("sqlite:///jobs.db")


# [payday]
@jobs.task("payout.v1", keep_result=timedelta(days=1))
async def payout(seller: str) -> int:
    return await bank.pay_out(seller)


@jobs.task("payday.v1", retry_after_crash=True, keep_result=timedelta(days=1))
async def payday(job: JobContext, sellers: list[str]) -> int:
    calls = [payout.call(seller) for seller in sellers]
    children = await job.step("start", jobs.enqueue_many, calls)
    return sum(await job.wait_for_jobs("payouts", children))
