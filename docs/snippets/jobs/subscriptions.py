from contextlib import suppress
from datetime import datetime, timedelta

from clients import billing

from acemq.jobs import Dedupe, JobContext, JobRestart, Jobs, Until, current_job

jobs = Jobs("sqlite:///jobs.db")
DAY = timedelta(days=1)

# [workflow]
ORDERS = {"pause": None, "resume": None, "cancel": None}


@jobs.task("subscription.v1", retry_after_crash=True)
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


# [collect]
async def charge(customer: str, cents: int) -> bool:
    return await billing.charge(customer, cents, key=current_job().step_key)


async def collect(job: JobContext, customer: str) -> str:
    for number in range(3):
        if await job.step(f"charge {number}", charge, customer, 900):
            return "paid"
        await job.step(f"remind {number}", billing.remind, customer)
        with suppress(TimeoutError):
            grace = f"grace {number}"
            order, _ = await job.wait_for_any(grace, ORDERS, timeout=3 * DAY)
            if order != "resume":
                return order
    return "cancel"


# [senders]
async def subscribe(customer: str) -> bool:
    keyed = subscription.options(dedupe=Dedupe(customer, until=Until.DONE))
    handle = await keyed.enqueue(customer, due=None, is_paused=False)
    return handle.was_new


async def change(customer: str, order: str, request_id: str) -> None:
    await subscription.signal(customer, order, id=request_id)
