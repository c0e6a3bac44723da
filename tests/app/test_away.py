"""An `App` in a web application whose broker is away, and in an event loop that ends without a stop."""

import asyncio
import logging
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

import acemq
from acemq import AceMQ, App, DbOutboxStore, Message, Topology, with_savepoints
from acemq.app import program_of
from tests.support.proxy import Proxy
from tests.support.waiting import LIMIT, NEVER, QUICK, until, until_async


@pytest.mark.full
async def test_a_host_without_its_broker_is_live_and_ready_and_the_relay_publishes_once_it_is_back(
    proxy: Proxy, proxied: str, rabbit_url: str, name: str, tmp_path: Path
) -> None:
    app = App(proxied, reconnect=QUICK, connect_timeout=NEVER)
    app.declare(Topology().queue(name, type="classic"))
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
    sessions, store = async_sessionmaker(engine), DbOutboxStore(engine)
    await store.create()

    @app.running
    async def relay(mq: AceMQ) -> AsyncIterator[None]:
        async with mq.outbox(store).relay():
            yield

    proxy.refuse()
    async with app.lifespan(wait=False), acemq.connect(rabbit_url) as consumer:
        run = program_of(app).current
        assert run is not None
        async with sessions() as session, session.begin():
            await app.mq.outbox(store).bind(session).send(name, "o-1")
        assert (run.why_not_live, run.why_not_ready) == ("", "")
        assert (await app.mq.health()).status != "up"

        proxy.refuse(False)
        await until(lambda: app.mq.state.phase == "connected")
        await until_async(lambda: consumer.exists(name))
        pulled = await consumer.pull(name, str, wait=LIMIT)
        assert pulled is not None
        assert pulled.payload == "o-1"
        await pulled.accept()
        assert (await app.mq.health()).status == "up"
        await consumer.delete(name)
    await engine.dispose()


def test_an_event_loop_that_ends_without_a_stop_loses_no_message_and_logs_nothing(
    caplog: pytest.LogCaptureFixture, tmp_path: Path
) -> None:
    """As after a second SIGTERM, at which uvicorn leaves out the end of the lifespan."""
    app = App(f"sqlite:///{tmp_path}/broker.db")
    app.declare(Topology().queue("q"))
    began: asyncio.Event
    hosts: list[object] = []
    closed: list[str] = []

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None:
        began.set()
        await asyncio.Event().wait()

    @app.running
    async def pool(mq: AceMQ) -> AsyncIterator[None]:
        try:
            yield
        finally:
            closed.append("pool")

    async def serve() -> None:
        nonlocal began
        began = asyncio.Event()
        hosts.append(host := app.lifespan())
        await host.__aenter__()
        await app.mq.send("q", 1)
        await began.wait()

    async def look() -> list[int]:
        async with app.lifespan(consume=False):
            return [each.payload for each in await app.mq.pull_many("q", int, wait=LIMIT)]

    asyncio.run(serve())
    assert closed == ["pool"]
    assert asyncio.run(look()) == [1]
    assert [record.getMessage() for record in caplog.records if record.levelno >= logging.WARNING] == []
