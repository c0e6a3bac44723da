"""Engines of each driver, whose connections acemq watches through a proxy."""

import asyncio
from contextlib import asynccontextmanager, contextmanager

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbIdempotencyStore
from acemq._drivers.sql.database import drop_idle, run_transaction
from acemq._drivers.sql.watch import inspector, statements, thread
from acemq._drivers.sql.watch.engines import note_worker, watch_of
from tests.support.pooler import pooler_of
from tests.support.proxy import Proxy
from tests.support.waiting import LIMIT_SECONDS, until

DRIVERS = ["asyncpg", "psycopg_async", "psycopg", "asyncmy", "pymysql"]
ADVISORY_LOCKS = """SELECT count(*) FROM pg_locks JOIN pg_database ON oid = database
WHERE locktype = 'advisory' AND datname = current_database()"""


def on(*drivers):
    return pytest.mark.parametrize("url", drivers, indirect=True)


@pytest.fixture(autouse=True)
def short_ticks(monkeypatch):
    monkeypatch.setattr(thread, "TICK_SECONDS", 0.1)
    monkeypatch.setattr(thread, "MAX_STORE_CALL_SECONDS", 300)
    monkeypatch.setattr(inspector, "SILENCE_TICKS", 300)
    monkeypatch.setattr(statements, "HEARTBEAT_SECONDS", 2)


@contextmanager
def pooler_before(direct):
    for pooled in pooler_of(direct):
        yield sa.make_url(f"postgresql+psycopg_async://test@{pooled}")


@pytest.fixture
def second_port(url, request):
    """Another writable server, which has a database of the same name."""
    server = request.getfixturevalue("start_mariadb" if "my" in url.drivername else "start_postgresql")()
    server.create_database(url.database)
    return server.port


@pytest.fixture
def url(request):
    direct = request.getfixturevalue("mariadb_url" if "my" in request.param else "postgres_url")
    if request.param == "pgbouncer":
        with pooler_before(direct) as pooled:
            yield pooled
    else:
        yield sa.make_url(direct.replace(":", f"+{request.param}:", 1))


@asynccontextmanager
async def proxied(url, *, is_worker=False, **of_engine):
    async with Proxy(url.host, url.port) as proxy:
        make = create_async_engine if url.get_dialect().is_async else sa.create_engine
        options = {"prepare_threshold": None} if "psycopg" in url.drivername else {}
        engine = make(url.set(port=proxy.port), connect_args=options, **of_engine)
        if is_worker:
            note_worker(engine)
        await DbIdempotencyStore(engine).create()
        yield engine, proxy
        await drop_idle(engine)


def sync(engine):
    return getattr(engine, "sync_engine", engine)


async def run(engine, statement="SELECT 1"):
    async with asyncio.timeout(LIMIT_SECONDS):
        await run_transaction(engine, sa.Connection.begin, lambda connection: connection.exec_driver_sql(statement))


async def rounds(engine, count):
    ticks = watch_of(sync(engine)).inspector
    end = ticks.now + count * inspector.ROUND_TICKS
    await until(lambda: ticks.now >= end)


async def become_worker(engine):
    note_worker(sync(engine))
    await run(engine)
    ticks = watch_of(sync(engine)).inspector
    began_at = ticks.now
    await until(lambda: ticks.probes.heard_at > began_at)


async def is_lost(engine):
    with pytest.raises(sa.exc.DBAPIError) as raised:
        await run(engine)
    return raised.value.connection_invalidated
