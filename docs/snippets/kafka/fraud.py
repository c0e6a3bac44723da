import os
from dataclasses import dataclass

from sqlalchemy.ext.asyncio import create_async_engine

from acemq import App, Topology, UnitOfWork

engine = create_async_engine(os.environ["DATABASE_URL"])
app = App(name="fraud", database=engine)
app.declare(Topology().queue("alerts", external=True))
outbox = app.outbox()


@dataclass
class Payment:
    account: str
    cents: int


payments = app.ordered("checks", Payment).reading("payments")


@payments.consume(concurrency=8)
@app.once()
async def check(payment: Payment, unit: UnitOfWork) -> None:
    if payment.cents > 1_000_000:
        await outbox.bind(unit.session).send(
            "alerts", payment, key=payment.account
        )
