from clients import payments, warehouse

from acemq import RetryPolicy, Saga
from acemq.jobs import Jobs, current_job

jobs = Jobs("sqlite:///jobs.db")


async def charge(order_id: int) -> str:
    return await payments.charge(order_id, key=current_job().step_key)


saga = (
    Saga("place-order", int)
    .step("take-payment", charge)
    .undo(payments.refund)  # gets the order id and the result of charge()
    .step("ship", warehouse.ship)
)
place_order = jobs.saga(saga, retry=RetryPolicy.fixed(3, 30))
