"""The next release of `subscriptions.py`."""

from datetime import datetime, timedelta

from clients import billing

from acemq.jobs import JobContext, JobRestart, Jobs, current_job

jobs = Jobs("sqlite:///jobs.db")
DAY = timedelta(days=1)

ORDERS = {"pause": None, "resume": None, "cancel": None}


@jobs.task("subscription.v1", retry_after_crash=True, version=2)
async def subscription(
    job: JobContext, customer: str, due: datetime | None, is_paused: bool
) -> JobRestart | None:
    now = await job.now("now")
    due = max(due or now, now)  # The months of a pause are not charged.
    timeout = None if is_paused else due - now
    try:
        order, _ = await job.wait_for_any("order", ORDERS, timeout=timeout)
    except TimeoutError:
        if await collect(job, customer):
            due += 30 * DAY
            return JobRestart(subscription.call(customer, due, is_paused))
    else:
        if order != "cancel":
            is_paused = order == "pause"
            return JobRestart(subscription.call(customer, due, is_paused))
    await job.step("close", billing.close, customer)
    return None


async def charge(customer: str, cents: int) -> bool:
    return await billing.charge(customer, cents, key=current_job().step_key)


# [fee]
async def collect(job: JobContext, customer: str) -> bool:
    if await job.changed("fee"):
        await job.step("fee", charge, customer, 100)
    for number in range(3):
        if await job.step(f"charge {number}", charge, customer, 900):
            return True
        await job.step(f"remind {number}", billing.remind, customer)
        try:
            await job.wait_for(
                f"grace {number}", None, signal="cancel", timeout=3 * DAY
            )
        except TimeoutError:
            continue
        break
    return False
