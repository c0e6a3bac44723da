"""The watch tells one stuck connection, server or worker from a healthy one that looks much the same."""

import asyncio
import sys
import time
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

import acemq
from acemq import DbIdempotencyStore, RetryPolicy, Topology
from acemq._drivers import sockets
from acemq._drivers.sql.database import drop_idle, run_transaction
from acemq._drivers.sql.watch import connections, inspector, thread
from acemq._drivers.sql.watch.engines import note_worker, watch_of
from acemq.jobs import Jobs
from tests.drivers.watched import DRIVERS, become_worker, is_lost, on, pooler_before, proxied, rounds, run, sync
from tests.drivers.watched import second_port as second_port
from tests.drivers.watched import short_ticks as short_ticks
from tests.drivers.watched import url as url
from tests.support.proxy import Proxy
from tests.support.waiting import LIMIT_SECONDS, until

pytestmark = [
    pytest.mark.full,
    pytest.mark.real_time,
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux counts traffic"),
]


@asynccontextmanager
async def with_own_line(url, **options):
    """The only connection in the pool leads through a proxy that no probe uses."""
    async with proxied(url, **options) as (engine, proxy), Proxy(url.host, url.port) as line:
        await become_worker(engine)
        await drop_idle(engine)
        proxy.lead_to(line.port)
        await run(engine)
        proxy.lead_to(url.port)
        yield engine, line


async def strand_probe(url, engine, proxy, line):
    """Silence the probe, and none of the connections that the engine already has."""
    ticks = watch_of(sync(engine)).inspector
    proxy.lead_to(line.port)
    ticks.rest()
    began_at = ticks.now
    await until(lambda: ticks.probes.heard_at > began_at)
    proxy.lead_to(url.port)
    line.strand()


async def kernel_tick():
    """Let the clock of the kernel advance, so that it knows which side has sent last."""
    await asyncio.sleep(0.02)


def block(engine):
    ticks = watch_of(sync(engine)).inspector
    end = ticks.now + 6 * inspector.ROUND_TICKS
    while ticks.now < end:
        time.sleep(0.01)


@pytest.fixture
def unknown_order(monkeypatch):
    """The kernel shows no wait, as after half an answer, or often right after a slow statement."""

    def traffic_of(number):
        traffic = sockets.traffic_of(number)
        return traffic and traffic._replace(has_sent_last=False)

    monkeypatch.setattr(connections, "traffic_of", traffic_of)


@pytest.fixture
def unknown_traffic(monkeypatch):
    """The kernel counts nothing, as on macOS or with a Unix socket."""
    monkeypatch.setattr(connections, "traffic_of", lambda number: None)


CALLS = {
    "statement": lambda connection: connection.exec_driver_sql("SELECT 1"),
    "many": lambda connection: connection.execute(sa.text("SELECT :word"), [{"word": "a"}, {"word": "b"}]),
    "bare": lambda connection: connection.exec_driver_sql("SELECT 1", execution_options={"no_parameters": True}),
    "commit": sa.Connection.commit,
    "rollback": sa.Connection.rollback,
}


@on("asyncpg", "pymysql")
@pytest.mark.parametrize("call", CALLS)
async def test_a_stuck_call_is_ended_although_the_kernel_shows_no_wait(url, call, unknown_order):
    def work(connection):
        connection.exec_driver_sql("SELECT 1")
        line.strand()
        CALLS[call](connection)

    async with with_own_line(url) as (engine, line), asyncio.timeout(LIMIT_SECONDS):
        with pytest.raises(sa.exc.DBAPIError):
            await run_transaction(engine, nullcontext, work)


@on("asyncmy")
async def test_a_stuck_reset_of_the_pool_is_ended(url, unknown_order, caplog):
    async with with_own_line(url) as (engine, line), asyncio.timeout(LIMIT_SECONDS), engine.connect():
        line.strand()
    assert "they get no answer" in caplog.text


@on("psycopg", "asyncmy")
async def test_a_stuck_ping_of_the_pool_is_ended(url):
    async with with_own_line(url, pool_pre_ping=True) as (engine, line):
        await kernel_tick()
        line.strand()
        await run(engine)


@on("asyncmy")
async def test_a_stuck_call_on_the_connection_of_the_driver_is_ended(url):
    async with with_own_line(url) as (engine, line), engine.connect() as connection:
        raw = (await connection.get_raw_connection()).driver_connection
        await kernel_tick()
        line.strand()
        with pytest.raises(engine.dialect.dbapi.OperationalError):
            await asyncio.wait_for(raw.cursor().execute("SELECT 1"), LIMIT_SECONDS)
        await connection.invalidate()


@on("asyncmy")
async def test_a_cursor_whose_last_rows_are_stuck_is_ended(url):
    rows = "SELECT repeat('x', 100000) UNION ALL SELECT repeat('x', 100000) UNION ALL SELECT get_lock(database(), 600)"
    async with with_own_line(url) as (engine, line), engine.connect() as connection, engine.connect() as holder:
        await holder.exec_driver_sql("SELECT get_lock(database(), 0)")
        result = await connection.stream(sa.text(rows))
        fetching = asyncio.create_task(result.all())
        await rounds(engine, 6)
        assert not fetching.done()
        line.strand()
        await holder.exec_driver_sql("SELECT release_lock(database())")
        with pytest.raises(sa.exc.DBAPIError):
            await asyncio.wait_for(fetching, LIMIT_SECONDS)


@on("asyncmy")
async def test_a_pause_after_a_command_without_an_answer_is_not_ended(url):
    async with (
        proxied(url, is_worker=True) as (engine, proxy),
        Proxy(url.host, url.port) as line,
        engine.begin() as connection,
    ):
        raw = (await connection.get_raw_connection()).driver_connection
        if not hasattr(raw, "prepare"):
            pytest.skip("this version prepares no statements")
        statement = await raw.prepare("SELECT 1")
        await kernel_tick()
        await statement.close()
        await strand_probe(url, engine, proxy, line)
        await rounds(engine, 8)


@on("asyncpg")
async def test_a_pause_is_not_ended_after_a_stuck_probe(url):
    async with (
        proxied(url, is_worker=True) as (engine, proxy),
        Proxy(url.host, url.port) as line,
        engine.begin() as connection,
    ):
        await connection.exec_driver_sql("SELECT 1")
        await strand_probe(url, engine, proxy, line)
        await rounds(engine, 8)


@on("psycopg_async")
async def test_a_pause_in_a_copy_is_not_ended_after_a_stuck_probe(url):
    async with (
        proxied(url, is_worker=True) as (engine, proxy),
        Proxy(url.host, url.port) as line,
        engine.begin() as connection,
    ):
        await connection.exec_driver_sql("CREATE TABLE lines (line text)")
        raw = (await connection.get_raw_connection()).driver_connection
        async with raw.cursor().copy("COPY lines FROM STDIN") as copying:
            await kernel_tick()
            await copying.write("x\n" * 50_000)
            await strand_probe(url, engine, proxy, line)
            await rounds(engine, 8)


async def keep_busy(engine, connection):
    waiting = asyncio.create_task(rounds(engine, 8))
    while not waiting.done():
        await connection.exec_driver_sql("SELECT 1")


@on("asyncpg", "pgbouncer")
async def test_without_counters_of_traffic_a_stuck_probe_ends_no_transaction(url, unknown_traffic):
    async with proxied(url, is_worker=True) as (engine, proxy), Proxy(url.host, url.port) as line:
        async with engine.begin() as pausing, engine.begin() as busy:
            await pausing.exec_driver_sql("SELECT 1")
            await strand_probe(url, engine, proxy, line)
            proxy.delay(0.01)
            await keep_busy(engine, busy)


@on("asyncpg", "pgbouncer")
@pytest.mark.parametrize("call", ["statement", "commit"])
async def test_without_counters_of_traffic_a_call_that_is_stuck_with_the_probe_is_ended(url, call, unknown_traffic):
    async with proxied(url, is_worker=True) as (engine, proxy):
        await become_worker(engine)
        async with engine.connect() as connection:
            await connection.exec_driver_sql("SELECT 1")
            proxy.strand()
            with pytest.raises(sa.exc.DBAPIError):
                await asyncio.wait_for(connection.run_sync(CALLS[call]), LIMIT_SECONDS)


@on("asyncpg")
async def test_a_server_that_answers_is_not_silent_although_a_stuck_probe_cannot_be_replaced(url, monkeypatch):
    async with proxied(url, is_worker=True) as (engine, proxy), Proxy(url.host, url.port) as line:
        async with engine.begin() as pausing, engine.begin() as busy:
            await pausing.exec_driver_sql("SELECT 1")
            await strand_probe(url, engine, proxy, line)
            proxy.refuse()
            proxy.delay(0.01)
            monkeypatch.setattr(inspector, "SILENCE_TICKS", 25)
            await keep_busy(engine, busy)


@on("psycopg")
@pytest.mark.parametrize("event", ["do_execute", "commit"])
async def test_a_later_listener_of_the_program_runs_once_and_may_pause(url, event):
    calls = []
    async with with_own_line(url) as (engine, _):
        sa.event.listen(engine, event, lambda *_: calls.append(block(engine)))
        await run(engine)
    assert len(calls) == 1


@on("asyncpg")
async def test_a_stuck_commit_is_ended_after_a_listener_of_the_program(url, unknown_order):
    async with with_own_line(url) as (engine, line):
        sa.event.listen(engine.sync_engine, "commit", lambda _: line.strand())
        assert await is_lost(engine)


@on("asyncpg")
async def test_an_answer_that_the_driver_has_read_outlasts_a_blocked_event_loop(url):
    engine = create_async_engine(url)
    await become_worker(engine)
    async with engine.begin() as connection:
        raw = (await connection.get_raw_connection()).driver_connection
        raw.add_log_listener(lambda *_: block(engine))
        await connection.exec_driver_sql("DO 'BEGIN PERFORM pg_sleep(1); RAISE NOTICE ''done''; END'")
    await engine.dispose()


@on(*DRIVERS)
@pytest.mark.parametrize("way", ["to_server", "to_client"])
async def test_a_query_that_is_stuck_in_a_proxy_is_ended(url, way):
    async with with_own_line(url) as (engine, line):
        line.swallow(way)
        assert await is_lost(engine)
        await run(engine)


@on("psycopg_async")
async def test_a_slow_query_whose_answer_is_stuck_after_a_notice_is_ended(url):
    slow = "DO 'BEGIN PERFORM pg_sleep(0.1); RAISE NOTICE ''begun''; PERFORM pg_advisory_xact_lock(1); END'"
    async with with_own_line(url) as (engine, line), engine.connect() as stuck:
        has_begun = asyncio.Event()
        (await stuck.get_raw_connection()).driver_connection.add_notice_handler(lambda _: has_begun.set())
        async with engine.begin() as holder:
            await holder.exec_driver_sql("SELECT pg_advisory_xact_lock(1)")
            waiting = asyncio.create_task(stuck.exec_driver_sql(slow))
            await has_begun.wait()
            line.strand()
            await rounds(engine, 6)
            assert not waiting.done()
        with pytest.raises(sa.exc.DBAPIError):
            await asyncio.wait_for(waiting, LIMIT_SECONDS)


@on("asyncpg")
async def test_a_large_result_that_is_stuck_half_way_is_ended(url):
    async with with_own_line(url) as (engine, line):
        reading = asyncio.create_task(run(engine, "SELECT repeat('x', 100000) FROM generate_series(1, 5000)"))
        await until(lambda: line.passed["to_client"] > 100_000)
        line.swallow("to_client")
        with pytest.raises(sa.exc.DBAPIError):
            await reading


@on("asyncpg")
async def test_a_login_that_is_stuck_beside_an_older_probe_is_given_up(url):
    async with proxied(url, is_worker=True) as (engine, proxy), Proxy(url.host, url.port) as line:
        await become_worker(engine)
        await drop_idle(engine)
        line.swallow("to_client")
        proxy.lead_to(line.port)
        waiting = asyncio.create_task(run(engine))
        await until(lambda: line.accepted)
        proxy.lead_to(url.port)
        with pytest.raises(TimeoutError, match="has not answered this login"):
            await waiting


@on("asyncpg", "asyncmy", "pgbouncer")
@pytest.mark.full
async def test_once_goes_on_after_its_commit_was_stuck_in_a_proxy(url, name, unknown_order):
    async def book(message, unit):
        await unit.session.execute(sa.text("UPDATE account SET cents = cents + 1"))
        line.strand()

    async with with_own_line(url) as (engine, line), acemq.connect(f"memory://{name}") as mq:
        await run(engine, "CREATE TABLE account AS SELECT 0 AS cents")
        await mq.declare(Topology().queue("q"))
        once = mq.once(book, session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
        async with mq.consume("q", int, once, retry=RetryPolicy.none()) as consumer:
            await mq.send("q", 1)
            await until(lambda: consumer.counters.acked)
        async with engine.connect() as connection:
            assert await connection.scalar(sa.text("SELECT cents FROM account")) == 1


@on("asyncpg", "pgbouncer")
async def test_a_stuck_session_of_a_job_is_ended_or_degrades_the_health(url, request):
    jobs, done = Jobs(acemq.MemoryJobStore()), []

    @jobs.task("book.v1", retry=RetryPolicy.fixed(2, 0.01))
    async def book() -> None:
        async with async_sessionmaker(engine)() as session:
            done.append(await session.scalar(sa.text("SELECT 1")))

    async with with_own_line(url) as (engine, line), jobs, jobs.work("default") as worker:
        line.swallow("to_server")
        await book.enqueue()
        if request.node.callspec.params["url"] == "pgbouncer":
            await until(lambda: "has not answered a statement" in worker.health().detail)
            assert (await jobs.health()).status == "degraded"
            line.release()
        await until(lambda: done and worker.health().status == "up")


@on("psycopg_async")
async def test_pauses_in_a_copy_a_pipeline_a_large_result_and_a_listener_are_not_ended(url):
    async def copy(raw):
        await raw.execute("CREATE TABLE lines (line text)")
        async with raw.cursor().copy("COPY lines FROM STDIN") as copying:
            await kernel_tick()
            await copying.write("x\n" * 50_000)
            await rounds(engine, 6)

    async def pipeline(raw):
        async with raw.pipeline():
            await raw.execute("SELECT 1")
            await kernel_tick()
            await raw.execute("SELECT length(%s)", ["x" * 100_000])
            await rounds(engine, 6)

    async def read(raw):
        async for number, _ in raw.cursor().stream("SELECT n, repeat('x', 100000) FROM generate_series(1, 300) n"):
            if number == 1:
                await rounds(engine, 6)

    async def listen(raw):
        await raw.execute("LISTEN news")
        await raw.commit()
        await rounds(engine, 6)

    async def use(pause):
        async with engine.begin() as connection:
            await pause((await connection.get_raw_connection()).driver_connection)
            await connection.exec_driver_sql("SELECT 1")

    async with proxied(url) as (engine, _):
        await become_worker(engine)
        await asyncio.gather(*map(use, (copy, pipeline, read, listen)))


@on("asyncpg")
async def test_a_large_statement_outlasts_an_event_loop_that_is_blocked_half_way(url):
    engine = create_async_engine(url)
    await become_worker(engine)
    async with engine.connect() as connection:
        raw = (await connection.get_raw_connection()).driver_connection
        length = await raw.prepare("SELECT length($1::text)")
        await kernel_tick()
        asyncio.get_running_loop().call_soon(block, engine)
        assert await length.fetchval("x" * 30_000_000) == 30_000_000
    await engine.dispose()


@on("asyncpg", "asyncmy")
@pytest.mark.full
async def test_the_freeze_of_a_second_server_ends_only_its_connections(url, second_port):
    async with proxied(url, is_worker=True) as (engine, proxy), Proxy(url.host, second_port) as line:
        await become_worker(engine)
        async with engine.begin() as first:
            await first.exec_driver_sql("SELECT 1")
            proxy.lead_to(line.port)
            await run(engine)
            await rounds(engine, 4)
            line.strand()
            proxy.lead_to(url.port)
            assert await is_lost(engine)
            await first.exec_driver_sql("SELECT 1")


@on("asyncpg", "asyncmy")
@pytest.mark.full
async def test_the_locks_of_a_worker_that_freezes_in_its_first_transaction_are_freed(url, monkeypatch):
    monkeypatch.setattr(thread, "FIRST_HEARTBEAT_SECONDS", LIMIT_SECONDS)
    async with proxied(url) as (other, _), proxied(url) as (engine, proxy):
        await become_worker(other)
        await run(other, "CREATE TABLE account AS SELECT 1 AS cents")
        await until(lambda: proxy.open_connections == 1)
        note_worker(engine.sync_engine)
        async with engine.connect() as holder:
            proxy.refuse()
            await holder.exec_driver_sql("UPDATE account SET cents = 2")
            proxy.strand()
            try:
                await run(other, "UPDATE account SET cents = 3")
            finally:
                proxy.cut()
                await holder.invalidate()


@on("pgbouncer")
@pytest.mark.parametrize("new_logins", ["reach another pooler", "wait for the pool"])
async def test_transactions_that_fill_a_pooler_are_not_ended(url, postgres_url, new_logins, monkeypatch):
    """With `auth_query`, a login needs a session of the pool."""
    with pooler_before(postgres_url) as second:
        async with (
            proxied(url, is_worker=True) as (engine, proxy),
            Proxy(second.host, second.port) as line,
            AsyncExitStack() as stack,
        ):
            await become_worker(engine)
            await run(engine, "CREATE TABLE account AS SELECT 1 AS cents")
            holder, *others = [await stack.enter_async_context(engine.connect()) for _ in range(4)]
            proxy.lead_to(line.port)
            if new_logins == "wait for the pool":
                line.swallow("to_client")
            monkeypatch.setattr(inspector, "SILENCE_TICKS", 15)

            async def update(connection):
                await connection.exec_driver_sql("UPDATE account SET cents = 3")
                await connection.commit()

            await holder.exec_driver_sql("UPDATE account SET cents = 2")
            waiting = asyncio.gather(*map(update, others))
            await rounds(engine, 8)
            await holder.commit()
            await waiting


@pytest.fixture
def short_pool_wait(monkeypatch):
    monkeypatch.setattr(inspector, "POOL_WAIT_TICKS", 20)


@on("pgbouncer")
@pytest.mark.parametrize("way", ["to_server", "to_client"])
async def test_a_query_that_is_stuck_before_a_pooler_is_ended(url, way, short_pool_wait):
    async with with_own_line(url) as (engine, line):
        line.swallow(way)
        assert await is_lost(engine)
        await run(engine)


@on("pgbouncer")
async def test_a_large_result_that_is_stuck_before_a_pooler_is_ended(url, short_pool_wait):
    await test_a_large_result_that_is_stuck_half_way_is_ended(url)


@on("pgbouncer")
async def test_slow_work_and_pauses_outlast_the_longest_wait_for_a_pooler(url, short_pool_wait):
    async def many_short_statements():
        async with engine.begin() as connection:
            await connection.execute(sa.text("SELECT pg_sleep(:seconds)"), [{"seconds": 0.25}] * 20)

    async def pause_in_a_copy():
        async with engine.begin() as connection:
            raw = (await connection.get_raw_connection()).driver_connection
            await raw.execute("CREATE TABLE lines (line text)")
            async with raw.cursor().copy("COPY lines FROM STDIN") as copying:
                await kernel_tick()
                await copying.write("x\n" * 50_000)
                await rounds(engine, 9)

    async with proxied(url) as (engine, _):
        await become_worker(engine)
        async with engine.begin() as pausing:
            await pausing.exec_driver_sql("SELECT 1")
            await run(engine, "SELECT pg_sleep(5)")
            await many_short_statements()
            await pause_in_a_copy()


@on("pgbouncer")
@pytest.mark.full
async def test_a_slow_query_behind_a_pooler_is_not_judged_by_another_server(url, second_port, short_pool_wait):
    async with proxied(url, is_worker=True) as (engine, proxy), engine.begin() as connection:
        with pooler_before(f"postgresql://test@{url.host}:{second_port}/{url.database}") as second:
            proxy.lead_to(second.port)
            watch_of(engine.sync_engine).inspector.rest()
            await connection.exec_driver_sql("SELECT pg_sleep(5)")


@on("pgbouncer")
@pytest.mark.parametrize("probe", ["answers", "is stuck"])
async def test_a_slow_query_behind_a_pooler_is_not_judged_by_another_user(url, postgres_url, probe, short_pool_wait):
    """Rotating credentials may change the user."""
    async with proxied(url, is_worker=True) as (engine, proxy), Proxy(url.host, url.port) as line:
        await run(engine, f"CREATE USER {url.database}")
        with pooler_before(str(sa.make_url(postgres_url).set(username=url.database))) as second:
            line.lead_to(second.port)
            async with engine.begin() as connection:
                await connection.exec_driver_sql("SELECT 1")
                proxy.lead_to(second.port)
                watch_of(engine.sync_engine).inspector.rest()
                if probe == "is stuck":
                    await strand_probe(second, engine, proxy, line)
                await connection.exec_driver_sql("SELECT pg_sleep(5)")


@on("asyncmy")
async def test_a_long_wait_behind_a_pooler_of_mysql_is_only_reported(url, short_pool_wait, monkeypatch):
    """Such poolers often send a query to a replica that no probe sees."""
    monkeypatch.setattr(connections, "session_id", lambda raw: raw.thread_id() + 10**6)
    async with with_own_line(url) as (engine, line):
        line.swallow("to_server")
        waiting = asyncio.create_task(run(engine))
        await until(lambda: waiting.done() or watch_of(engine.sync_engine).standstill)
        line.release()
        await waiting


@on("pgbouncer")
@pytest.mark.full
async def test_a_slow_query_behind_a_pooler_is_not_judged_by_a_replica(url, start_postgresql, short_pool_wait):
    """A pooler may spread the transactions of one connection over several servers."""
    primary = start_postgresql()
    direct = sa.make_url(primary.create_database(url.database))
    replica = primary.make_standby()
    async with Proxy(url.host, replica.port) as behind, AsyncExitStack() as stack:
        stack.callback(replica.discard)
        pooled = stack.enter_context(pooler_before(str(direct.set(port=behind.port))))
        engine = create_async_engine(pooled, connect_args={"prepare_threshold": None})
        stack.push_async_callback(engine.dispose)
        note_worker(engine)
        async with engine.connect() as slow, engine.connect() as holder:
            await holder.exec_driver_sql("SELECT 1")
            behind.lead_to(primary.port)
            await slow.exec_driver_sql("SELECT 1")
            await holder.commit()
            await slow.exec_driver_sql("SELECT pg_sleep(5)")
