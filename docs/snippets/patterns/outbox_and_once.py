from collections.abc import AsyncIterator
from typing import Annotated

from shop_db import Invoice, Payment, engine, sessions
from shop_types import Order
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import App, Depends, Topology

# [service]
app = App(name="shop", database=engine)
app.declare(Topology().queue("paid"))
outbox = app.outbox()


async def pay(account: str, order: Order) -> None:
    async with sessions.begin() as session:  # commits both, or neither
        session.add(Payment(account=account, cents=order.cents))
        await outbox.bind(session).send("paid", order)


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:
        yield session


Transaction = Annotated[AsyncSession, Depends(get_session)]


@app.consume("paid", Order)
@app.once()  # a duplicate makes no second invoice
async def bill(order: Order, session: Transaction) -> None:
    session.add(Invoice(order=order.id, cents=order.cents))
