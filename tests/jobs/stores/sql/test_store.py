"""The job store in a database: what only it does. What every store does is in the conformance suite."""

import asyncio
import secrets
import sqlite3
import threading
import time
from contextlib import closing

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata, produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy.dialects import mysql

from acemq import DbJobStore
from acemq.errors import ConfigurationError, SchemaMissingError, StoreUnavailableError
from acemq.jobs.schedules.declaring import change_of
from acemq.jobs.stores.sql.schema import job_tables_sql
from acemq.jobs.values import Dedupe, JobState, Until
from acemq.testing.conformance.jobs.bench import HOUR, MINUTE
from acemq.testing.conformance.jobs.schedule_steps import SCHEDULE
from tests.jobs.databases import changed, execute, sync_engine
from tests.support.waiting import until, until_async


def on(*databases):
    return pytest.mark.parametrize("url", databases, indirect=True)


def full_name(url, table):
    """An open store names the schema in which it has found its tables."""
    address = sa.make_url(url)
    schema = {"sqlite": None, "postgresql": "public"}.get(address.get_backend_name(), address.database)
    return f"{schema}.{table}" if schema else table


async def check_that_jobs_run(bench):
    jobs = await bench.add() + await bench.add(dedupe=Dedupe("é", until=Until.DONE), tags=("é",))
    await bench.succeed(*await bench.run(2))
    assert [await bench.state(job) for job in jobs] == [JobState.SUCCEEDED] * 2


@pytest.mark.full
async def test_missing_tables_are_named_and_newer_ones_are_refused(url, opened):
    # PostgreSQL has no schema to name before it has found a table.
    name = "acemq_jobs" if url.startswith("postgresql") else full_name(url, "acemq_jobs")
    with pytest.raises(SchemaMissingError, match=f"{name!r}.*acemq jobs schema"):
        await opened(url, create_schema=False)
    store = (await opened(url)).store
    execute(url, "DROP TABLE acemq_job_tags")
    with pytest.raises(SchemaMissingError, match=f"no table {full_name(url, 'acemq_job_tags')!r} in"):
        await store.check()
    assert await store.create()
    await store.check()
    execute(url, "UPDATE acemq_job_meta SET value = '99' WHERE name = 'version'")
    for call in (store.check, store.create, lambda: opened(url)):
        with pytest.raises(SchemaMissingError, match=r"version 99, and this acemq knows \d"):
            await call()


@pytest.mark.full
async def test_a_migration_by_alembic_makes_tables_that_work(url, opened):
    metadata = sa.MetaData()
    DbJobStore(url).tables(metadata)
    with sync_engine(url, poolclass=sa.NullPool).begin() as connection:
        context = MigrationContext.configure(connection)
        code = render_python_code(produce_migrations(context, metadata).upgrade_ops, migration_context=context)
        exec(f"if True:\n    {code}", {"sa": sa, "op": Operations(context), "mysql": mysql})
        assert compare_metadata(context, metadata) == []
    await check_that_jobs_run(await opened(url, create_schema=False))


@pytest.mark.full
async def test_the_printed_statements_make_tables_that_work(url, opened):
    execute(url, *job_tables_sql(sa.make_url(url).get_backend_name()).split(";")[:-1])
    await check_that_jobs_run(await opened(url, create_schema=False))


@pytest.mark.parametrize(("dialect", "quoted"), [("postgresql", '"order"'), ("mariadb", "`order`")])
def test_the_printed_statements_create_their_schema_first(dialect, quoted):
    assert job_tables_sql(dialect, schema="order").startswith(f"CREATE SCHEMA IF NOT EXISTS {quoted};")


@pytest.mark.full
@on("postgresql")
async def test_a_reserved_word_is_a_schema_and_the_longest_prefix_fits_with_each_driver(url, opened):
    engines = (url, changed(url, drivername="postgresql+psycopg"), sync_engine(url, poolclass=sa.NullPool))
    for engine, schema in zip(engines, ("order", "Group", "user"), strict=True):
        await check_that_jobs_run(await opened(engine, schema=schema, prefix="P" * 31))
    assert execute(url, "SELECT tablename FROM pg_tables WHERE schemaname = 'public'") == []


@pytest.mark.parametrize(
    ("engine", "options", "reason"),
    [
        ("sqlite://", {}, "MemoryJobStore"),
        ("sqlite:///:memory:", {}, "MemoryJobStore"),
        ("oracle://localhost/jobs", {}, "must be one of"),
        (None, {}, "must be a SQLAlchemy engine"),
        ("sqlite:///jobs.db", {"prefix": "p" * 32}, "1 to 31"),
        ("sqlite:///jobs.db", {"prefix": "a;b"}, "1 to 31"),
        ("sqlite:///jobs.db", {"schema": "jobs"}, "use prefix="),
        ("sqlite:///jobs.db", {"durability": "full"}, "'power' or 'process'"),
    ],
)
def test_a_wrong_argument_is_refused_at_the_call(engine, options, reason):
    with pytest.raises(ConfigurationError, match=reason):
        DbJobStore(engine, **options)


@on("sqlite")
async def test_a_file_is_opened_and_read_while_another_program_writes(url, opened):
    (job,) = await (await opened(url)).add()
    with closing(sqlite3.connect(sa.make_url(url).database)) as other:
        other.execute("BEGIN IMMEDIATE")
        assert await (await opened(url)).state(job) is JobState.PENDING


@on("sqlite")
async def test_a_full_file_refuses_the_whole_batch_and_works_again_with_room(url, opened):
    """JC-12"""
    bench = await opened(url)

    async def limit_pages(most):  # the limit belongs to the connection
        await bench.store._runner.run(lambda tx: tx.connection.exec_driver_sql(f"PRAGMA max_page_count={most}").all())

    await limit_pages(150)
    with pytest.raises(StoreUnavailableError, match="Free space") as full:
        await bench.add(20, payload="x" * 100_000)
    assert full.value.transient
    assert execute(url, "SELECT id FROM acemq_jobs") == []
    await limit_pages(100_000)
    await check_that_jobs_run(bench)


@pytest.mark.full
@on("postgresql")
async def test_notifications_come_again_after_their_connection_was_lost(url, opened):
    worker, producer = await opened(url, clock=None), await opened(url)
    listener = "FROM pg_stat_activity WHERE datname = current_database() AND left(query, 6) = 'LISTEN'"
    assert await worker.store.wait(["q"], MINUTE), "it has begun to listen"
    assert execute(url, f"SELECT pg_terminate_backend(pid) {listener}") == [True]
    assert await worker.store.wait(["q"], MINUTE), "jobs may have come meanwhile"
    seen = (await worker.request(0)).seen
    await producer.add()
    assert await worker.store.wait(["q"], MINUTE, since=seen)


@pytest.mark.full
@on("postgresql")
async def test_the_rights_to_read_and_write_rows_are_enough(url, opened):
    await opened(url)
    user, password = f"user_{secrets.token_hex(4)}", secrets.token_hex(8)
    execute(url, f"CREATE USER {user} PASSWORD '{password}'")
    own = changed(url, username=user, password=password)
    with pytest.raises(StoreUnavailableError, match="SELECT, INSERT, UPDATE and DELETE") as denied:
        await opened(own, create_schema=None)
    assert not denied.value.transient
    execute(url, f"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {user}")
    await check_that_jobs_run(await opened(own, create_schema=None))


@pytest.mark.full
@on("postgresql", "mariadb")
async def test_the_jobs_of_a_worker_that_stopped_inside_a_transaction_are_recovered(url, opened):
    engine = sync_engine(url, poolclass=sa.NullPool)
    worker, other = await opened(engine), await opened(url)
    await worker.add()
    run = await worker.run_one()
    stopped, go_on = threading.Event(), threading.Event()
    sa.event.listen(engine, "commit", lambda _: (stopped.set(), go_on.wait(90)))
    beating = asyncio.create_task(worker.heartbeat(run))
    await until(stopped.is_set)
    await other.forward(HOUR)

    async def is_recovered():
        await asyncio.wait({beating}, timeout=0.5)
        return (await other.store.recover(1)).zombie == 1

    assert not await is_recovered()
    await until_async(is_recovered, within=60)
    go_on.set()
    with pytest.raises(StoreUnavailableError) as lost:
        await beating
    assert lost.value.transient


@pytest.mark.full
@on("mariadb")
async def test_the_idle_limit_ends_only_the_stores_own_writes(url, opened, monkeypatch):
    monkeypatch.setattr("acemq._drivers.sql.idle_limit.IDLE_SECONDS", 1)
    bench = await opened(url)
    runner = bench.store._runner

    def freeze(tx):
        tx.all(sa.select(tx.tables.jobs))
        time.sleep(1.3)
        return len(tx.all(sa.select(tx.tables.jobs)))

    await bench.add()
    async with bench.store.location.engine.begin() as of_once:
        asked = await of_once.exec_driver_sql("SHOW VARIABLES LIKE 'idle_transaction_timeout'")
        assert {value for _, value in asked} <= {"0"}
    assert await runner.read(freeze) == 1
    with pytest.raises(StoreUnavailableError):
        await runner.run(freeze)


@pytest.mark.full
@on("mariadb")
async def test_a_call_that_is_under_way_when_the_store_takes_its_own_pool_leaves_no_idle_limit(url, opened):
    engine = sync_engine(url, pool_size=1, max_overflow=0)
    bench = await opened(engine)
    sa.event.listen(engine, "checkout", lambda *_: bench.store.use_own_pool(), once=True)
    await bench.add()
    with engine.connect() as connection:
        limits = connection.exec_driver_sql("SHOW VARIABLES LIKE 'idle_transaction_timeout'").all()
    engine.dispose()
    assert {value for _, value in limits} <= {"0"}


@pytest.mark.full
@on("mariadb")
async def test_a_connection_of_the_application_keeps_its_settings(url, opened):
    engine = sync_engine(url, pool_size=1, max_overflow=0)
    with engine.connect() as connection:
        connection.exec_driver_sql("SET wait_timeout = 777")
    await check_that_jobs_run(await opened(engine))
    with engine.connect() as connection:
        assert connection.exec_driver_sql("SELECT @@wait_timeout").scalar() == 777
        assert connection.get_isolation_level() == "REPEATABLE READ"
    engine.dispose()


@pytest.mark.full
async def test_tables_that_lack_a_column_are_refused_and_not_changed(url, opened):
    store = (await opened(url)).store
    execute(url, "ALTER TABLE acemq_jobs_done DROP COLUMN lock_key")
    for call in (store.create, store.check):
        with pytest.raises(SchemaMissingError, match=f"{full_name(url, 'acemq_jobs_done')!r} has no column 'lock_key'"):
            await call()


@pytest.mark.full
@on("postgresql")
async def test_tables_are_completed_in_their_schema_although_the_pool_is_left_in_a_tenants(url, opened):
    engine = sync_engine(url, pool_size=1, max_overflow=0)
    store = (await opened(engine)).store
    with engine.begin() as connection:
        connection.exec_driver_sql("DROP TABLE acemq_job_tags; CREATE SCHEMA tenant; SET search_path = tenant")
    assert await store.create()
    assert sa.inspect(engine).get_table_names("tenant") == []
    await store.check()
    engine.dispose()


def test_the_printed_statements_give_no_two_databases_one_id():
    assert "installation" not in job_tables_sql("postgresql")


@pytest.mark.full
@on("mariadb")
async def test_a_schedule_that_another_process_has_just_added_is_not_logged(url, opened, caplog):
    store = (await opened(url)).store
    assert [await store.save_schedule(change_of(None, SCHEDULE)) for _ in range(2)] == [True, False]
    assert "Duplicate entry" not in caplog.text
