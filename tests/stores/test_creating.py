"""Tables that many processes make at once, that Alembic makes, and whose names a database would misread."""

import asyncio
import sys
from datetime import timedelta
from pathlib import Path

import pytest
from sqlalchemy import MetaData, create_engine, text

from acemq import ConfigurationError, DbIdempotencyStore, DbJobStore, DbOutboxStore, SchemaMissingError, TopologyError
from acemq._drivers.sql import install_lock
from acemq.transports.sql.schema import tables
from tests.services import MariaDB
from tests.stores.places import Sql, engine_for
from tests.stores.relaying import record
from tests.support.tiers import full_after
from tests.transports.sql.schemas import differences, statements_of

ROOT = Path(__file__).parents[2]

CREATOR = """
import asyncio, sys
from acemq import DbIdempotencyStore, DbOutboxStore
from tests.stores.places import engine_for

async def make(url):
    engine = engine_for(url)
    await DbOutboxStore(engine).create()
    await DbIdempotencyStore(engine).create()
    await engine.dispose()

print("ready", flush=True)
for _ in sys.stdin:  # a line for each round, to all at once
    asyncio.run(make(sys.argv[1]))
    print("made", flush=True)
"""
ROUNDS = 5


@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("place", ["sqlite", "postgresql", "mariadb"], indirect=True)
async def test_tables_that_eight_processes_make_at_once(place: Sql) -> None:
    url = place.engine.url.render_as_string(hide_password=False)
    await place.execute("SELECT 1")  # an SQLite file is in its journal mode before many want it to be
    processes = [
        await asyncio.create_subprocess_exec(
            *(sys.executable, "-W", "error", "-c", CREATOR, url),
            cwd=ROOT,
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
        )
        for _ in range(8)
    ]
    store, claims = DbOutboxStore(place.engine), DbIdempotencyStore(place.engine)

    async def all_say(word: str) -> None:
        for process in processes:
            assert process.stdout is not None
            if await process.stdout.readline() != f"{word}\n".encode():
                _, error = await process.communicate()
                raise AssertionError(error.decode())

    try:
        await all_say("ready")
        for _ in range(ROUNDS):
            for process in processes:
                assert process.stdin is not None
                process.stdin.write(b"\n")
            await all_say("made")
            await store.check()
            await claims.check()
            assert await indexes(place) == INDEXES[place.name]
            await place.add(store, record("m", key="k"))
            for table in ("acemq_outbox", "acemq_idempotency", *(["acemq_outbox_slots"] * (place.name == "mariadb"))):
                await place.execute(f"DROP TABLE {table}")
        ended = await asyncio.gather(*(process.communicate(b"") for process in processes))  # the end of its rounds
        assert [(process.returncode, error) for process, (_, error) in zip(processes, ended, strict=True)] == [
            (0, b"")
        ] * 8
    finally:
        for process in processes:
            if process.returncode is None:
                process.kill()
                await process.wait()


@pytest.mark.full
async def test_many_that_make_the_tables_at_once_wait_for_one_another(place: Sql) -> None:
    """Also on an engine that its application has set to commit each statement: the lock outlives that."""
    engine = place.engine.execution_options(isolation_level="AUTOCOMMIT")
    await place.execute("SELECT 1")
    for _ in range(5):
        await asyncio.gather(*(DbOutboxStore(engine).create() for _ in range(5)))
        await DbOutboxStore(place.engine).check()
        for table in ("acemq_outbox", *(["acemq_outbox_slots"] * (place.name == "mariadb"))):
            await place.execute(f"DROP TABLE {table}")


INDEXES = {
    "sqlite": {"acemq_outbox_pending", "acemq_outbox_order", "acemq_outbox_published", "acemq_idempotency_expiry"},
    "postgresql": {"acemq_outbox_pending", "acemq_outbox_order", "acemq_outbox_published", "acemq_idempotency_expiry"},
    "mariadb": {"acemq_outbox_pending", "acemq_outbox_order", "acemq_idempotency_expiry"},
}


async def indexes(place: Sql) -> set[str]:
    """Those with names of ours."""
    match place.name:
        case "sqlite":
            found = await place.execute("SELECT name FROM sqlite_master WHERE type = 'index' AND sql IS NOT NULL")
        case "postgresql":
            found = await place.execute("SELECT indexname FROM pg_indexes WHERE schemaname = current_schema()")
        case _:
            found = await place.execute(
                "SELECT DISTINCT index_name FROM information_schema.statistics WHERE table_schema = DATABASE()"
            )
    names = {str(row[0]) for row in found}
    return {name for name in names if name.rpartition("_")[2] in ("pending", "order", "published", "expiry")}


@pytest.mark.full
async def test_the_text_makes_what_create_makes(place: Sql) -> None:
    store, claims = DbOutboxStore(place.engine), DbIdempotencyStore(place.engine)
    for statement in (store.create_table_sql() + claims.create_table_sql()).split(";\n"):
        if statement.strip():
            await place.execute(statement)
    await store.check()
    await claims.check()
    assert await place.add(store, record("m", key="k"), record("n")) == [True, True]
    assert len((await store.claim(10)).records) == 2


@pytest.mark.full
async def test_the_table_for_alembic_makes_it_too(place: Sql) -> None:
    store, claims = DbOutboxStore(place.engine, "orders_outbox"), DbIdempotencyStore(place.engine, "orders_inbox")
    metadata = MetaData()
    assert store.table(metadata).name == "orders_outbox"
    assert claims.table(metadata).name == "orders_inbox"
    async with place.engine.begin() as connection:
        await connection.run_sync(metadata.create_all)
    await store.create()  # on MySQL, the rows of the slots
    await claims.check()
    assert await place.add(store, record("m", key="k")) == [True]


async def test_a_naming_convention_changes_no_constraint(place: Sql) -> None:
    database = place.engine.dialect.name
    store, metadata = DbOutboxStore(place.engine), MetaData(naming_convention={"uq": "uq_%(column_0_name)s"})
    await store.create()
    store.table(metadata)
    tables(metadata, database)
    url = place.engine.url.render_as_string(hide_password=False)
    assert await differences(url, metadata, *statements_of(database)) == []
    if database == "postgresql":  # as a migration with the convention has named it
        rename = "ALTER TABLE acemq_outbox RENAME CONSTRAINT acemq_outbox_id_key TO uq_id"
        assert await differences(url, metadata, rename) == []


@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_tables_in_the_schema_of_the_metadata_are_found_by_the_advice(place: Sql) -> None:
    metadata = MetaData(schema="app")
    outbox, claims, jobs = DbOutboxStore(place.engine), DbIdempotencyStore(place.engine), DbJobStore(place.engine)
    outbox.table(metadata), claims.table(metadata), jobs.tables(metadata)
    async with place.engine.begin() as connection:
        await connection.execute(text("CREATE SCHEMA app"))
        await connection.run_sync(metadata.create_all)
    for check in (outbox.check, claims.check, jobs.open):
        with pytest.raises((TopologyError, SchemaMissingError), match="give acemq the same schema="):
            await check()
    for store in (DbOutboxStore(place.engine, schema="app"), DbIdempotencyStore(place.engine, schema="app")):
        await store.check()
        assert store.table(MetaData()).schema == "app"


@pytest.mark.full
async def test_a_name_that_is_a_word_of_the_language_and_one_with_capitals(place: Sql) -> None:
    for name in ("order", "OrdersOutbox"):
        store = await place.outbox(table=name)
        assert await place.add(store, record("m", key="k")) == [True]
        batch = await store.claim(1)
        assert await store.failed("m", "boom", batch.token)
        batch = await store.claim(1)
        assert await store.published(["m"], batch.token) == 1
        assert (await store.status()).pending == 0


@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_a_schema_of_its_own(place: Sql) -> None:
    await place.execute("CREATE SCHEMA messages")
    store = DbOutboxStore(place.engine, schema="messages")
    await store.create()
    assert await place.add(store, record("m", key="k")) == [True]
    batch = await store.claim(1)
    assert await store.published(["m"], batch.token) == 1
    await DbIdempotencyStore(place.engine, schema="messages").create()


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_texts_for_other_databases_need_none_of_them(place: Sql) -> None:
    store = DbOutboxStore(place.engine)
    assert "GENERATED BY DEFAULT AS IDENTITY" in store.create_table_sql("postgresql")
    assert "AUTO_INCREMENT" in store.create_table_sql("mysql")
    assert "acemq_outbox_slots" in store.create_table_sql("mariadb")
    with pytest.raises(ConfigurationError, match="dialect="):
        store.create_table_sql("oracle")


@pytest.mark.full
@pytest.mark.parametrize("place", ["sqlite", "postgresql", "mariadb"], indirect=True)
async def test_autogenerate_finds_nothing_to_change(place: Sql) -> None:
    metadata = MetaData()
    for store in (DbOutboxStore(place.engine), DbIdempotencyStore(place.engine)):
        await store.create()
        store.table(metadata)
    url = place.engine.url.render_as_string(hide_password=False)
    found = await differences(url.replace("+aiosqlite", "").replace("+asyncpg", "").replace("+asyncmy", ""), metadata)
    assert [each for each in found if "acemq_" in str(each)] == []


@pytest.mark.parametrize("dialect", full_after(1, ["mysql", "mariadb"]))
def test_tables_are_in_the_engine_that_has_transactions(dialect: str) -> None:
    engine = create_engine("sqlite:///nothing.db")
    for store in (DbOutboxStore(engine), DbIdempotencyStore(engine)):
        made = store.create_table_sql(dialect)
        assert made.count("ENGINE=InnoDB") == made.count("CREATE TABLE")


@pytest.mark.parametrize("place", ["mariadb"], indirect=True)
async def test_who_waits_for_another_that_makes_the_tables_says_so(place: Sql, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(install_lock, "WAIT_SECONDS", 0)
    table = "t" * 48
    lock = {"name": f"acemq.{table}"}
    async with place.engine.connect() as other:
        await other.execute(text("SELECT GET_LOCK(:name, 0)"), lock)
        with pytest.raises(TimeoutError, match=f"another process has had the lock 'acemq.{table}'"):
            await DbOutboxStore(place.engine, table).create()
        await other.execute(text("SELECT RELEASE_LOCK(:name)"), lock)
    await DbOutboxStore(place.engine, table).create()


def test_the_lock_of_a_long_name_fits_on_mysql() -> None:
    assert install_lock.lock_of("acemq_outbox")[1] == "acemq.acemq_outbox"
    assert len(install_lock.lock_of("s" * 48 + "." + "t" * 48)[1]) <= 64


@pytest.mark.full
@pytest.mark.timeout(300)
async def test_a_binary_log_of_statements_is_named() -> None:
    server = await asyncio.to_thread(MariaDB.obtain, log_bin="bin", binlog_format="STATEMENT")
    with server:
        engine = engine_for(server.create_database("mine").replace("://", "+asyncmy://"))
        for store in (DbOutboxStore(engine), DbIdempotencyStore(engine)):
            with pytest.raises(ConfigurationError, match="set binlog_format=ROW or MIXED"):
                await _made_and_used(store)
        await engine.dispose()


async def _made_and_used(store: DbOutboxStore | DbIdempotencyStore) -> None:
    await store.create()
    if isinstance(store, DbIdempotencyStore):
        await store.claim("k", lease=timedelta(seconds=1))
