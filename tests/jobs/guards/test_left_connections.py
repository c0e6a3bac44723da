"""A driver's own connection that a handler has left to a thread or task. The connection lasts, as in a pool."""

import asyncio
import sqlite3
import threading
from contextlib import AsyncExitStack, closing, nullcontext, suppress
from types import SimpleNamespace

import aiosqlite
import asyncmy
import asyncpg
import psycopg
import psycopg2
import pymysql
import pytest
from psycopg_pool import ConnectionPool
from sqlalchemy import make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from acemq import App, Depends, FatalError, MemoryJobStore, RetryPolicy, Topology, UnitOfWork
from acemq._guards.drivers import left_connections
from acemq._guards.handlers import cleanup_wait, left_work
from acemq._guards.resources import is_busy
from acemq.jobs import JobContext, Jobs
from tests.jobs.cluster import end_of
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until

DEBIT, CREDIT = (f"INSERT INTO entries VALUES ('{side}')" for side in ("debit", "credit"))
READ = "SELECT side FROM entries"
RUNNING = {
    "pymysql": "SELECT info FROM information_schema.processlist",
    "psycopg2": "SELECT query FROM pg_stat_activity",
}
SERVER_DRIVERS = ["psycopg", "psycopg2", "pymysql"]
DRIVERS = ["sqlite3", *SERVER_DRIVERS]


class Bank:
    """A transfer pauses after its first statement, and the handler gives up on it."""

    def __init__(self, connect, caplog):
        self.connect, self._caplog = connect, caplog
        self.connection = connect()
        self.has_begun, self.go_on, self.has_ended = threading.Event(), threading.Event(), threading.Event()

    def database(self):
        try:
            yield self.connection
        except BaseException:
            self.connection.rollback()
            raise
        self.connection.commit()

    def transfer(self, connection, first, second, in_block):
        try:
            with connection.transaction() if in_block else nullcontext():
                cursor = connection.cursor()
                cursor.execute(first)
                self.has_begun.set()
                self.go_on.wait(LIMIT_SECONDS)
                if isinstance(second, Exception):
                    raise second
                cursor.execute(second)
            connection.commit()
        finally:
            self.has_ended.set()

    async def time_out(self, connection, first=DEBIT, second=CREDIT, in_block=False):
        call = asyncio.create_task(asyncio.to_thread(self.transfer, connection, first, second, in_block))
        await until(self.has_begun.is_set)
        call.cancel()
        await asyncio.wait([call])
        raise TimeoutError

    async def run(self, handler, *, hangs=False):
        """Return the job. A transfer that hangs goes on only after the job's end."""
        jobs = Jobs(MemoryJobStore())
        task = jobs.task("t", retry=RetryPolicy.none())(handler)
        async with jobs, jobs.work("default"):
            handle = await task.enqueue()
            await (end_of(handle) if hangs else until(lambda: "waits for a thread" in self._caplog.text))
            assert not self.has_ended.is_set()
            self.go_on.set()
            await until(self.has_ended.is_set)
            await end_of(handle)
            return await handle.get()

    async def go_on_when_late(self):
        await until(lambda: any(each in self._caplog.text for each in ("takes its connection", "cannot take")))
        self.go_on.set()
        await until(self.has_ended.is_set)

    def entries(self, query=READ):
        with closing(self.connect()) as connection:
            (cursor := connection.cursor()).execute(query)
            return [side for (side,) in cursor.fetchall()]


def mysql_options(request):
    return make_url(request.getfixturevalue("mariadb_url")).translate_connect_args(username="user")


@pytest.fixture
def bank(driver, request, tmp_path, caplog, monkeypatch):
    def connect():
        if driver in ("sqlite3", "aiosqlite", "sqlalchemy"):
            return sqlite3.connect(tmp_path / "books.db", check_same_thread=False)
        if driver in ("pymysql", "asyncmy"):
            return pymysql.connect(**mysql_options(request))
        kind = psycopg2 if driver == "psycopg2" else psycopg
        return kind.connect(request.getfixturevalue("postgres_url"))

    monkeypatch.setattr(cleanup_wait, "_LOOK_SECONDS", 0.01)
    bank = Bank(connect, caplog)
    with closing(bank.connection):
        bank.connection.cursor().execute("CREATE TABLE entries (side text)")
        bank.connection.commit()
        yield bank
        bank.go_on.set()


@pytest.mark.parametrize("driver", full_after(1, ["psycopg", "pymysql", "psycopg block"]))
@pytest.mark.parametrize(("first", "entries"), [(DEBIT, []), (READ, ["credit"])], ids=["write", "read"])
async def test_a_thread_commits_only_if_no_write_was_open_at_the_failure(bank, driver, first, entries):
    async def handler(connection=Depends(bank.database)):
        await bank.time_out(connection, first, in_block="block" in driver)

    await bank.run(handler)
    assert bank.entries() == entries
    bank.transfer(bank.connection, DEBIT, CREDIT, in_block=False)
    assert bank.entries() == [*entries, "debit", "credit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", full_after(1, [*SERVER_DRIVERS, "psycopg block"]))
async def test_a_hanging_thread_loses_its_connection_and_the_error_stands(bank, driver):
    async def handler(connection=Depends(bank.database)):
        with suppress(TimeoutError):
            await bank.time_out(connection, in_block="block" in driver)
        raise FatalError("the payment is in doubt")

    assert "in doubt" in str((await bank.run(handler, hangs=True)).last_error)
    if driver in ("psycopg2", "psycopg block"):
        assert (bank.connection.closed, bank.entries()) == (True, [])
    else:
        bank.transfer(bank.connection, READ, DEBIT, in_block=False)
        assert bank.entries() == ["debit"]


@pytest.mark.parametrize("driver", full_after(1, DRIVERS))
@pytest.mark.parametrize(("first", "state"), [(DEBIT, "dead"), ("SELECT 1", "succeeded")])
async def test_the_error_of_a_thread_fails_a_success_only_after_a_write(bank, first, state):
    async def handler(connection=Depends(bank.database)):
        with suppress(TimeoutError):
            await bank.time_out(connection, first, OSError("the bank did not answer"))

    assert ((await bank.run(handler)).state, bank.entries()) == (state, [])


@pytest.mark.parametrize("driver", full_after(1, ["aiosqlite", "asyncmy", "asyncpg", "psycopg", "sqlalchemy"]))
@pytest.mark.parametrize("case", full_after(2, ["raised", "caught", "only read"]))
async def test_a_task_leaves_all_of_its_work_or_none(bank, driver, case, request, tmp_path):
    async def database():
        async with AsyncExitStack() as stack:
            yield (connection := await connect(stack))
            await (connection.execute("COMMIT") if driver == "asyncpg" else connection.commit())

    async def connect(stack):
        if driver == "sqlalchemy":
            stack.push_async_callback((engine := create_async_engine(f"sqlite+aiosqlite:///{path}")).dispose)
            return await stack.enter_async_context(AsyncSession(engine))
        if driver == "aiosqlite":
            return await stack.enter_async_context(aiosqlite.connect(path))
        if driver == "asyncmy":
            return await stack.enter_async_context(asyncmy.connect(**mysql_options(request)))
        url = request.getfixturevalue("postgres_url")
        if driver == "psycopg":
            return await stack.enter_async_context(await psycopg.AsyncConnection.connect(url))
        pool = await stack.enter_async_context(asyncpg.create_pool(url, min_size=1))
        return await stack.enter_async_context(pool.acquire())

    async def transfer(connection):
        execute = (connection.cursor() if driver == "asyncmy" else connection).execute
        as_statement = text if driver == "sqlalchemy" else str
        try:
            async with connection.transaction() if driver == "asyncpg" else nullcontext():
                await execute(as_statement(read if case == "only read" else DEBIT))
                bank.has_begun.set()
                await until(bank.go_on.is_set)
                await execute(as_statement(CREDIT))
            if driver != "asyncpg":
                await connection.commit()
        finally:
            bank.has_ended.set()

    async def mail():
        await until(bank.has_begun.is_set)
        raise OSError("the mail server did not answer")

    async def handler(job: JobContext, connection=Depends(database)):
        async def pay():
            await asyncio.gather(transfer(connection), mail())

        with suppress(OSError if case == "caught" else ()):
            await (job.step("pay", pay) if case == "caught" else pay())

    path = tmp_path / "books.db"
    read = "SELECT 1" if driver == "asyncmy" else READ  # Newer versions show the read of a table like a write.
    await bank.run(handler)
    assert bank.entries() == {"raised": [], "caught": ["debit", "credit"], "only read": ["credit"]}[case]


async def run_job(handler):
    jobs = Jobs(MemoryJobStore())
    task = jobs.task("t", retry=RetryPolicy.none())(handler)
    async with jobs, jobs.work("default"):
        await end_of(handle := await task.enqueue())
        return await handle.get()


async def leave_thread(bank, function, *args):
    call = asyncio.get_running_loop().run_in_executor(None, function, *args)
    await until(bank.has_begun.is_set)
    bank.has_begun.clear()
    call.cancel()


@pytest.mark.parametrize("driver", full_after(1, DRIVERS))
async def test_the_thread_of_a_failed_step_hinders_no_commit_of_a_parallel_step(bank, caplog):
    async def handler(job: JobContext, connection=Depends(bank.database)):
        async def book():
            connection.cursor().execute(DEBIT)
            await until(lambda: "waits for a thread" in caplog.text)
            try:
                connection.commit()
            finally:
                bank.go_on.set()

        look_up = job.step("look up", bank.time_out, connection, "SELECT 1", OSError())
        outcomes.extend(await asyncio.gather(job.step("book", book), look_up, return_exceptions=True))

    outcomes = []
    await run_job(handler)
    assert (outcomes[0], bank.entries()) == (None, ["debit"])


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["sqlite3"])
async def test_no_interrupt_of_sqlite_hits_the_rollback(bank):
    async def handler(connection=Depends(bank.database)):
        open_cursors.append(connection.execute("VALUES (1), (2), (3)"))
        with suppress(TimeoutError):
            await bank.time_out(connection, second=OSError())
        raise FatalError("the payment is in doubt")

    open_cursors = []
    assert "in doubt" in str((await bank.run(handler)).last_error)
    assert not bank.connection.in_transaction


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg"])
async def test_a_refused_thread_ends_its_copy_before_the_rollback(bank, monkeypatch):
    def load(connection):
        with suppress(Exception):
            with connection.cursor().copy("COPY entries FROM STDIN") as copy:
                bank.has_begun.set()
                bank.go_on.wait(LIMIT_SECONDS)
                copy.write_row(["debit"])
            connection.commit()
        bank.has_ended.set()

    async def handler(connection=Depends(bank.database)):
        await leave_thread(bank, load, connection)
        raise FatalError("the payment is in doubt")

    monkeypatch.setattr(cleanup_wait, "_STATEMENT_WAIT_SECONDS", 0)
    assert "in doubt" in str((await bank.run(handler)).last_error)
    assert bank.connection.execute(READ).fetchall() == []


@pytest.mark.parametrize("driver", ["asyncpg"])
async def test_a_task_commits_on_its_own_connection_from_the_same_pool(bank, postgres_url):
    async def database():
        async with pool.acquire() as connection:
            yield connection

    async def pay():
        async with pool.acquire() as own, own.transaction():
            await own.execute(DEBIT)
            bank.has_begun.set()
            await until(bank.go_on.is_set)

    async def handler(connection=Depends(database)):
        tasks.append(asyncio.create_task(pay()))
        await until(bank.has_begun.is_set)
        bank.go_on.set()
        raise OSError("the mail server did not answer")

    tasks = []
    async with asyncpg.create_pool(postgres_url, min_size=2) as pool:
        await run_job(handler)
        await tasks[0]
    assert bank.entries() == ["debit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg"])
async def test_a_refused_thread_can_borrow_a_connection_of_its_own(bank, postgres_url):
    def database():
        with pool.connection() as connection:
            yield connection

    def pay(connection):
        bank.has_begun.set()
        bank.go_on.wait(LIMIT_SECONDS)
        with pool.connection() as own:
            bank.transfer(own, DEBIT, CREDIT, in_block=False)

    async def handler(connection=Depends(database)):
        await leave_thread(bank, pay, connection)
        raise TimeoutError

    with ConnectionPool(postgres_url, min_size=1) as pool:
        await bank.run(handler, hangs=True)
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.parametrize(
    ("driver", "sleep"), [("pymysql", "sleep"), pytest.param("psycopg2", "pg_sleep", marks=pytest.mark.full)]
)
async def test_a_statement_ends_with_its_connection_and_the_error_stands(bank, driver, sleep, monkeypatch):
    statement, ends = f"SELECT {sleep}({LIMIT_SECONDS})", []

    def execute(connection):
        try:
            connection.cursor().execute(statement)
            ends.append("finished")
        except pymysql.OperationalError, psycopg2.OperationalError:
            ends.append("interrupted")

    async def handler(job: JobContext, connection=Depends(bank.database)):
        async def pay():
            call = asyncio.get_running_loop().run_in_executor(None, execute, connection)
            await until(lambda: statement in bank.entries(RUNNING[driver]))
            if driver == "psycopg2":  # The server can have a statement before libpq notes that it has sent one.
                await until(lambda: is_busy(connection))
            call.cancel()
            raise TimeoutError

        with suppress(TimeoutError):
            await pay()
        raise FatalError("the payment is in doubt")

    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0)
    assert "in doubt" in str((await run_job(handler)).last_error)
    await until(lambda: ends)
    assert ends == ["interrupted"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", full_after(1, DRIVERS))
async def test_a_committed_success_stands_beside_a_late_thread(bank):
    async def handler(connection=Depends(bank.database)):
        connection.cursor().execute(DEBIT)
        connection.commit()
        with suppress(TimeoutError):
            await bank.time_out(connection, "SELECT 1", OSError())

    job = await bank.run(handler)
    assert (job.state, bank.entries()) == ("succeeded", ["debit"])


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg2"])
async def test_a_thread_that_is_always_found_busy_commits_no_half(bank, monkeypatch):
    async def handler(connection=Depends(bank.database)):
        await bank.time_out(connection)

    monkeypatch.setattr(left_connections, "is_busy", lambda _: True)
    await bank.run(handler)
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg2"])
async def test_no_other_connection_of_a_pool_is_closed(bank):
    def repository():
        yield SimpleNamespace(connection=bank.connection, pool=SimpleNamespace(idle=[other]))

    async def handler(books=Depends(repository)):
        await leave_thread(bank, lambda: bank.transfer(books.connection, DEBIT, CREDIT, in_block=False))
        raise TimeoutError

    with closing(bank.connect()) as other:
        await asyncio.gather(run_job(handler), bank.go_on_when_late())
        assert (bank.entries(), other.closed) == (["debit", "credit"], False)


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", full_after(1, SERVER_DRIVERS))
async def test_a_late_thread_finishes_in_autocommit_mode(bank, driver):
    async def handler(connection=Depends(bank.database)):
        await bank.time_out(connection)

    if driver == "pymysql":
        bank.connection.autocommit(True)
    else:
        bank.connection.autocommit = True
    await asyncio.gather(run_job(handler), bank.go_on_when_late())
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", full_after(1, ["psycopg", "psycopg2"]))
async def test_a_wait_for_the_lock_of_another_dependency_ends_deep_in_a_service(bank, monkeypatch):
    def service():
        with bank.connect() as other:
            other.cursor().execute("LOCK entries")
            yield SimpleNamespace(other=other, books=SimpleNamespace(connection=bank.connection))

    async def handler(shop=Depends(service)):
        call = asyncio.get_running_loop().run_in_executor(None, lambda: shop.books.connection.cursor().execute(DEBIT))
        await until(lambda: DEBIT in bank.entries(RUNNING["psycopg2"]))
        call.cancel()
        raise FatalError("the payment is in doubt")

    bank.connection.cursor().execute(f"SET lock_timeout = '{2 * LIMIT_SECONDS}s'")
    monkeypatch.setattr(cleanup_wait, "_STATEMENT_WAIT_SECONDS", 0)
    assert "in doubt" in str((await run_job(handler)).last_error)


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", full_after(1, DRIVERS))
@pytest.mark.parametrize("shape", ["handler", "step"])
async def test_a_late_thread_finishes_if_its_handler_may_still_commit(bank, shape):
    async def handler(job: JobContext, connection=Depends(bank.database)):
        with suppress(TimeoutError):
            await (bank.time_out(connection) if shape == "handler" else job.step("pay", bank.time_out, connection))

    job, _ = await asyncio.gather(run_job(handler), bank.go_on_when_late())
    assert (job.state, bank.entries()) == ("succeeded", ["debit", "credit"])


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", full_after(1, ["psycopg", "pymysql"]))
async def test_the_next_user_commits_no_half_if_the_dependency_has_no_rollback(bank):
    def database():
        yield bank.connection

    async def handler(connection=Depends(database)):
        await bank.time_out(connection)

    await bank.run(handler, hangs=True)
    bank.connection.commit()
    assert bank.entries() == []


@pytest.mark.parametrize("driver", ["psycopg"])
async def test_no_commit_is_refused_in_autocommit_mode(bank):
    async def handler(connection=Depends(bank.database)):
        await bank.time_out(connection, f"BEGIN; {DEBIT}")

    bank.connection.autocommit = True
    await bank.run(handler)
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg"])
async def test_a_thread_that_keeps_one_connection_keeps_all(bank):
    def ledger():
        with bank.connect() as connection:
            connection.autocommit = True
            yield connection

    def pay(connection, books):
        books.execute(DEBIT)
        bank.transfer(connection, READ, READ, in_block=False)
        books.execute(CREDIT)

    async def handler(connection=Depends(bank.database), books=Depends(ledger)):
        await leave_thread(bank, pay, connection, books)
        raise TimeoutError

    await asyncio.gather(run_job(handler), bank.go_on_when_late())
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.parametrize("driver", ["pymysql"])
async def test_a_success_fails_if_a_failed_thread_has_undone_its_write(bank):
    def look_up(connection):
        try:
            bank.transfer(connection, READ, OSError(), in_block=False)
        finally:
            connection.rollback()

    async def handler(connection=Depends(bank.database)):
        connection.cursor().execute(DEBIT)
        await leave_thread(bank, look_up, connection)

    assert (await bank.run(handler)).state == "dead"


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg"])
async def test_a_thread_keeps_a_connection_that_acemq_may_not_roll_back(bank):
    def service():
        yield SimpleNamespace(books=SimpleNamespace(connection=bank.connection))

    async def handler(shop=Depends(service)):
        await bank.time_out(shop.books.connection)

    await asyncio.gather(run_job(handler), bank.go_on_when_late())
    bank.connection.commit()
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg2"])
async def test_a_closed_connection_hides_no_cancellation_of_the_cleanup(bank):
    async def database():
        try:
            yield bank.connection
        finally:
            raise asyncio.CancelledError

    async def handler(connection=Depends(database)):
        await bank.time_out(connection)

    assert "CancelledError" in str((await bank.run(handler, hangs=True)).last_error)


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg"])
@pytest.mark.parametrize("case", ["deep in a service", "autocommit beside a second thread"])
async def test_threads_lose_all_of_their_connections_or_none(bank, case):
    def service():
        yield SimpleNamespace(books=SimpleNamespace(connection=books))

    def pay(connection, books):
        books.execute(DEBIT)
        bank.transfer(connection, READ, READ, in_block=False)
        books.execute(CREDIT)

    async def handler(connection=Depends(bank.database), shop=Depends(service)):
        await leave_thread(bank, pay, connection, shop.books.connection)
        if books.autocommit:
            await leave_thread(bank, bank.transfer, connection, READ, READ, False)
        raise TimeoutError

    with bank.connect() as books:
        books.autocommit = "autocommit" in case
        await asyncio.gather(run_job(handler), bank.go_on_when_late())
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.parametrize("driver", full_after(1, ["psycopg", "pymysql"]))
async def test_no_rollback_hits_another_user_of_a_shared_connection(bank, caplog, monkeypatch):
    def database():
        yield bank.connection

    async def handler(connection=Depends(database)):
        await bank.time_out(connection, "SELECT 1", OSError())

    job = asyncio.create_task(run_job(handler))
    await until(lambda: "waits for a thread" in caplog.text)
    bank.connection.cursor().execute(DEBIT)
    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0)
    await asyncio.gather(job, bank.go_on_when_late())
    bank.transfer(bank.connection, READ, CREDIT, in_block=False)
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", full_after(1, SERVER_DRIVERS))
async def test_no_rollback_hits_a_silent_handler_with_the_same_connection(bank):
    def database():
        yield bank.connection

    async def handler(connection=Depends(database)):
        await has_written.wait()
        await bank.time_out(connection, "SELECT 1", OSError())

    async def neighbour(connection=Depends(database)):
        connection.cursor().execute(DEBIT)
        has_written.set()
        await bank.go_on_when_late()
        await failing
        bank.transfer(connection, READ, CREDIT, in_block=False)

    has_written = asyncio.Event()
    failing = asyncio.create_task(run_job(handler))
    await run_job(neighbour)
    assert bank.entries() == ["debit", "credit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg"])
async def test_a_hanging_thread_also_loses_its_connection_under_once(bank, tmp_path, caplog):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'inbox.db'}")
    app = App("memory://", database=engine)
    app.declare(Topology().queue("orders", dead_letter=True))

    @app.consume("orders", str, retry=RetryPolicy.none())
    @app.once()
    async def handler(order: str, unit: UnitOfWork, connection=Depends(bank.database)):
        await bank.time_out(connection)

    await app.create_tables()
    async with app.lifespan():
        await app.mq.send("orders", "o-1")
        await bank.go_on_when_late()
    await engine.dispose()
    assert ("takes its connection" in caplog.text, bank.entries()) == (True, [])
