from collections.abc import AsyncIterator
from typing import Annotated

from shop_db import Invoice, engine, sessions
from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import App, Depends, Message

# [service]
app = App(name="billing", database=engine)
outbox = app.outbox()
SCHEMAS = {"acme": "tenant_acme", "zenith": "tenant_zenith"}


async def get_session(message: Message[str]) -> AsyncIterator[AsyncSession]:
    schema = SCHEMAS[str(message.headers["tenant"])]
    async with sessions.begin() as session:
        # True: only for this transaction, like SET LOCAL
        await session.execute(
            select(func.set_config("search_path", schema, True))
        )
        yield session


Transaction = Annotated[AsyncSession, Depends(get_session)]


@app.consume("orders", str)
@app.once()
async def bill(order: Message[str], session: Transaction) -> None:
    session.add(Invoice(order=order.payload, cents=100))
    await outbox.bind(session).send(
        "invoices", order.payload, headers=order.headers
    )
