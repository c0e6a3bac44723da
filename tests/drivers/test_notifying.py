"""A writer that is alone notifies within its transaction. Among others, it does so after its commit."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager
from types import SimpleNamespace

import asyncpg
import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

import acemq
from acemq import DbOutboxStore, Topology
from acemq._drivers.sql.notifying import notify_later_on
from acemq._drivers.sql.statements import TableNames
from acemq.jobs import JobContext, Jobs
from acemq.transports.memory import MemoryBroker
from acemq.transports.sql.wake_ups import channel_of
from tests.drivers.open_writers import open_writers
from tests.stores.relaying import drained, record
from tests.support.tiers import full_after
from tests.support.waiting import NEVER, until, until_async

ASYNC_DRIVERS = pytest.mark.parametrize("driver", full_after(1, ["asyncpg", "psycopg"]))
END_OF_TRANSACTION = text("NOTIFY marks, 'end of transaction'")
"""Listeners get the notifications of one transaction in their order, and before those of later ones."""
WITHIN = ["notified", "end of transaction"]
AFTER = ["end of transaction", "notified"]
LOSS_OF_CONNECTION = "pg_terminate_backend(pg_backend_pid()), pg_sleep(30)"


def with_driver(url, driver):
    return url.replace(":", f"+{driver}:", 1)


@pytest.fixture
def driver():
    return "asyncpg"


@pytest.fixture
async def engine(postgres_url, driver):
    yield (engine := create_async_engine(with_driver(postgres_url, driver), isolation_level="REPEATABLE READ"))
    await engine.dispose()


@pytest.fixture
async def outbox(engine):
    store = DbOutboxStore(engine)
    await store.create()
    return store


@asynccontextmanager
async def hearing(admin, channel):
    """Give a list that has all notifications of the block at its end."""
    heard = []
    await admin.add_listener(channel, lambda *_: heard.append("notified"))
    await admin.add_listener("marks", lambda *arguments: heard.append(arguments[-1]))
    yield heard
    await admin.execute("NOTIFY marks, 'end of test'")
    await until(lambda: "end of test" in heard)
    heard.remove("end of test")


@pytest.fixture(params=["outbox", "keyed outbox", "batch", "job", "signal", "transport"])
async def feature(request, engine, outbox, postgres_url, admin):
    """A way to write in a caller's transaction, and the channel on which it notifies."""
    async with AsyncExitStack() as stack:
        if request.param == "transport":
            mq = await stack.enter_async_context(acemq.connect(f"{postgres_url}?create_schema=true"))
            await mq.declare(Topology().queue("q"))
            await mq.close()  # Its notification of the new queue has then been sent, or never will be.
            mq = await stack.enter_async_context(acemq.connect(postgres_url))
            channel = channel_of(TableNames())
            yield SimpleNamespace(channel=channel, write=lambda within: mq.send("q", 1, transaction=within))
        elif request.param in ("job", "signal"):
            store = acemq.DbJobStore(engine, create_schema=True)
            jobs = Jobs(store)
            stack.push_async_callback(store.close)

            @jobs.task("approve", retry_after_crash=True)
            async def approve(job: JobContext) -> None:
                await job.wait_for("approval", str)

            await stack.enter_async_context(jobs)
            write = approve.enqueue_in
            if request.param == "signal":
                waiting = await approve.enqueue()
                async with jobs.work("default"):
                    await until_async(lambda: admin.fetchval("SELECT waiting = 4 FROM acemq_jobs"))
                write = lambda within: jobs.signal_in(within, waiting.id, "approval", "yes")  # noqa: E731
            yield SimpleNamespace(channel=store._notifications.channel, write=write)
        else:
            key = None if request.param == "outbox" else "k"
            records = [record(f"m-{n}", key=key) for n in range(3 if request.param == "batch" else 1)]
            yield SimpleNamespace(channel=outbox._channel, write=lambda within: outbox.add_many(records, within))


async def test_a_lone_writer_notifies_within_its_transaction(engine, admin, feature):
    async with hearing(admin, feature.channel) as heard, AsyncSession(engine) as session, session.begin():
        await feature.write(session)
        await session.execute(END_OF_TRANSACTION)
    assert heard == WITHIN


@ASYNC_DRIVERS
async def test_among_others_a_writer_notifies_after_its_commit(engine, outbox, admin, feature):
    async with (
        hearing(admin, feature.channel) as heard,
        open_writers(engine, outbox),
        AsyncSession(engine) as session,
        session.begin(),
    ):
        await feature.write(session)
        await session.execute(END_OF_TRANSACTION)
    assert heard == AFTER


@pytest.mark.parametrize("sync_driver", full_after(1, ["psycopg", "psycopg2"]))
async def test_so_does_a_synchronous_session(engine, outbox, admin, postgres_url, sync_driver):
    sync_engine = create_engine(with_driver(postgres_url, sync_driver), isolation_level="SERIALIZABLE", pool_size=1)
    async with hearing(admin, outbox._channel) as heard, open_writers(engine, outbox):
        with Session(sync_engine) as session:
            with session.begin():
                outbox.add_sync(record("a"), session)
                outbox.add_sync(record("b"), session)
                session.execute(END_OF_TRANSACTION)
            outbox.add_sync(record("rolled back"), session)
            assert session.scalar(text("SHOW transaction_isolation")) == "serializable"
    sync_engine.dispose()
    assert heard == AFTER
    assert await outbox.pending_count() == 2


@ASYNC_DRIVERS
async def test_the_connection_then_has_its_transactions_as_before(engine, outbox):
    async with open_writers(engine, outbox), engine.connect() as connection:
        await outbox.add(record("committed"), connection)
        await connection.commit()
        await outbox.add(record("rolled back"), connection)
        assert await connection.scalar(text("SHOW transaction_isolation")) == "repeatable read"
    assert await outbox.pending_count() == 1


async def test_a_connection_of_a_driver_always_notifies_within_its_transaction(engine, outbox, admin, postgres_url):
    async with hearing(admin, outbox._channel) as heard, open_writers(engine, outbox):
        connection = await asyncpg.connect(postgres_url)
        async with connection.transaction():
            await outbox.add(record("a"), connection)
            await connection.execute(END_OF_TRANSACTION.text)
        await connection.close()
    assert heard == WITHIN


async def test_a_savepoint_that_is_rolled_back_takes_no_notification_with_it(engine, outbox, admin):
    async with hearing(admin, outbox._channel) as heard, open_writers(engine, outbox), engine.begin() as connection:
        await outbox.add(record("kept"), connection)
        savepoint = await connection.begin_nested()
        await outbox.add(record("undone"), connection)
        await savepoint.rollback()
    assert heard == ["notified"]


@ASYNC_DRIVERS
async def test_a_payload_stays_text(engine, admin):
    heard = []
    payload = "it's 100%s \\ :ü"
    await admin.add_listener("news", lambda *arguments: heard.append(arguments[-1]))
    async with engine.begin() as connection:
        await connection.run_sync(lambda each: notify_later_on(each)("news", payload))
    await until(lambda: heard == [payload])


async def spoil_notification(connection, fault):
    """The notification after the commit calls this function."""
    function = "public.convert_from(bytea, name) RETURNS text LANGUAGE plpgsql"
    await connection.execute(text(f"CREATE FUNCTION {function} AS $$ BEGIN PERFORM {fault}; RETURN ''; END $$"))
    await connection.execute(text("SET search_path = public, pg_catalog"))


@ASYNC_DRIVERS
async def test_a_connection_that_is_lost_after_the_commit_is_not_replaced_unnoticed(engine, outbox):
    """A new one would lack the locks and settings of its session."""
    async with open_writers(engine, outbox), engine.connect() as connection:
        await spoil_notification(connection, LOSS_OF_CONNECTION)
        await outbox.add(record("a"), connection)
        await connection.commit()
        with pytest.raises(DBAPIError) as raised:
            await connection.execute(text("SHOW search_path"))
        assert raised.value.connection_invalidated
    assert await outbox.pending_count() == 1


@ASYNC_DRIVERS
@pytest.mark.parametrize("fault", ["1 / (random() * 0)", LOSS_OF_CONNECTION])
async def test_a_notification_that_fails_after_the_commit_costs_one_poll(engine, outbox, fault, caplog):
    async with open_writers(engine, outbox), AsyncSession(engine) as session, session.begin():
        await spoil_notification(session, fault)
        await outbox.add(record("a"), session)
    assert "its work waits for the next poll" in caplog.text
    await engine.dispose()
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("q"))
        async with mq.outbox(outbox).relay(interval=NEVER):
            await drained(outbox)
        assert len(await mq.pull_many("q", int, most=10)) == 1


@ASYNC_DRIVERS
async def test_a_writer_wakes_the_relay_of_its_own_process_and_notifies_no_other(engine, outbox, admin):
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("q"))
        async with hearing(admin, outbox._channel) as heard, mq.outbox(outbox).relay(interval=NEVER):
            await drained(outbox)
            for number in range(3):
                async with AsyncSession(engine) as session, session.begin():
                    await outbox.add(record(f"m-{number}", key="k"), session)
                    await asyncio.sleep(0.1)  # A relay that is woken before the commit would find nothing.
                await drained(outbox)
        assert heard == []
        assert len(await mq.pull_many("q", int, most=10)) == 3
    async with hearing(admin, outbox._channel) as heard, engine.begin() as connection:
        await outbox.add(record("after the relay's end"), connection)
    assert heard == ["notified"]


async def test_a_writer_notifies_the_others_while_its_own_relay_has_no_broker(engine, outbox, admin):
    async with acemq.connect("memory://blocked") as mq, mq.outbox(outbox).relay(interval=0.05) as relay:
        MemoryBroker.named("blocked").block("disk alarm")
        await until(lambda: relay.state == "held_up")
        async with hearing(admin, outbox._channel) as heard, engine.begin() as connection:
            await outbox.add(record("a"), connection)
    assert heard == ["notified"]


@pytest.mark.full
async def test_writers_behind_a_pooler_notify_after_their_commits(engine, outbox, admin, pooled):
    behind = create_async_engine(f"postgresql+psycopg://test@{pooled}", connect_args={"prepare_threshold": None})
    store = DbOutboxStore(behind)

    async def write(number):
        async with behind.begin() as connection:
            await store.add(record(f"m-{number}"), connection)

    async with hearing(admin, outbox._channel) as heard, open_writers(engine, outbox):
        await asyncio.gather(*map(write, range(40)))
    await behind.dispose()
    assert heard == ["notified"] * 40
    ours = "database = (SELECT oid FROM pg_database WHERE datname = current_database())"
    assert await admin.fetchval(f"SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND {ours}") == 0


@pytest.mark.full
async def test_writers_wait_for_a_standby_together(start_postgresql):
    """The standby never answers. Two writers may notify within their transactions, and one of them then waits."""
    server = start_postgresql(synchronous_standby_names="absent", synchronous_commit="local")
    url = server.create_database("shop")
    engine = create_async_engine(with_driver(url, "asyncpg"))
    store = DbOutboxStore(engine)
    await store.create()
    async with AsyncExitStack() as stack:
        stack.push_async_callback(engine.dispose)
        admin = await asyncpg.connect(url)
        stack.push_async_callback(admin.close)
        writers = [await stack.enter_async_context(engine.connect()) for _ in range(8)]
        for number, connection in enumerate(writers):
            await connection.execute(text("SET LOCAL synchronous_commit = on"))
            await store.add(record(f"m-{number}", key=str(number)), connection)
        commits = asyncio.gather(*(connection.commit() for connection in writers))
        waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
        try:
            await until_async(lambda: admin.fetchval(f"SELECT count(*) >= 7 {waiting}"))
        finally:
            while not commits.done():
                await admin.execute(f"SELECT pg_cancel_backend(pid) {waiting}")  # The commit then counts as done.
                await asyncio.wait({commits}, timeout=0.5)
        assert await store.pending_count() == 8
