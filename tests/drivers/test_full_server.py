"""A server that has no connection left."""

import asyncio

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq.jobs import Jobs
from tests.services.databases import with_login
from tests.support.waiting import until, until_async
from tests.transports.sql.parts import parts_of

pytestmark = pytest.mark.full


@pytest.fixture
def limit(postgresql, postgres_url):
    role = postgres_url.rpartition("/")[2]
    postgresql.execute(f"CREATE ROLE {role} LOGIN; ALTER DATABASE {role} OWNER TO {role}")
    return lambda most: asyncio.to_thread(postgresql.execute, f"ALTER ROLE {role} CONNECTION LIMIT {most}")


@pytest.fixture(params=["asyncpg", "psycopg"])
def url(request, postgres_url, limit):
    return with_login(postgres_url, postgres_url.rpartition("/")[2]).replace(":", f"+{request.param}:", 1)


async def test_the_transport_goes_on_with_its_open_connections(url, limit, caplog):
    async with acemq.connect(f"{url}?create_schema=true") as mq:
        await mq.declare(acemq.Topology().queue("q"))
        await limit(0)
        run = parts_of(mq).reconnector.run_now
        await asyncio.gather(*(run(lambda each: each.exec_driver_sql("SELECT 1")) for _ in range(200)))
        assert mq.state.generation == 1
    assert caplog.text.count("Raise the server's max_connections") == 1


async def test_the_job_store_goes_on_with_its_open_connection(url, limit):
    store = acemq.DbJobStore(url)
    await store.create()
    await limit(0)
    await asyncio.gather(*(store.check() for _ in range(110)))
    await store.close()


async def test_create_tables_waits_for_a_connection(url, limit, caplog):
    app = acemq.App(url, database=(engine := create_async_engine(url)))
    app.jobs()
    await limit(0)
    creating = asyncio.create_task(app.create_tables())
    await until(lambda: creating.done() or "waits for a connection" in caplog.text)
    await limit(-1)
    await creating
    await engine.dispose()


async def test_create_tables_gives_up_on_a_server_that_stays_full(url, limit, monkeypatch):
    monkeypatch.setattr("acemq.app.database.FULL_SERVER_SECONDS", 0.1)
    app = acemq.App(url, database=create_async_engine(url))
    app.jobs()
    await limit(0)
    with pytest.raises(Exception, match="too many connections"):
        await app.create_tables()


@pytest.mark.parametrize("has_forgotten", [False, True])
async def test_the_separate_pool_of_a_job_store_goes_on_with_its_open_connection(url, limit, has_forgotten):
    store = acemq.DbJobStore(create_async_engine(url))
    store.use_own_pool()
    if has_forgotten:
        store.forget_connections()
    await store.create()
    await limit(0)
    await asyncio.gather(*(store.check() for _ in range(5)))
    await store.close()


@pytest.mark.parametrize("refusal", ["CONNECTION LIMIT 0", "NOLOGIN"])
async def test_enqueues_a_worker_and_other_calls_share_the_only_connection(url, postgresql, refusal):
    store = acemq.DbJobStore(url, listen=False)
    await store.create()
    jobs = Jobs(store)

    @jobs.task("check")
    async def check() -> None:
        await store.check()

    async with jobs:
        await asyncio.to_thread(postgresql.execute, f"ALTER ROLE {url.rpartition('/')[2]} {refusal}")
        handles = [await check.enqueue() for _ in range(5)]
        await store.check()
        async with jobs.work("default"):
            await until_async(lambda: all_have_succeeded(store, handles))
    await store.close()


async def all_have_succeeded(store, handles):
    return all([(await store.get(each.id)).state == "succeeded" for each in handles])
