from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Annotated
from unittest.mock import AsyncMock

from sqlalchemy import text
from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_sessionmaker,
    create_async_engine,
)

from acemq import App, Depends, Jobs, MemoryJobStore, Topology
from acemq.testing import MessageHarness, override_dependencies

app, jobs = App(), Jobs(MemoryJobStore())
app.declare(Topology().queue("orders"))
app.work(jobs, "default")
sessions = async_sessionmaker(
    create_async_engine("sqlite+aiosqlite:///shop.db")
)


@dataclass
class Order:
    id: str


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:  # commits, or rolls back
        yield session


Session = Annotated[AsyncSession, Depends(get_session)]


@app.consume("orders", Order)
async def ship(order: Order, session: Session) -> None:
    await session.execute(text("INSERT INTO parcels VALUES (:id)"), vars(order))


@jobs.task("forget")
async def forget(id: str, session: AsyncSession = Depends(get_session)) -> None:
    await session.execute(text("DELETE FROM parcels WHERE id=:id"), {"id": id})


async def test_the_handler_and_the_task_use_the_session() -> None:
    session = AsyncMock(AsyncSession)
    with override_dependencies({get_session: lambda: session}):
        async with MessageHarness(app) as h:
            await h.mq.send("orders", Order("o-1"))
            await forget.enqueue("o-0")
            await h.run_until_idle()
    assert session.execute.await_count == 2
