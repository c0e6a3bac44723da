"""Listeners on one database share a connection."""

import asyncio
from contextlib import AsyncExitStack

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from acemq._drivers.sql.notifications import PostgresListener
from tests.support.waiting import until, until_async

pytestmark = pytest.mark.full

OTHERS = (
    "FROM pg_stat_activity "
    "WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()"
)


@pytest.fixture(params=["asyncpg", "psycopg"])
async def listen(request, postgres_url):
    async def start(channel, database=None):
        options = {"database" if request.param == "asyncpg" else "dbname": database} if database else {}
        engine = create_async_engine(postgres_url.replace(":", f"+{request.param}:", 1), connect_args=options)
        heard = []
        listener = PostgresListener(lambda: engine, channel, heard.append, lambda: heard.append("lost"))
        stack.push_async_callback(listener.stop)
        await listener.start()
        return listener, heard

    async with AsyncExitStack() as stack:
        yield start


async def test_listeners_share_a_connection_until_the_last_one_stops(listen, admin):
    (a, of_a), (b, of_b) = await asyncio.gather(listen("a"), listen("b"))
    latest, _ = await listen("a")
    await latest.stop()
    await until_async(lambda: admin.fetchval(f"SELECT count(*) = 1 {OTHERS}"))
    await admin.execute("NOTIFY a, 'one'; NOTIFY b, 'two'")
    await until(lambda: "two" in of_b)
    assert (set(of_a), set(of_b)) == ({None, "one"}, {None, "two"})
    await asyncio.gather(a.stop(), b.stop())
    await until_async(lambda: admin.fetchval(f"SELECT count(*) = 0 {OTHERS}"))


async def test_each_listener_learns_of_the_loss_and_can_start_again(listen, admin):
    (a, of_a), (b, of_b) = await listen("a"), await listen("b")
    assert await admin.fetch(f"SELECT pg_terminate_backend(pid) {OTHERS}")
    await until(lambda: "lost" in of_a and "lost" in of_b)
    await asyncio.gather(a.start(), b.start())
    await admin.execute("NOTIFY a, 'one'; NOTIFY b, 'two'")
    await until(lambda: "one" in of_a and "two" in of_b)
    assert a.connection is b.connection


async def test_an_engine_that_leads_elsewhere_than_its_url_shares_nothing(listen, admin):
    _, heard = await listen("a")
    await listen("a", database="postgres")
    await admin.execute("NOTIFY a, 'one'")
    await until(lambda: "one" in heard)
