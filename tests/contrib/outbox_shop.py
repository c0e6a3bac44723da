"""A web service with an outbox, whose `App` runs in the web process. `test_fastapi.py` serves it with uvicorn."""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import Depends, FastAPI
from sqlalchemy import text
from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_sessionmaker,
    create_async_engine,
)

from acemq import App, DbOutboxStore, Topology, with_savepoints
from acemq.contrib.fastapi import health_router

DATABASE = os.environ.get("DATABASE_URL", "sqlite+aiosqlite:///shop.db")
engine = with_savepoints(create_async_engine(DATABASE))
sessions = async_sessionmaker(engine)
store = DbOutboxStore(engine)

app = App(name="shop")
app.declare(Topology().queue("orders", dead_letter=True))
outbox = app.outbox(store)


@app.consume("orders", str)
async def ship(order: str) -> None:
    print("shipping", order, flush=True)


@asynccontextmanager
async def lifespan(web: FastAPI) -> AsyncIterator[None]:
    await store.create()
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY)"))
    async with app.lifespan(web, wait=False):
        yield
    await engine.dispose()


web = FastAPI(lifespan=lifespan)
web.include_router(health_router(app))


async def transaction() -> AsyncIterator[AsyncSession]:
    async with sessions() as session, session.begin():
        yield session  # the commit follows the request, unless it fails


@web.post("/orders/{order}")
async def place(
    order: str,
    session: Annotated[AsyncSession, Depends(transaction, scope="function")],
) -> str:
    await session.execute(text("INSERT INTO orders VALUES (:id)"), {"id": order})
    await outbox.bind(session).send("orders", order)
    return order
