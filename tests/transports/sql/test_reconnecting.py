"""Connecting to a server does not depend on what earlier connections and attempts have left behind."""

import asyncio
from contextlib import AsyncExitStack, suppress
from datetime import timedelta
from urllib.parse import urlsplit

import pytest

import acemq
from acemq.core.transport import NotConnected, Phase, TransportError
from acemq.transports.sql import transport
from acemq.transports.sql.database import ServerDatabase
from tests.services.server import LOOPBACK
from tests.support.proxy import Proxy
from tests.support.tiers import full_after
from tests.support.waiting import until
from tests.transports.sql.parts import parts_of


def ask(connection):
    return connection.exec_driver_sql("SELECT 1 FROM pg_sleep(0.2)").scalar()


async def test_connections_that_are_kept_idle_leave_room_to_connect_again(postgres_url):
    async with acemq.connect(f"{postgres_url}?create_schema=true&pool=2") as mq, AsyncExitStack() as stack:
        like = parts_of(mq).database
        database = ServerDatabase(like.address, like.options)
        stack.push_async_callback(database.close)
        await database.connect()
        # As when two late settlements and a probe end during an outage.
        await asyncio.gather(*(database.run(ask, autocommit=True) for _ in range(3)))
        await database.connect()
        assert await database.run(ask) == 1


@pytest.mark.full
async def test_open_ends_at_its_limit_although_the_driver_drops_a_cancellation(monkeypatch):
    attempts = 0

    async def connect(_):
        nonlocal attempts
        attempts += 1
        if attempts == 1:
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
        raise NotConnected("the server has closed the connection")

    monkeypatch.setattr(ServerDatabase, "connect", connect)
    opening = asyncio.create_task(transport("mysql://shop@127.0.0.1:1/shop").open(within=timedelta(seconds=0.1)))
    await asyncio.wait({opening}, timeout=30)
    assert isinstance(opening.exception(), NotConnected)


@pytest.mark.full
async def test_a_late_failure_of_a_former_connection_does_not_end_the_new_one(postgres_url, monkeypatch):
    has_begun, may_fail = asyncio.Event(), asyncio.Event()
    run = ServerDatabase.run

    async def fail_late(database, work, **options):
        if work is not ask:
            return await run(database, work, **options)
        has_begun.set()
        await may_fail.wait()
        raise ConnectionResetError

    monkeypatch.setattr(ServerDatabase, "run", fail_late)
    async with acemq.connect(f"{postgres_url}?create_schema=true") as mq:
        reconnector = parts_of(mq).reconnector
        late = reconnector.run_background(ask)
        await has_begun.wait()
        reconnector.report_loss("a failover")
        await until(lambda: reconnector.phase is Phase.CONNECTED)
        may_fail.set()
        with pytest.raises(TransportError):
            await late
        assert reconnector.phase is Phase.CONNECTED


@pytest.mark.parametrize("autocommit", [True, False])
@pytest.mark.parametrize("news", full_after(1, ["loss", "new connection"]))
async def test_work_does_not_wait_for_its_login_to_a_frozen_server(postgres_url, news, autocommit):
    port = urlsplit(postgres_url).port
    async with Proxy(LOOPBACK, port) as proxy, Proxy(LOOPBACK, port) as frozen, AsyncExitStack() as stack:
        async with acemq.connect(postgres_url.replace(f":{port}/", f":{proxy.port}/") + "?create_schema=true") as mq:
            like = parts_of(mq).database
        database = ServerDatabase(like.address, like.options)
        stack.push_async_callback(database.close)
        await database.connect()
        database.abort()
        frozen.swallow("to_server")
        proxy.lead_to(frozen.port)
        work = asyncio.create_task(database.run(ask, autocommit=autocommit))
        await until(lambda: frozen.accepted)
        proxy.lead_to(port)
        if news == "loss":
            database.abort()
        else:
            await database.connect()
        await until(work.done)
        assert isinstance(database.translate(work.exception()), NotConnected)
