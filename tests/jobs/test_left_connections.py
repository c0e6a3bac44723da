"""A driver's own connection that a handler has left to a thread or task. The connection lasts, as in a pool."""

import asyncio
import sqlite3
import threading
from contextlib import AsyncExitStack, closing, nullcontext, suppress

import aiosqlite
import asyncmy
import asyncpg
import psycopg
import pymysql
import pytest
from sqlalchemy import make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from acemq import Depends, FatalError, JobContext, Jobs, MemoryJobStore, RetryPolicy
from acemq.core.dependencies import left_work
from tests.jobs.cluster import end_of
from tests.waiting import LIMIT_SECONDS, until

DEBIT, CREDIT = (f"INSERT INTO entries VALUES ('{side}')" for side in ("debit", "credit"))
READ = "SELECT side FROM entries"
DRIVERS = ["sqlite3", "psycopg", "psycopg2", "pymysql"]
NamedLikePsycopg2 = type("connection", (psycopg.Connection,), {"__module__": "psycopg2"})
"""acemq treats it as a connection that can have no guard."""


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

    def entries(self):
        with closing(self.connect()) as connection:
            (cursor := connection.cursor()).execute(READ)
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
        kind = NamedLikePsycopg2 if driver == "psycopg2" else psycopg.Connection
        return kind.connect(request.getfixturevalue("postgres_url"))

    monkeypatch.setattr(left_work, "_LOOK_SECONDS", 0.01)
    bank = Bank(connect, caplog)
    with closing(bank.connection):
        bank.connection.cursor().execute("CREATE TABLE entries (side text)")
        bank.connection.commit()
        yield bank
        bank.go_on.set()


@pytest.fixture
def no_wait(monkeypatch):
    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0)


@pytest.mark.parametrize("driver", [*DRIVERS, "psycopg block"])
@pytest.mark.parametrize("shape", ["handler", "step"])
@pytest.mark.parametrize(("first", "entries"), [(DEBIT, []), (READ, ["credit"])], ids=["write", "read"])
async def test_a_thread_commits_only_if_no_write_was_open_at_the_failure(bank, driver, shape, first, entries):
    async def handler(job: JobContext, connection=Depends(bank.database)):
        async def pay():
            await bank.time_out(connection, first, in_block="block" in driver)

        await (pay() if shape == "handler" else job.step("pay", pay))

    await bank.run(handler)
    assert bank.entries() == entries
    bank.transfer(bank.connection, DEBIT, CREDIT, in_block=False)
    assert bank.entries() == [*entries, "debit", "credit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", [*DRIVERS, "psycopg block"])
async def test_a_hanging_thread_loses_its_connection_and_the_error_stands(bank, driver):
    async def handler(connection=Depends(bank.database)):
        with suppress(TimeoutError):
            await bank.time_out(connection, in_block="block" in driver)
        raise FatalError("the payment is in doubt")

    assert "in doubt" in str((await bank.run(handler, hangs=True)).last_error)
    if driver in ("psycopg2", "psycopg block"):
        assert (bank.connection.closed, bank.entries()) == (True, [])
    else:
        await until(lambda: driver != "sqlite3" or bank.connection.execute("PRAGMA query_only").fetchone() == (0,))
        bank.transfer(bank.connection, READ, DEBIT, in_block=False)
        assert bank.entries() == ["debit"]


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg", "pymysql"])
async def test_a_handler_goes_on_beside_the_hanging_thread_of_its_step(bank):
    async def handler(job: JobContext, connection=Depends(bank.database)):
        with suppress(TimeoutError):
            await job.step("pay", bank.time_out, connection)
        connection.rollback()
        connection.cursor().execute("INSERT INTO entries VALUES ('in doubt')")

    assert ((await bank.run(handler, hangs=True)).state, bank.entries()) == ("succeeded", ["in doubt"])


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg"])
async def test_no_run_succeeds_whose_connection_was_closed(bank):
    def database():
        with bank.connection:  # This skips the commit of a closed connection.
            yield bank.connection

    async def handler(job: JobContext, connection=Depends(database)):
        with suppress(TimeoutError):
            await job.step("pay", bank.time_out, connection, in_block=True)

    assert (await bank.run(handler, hangs=True)).state == "dead"


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.parametrize(("first", "state"), [(DEBIT, "dead"), ("SELECT 1", "succeeded")])
async def test_the_error_of_a_thread_fails_a_success_only_after_a_write(bank, first, state):
    async def handler(connection=Depends(bank.database)):
        with suppress(TimeoutError):
            await bank.time_out(connection, first, OSError("the bank did not answer"))

    assert ((await bank.run(handler)).state, bank.entries()) == (state, [])


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("driver", ["psycopg", "pymysql"])
@pytest.mark.parametrize(("thread", "state"), [("read", "succeeded"), ("wrote", "dead"), ("is wanted", "dead")])
async def test_a_success_beside_a_hanging_thread_drops_no_wanted_work(bank, thread, state):
    async def handler(connection=Depends(bank.database)):
        if thread == "is wanted":
            asyncio.get_running_loop().run_in_executor(None, attempt, connection)
            await until(bank.has_begun.is_set)
        else:
            with suppress(TimeoutError):
                await bank.time_out(connection, DEBIT if thread == "wrote" else "SELECT 1")

    def attempt(connection):
        with suppress(Exception):
            bank.transfer(connection, "SELECT 1", CREDIT, in_block=False)

    assert ((await bank.run(handler, hangs=True)).state, bank.entries()) == (state, [])


@pytest.mark.parametrize("driver", ["aiosqlite", "asyncmy", "asyncpg", "psycopg", "sqlalchemy"])
@pytest.mark.parametrize("is_caught", [False, True])
async def test_the_task_of_a_failed_step_leaves_all_of_its_work_or_none(bank, driver, is_caught, request, tmp_path):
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
                await execute(as_statement(DEBIT))
                bank.has_begun.set()
                await until(bank.go_on.is_set)
                await execute(as_statement(CREDIT))
            await connection.commit()
        finally:
            bank.has_ended.set()

    async def mail():
        await until(bank.has_begun.is_set)
        raise OSError("the mail server did not answer")

    async def handler(job: JobContext, connection=Depends(database)):
        async def pay():
            await asyncio.gather(transfer(connection), mail())

        with suppress(OSError if is_caught else ()):
            await job.step("pay", pay)

    path = tmp_path / "books.db"
    await bank.run(handler)
    assert bank.entries() == (["debit", "credit"] if is_caught and driver != "asyncpg" else [])
