"""A table of claims from 0.7 gets its new column and index, while other processes use it."""

import asyncio
from contextlib import asynccontextmanager, nullcontext
from datetime import timedelta
from itertools import count
from types import SimpleNamespace
from unittest.mock import patch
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
from tests.support.pooler import pooler_of
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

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


async def upgrade_with_tries(connection, store, tries):
    with patch.object(upgrades, "MAX_TRIES", tries):
        return await connection.run_sync(upgrades.upgrade, [store.table(sa.MetaData())])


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


async def test_a_start_does_not_need_the_index_of_sources_which_create_adds_for_the_last_release(place, store):
    await place.execute("ALTER TABLE acemq_idempotency ADD source bigint")
    await store.check()
    assert (await store.claim("new", lease=LEASE)).answer == "claimed"

    assert await store.create()
    async with place.engine.connect() as connection:
        indexes = await connection.run_sync(lambda sync: sa.inspect(sync).get_indexes("acemq_idempotency"))
    assert "acemq_idempotency_source" in [each["name"] for each in indexes]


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
            await upgrade_with_tries(connection, store, 1)


@asynccontextmanager
async def overlapping_handlers(place, seconds):
    """Let three handlers take turns, so that one of them always has two thirds of its time before it."""

    async def handle():
        while not stopped.is_set():
            async with place.engine.begin() as connection:
                await connection.execute(sa.text(OLD_CLAIM), {"key": uuid4().hex})
                await asyncio.sleep(seconds)

    stopped = asyncio.Event()
    async with asyncio.TaskGroup() as handlers:
        for _ in range(3):
            handlers.create_task(handle())
            await asyncio.sleep(seconds / 3)
        yield
        stopped.set()


@pytest.fixture
def waits(monkeypatch):
    """The seconds for which each change was allowed to wait."""
    seen, apply = [], upgrades._apply
    monkeypatch.setattr(upgrades, "_apply", lambda *given: (seen.append(given[-1]), apply(*given)))
    return seen


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "mariadb"], indirect=True)
async def test_it_gets_the_table_beside_handlers_that_take_seconds(place, store, caplog):
    async with overlapping_handlers(place, 2.4), place.engine.connect() as connection:
        assert await upgrade_with_tries(connection, store, 12)
    assert "holds up new transactions" in caplog.text


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "mariadb"], indirect=True)
async def test_beside_a_backup_each_wait_is_short_and_its_session_is_named(place, store, caplog, waits):
    async with place.engine.begin() as backup, place.engine.connect() as connection:
        await backup.execute(sa.text("SELECT * FROM acemq_idempotency"))
        own_id = "CONNECTION_ID()" if place.name == "mariadb" else "pg_backend_pid()"
        session = f" {await backup.scalar(sa.text(f'SELECT {own_id}'))} of "
        async with overlapping_handlers(place, 0.3):
            with pytest.raises(StoreUnavailableError, match=f"keep it in use: .*{session}"):
                await upgrade_with_tries(connection, store, 2)
    assert (waits, session in caplog.text) == ([1, 1], True)


@pytest.mark.parametrize(("statement_timeout", "long_wait"), [(0, 30), (10, 9)])
def test_long_waits_are_few_and_fit_the_time_limit(monkeypatch, statement_timeout, long_wait):
    monkeypatch.setattr(upgrades, "time", SimpleNamespace(monotonic=count(step=20).__next__))
    table = claims_table("claims", sa.MetaData())
    waits = upgrades.UpgradeWaits(sa.create_mock_engine("postgresql://", print), table, nullcontext)
    waits.open_transactions = lambda: {uuid4().hex: "a handler"}
    waits.statement_timeout = lambda: statement_timeout
    seen = []
    for _ in range(6):
        seen.append(waits.seconds_for_next_try())
        waits.note_failed_try(seen[-1])
    assert seen == [1, long_wait, long_wait, long_wait, 1, 1]


@pytest.mark.full
@pytest.mark.parametrize("place", ["mariadb"], indirect=True)
async def test_a_user_who_cannot_see_transactions_upgrades_a_free_table_and_is_told_the_privilege(place, store):
    url = place.engine.url.set(username=f"u{uuid4().hex[:12]}", password="secret")
    for host in ("localhost", "127.0.0.1"):
        await place.execute(f"CREATE USER {url.username}@'{host}' IDENTIFIED BY 'secret'")
        await place.execute(f"GRANT ALL ON {url.database}.* TO {url.username}@'{host}'")
    engine = create_async_engine(url, connect_args={"allow_public_key_retrieval": True}, poolclass=sa.NullPool)
    async with place.engine.begin() as slow, engine.connect() as connection:
        await slow.execute(sa.text(OLD_CLAIM), {"key": "slow"})
        with pytest.raises(StoreUnavailableError, match="privilege PROCESS"):
            await upgrade_with_tries(connection, store, 1)
    assert await DbIdempotencyStore(engine).create()


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "psycopg"], indirect=True)
async def test_the_log_and_the_error_name_a_report_that_the_index_waits_for(place, store, caplog):
    await place.execute(f"ALTER DATABASE {place.engine.url.database} SET statement_timeout = '2s'")
    limited = create_async_engine(place.engine.url, poolclass=sa.NullPool)
    async with place.engine.connect() as report:
        await report.execution_options(isolation_level="REPEATABLE READ")
        session = f"process {await report.scalar(sa.text('SELECT pg_backend_pid()'))} of role"
        with pytest.raises(StoreUnavailableError, match=f"statement_timeout of 2 s.*{session}"):
            await DbIdempotencyStore(limited).create()
    assert f"waits for older transactions: {session}" in caplog.text
    assert await DbIdempotencyStore(limited).create()


@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_it_names_a_session_that_changes_the_table_and_gives_up_on_it(place, store, caplog):
    async with place.engine.begin() as other, place.engine.connect() as connection:
        await other.execute(sa.text("ANALYZE acemq_idempotency"))
        pid = await other.scalar(sa.text("SELECT pg_backend_pid()"))
        with pytest.raises(StoreUnavailableError, match="open transactions keep it in use"):
            await upgrade_with_tries(connection, store, 1)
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
            second = asyncio.create_task(upgrade_with_tries(connection, store, 1))
            await until(lambda: "waits for the PostgreSQL session" in caplog.text)
        assert await asyncio.gather(first, second) == [True, True]


@pytest.mark.parametrize("place", full_after(1, ["postgresql", "psycopg"]), indirect=True)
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
    assert await store.create()
    assert await place.execute("SELECT count(*) FROM pg_index WHERE NOT indisvalid") == [(0,)]


async def create_copy(place):
    schema = f"{place.engine.url.database}_Tenant"
    async with place.engine.begin() as connection:
        await connection.execute(sa.schema.CreateSchema(schema))
    await create_old_table(place, schema)
    return DbIdempotencyStore(place.engine, schema=schema)


@pytest.mark.parametrize("place", full_after(1, ["postgresql", "psycopg"]), indirect=True)
async def test_the_copies_of_tenants_are_upgraded_too(place, store):
    copy = await create_copy(place)
    assert await store.create()
    assert not await copy.create()


@pytest.mark.parametrize("place", ["mariadb"], indirect=True)
async def test_another_database_of_the_server_is_upgraded_only_if_it_is_named(place, store):
    other = await create_copy(place)
    assert await store.create()
    with pytest.raises(TopologyError, match="needs an upgrade"):
        await other.check()
    assert await other.create()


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
