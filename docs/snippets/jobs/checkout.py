from datetime import timedelta

from clients import payments, warehouse

from acemq.jobs import JobContext, Jobs, current_job

jobs = Jobs("sqlite:///jobs.db")


async def charge(order_id: int) -> str:
    return await payments.charge(order_id, key=current_job().step_key)


@jobs.task(
    "order.place.v1", retry_after_crash=True, keep_result=timedelta(hours=1)
)
async def place_order(job: JobContext, order_id: int) -> str:
    payment_id = await job.step("charge", charge, order_id)
    await job.step("ship", warehouse.ship, order_id)
    return payment_id
