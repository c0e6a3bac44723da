"""The watch of an engine, with each driver and a real server. Its ticks are short here."""

import asyncio
import gc
import os
import socket
import time
import weakref
from contextlib import asynccontextmanager

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

import acemq
from acemq import DbIdempotencyStore, RetryPolicy, Topology
from acemq._drivers.sql.database import drop_idle, run_transaction
from acemq._drivers.sql.watch import inspector, logins, statements, thread
from acemq._drivers.sql.watch.engines import note_worker, watch_of
from acemq.core.consuming.lease_standby import is_standby_thread
from tests.pooler import is_listening, pooler_of
from tests.proxy import Proxy
from tests.waiting import LIMIT_SECONDS, until

pytestmark = [pytest.mark.full, pytest.mark.real_time]

DRIVERS = ["asyncpg", "psycopg_async", "psycopg", "asyncmy", "pymysql"]


def on(*drivers):
    return pytest.mark.parametrize("url", drivers, indirect=True)


@pytest.fixture(autouse=True)
def short_ticks(monkeypatch):
    monkeypatch.setattr(thread, "TICK_SECONDS", 0.1)
    monkeypatch.setattr(thread, "MAX_STORE_CALL_SECONDS", 300)
    monkeypatch.setattr(inspector, "SILENCE_TICKS", 300)
    monkeypatch.setattr(statements, "HEARTBEAT_SECONDS", 2)


@pytest.fixture
def url(request):
    direct = request.getfixturevalue("mariadb_url" if "my" in request.param else "postgres_url")
    if request.param == "pgbouncer":
        for pooled in pooler_of(direct):
            while not is_listening(pooled):
                time.sleep(0.01)
            yield sa.make_url(f"postgresql+psycopg_async://test@{pooled}")
    else:
        yield sa.make_url(direct.replace(":", f"+{request.param}:", 1))


@asynccontextmanager
async def proxied(url):
    async with Proxy(url.host, url.port) as proxy:
        make = create_async_engine if url.get_dialect().is_async else sa.create_engine
        options = {"prepare_threshold": None} if "psycopg" in url.drivername else {}
        engine = make(url.set(port=proxy.port), connect_args=options)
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
    await until(lambda: watch_of(sync(engine)).inspector._latest)


async def is_lost(engine):
    with pytest.raises(sa.exc.DBAPIError) as raised:
        await run(engine)
    return raised.value.connection_invalidated


@on(*DRIVERS)
async def test_a_connection_is_ended_if_the_server_lacks_its_session(url, caplog):
    async with proxied(url) as (engine, proxy):
        proxy.strand(ends_sessions=True)
        assert await is_lost(engine)
        await run(engine)
    assert "ending 1 connections to the database" in caplog.text


@on("asyncpg", "pymysql", "pgbouncer")
async def test_old_connections_are_ended_if_only_new_ones_get_answers(url):
    async with proxied(url) as (engine, proxy):
        await become_worker(engine)
        proxy.strand()
        assert await is_lost(engine)
        await run(engine)


@on("asyncpg", "psycopg")
async def test_connections_are_ended_if_no_server_answers(url, monkeypatch, caplog):
    async with proxied(url) as (engine, proxy):
        await become_worker(engine)
        monkeypatch.setattr(inspector, "SILENCE_TICKS", 15)
        proxy.swallow("to_server")
        assert await is_lost(engine)
    assert "has not answered for 15 s" in caplog.text


@on("asyncpg", "pymysql")
async def test_a_worker_gives_up_a_login_if_no_server_answers(url, monkeypatch):
    async with proxied(url) as (engine, proxy):
        await become_worker(engine)
        await drop_idle(engine)
        monkeypatch.setattr(inspector, "SILENCE_TICKS", 15)
        proxy.swallow("to_client")
        with pytest.raises(TimeoutError, match="has not answered this login"):
            await run(engine)


@on(*DRIVERS)
async def test_a_login_is_given_up_if_a_later_one_is_answered(url):
    async with proxied(url) as (engine, proxy), Proxy(url.host, url.port) as frozen:
        await drop_idle(engine)
        frozen.swallow("to_client")
        proxy.lead_to(frozen.port)
        waiting = asyncio.create_task(run(engine))
        await until(lambda: frozen.accepted and watch_of(sync(engine)).inspector.logins)
        proxy.lead_to(url.port)
        with pytest.raises(TimeoutError, match="has not answered this login"):
            await waiting


@on("asyncpg", "asyncmy", "pgbouncer")
async def test_waits_for_a_lock_are_not_ended_even_if_they_fill_the_pooler(url, monkeypatch):
    monkeypatch.setattr(inspector, "SILENCE_TICKS", 30)
    async with proxied(url) as (engine, _):
        await become_worker(engine)
        await run(engine, "CREATE TABLE account AS SELECT 1 AS cents")
        async with engine.begin() as holder:
            await holder.exec_driver_sql("UPDATE account SET cents = 2")
            waiting = asyncio.gather(*(run(engine, "UPDATE account SET cents = 3") for _ in range(4)))
            await rounds(engine, 9)
        await waiting


@on("asyncpg", "asyncmy", "pgbouncer")
@pytest.mark.slow
async def test_the_transaction_of_once_outlasts_a_pause_but_not_the_silence_of_its_process(url, name, caplog):
    has_begun, may_end = asyncio.Event(), asyncio.Event()

    async def pause(message, unit):
        await unit.session.execute(sa.text("UPDATE account SET cents = 2"))
        has_begun.set()
        await may_end.wait()

    async with proxied(url) as (engine, proxy), proxied(url) as (other, _), acemq.connect(f"memory://{name}") as mq:
        await become_worker(other)
        await run(other, "CREATE TABLE account AS SELECT 1 AS cents")
        await mq.declare(Topology().queue("q"))
        once = mq.once(pause, session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
        async with mq.consume("q", int, once, retry=RetryPolicy.none()) as consumer:
            await mq.send("q", 1)
            await has_begun.wait()
            waiting = asyncio.create_task(run(other, "UPDATE account SET cents = 3"))
            await rounds(other, 2 * inspector.FROZEN_ROUNDS)
            assert not waiting.done()
            proxy.swallow("to_server")
            await waiting
            proxy.release()
            may_end.set()
            await until(lambda: consumer.counters.acked)
    assert "its process is frozen or cut off" in caplog.text


@on("asyncpg")
async def test_a_later_listener_of_the_program_still_changes_the_login(url):
    engine = create_async_engine(url.set(database="missing"))
    store = DbIdempotencyStore(engine)
    sa.event.listen(engine.sync_engine, "do_connect", lambda *given: given[-1].update(database=url.database))
    await store.create()
    await engine.dispose()


@on("asyncpg", "asyncmy")
async def test_the_locks_of_an_ended_connection_are_freed_if_its_session_survives(url):
    async with proxied(url) as (engine, proxy):
        await become_worker(engine)
        await run(engine, "CREATE TABLE account AS SELECT 1 AS cents")
        async with engine.connect() as holder:
            await holder.exec_driver_sql("UPDATE account SET cents = 2")
            proxy.strand()
            with pytest.raises(sa.exc.DBAPIError):
                await holder.exec_driver_sql("SELECT 1")
        await run(engine, "UPDATE account SET cents = 3")


@on("asyncpg", "asyncmy")
async def test_a_worker_whose_probe_is_refused_is_not_taken_for_frozen(url, name, caplog):
    runs = []

    async def pause(message, unit):
        runs.append(message.payload)
        await rounds(other, inspector.FROZEN_ROUNDS + 3)

    def refuse_probe(*_):
        if is_standby_thread():
            raise ConnectionError("too many connections")

    async with proxied(url) as (engine, _), proxied(url) as (other, _), acemq.connect(f"memory://{name}") as mq:
        sa.event.listen(engine.sync_engine, "do_connect", refuse_probe)
        note_worker(engine.sync_engine)
        await run(engine)
        await until(lambda: "cannot be watched" in caplog.text)
        await become_worker(other)
        await mq.declare(Topology().queue("q"))
        once = mq.once(pause, session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
        async with mq.consume("q", int, once) as consumer:
            await mq.send("q", 1)
            await until(lambda: consumer.counters.acked or len(runs) > 1)
            assert runs == [1]


@on("asyncpg")
async def test_a_login_outlasts_a_blocked_event_loop(url, monkeypatch):
    monkeypatch.setattr(logins, "_GRACE_TURNS", 1000)
    engine = create_async_engine(url)
    ticks = watch_of(engine.sync_engine).inspector
    waiting = asyncio.create_task(run(engine))
    while not ticks.logins:
        await asyncio.sleep(0)
    while ticks._latest is None:
        time.sleep(0.01)  # noqa: ASYNC251
    await waiting
    await engine.dispose()


@on("psycopg")
@pytest.mark.filterwarnings("ignore::ResourceWarning")
async def test_an_engine_that_the_program_has_dropped_closes_its_connections(url):
    async with Proxy(url.host, url.port) as proxy:
        engine = sa.create_engine(url.set(port=proxy.port))
        await become_worker(engine)
        dropped = weakref.ref(engine)
        del engine
        gc.collect()
        assert dropped() is None
        await until(lambda: not proxy.open_connections)


@on("asyncpg")
async def test_the_probe_does_not_wait_for_a_held_claim_after_the_engine_is_disposed_of(url, monkeypatch):
    monkeypatch.setattr(thread, "ROUND_TICKS", 10**6)
    async with proxied(url) as (engine, proxy):
        await become_worker(engine)
        watch_of(engine.sync_engine).note_held_claim_of(engine.sync_engine)
        await engine.dispose()
        await until(lambda: not proxy.open_connections)


@on("psycopg")
async def test_a_pool_of_the_driver_gets_its_connections_back_unchanged(url, postgres_url):
    pools = pytest.importorskip("psycopg_pool", minversion="3.3")
    with pools.ConnectionPool(postgres_url, min_size=2, close_returns=True) as pool:
        engine = sa.create_engine(url, poolclass=sa.NullPool, creator=pool.getconn)
        ticks = watch_of(engine).inspector
        for _ in range(5):
            await run(engine)
        with engine.connect():
            await until(lambda: ticks._latest)
        await until(lambda: pool.get_stats()["pool_available"] == 2)
        with pool.connection() as first, pool.connection() as second:
            assert (first.autocommit, second.autocommit) == (False, False)
        assert len(ticks.connections) <= 2


@on("pymysql")
def test_the_kernel_checks_each_connection_and_leaves_it_blocking(url, request):
    request.addfinalizer(lambda: socket.setdefaulttimeout(None))
    socket.setdefaulttimeout(LIMIT_SECONDS)
    engine = sa.create_engine(url, poolclass=sa.NullPool)
    watch_of(engine)
    with engine.connect() as connection:
        line = connection.connection.driver_connection._sock
        assert os.get_blocking(line.fileno())
        assert line.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL) == 5
