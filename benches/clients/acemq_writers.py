"""Writers that each commit one outbox record after the other, with different keys. No relay runs."""

import asyncio
from collections.abc import AsyncGenerator, Iterator
from contextlib import asynccontextmanager
from functools import partial

from msgspec.structs import replace
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

import acemq
from benches.bursts import Burst, RunBurst, Stopwatch, serve_bursts
from benches.order import Order, new_order
from benches.running import Task


@asynccontextmanager
async def write(task: Task, *, notify: bool) -> AsyncGenerator[RunBurst]:
    engine = create_async_engine(task.database.replace("postgresql:", "postgresql+asyncpg:"), pool_size=task.window)
    sessions, order = async_sessionmaker(engine), new_order()
    app = acemq.App("memory://", name="shop", database=engine)
    outbox = app.outbox(None if notify else acemq.DbOutboxStore(engine, notify=False), relay=False)
    ledger = app.ordered("ledger", Order).keyed_by(lambda order: str(order.id))
    committed = 0

    async def commit_each(numbers: Iterator[int]) -> None:
        for number in numbers:
            async with sessions.begin() as session:
                await outbox.bind(session).send(ledger, replace(order, id=number))

    async def run(burst: Task) -> Burst:
        nonlocal committed
        numbers = iter(range(burst.count))
        stopwatch = Stopwatch(task)
        await asyncio.gather(*(commit_each(numbers) for _ in range(task.window)))
        measured = stopwatch.stop(burst.count)
        committed += burst.count
        async with sessions() as session:
            if (stored := await session.scalar(text("SELECT count(*) FROM acemq_outbox"))) != committed:
                raise SystemExit(f"the outbox has {stored} records after {committed} commits")
        return measured

    await app.create_tables()
    async with app.lifespan(consume=False):
        yield run
    await engine.dispose()


if __name__ == "__main__":
    serve_bursts({"notifying": partial(write, notify=True), "silent": partial(write, notify=False)})
