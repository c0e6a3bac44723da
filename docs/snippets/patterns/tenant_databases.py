import os
from collections.abc import AsyncIterator

from shop_db import engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from acemq import App, DbOutboxStore, Message

# [service]
app = App(name="billing", database=engine)
engines = {
    "acme": create_async_engine(os.environ["ACME_URL"]),
    "zenith": create_async_engine(os.environ["ZENITH_URL"]),
}
outboxes = {
    name: app.outbox(DbOutboxStore(each)) for name, each in engines.items()
}


async def get_session(message: Message[str]) -> AsyncIterator[AsyncSession]:
    of_tenant = engines[str(message.headers["tenant"])]
    async with AsyncSession(of_tenant) as session, session.begin():
        yield session
