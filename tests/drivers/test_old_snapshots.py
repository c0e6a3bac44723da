"""The warning of an old snapshot: whom it sees and names, and which parts of a program give it."""

import secrets
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from msgspec.structs import replace

import acemq
from acemq import DbJobStore, DbOutboxStore
from acemq._drivers.sql import looks, old_snapshots
from acemq._drivers.sql.old_snapshots import SnapshotWatch
from acemq.jobs import Jobs
from acemq.jobs.values import JobFetchRequest
from acemq.transports.sql import cleanup
from tests.docs.markdown import ROOT
from tests.services.databases import LocalPostgreSQL
from tests.support.waiting import until

pytestmark = [pytest.mark.full, pytest.mark.services]
WRITE = "SELECT txid_current()"


@pytest.fixture(scope="module")
def server():
    with LocalPostgreSQL({"max_prepared_transactions": "2", "hot_standby_feedback": "on"}) as server:
        server.execute("CREATE ROLE service LOGIN; CREATE ROLE analyst LOGIN")
        yield server


@pytest.fixture
def connect(server):
    """Gives a function that connects to a new database, as an ordinary role."""
    server.execute(f"CREATE DATABASE {(name := f'd{secrets.token_hex(4)}')} OWNER service")

    def connect(role, isolation="AUTOCOMMIT", to=server, database=name):
        url = to.url_of(database).replace("postgresql://test", f"postgresql+psycopg://{role}")
        engine = sa.create_engine(f"{url}?application_name=report", poolclass=sa.NullPool, isolation_level=isolation)
        return stack.enter_context(engine.connect())

    connect.url = server.url_of(name).replace("//test", "//service")
    with ExitStack() as stack:
        yield connect


@pytest.fixture
def said(caplog, monkeypatch):
    monkeypatch.setattr(old_snapshots, "OLD_SNAPSHOT_AGE", timedelta(seconds=0.3))
    monkeypatch.setattr(old_snapshots, "CHECK_SECONDS", 0.05)
    return lambda: [each.getMessage() for each in caplog.records if "its snapshot" in each.getMessage()]


@asynccontextmanager
async def closed_after(store):
    try:
        yield store
    finally:
        await store.close()


async def warning_of(connect, said):
    watch, service = SnapshotWatch(connect.url), connect("service")

    def has_warned():
        service.exec_driver_sql(WRITE)
        watch.check(service)
        return bool(said())

    await until(has_warned)
    has_warned()
    (warning,) = said()
    return warning


async def test_it_names_the_process_of_another_role(connect, said):
    pid = connect("analyst", "REPEATABLE READ").scalar(sa.text("SELECT pg_backend_pid()"))
    assert f"process {pid} of role analyst (report) has held" in await warning_of(connect, said)


def test_the_query_of_the_manual_shows_an_ordinary_role_the_holder(connect):
    pid = connect("analyst", "REPEATABLE READ").scalar(sa.text("SELECT pg_backend_pid()"))
    query = (ROOT / "docs/snippets/operating/snapshot_holders.sql").read_text()
    assert (f"process {pid}", "analyst") in [row[:2] for row in connect("service").exec_driver_sql(query)]


async def test_it_names_an_open_writer_in_another_database_and_not_the_readers_behind_it(connect, said):
    connect("analyst", "READ COMMITTED", database="postgres").exec_driver_sql(WRITE)
    connect("service", "REPEATABLE READ").exec_driver_sql("SELECT 1")
    assert "of role analyst" in await warning_of(connect, said)


async def test_it_names_a_prepared_transaction(connect, said):
    analyst = connect("analyst")
    analyst.exec_driver_sql(f"BEGIN; {WRITE}; PREPARE TRANSACTION 'forgotten'")
    try:
        assert "the prepared transaction 'forgotten' of role analyst" in await warning_of(connect, said)
    finally:
        analyst.exec_driver_sql("ROLLBACK PREPARED 'forgotten'")


@pytest.mark.timeout(120)
@pytest.mark.parametrize(("slot", "name"), [("", "the standby"), ("replica", "the replication slot replica")])
async def test_it_names_a_standby_with_a_report(server, connect, said, caplog, slot, name):
    standby = server.make_standby()
    try:
        server.execute("ALTER SYSTEM RESET synchronous_standby_names")
        if slot:
            server.execute(f"SELECT pg_create_physical_replication_slot('{slot}')")
        standby.execute(f"ALTER SYSTEM SET primary_slot_name = '{slot}'")
        standby.execute("ALTER SYSTEM SET wal_receiver_status_interval = 1")
        for each in (server, standby):
            each.execute("SELECT pg_reload_conf()")
        report = connect("analyst", "REPEATABLE READ", to=standby)
        report.exec_driver_sql("SELECT 1")
        view = "pg_replication_slots WHERE xmin" if slot else "pg_stat_replication WHERE backend_xmin"
        await until(lambda: bool(server.execute(f"SELECT 1 FROM {view} IS NOT NULL")))
        warning = await warning_of(connect, said)
        assert name in warning
        assert "a query on that standby" in warning
        if slot:
            standby.discard()
            await until(lambda: not server.execute("SELECT 1 FROM pg_replication_slots WHERE active"))
            old_snapshots._warned_of.clear()
            caplog.clear()
            assert "Nothing is connected to this slot" in await warning_of(connect, said)
        report.invalidate()
    finally:
        standby.discard()
        await until(lambda: not server.execute("SELECT 1 FROM pg_stat_replication"))
        server.execute("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")


async def test_a_reader_of_another_database_keeps_no_rows(connect, said, monkeypatch):
    monkeypatch.setattr(old_snapshots, "OLD_SNAPSHOT_AGE", timedelta())
    connect("analyst", "REPEATABLE READ", database="postgres").exec_driver_sql("SELECT 1")
    service = connect("service")
    service.exec_driver_sql(WRITE)
    SnapshotWatch(connect.url).check(service)
    assert not said()


async def test_a_role_that_may_not_read_the_views_is_not_asked_again(connect, said):
    connect("test").exec_driver_sql("REVOKE SELECT ON pg_replication_slots FROM PUBLIC")
    watch = SnapshotWatch(connect.url)
    watch.check(connect("service"))
    watch._checked_at -= 600
    assert not watch.is_due


async def test_a_report_with_a_snapshot_for_each_statement_is_named_once(connect, said, monkeypatch):
    monkeypatch.setattr(old_snapshots, "OLD_SNAPSHOT_AGE", timedelta())
    report, service = connect("service", "READ COMMITTED"), connect("service")
    watch = SnapshotWatch(connect.url)
    for _ in range(3):
        report.exec_driver_sql("CLOSE ALL; DECLARE part CURSOR FOR SELECT * FROM pg_class")
        service.exec_driver_sql(WRITE)
        watch.check(service)
    assert len(said()) == 1


async def test_a_check_that_fails_does_not_stop_the_relay(connect, monkeypatch):
    monkeypatch.setattr(old_snapshots, "CHECK_SECONDS", 0)
    monkeypatch.setattr(old_snapshots, "_OLDEST", sa.text("SELECT * FROM pg_stat_missing"))
    async with closed_after(DbOutboxStore(connect.url)) as store:
        await store.create()
        assert await store.release_due(datetime.now(UTC), 10) is None


@pytest.mark.parametrize("part", ["queues", "outbox", "jobs"])
async def test_work_goes_on_if_the_role_may_not_read_the_locks(connect, monkeypatch, part):
    connect("test").exec_driver_sql("REVOKE SELECT ON pg_locks FROM PUBLIC")
    for module in ("transports.sql.floors", "stores.sql.outbox.floors", "jobs.stores.sql.postgresql_fetch"):
        monkeypatch.setattr(f"acemq.{module}.SLOW_LOOK_SECONDS", -1)
    monkeypatch.setattr(looks, "PAUSE_PER_LOOK_TIME", 10**9)
    url = f"{connect.url}?create_schema=true"
    if part == "queues":
        async with acemq.connect(url) as mq:
            await mq.declare(acemq.Topology().queue("q"))
            await mq.send_many("q", range(3))
            assert [(await mq.pull("q", int)).payload for _ in range(3)] == [0, 1, 2]
    elif part == "outbox":
        async with closed_after(DbOutboxStore(connect.url)) as store:
            await store.create()
            assert (await store.advance(1, [], 0)).status is not None
    else:
        async with closed_after(DbJobStore(connect.url, create_schema=True)) as store:
            await store.open()
            request = JobFetchRequest(
                fetch_id="f", worker="w", queues=("q",), tasks=frozenset("a"), most=1, lease=timedelta(minutes=1)
            )
            for number in range(6):
                assert not (await store.fetch(replace(request, queues=(f"q{number}",)))).jobs


@pytest.mark.parametrize("part", ["queues", "outbox", "jobs"])
async def test_each_part_warns(connect, said, monkeypatch, part):
    monkeypatch.setattr(cleanup, "CLEANUP_INTERVAL_SECONDS", (0.05, 0.1))
    connect("analyst", "REPEATABLE READ").exec_driver_sql("SELECT 1")
    url = f"{connect.url}?create_schema=true"
    async with AsyncExitStack() as stack:
        mq = await stack.enter_async_context(acemq.connect(url if part == "queues" else "memory://"))
        if part == "outbox":
            store = DbOutboxStore(connect.url)
            stack.push_async_callback(store.close)
            await store.create()
            await stack.enter_async_context(mq.outbox(store).relay(interval=0.05))
        elif part == "jobs":
            jobs = await stack.enter_async_context(Jobs(url))

            @jobs.task("nothing")
            async def nothing() -> None: ...

            await stack.enter_async_context(jobs.work("default", recovery_interval=0.05))
        await until(lambda: bool(said()))
    assert "of role analyst" in said()[0]
