"""Handlers under `once` hold every connection of the engine of an `App`."""

import asyncio
from typing import Annotated

import pytest
from sqlalchemy import NullPool, event, text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from acemq import App, Depends, Message, RetryPolicy, Topology
from acemq.patterns.ordered import handovers
from tests.stores.places import url_for
from tests.support.waiting import until


@pytest.fixture(params=["postgresql"])
async def engine(request, tmp_path):
    url = url_for(request.param, request, tmp_path)
    engine = create_async_engine(url, pool_size=1, max_overflow=0, pool_timeout=1)
    yield engine
    await engine.dispose()


def session_of(engine):
    async def connected():
        async with async_sessionmaker(engine).begin() as session:
            await session.execute(text("SELECT 1"))
            yield session

    return Annotated[AsyncSession, Depends(connected)]


async def test_the_relay_and_the_jobs_go_on_and_close_their_connections(engine, name):
    app, seen, opened = App(f"memory://{name}", database=engine), [], []
    app.declare(Topology().queue("orders"))
    outbox, jobs = app.outbox(), app.jobs()
    event.listen(engine.sync_engine, "connect", lambda made, _: opened.append(made.driver_connection))

    @app.running
    async def hold_the_pool(mq):
        async with engine.connect():
            opened.clear()
            yield

    @app.consume("orders", int)
    async def book(order: int) -> None:
        await notify.enqueue(order)

    @jobs.task("notify")
    async def notify(order: int) -> None:
        seen.append(order)

    await app.create_tables()
    for order in (1, 2):
        async with app.lifespan():
            async with create_async_engine(engine.url, poolclass=NullPool).begin() as connection:
                await outbox.bind(connection).send("orders", order)
            await until(lambda order=order: order in seen)
        assert opened
        await until(lambda: all(each.is_closed() for each in opened))  # The probe of the watch closes last.


@pytest.mark.full
async def test_the_wait_for_the_pool_costs_no_attempt_under_a_time_limit(engine, name):
    events, attempts = [], []
    app = App(f"memory://{name}", database=engine, on_diagnostic=events.append)
    app.declare(Topology().queue("orders"))

    @app.consume("orders", int, handler_timeout=0.5, retry=RetryPolicy.none())
    @app.once()
    async def book(message: Message[int], session: session_of(engine)) -> None:
        attempts.append(message.attempt)

    await app.create_tables()
    async with app.lifespan():
        async with engine.connect():
            await app.mq.send("orders", 1)
            await until(lambda: "QueuePool limit" in str(events))
        await until(lambda: attempts)
    assert attempts == [1]


@pytest.mark.full
async def test_the_wait_for_the_pool_hands_no_partition_over(engine, name, monkeypatch):
    monkeypatch.setattr(handovers, "PATIENCE_SECONDS", handovers.CHECK_SECONDS)
    events, attempts, may_end = [], [], asyncio.Event()
    app = App(f"memory://{name}", database=engine, on_diagnostic=events.append)
    ledger = app.ordered("ledger", str).partitions(1).keyed_by(str).sharing()

    @ledger.consume(concurrency=2, retry=RetryPolicy.none())
    @app.once()
    async def book(message: Message[str], session: session_of(engine)) -> None:
        attempts.append(message.attempt)
        await may_end.wait()

    await app.create_tables()
    async with app.lifespan():
        await ledger.send_many(["a", "b"])
        await until(lambda: "QueuePool limit" in str(events))
        await asyncio.sleep(4 * handovers.CHECK_SECONDS)
        may_end.set()
        await until(lambda: len(attempts) == 2)
    assert attempts == [1, 1]
    assert "to the others" not in str(events)
