"""The pool of an application whose engine acemq uses."""

import asyncio
import time

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import DbJobStore, DbOutboxStore
from acemq._drivers.sql.engines import connection_of
from tests.jobs.databases import async_engine, changed
from tests.support.proxy import Proxy
from tests.support.tiers import full_after


async def use_outbox(url, engine):
    await DbOutboxStore(engine).create()


async def use_transport(url, engine):
    async with acemq.connect(f"{url}?create_schema=true", engine=engine) as mq:
        await mq.declare(acemq.Topology().queue("q"))


async def use_job_store(url, engine):
    await DbJobStore(engine).create()


@pytest.mark.full
@pytest.mark.parametrize(
    ("use", "level"), [(use_outbox, "SERIALIZABLE"), (use_transport, "SERIALIZABLE"), (use_job_store, "AUTOCOMMIT")]
)
async def test_a_connection_that_is_cut_while_its_isolation_level_is_reset_returns_to_the_pool(use, level, mariadb_url):
    server = sa.make_url(mariadb_url)
    async with Proxy(server.host, server.port) as proxy:
        url = changed(server, host="127.0.0.1", port=proxy.port)
        engine = async_engine(url, pool_size=1, max_overflow=0, isolation_level=level)
        reset = engine.dialect.reset_isolation_level

        def cut_once(connection):
            engine.dialect.reset_isolation_level = reset
            proxy.cut()
            reset(connection)

        engine.dialect.reset_isolation_level = cut_once
        try:
            await use(url, engine)
        finally:
            assert engine.pool.checkedout() == 0
        assert engine.dialect.reset_isolation_level is reset
        await use(url, engine)
        await engine.dispose()


async def test_a_call_that_waits_for_the_pool_of_a_file_can_be_cancelled(tmp_path):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/a.db", pool_size=1, max_overflow=0, pool_timeout=600)
    store = DbOutboxStore(engine)
    await store.create()
    async with engine.connect():
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(store.pending_count(), 0.05)
    await engine.dispose()


async def test_no_cancellation_can_come_between_a_commit_with_asyncpg_and_the_return_to_the_pool(postgres_url):
    engine = create_async_engine(postgres_url.replace("postgresql:", "postgresql+asyncpg:"))
    has_waited = asyncio.Event()
    async with connection_of(engine) as connection:
        await connection.execution_options(isolation_level="AUTOCOMMIT")
        await connection.exec_driver_sql("SELECT 1")
        await connection.commit()
        asyncio.get_running_loop().call_soon(has_waited.set)
    found = has_waited.is_set(), engine.pool.checkedout()
    await engine.dispose()
    assert found == (False, 0)


@pytest.mark.parametrize("driver", full_after(1, ["asyncpg", "psycopg"]))
async def test_a_connection_returns_to_the_pool_if_its_task_is_cancelled_after_the_commit(driver, postgres_url):
    engine = create_async_engine(
        postgres_url.replace("postgresql:", f"postgresql+{driver}:"), pool_size=1, max_overflow=0
    )
    backends = []

    async def commit():
        async with connection_of(engine) as connection:
            await connection.execution_options(isolation_level="AUTOCOMMIT")
            backends.append(await connection.scalar(sa.text("SELECT pg_backend_pid()")))
            await connection.commit()
            time.sleep(0.1)  # noqa: ASYNC251  psycopg yields to a loop that was busy.
            asyncio.current_task().cancel()

    for _ in range(2):
        with pytest.raises(asyncio.CancelledError):
            await asyncio.create_task(commit())
    async with engine.connect() as connection:
        backends.append(await connection.scalar(sa.text("SELECT pg_backend_pid()")))
    await engine.dispose()
    assert backends == [backends[0]] * 3
