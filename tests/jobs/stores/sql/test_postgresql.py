"""The single statements on PostgreSQL, with each driver: their number, their notifications, and the caller's pool."""

import asyncio
from contextlib import AsyncExitStack, contextmanager

import asyncpg
import psycopg
import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from acemq.jobs.stores.sql.database import JobDatabase
from acemq.jobs.stores.sql.kept_connection import KeptDriverConnection
from acemq.jobs.stores.sql.notifications import channel_of
from acemq.jobs.stores.sql.tables import shared_tables
from acemq.jobs.values import Dedupe, EncodedResult, KeptResult, Succeed, Until
from acemq.testing.conformance.jobs.bench import HOUR, SECOND
from tests.jobs.databases import UNPREPARED, changed, execute, sync_engine
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until

SETTINGS = """SELECT string_agg(setting, ' ' ORDER BY name) FROM pg_settings
WHERE name IN ('enable_seqscan', 'enable_bitmapscan', 'plan_cache_mode', 'idle_in_transaction_session_timeout')"""
OTHERS = "FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"


@pytest.fixture(params=full_after(1, ["asyncpg", "psycopg"]))
def url(request, postgres_url):
    return changed(postgres_url, drivername=f"postgresql+{request.param}")


@pytest.fixture
async def engine(url):
    yield (engine := create_async_engine(url))
    await engine.dispose()


@contextmanager
def statements_of(engine):
    sent = []

    def note(connection, cursor, statement, *rest):
        sent.append(statement)

    sa.event.listen(engine, "before_cursor_execute", note)
    yield sent
    sa.event.remove(engine, "before_cursor_execute", note)


async def test_a_plain_job_adds_one_statement_to_a_session_and_goes_with_its_rollback(url, engine, opened):
    bench, plain = await opened(engine), sync_engine(url, poolclass=sa.NullPool)
    undone, in_async, in_plain = (bench.job(delay=HOUR * hours) for hours in range(3))
    async with AsyncSession(engine) as session:
        await bench.store.insert_in(session, [undone])
        await session.rollback()
        with statements_of(engine.sync_engine) as sent:
            await bench.store.insert_in(session, [in_async])
        await session.commit()
    with Session(plain) as session:
        bench.store.insert_in_sync(session, [undone])
        session.rollback()
        with statements_of(plain) as sent_plain:
            bench.store.insert_in_sync(session, [in_plain])
        session.commit()
    assert len(sent) == len(sent_plain) == 1
    for job in (in_async, in_plain):
        assert await bench.fetch_ids(5) == []
        await bench.forward(HOUR)
        assert await bench.fetch_ids(5) == [job.id]


@pytest.mark.parametrize("connect", [asyncpg.connect, psycopg.AsyncConnection.connect])
async def test_a_plain_job_on_the_connection_of_a_driver_wakes_a_worker(postgres_url, opened, connect):
    bench = await opened(postgres_url, clock=None)
    heard = []
    async with AsyncExitStack() as stack:
        stack.push_async_callback((listener := await asyncpg.connect(postgres_url)).close)
        stack.push_async_callback((connection := await connect(postgres_url)).close)
        channel = channel_of(shared_tables("postgresql", "acemq_", None))
        await listener.add_listener(channel, lambda *notification: heard.append(notification[-1]))
        async with connection.transaction():
            await bench.store.insert_in(connection, [job := bench.job()])
        await until(lambda: heard == [job.queue])
    assert await bench.fetch_ids() == [job.id]


@pytest.mark.parametrize("listen", [False, True])
async def test_the_commit_of_a_plain_job_wakes_a_worker_of_this_process_that_cannot_listen(
    postgres_url, opened, listen
):
    engine = sync_engine(postgres_url, poolclass=sa.NullPool)
    bench = await opened(engine, listen=listen, clock=None)
    job = bench.job()
    assert not await bench.store.wait([job.queue], SECOND / 100)
    waiting = asyncio.create_task(bench.store.wait([job.queue], LIMIT))
    await asyncio.sleep(0)
    with engine.begin() as connection:
        bench.store.insert_in_sync(connection, [job])
    assert await waiting


async def test_a_step_locks_its_job_and_is_recorded_in_one_statement_unless_its_run_has_lost_the_job(url, opened):
    bench, plain = await opened(url), sync_engine(url, poolclass=sa.NullPool)
    await bench.add()
    lost = await bench.run_one()
    await bench.fail(lost, SECOND)
    await bench.forward(SECOND)
    run, result = await bench.run_one(), EncodedResult("1", "application/json")
    with plain.begin() as connection:
        assert not bench.store.record_step_in_sync(connection, lost, "stale", result)
    with plain.begin() as connection:
        with statements_of(plain) as sent:
            assert bench.store.record_step_in_sync(connection, run, "book", result)
        assert execute(url, "SELECT id FROM acemq_jobs FOR UPDATE SKIP LOCKED") == []
    assert len(sent) == 1
    with pytest.raises(sa.exc.IntegrityError), plain.begin() as connection:
        bench.store.record_step_in_sync(connection, run, "book", result)
    assert await bench.store.steps(run.id) == {"book": result}
    assert (await bench.get(run)).attempt == 1


async def test_a_run_ends_with_its_result_in_one_statement_unless_it_has_lost_its_job(engine, opened):
    bench = await opened(engine)
    await bench.add()
    lost = await bench.run_one()
    await bench.fail(lost, SECOND)
    await bench.forward(SECOND)
    run = await bench.run_one()

    def done(run):
        return Succeed(job=run, result=KeptResult(EncodedResult(str(run.fence), "application/json"), HOUR))

    async with engine.begin() as connection:
        assert not await bench.store.finish_in(connection, done(lost))
        with statements_of(engine.sync_engine) as sent:
            assert await bench.store.finish_in(connection, done(run))
    assert len(sent) == 1
    await bench.forward(HOUR - SECOND)
    assert (await bench.store.results([run.id]))[run.id].value == done(run).result.value
    await bench.forward(SECOND)
    assert await bench.store.results([run.id]) == {}


@pytest.mark.parametrize("has_locks", [False, True])
async def test_one_settlement_keeps_the_result_of_each_run_that_still_has_its_job(url, opened, has_locks):
    bench = await opened(url)
    await bench.add()
    lost = await bench.run_one()
    await bench.fail(lost, HOUR)
    if has_locks:
        await bench.add(lock="first")
        await bench.succeed(await bench.run_one())
    await bench.insert(*(bench.job(lock=name if has_locks else None) for name in "abc"))
    short, without, long = [await bench.run_one() for _ in range(3)]
    values = {
        short.id: EncodedResult("NULL", "text/plain"),
        long.id: EncodedResult('{"a": "\\\\,é"}', "application/json"),
    }
    outcomes = [
        Succeed(job=long, result=KeptResult(values[long.id], HOUR)),
        Succeed(job=without),
        Succeed(job=lost, result=KeptResult(values[long.id], HOUR)),
        Succeed(job=short, result=KeptResult(values[short.id], SECOND)),
    ]
    assert await bench.store.settle(outcomes) == [True, True, False, True]
    ids = [each.job.id for each in outcomes]
    assert {job: result.value for job, result in (await bench.store.results(ids)).items()} == values
    await bench.forward(SECOND)
    assert list(await bench.store.results(ids)) == [long.id]


async def test_several_dedupe_keys_are_taken_on_an_engine_that_returns_no_rows_of_a_batch(postgres_url, opened):
    bench = await opened(sync_engine(postgres_url, poolclass=sa.NullPool, use_insertmanyvalues=False))
    for keys, expected in (("aba", [True, True, False]), ("bc", [False, True])):
        inserted = await bench.insert(*(bench.job(dedupe=Dedupe(key, Until.DONE)) for key in keys))
        assert [each.was_new for each in inserted] == expected


async def test_texts_arrive_whole_without_the_slow_arrays_of_psycopg(url, opened, monkeypatch):
    bench = await opened(url)
    monkeypatch.setattr("psycopg.types.array.ListDumper.dump", None)
    texts = ["NULL", " {a, b} ", '"\\"', "\\", "é\n'$1 %s", ""]
    await bench.insert(*(bench.job(payload=text) for text in texts))
    fetched = await bench.fetch(len(texts))
    assert [each.payload for each in fetched] == texts
    assert all(await bench.start(run := fetched[0].job))
    steps = {f"step {text}": EncodedResult(text, "text/plain") for text in texts}
    assert all(await asyncio.gather(*(bench.store.record_step(run, *step) for step in steps.items())))
    assert await bench.store.steps(run.id) == steps


async def test_kept_connections_that_the_server_has_ended_fail_no_call(url, opened):
    bench = await opened(url)
    for _ in range(2):
        await bench.add()
        await bench.succeed(await bench.run_one())
        execute(url, f"SELECT pg_terminate_backend(pid) {OTHERS}")
        await until(lambda: not execute(url, f"SELECT pid {OTHERS}"))
        await asyncio.sleep(0.05)  # asyncpg reads the end of its sockets.


@pytest.mark.parametrize("size", [1, 3])
@pytest.mark.parametrize("way", full_after(1, ["asyncpg", "psycopg", "pgbouncer"]))
async def test_the_pool_of_the_application_keeps_its_settings_and_its_rollbacks(
    postgres_url, request, opened, way, size
):
    url, options = changed(postgres_url, drivername=f"postgresql+{way}"), {}
    if way == "pgbouncer":
        url, options = f"postgresql+psycopg://test@{request.getfixturevalue('pooled')}", UNPREPARED
    engine = create_async_engine(url, pool_size=size, max_overflow=0, connect_args=options)
    (settings,) = execute(postgres_url, "CREATE TABLE undone (n int)", SETTINGS)

    async def use_connections(number):
        async with AsyncExitStack() as stack:
            for _ in range(number):
                connection = await stack.enter_async_context(engine.connect())
                assert await connection.scalar(sa.text(SETTINGS)) == settings
                await connection.execute(sa.text("INSERT INTO undone VALUES (1)"))

    bench = await opened(engine, listen=way != "pgbouncer")
    await bench.add()
    await bench.succeed(await bench.run_one())
    await use_connections(1)
    await bench.store.close()
    await use_connections(size)
    await engine.dispose()
    assert execute(postgres_url, "SELECT n FROM undone") == []


async def test_a_borrowed_connection_has_its_settings_for_one_statement_and_raises_its_error(engine):
    """psycopg sends the commit before it knows of the error, and reports that as aborted, too."""
    borrowing = KeptDriverConnection(JobDatabase(engine, "power", is_own=False), keeps=False)
    (own,) = await borrowing.fetch(SETTINGS)
    with pytest.raises((asyncpg.DivisionByZeroError, psycopg.errors.DivisionByZero)):
        await borrowing.fetch("SELECT 1 / 0")
    assert [dict(row) for row in await borrowing.fetch(SETTINGS)] == [dict(own)]
    assert own["string_agg"].startswith("off off ")
    async with engine.connect() as connection:
        assert await connection.scalar(sa.text(SETTINGS)) == "on on 0 auto"
