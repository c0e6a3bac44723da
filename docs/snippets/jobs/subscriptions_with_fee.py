"""The next release of `subscriptions.py`."""

from contextlib import suppress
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
        event, _ = await job.wait_for_any("order", ORDERS, timeout=timeout)
    except TimeoutError:
        event = await collect(job, customer)
    if event == "cancel":
        await job.step("close", billing.close, customer)
        return None
    if event == "paid":
        due += 30 * DAY
    return JobRestart(subscription.call(customer, due, event == "pause"))


async def charge(customer: str, cents: int) -> bool:
    return await billing.charge(customer, cents, key=current_job().step_key)


# [fee]
async def collect(job: JobContext, customer: str) -> str:
    cents = 1_000 if await job.changed("fee") else 900
    for number in range(3):
        if await job.step(f"charge {number}", charge, customer, cents):
            return "paid"
        await job.step(f"remind {number}", billing.remind, customer)
        with suppress(TimeoutError):
            grace = f"grace {number}"
            order, _ = await job.wait_for_any(grace, ORDERS, timeout=3 * DAY)
            if order != "resume":
                return order
    return "cancel"
