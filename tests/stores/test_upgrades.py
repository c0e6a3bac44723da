"""A table of claims from 0.7 gets its new column and index, while other processes use it."""

import asyncio
from datetime import timedelta
from uuid import uuid4

import pytest
import sqlalchemy as sa
from alembic.autogenerate import produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import App, DbIdempotencyStore, StoreUnavailableError, TopologyError, UnitOfWork
from acemq._drivers.sql import upgrades
from acemq.stores.sql.tables import claims_table
from tests.pooler import pooler_of
from tests.waiting import until, until_async

LEASE = timedelta(minutes=1)
SERVERS = ["postgresql", "psycopg", "mariadb"]
OLD_CLAIM = "INSERT INTO acemq_idempotency (message_id, state, token, recorded_at, expires_at) VALUES "
OLD_CLAIM += "(:key, 'CONFIRMED', 1, 0, 9000000000000)"


async def create_old_table(place, schema=None):
    columns = [each._copy() for each in claims_table("new", sa.MetaData()).columns if each.name != "source"]
    expiry = sa.Index("acemq_idempotency_expiry", "expires_at")
    async with place.engine.begin() as connection:
        await connection.run_sync(sa.Table("acemq_idempotency", sa.MetaData(), *columns, expiry, schema=schema).create)


async def until_upgrade_waits(place):
    if place.name == "mariadb":
        query = "SELECT 1 FROM information_schema.processlist WHERE state LIKE '%metadata lock' AND db = DATABASE()"
    else:
        query = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"
    await until_async(lambda: place.execute(query))


@pytest.fixture
async def store(place):
    await create_old_table(place)
    await place.execute(OLD_CLAIM, key="done")
    return DbIdempotencyStore(place.engine)


async def test_a_start_names_the_command_which_keeps_the_claims(place, store):
    app = App("memory://", database=place.engine)

    @app.subscribe("events", "#", str, group="g")
    @app.once()
    async def handle(text: str, unit: UnitOfWork) -> None: ...

    with pytest.raises(TopologyError, match=r"needs an upgrade, as it has no source.*`acemq tables create --app"):
        async with app.lifespan():
            pass
    with pytest.raises(TopologyError, match="Upgrade it") as outdated:
        await store.check()
    assert "create_table_sql" not in str(outdated.value)
    with pytest.raises(TopologyError, match="upgrade it: `acemq tables create"):
        await store.claim("new", lease=LEASE)
    assert [await store.create(), await store.create()] == [True, False]
    assert (await store.claim("done", lease=LEASE)).answer == "duplicate"


async def test_several_processes_may_upgrade_at_once(place, store):
    assert any(await asyncio.gather(*(DbIdempotencyStore(place.engine).create() for _ in range(4))))


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "psycopg"], indirect=True)
async def test_it_keeps_an_index_whose_build_has_released_its_lock_and_not_yet_committed(place, store):
    await store.create()
    index = "indexrelid = CAST('acemq_idempotency_source' AS regclass)"
    built = await place.execute(f"SELECT indexrelid, indisvalid FROM pg_index WHERE {index}")
    await place.execute(f"UPDATE pg_index SET indisvalid = false WHERE {index}")

    async with place.engine.begin() as builder:
        await builder.execute(sa.text(f"UPDATE pg_index SET indisvalid = true WHERE {index}"))
        upgrading = asyncio.create_task(DbIdempotencyStore(place.engine).create())
        await until_upgrade_waits(place)

    assert await upgrading
    assert await place.execute(f"SELECT indexrelid, indisvalid FROM pg_index WHERE {index}") == built


@pytest.mark.full
@pytest.mark.parametrize("place", SERVERS, indirect=True)
async def test_writers_go_on_while_the_upgrade_waits_for_a_long_transaction(place, store):
    async with place.engine.begin() as slow:
        await slow.execute(sa.text(OLD_CLAIM), {"key": "slow"})
        upgrading = asyncio.create_task(store.create())
        await until_upgrade_waits(place)
        await place.execute(OLD_CLAIM, key="behind")
        assert not upgrading.done()
    assert await upgrading


@pytest.mark.full
@pytest.mark.parametrize("place", SERVERS, indirect=True)
async def test_it_gives_up_on_a_transaction_that_never_ends(place, store):
    async with place.engine.begin() as slow, place.engine.connect() as connection:
        await slow.execute(sa.text(OLD_CLAIM), {"key": "slow"})
        with pytest.raises(StoreUnavailableError, match="open transactions keep it in use"):
            await connection.run_sync(upgrades.upgrade, [store.table(sa.MetaData())], tries=1)


@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_it_names_a_session_that_changes_the_table_and_gives_up_on_it(place, store, caplog):
    async with place.engine.begin() as other, place.engine.connect() as connection:
        await other.execute(sa.text("ANALYZE acemq_idempotency"))
        pid = await other.scalar(sa.text("SELECT pg_backend_pid()"))
        with pytest.raises(StoreUnavailableError, match="open transactions keep it in use"):
            await connection.run_sync(upgrades.upgrade, [store.table(sa.MetaData())], tries=1)
    assert f"waits for the PostgreSQL session with pid {pid}" in caplog.text


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_it_waits_for_the_index_that_another_upgrade_builds(place, store, caplog):
    await place.execute("ALTER TABLE acemq_idempotency ADD source bigint")
    async with place.engine.connect() as connection:
        async with place.engine.begin() as slow:
            await slow.execute(sa.text(OLD_CLAIM), {"key": "slow"})
            first = asyncio.create_task(store.create())
            await until_upgrade_waits(place)
            second = asyncio.create_task(connection.run_sync(upgrades.upgrade, [store.table(sa.MetaData())], tries=1))
            await until(lambda: "waits for the PostgreSQL session" in caplog.text)
        assert await asyncio.gather(first, second) == [True, True]


@pytest.mark.parametrize("place", ["postgresql", "psycopg"], indirect=True)
async def test_an_index_whose_build_was_cut_short_is_built_again(place, store):
    await place.execute("ALTER TABLE acemq_idempotency ADD source bigint")
    async with place.engine.begin() as slow:
        await slow.execute(sa.text(OLD_CLAIM), {"key": "slow"})
        upgrading = asyncio.create_task(store.create())
        await until_upgrade_waits(place)
        await place.execute(OLD_CLAIM, key="beside the build")
        builder = "wait_event_type = 'Lock' AND datname = current_database()"
        await place.execute(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE {builder}")
        with pytest.raises(sa.exc.DBAPIError):
            await upgrading
    assert await place.execute("SELECT count(*) FROM pg_index WHERE NOT indisvalid") == [(1,)]
    with pytest.raises(TopologyError, match="has no acemq_idempotency_source"):
        await store.check()
    assert await store.create()
    assert await place.execute("SELECT count(*) FROM pg_index WHERE NOT indisvalid") == [(0,)]


@pytest.mark.parametrize("place", SERVERS, indirect=True)
async def test_the_copies_of_tenants_are_upgraded_too(place, store):
    tenant = f"{place.engine.url.database}_Tenant"
    async with place.engine.begin() as connection:
        await connection.execute(sa.schema.CreateSchema(tenant))
    await create_old_table(place, tenant)
    await store.create()
    await DbIdempotencyStore(place.engine, schema=tenant).check()


async def test_alembic_generates_the_same_change(place, store):
    store.table(metadata := sa.MetaData())

    def migrate(connection):
        context = MigrationContext.configure(connection)
        code = render_python_code(produce_migrations(context, metadata).upgrade_ops, migration_context=context)
        exec(f"if True:\n    {code}", {"sa": sa, "op": Operations(context)})

    async with place.engine.begin() as connection:
        await connection.run_sync(migrate)
    await store.check()
    assert (await store.claim("done", lease=LEASE)).answer == "duplicate"


@pytest.fixture
def pooled(postgres_url):
    yield from pooler_of(postgres_url)


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "psycopg"], indirect=True)
async def test_it_works_behind_a_pooler(place, store, pooled):
    unprepared = {
        "asyncpg": {"prepared_statement_cache_size": 0, "prepared_statement_name_func": lambda: f"s{uuid4().hex}"},
        "psycopg": {"prepare_threshold": None},
    }
    url = f"{place.engine.url.drivername}://{place.engine.url.username}@{pooled}"
    engine = create_async_engine(url, connect_args=unprepared[place.engine.driver], poolclass=sa.NullPool)
    assert await DbIdempotencyStore(engine).create()
