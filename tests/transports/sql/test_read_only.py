"""A server that only reads, as the old one does after a failover."""

from collections.abc import Callable
from datetime import timedelta

import pytest
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncEngine

import acemq
from acemq import AceMQ, ConnectionFailedError, DbIdempotencyStore, Message, PublishError, PublishRefusedError, Topology
from acemq.core.transport import Phase
from tests.services import MariaDB, PostgreSQL
from tests.services.databases import with_login
from tests.support.waiting import QUICK, until, until_async
from tests.transports.sql.engines import engine_for


async def is_sent(mq: AceMQ, payload: int) -> bool:
    try:
        await mq.send("q", payload)
    except PublishError:
        return False
    return True


async def engine_of_five(url: str) -> AsyncEngine:
    """Five connections wait in its pool."""
    engine = engine_for(url)
    for connection in [await engine.connect() for _ in range(5)]:
        await connection.close()
    return engine


def let_open_connections_only_read(server: PostgreSQL) -> None:
    """New ones write, as if the address led to another server now."""
    server.execute("ALTER DATABASE mine SET default_transaction_read_only = off")
    server.execute("ALTER SYSTEM SET default_transaction_read_only = on")
    server.execute("SELECT pg_reload_conf()")


@pytest.mark.full
@pytest.mark.parametrize("is_given", [False, True])
async def test_connections_that_only_read_are_replaced(
    start_postgresql: Callable[..., PostgreSQL], is_given: bool
) -> None:
    server = start_postgresql()
    url = server.create_database("mine")
    engine = await engine_of_five(url) if is_given else None
    got: list[int] = []

    async def take(message: Message[int]) -> None:
        got.append(message.payload)

    async with acemq.connect(f"{url}?create_schema=true", engine=engine, reconnect=QUICK) as mq:
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", int, take):
            await mq.send("q", 1)
            await until(lambda: got == [1])
            let_open_connections_only_read(server)
            await until(lambda: mq.state.phase is not Phase.CONNECTED)
            await until_async(lambda: is_sent(mq, 2))
            await until(lambda: got == [1, 2])
    if engine is not None:
        await engine.dispose()


@pytest.mark.full
async def test_a_store_leaves_connections_that_only_read(start_postgresql: Callable[..., PostgreSQL]) -> None:
    server = start_postgresql()
    engine = await engine_of_five(server.create_database("mine"))
    store = DbIdempotencyStore(engine)
    await store.create()
    let_open_connections_only_read(server)

    async def is_refused() -> bool:
        try:
            await store.claim("k", lease=timedelta(minutes=1))
        except DBAPIError:
            return True
        return False

    await until_async(is_refused)
    assert not any([await is_refused() for _ in range(5)])
    await engine.dispose()


@pytest.mark.full
async def test_a_server_that_only_reads_is_not_connected_to(start_mariadb: Callable[..., MariaDB]) -> None:
    server = start_mariadb()
    url = with_login(server.create_database("mine"), "app")
    server.execute("CREATE USER app; GRANT ALL ON mine.* TO app")
    async with acemq.connect(f"{url}?create_schema=true", reconnect=QUICK) as mq:
        await mq.declare(Topology().queue("q"))
        server.execute("SET GLOBAL read_only = 1")
        with pytest.raises(PublishRefusedError, match="is read-only"):
            await mq.send("q", 1)
        with pytest.raises(ConnectionFailedError, match="is read-only"):
            await acemq.connect(url, connect_timeout=timedelta(seconds=1))
        assert mq.state.phase is not Phase.CONNECTED
        server.execute("SET GLOBAL read_only = 0")
        await until_async(lambda: is_sent(mq, 2))
        assert (await mq.depth("q")).ready == 1
