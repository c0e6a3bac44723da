"""A worker that freezes in the middle of a statement, where no time limit of PostgreSQL applies."""

import asyncio
import secrets

import pytest
import sqlalchemy as sa

from acemq.errors import StoreUnavailableError
from acemq.jobs.values import JobState, Succeed
from acemq.testing.conformance.jobs.bench import HOUR
from tests.jobs.databases import async_engine, changed, execute
from tests.support.proxy import Proxy
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

UNLOCKED = "SELECT id FROM acemq_jobs FOR UPDATE SKIP LOCKED"


@pytest.fixture
async def proxy(postgres_url):
    url = sa.make_url(postgres_url)
    async with Proxy(url.host, url.port) as proxy:
        yield proxy


@pytest.fixture
async def engine(postgres_url, proxy):
    engine = async_engine(changed(postgres_url, host="127.0.0.1", port=proxy.port), pool_size=1, max_overflow=0)
    yield engine
    await engine.dispose()


@pytest.fixture
def no_patience(monkeypatch):
    monkeypatch.setattr("acemq.jobs.stores.sql.frozen.IDLE_SECONDS", 0)


async def freeze_at(wait_event, url, proxy):
    """Once a statement with locks waits for its client, let the server hear nothing more."""

    async def server_waits():
        locking = "datname = current_database() AND state = 'active' AND backend_xid IS NOT NULL"
        return wait_event in await asyncio.to_thread(
            execute, url, f"SELECT wait_event FROM pg_stat_activity WHERE {locking}"
        )

    await until_async(server_waits)
    proxy.swallow("to_server")


async def test_a_job_is_recovered_from_a_worker_that_froze_after_preparing_a_statement(
    postgres_url, proxy, engine, opened, request
):
    worker, other = await opened(engine), await opened(postgres_url)
    await worker.add()
    run = await worker.run_one()
    has_locked = asyncio.Event()

    @sa.event.listens_for(engine.sync_engine, "before_cursor_execute", named=True)
    def stop_reading(statement, **_):
        if statement.startswith("UPDATE public.acemq_jobs "):
            proxy.swallow("to_client")
            has_locked.set()

    async def is_recovered():
        return (await other.store.recover(1)).zombie == 1

    beating = asyncio.create_task(worker.heartbeat(run))
    await until(has_locked.is_set)
    await freeze_at("ClientRead", postgres_url, proxy)
    await other.forward(HOUR)
    for _ in range(3):
        assert not await is_recovered()
    request.getfixturevalue("no_patience")
    await until_async(is_recovered)
    await check_that_it_fails(beating, proxy)


@pytest.mark.full
@pytest.mark.usefixtures("no_patience")
@pytest.mark.parametrize("connection", ["kept", "borrowed"])
async def test_jobs_are_taken_from_a_worker_that_froze_while_receiving_them(
    connection, postgres_url, proxy, engine, opened
):
    worker = await opened(changed(engine.url) if connection == "kept" else engine)
    other = await opened(postgres_url)
    await worker.fetch()
    await other.add(200, payload="x" * 250_000)  # more than the buffers on the way take

    async def stop_reading():
        before = proxy.passed["to_client"]
        while proxy.passed["to_client"] < before + 10_000:
            await asyncio.sleep(0)
        proxy.swallow("to_client")

    async def jobs_are_free():
        await other.store.recover(1)
        return bool(execute(postgres_url, UNLOCKED))

    fetching = asyncio.create_task(worker.fetch(200))
    await stop_reading()
    await freeze_at("ClientWrite", postgres_url, proxy)
    assert not execute(postgres_url, UNLOCKED)
    await until_async(jobs_are_free)
    assert await other.fetch()
    await check_that_it_fails(fetching, proxy)


async def check_that_it_fails(call, proxy):
    proxy.release()
    with pytest.raises(StoreUnavailableError) as lost:
        await call
    assert lost.value.transient


@pytest.mark.usefixtures("no_patience")
async def test_a_callers_transaction_is_not_ended_on_a_connection_that_the_store_has_used(postgres_url, engine, opened):
    worker, other = await opened(engine), await opened(postgres_url)
    await worker.add()
    run = await worker.run_one()
    await worker.heartbeat(run)
    await other.forward(HOUR)
    async with engine.begin() as within:
        assert await worker.store.finish_in(within, Succeed(job=run))
        await (await within.get_raw_connection()).driver_connection.prepare("SELECT 1")
        assert (await other.store.recover(1)).total == 0
    assert await other.state(run) is JobState.SUCCEEDED


@pytest.mark.parametrize(
    "right", full_after(1, ["EXECUTE ON FUNCTION pg_terminate_backend", "SELECT ON pg_stat_activity"])
)
async def test_a_user_who_may_end_no_connection_still_recovers_jobs(right, postgres_url, opened, caplog):
    await opened(postgres_url)
    user, password = f"user_{secrets.token_hex(4)}", secrets.token_hex(8)
    execute(
        postgres_url,
        f"CREATE USER {user} PASSWORD '{password}'",
        f"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {user}",
        f"REVOKE {right} FROM PUBLIC",
    )
    worker = await opened(changed(postgres_url, username=user, password=password))
    await worker.add()
    await worker.run_one()
    await worker.forward(HOUR)
    assert (await worker.store.recover(1)).zombie == 1
    assert right.split()[-1] in caplog.text
