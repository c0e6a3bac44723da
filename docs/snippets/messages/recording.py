from collections.abc import AsyncIterator
from typing import Annotated

from parcels_db import Parcel, engine, sessions
from shipping import Order
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import App, Depends, Topology

app = App(name="shipping", database=engine)
app.declare(Topology().queue("orders", dead_letter=True))


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:  # commits, or rolls back
        yield session


Transaction = Annotated[AsyncSession, Depends(get_session)]


@app.consume("orders", Order)
@app.once()
async def record(order: Order, session: Transaction) -> None:
    session.add(Parcel(id=order.id, address=order.address))
