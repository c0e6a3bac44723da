"""Adds transfers to the service: `uvicorn examples.payments.transfers:web`."""

from fastapi import Depends
from pydantic import BaseModel, PositiveInt
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import RetryPolicy
from acemq.jobs import JobContext
from examples.payments.app import Booking, Payment, app, get_session, jobs, pay, web


class Transfer(BaseModel):
    source: str
    target: str
    cents: PositiveInt


@app.once()  # The booking, its messages and the record of the step commit together.
async def enter(payment: Payment, after: str | None, session: AsyncSession = Depends(get_session)) -> None:
    if after is not None and (await session.get_one(Booking, after)).balance is None:
        raise LookupError(f"the ledger has not booked {after} yet")
    await pay(payment, session)


@jobs.task("transfer", retry_after_crash=True)
async def transfer(job: JobContext, order: Transfer) -> None:
    debit = Payment(id=f"{job.id}-debit", account=order.source, cents=-order.cents)
    credit = Payment(id=f"{job.id}-credit", account=order.target, cents=order.cents)
    await job.step("debit", enter, debit, None)
    await job.sleep("clearing", 5)
    # A refused debit may still be booked by a replay, so the credit never gives up.
    await job.step("credit", enter, credit, debit.id, retry=RetryPolicy.forever(first=5, ceiling=600))


@web.post("/transfers", status_code=202)
async def start_transfer(order: Transfer) -> str:
    return (await transfer.enqueue(order)).id
