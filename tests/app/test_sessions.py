"""Handlers that open their own database session, from a pool that a service has opened."""

from collections.abc import AsyncIterator
from datetime import timedelta

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from acemq import AceMQ, App, Message, RetryPolicy, Topology
from tests.support.waiting import until

POOL, MESSAGES = 5, 300
OTHERS = "SELECT state FROM pg_stat_activity WHERE datname = current_database() AND pid != pg_backend_pid()"


@pytest.mark.full
async def test_no_session_is_shared_or_left_open_whatever_its_handler_does(postgres_url: str) -> None:
    app = App("memory://")
    app.declare(Topology().queue("orders"))
    engine = create_async_engine(
        postgres_url.replace("postgresql://", "postgresql+asyncpg://"), pool_size=POOL, max_overflow=0
    )
    sessions: async_sessionmaker[AsyncSession]
    settled: list[str] = []

    @app.running
    async def database(mq: AceMQ) -> AsyncIterator[None]:
        nonlocal sessions
        async with engine.begin() as connection:
            await connection.execute(text("CREATE TABLE orders (id INT, attempt INT)"))
        sessions = async_sessionmaker(engine)
        yield
        await engine.dispose()

    @app.consume(
        "orders",
        int,
        concurrency=8,
        handler_timeout=timedelta(seconds=4),
        retry=RetryPolicy.fixed(2, timedelta(milliseconds=10)),
    )
    async def save(message: Message[int]) -> None:
        message.when_settled(lambda handled: settled.append(handled.outcome))
        async with sessions() as session, session.begin():
            row = {"id": message.payload, "attempt": message.attempt}
            await session.execute(text("INSERT INTO orders VALUES (:id, :attempt)"), row)
            if message.attempt == 1 and message.payload % 100 == 0:  # too few to use up the pool
                await session.execute(text("SELECT pg_sleep(30)"))
            if message.attempt == 1 and message.payload % 10 == 0:
                raise ValueError("boom")

    async with app.lifespan():
        await app.mq.send_many("orders", range(MESSAGES))
        await until(lambda: settled.count("acked") == MESSAGES)
        async with engine.connect() as connection:
            rows = (await connection.execute(text("SELECT id, attempt FROM orders ORDER BY id"))).all()
            open_now = list((await connection.execute(text(OTHERS))).scalars())
    assert rows == [(number, 2 if number % 10 == 0 else 1) for number in range(MESSAGES)]
    assert set(settled) == {"acked", "retried"}
    assert len(open_now) < POOL
    assert "idle in transaction" not in open_now
