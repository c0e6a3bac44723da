"""A step may not leave a driver's connection of its task in a transaction."""

import asyncio
import inspect
import io
import sqlite3
import threading
from contextlib import AsyncExitStack, closing, suppress
from types import SimpleNamespace

import aiosqlite
import asyncmy
import asyncpg
import psycopg
import psycopg2
import pymysql
import pytest
from sqlalchemy import make_url

from acemq import Depends, MemoryJobStore, RetryPolicy
from acemq._guards.drivers.left_connections import commit_refused, may_have_writes
from acemq._guards.drivers.open_transactions import has_transaction
from acemq._guards.started_work import STARTED_WORK, StartedWork
from acemq.jobs import JobContext, Jobs
from acemq.testing import override_dependencies
from tests.jobs.cluster import end_of
from tests.jobs.guards.entries import is_refused
from tests.support.tiers import full_after

DEBIT, CREDIT = (f"INSERT INTO entries VALUES ('{side}')" for side in ("debit", "credit"))
READ = "SELECT side FROM entries"
PLAIN = ["psycopg", "psycopg2", "pymysql"]
DRIVERS = ["default sqlite3", "sqlite3", *PLAIN, "aiosqlite", "asyncmy", "asyncpg", "async psycopg"]
REFUSED, BOOKED = ("refused", []), ("succeeded", ["debit"])


async def result_of(value):
    return await value if inspect.isawaitable(value) else value


async def execute(connection, *statements):
    for statement in statements:
        if isinstance(connection, asyncpg.Connection):
            if not connection.is_in_transaction():
                await connection.execute("BEGIN")
            await connection.execute(statement)
        elif statement in ("commit", "rollback"):
            await result_of(getattr(connection, statement)())
        else:
            cursor = await connection.cursor() if isinstance(connection, aiosqlite.Connection) else connection.cursor()
            await result_of(cursor.execute(statement))


class Books:
    def __init__(self, driver, request):
        self._driver, self._errors = driver, [OSError("the mail server did not answer")]
        if "sqlite" in driver:
            self.url = request.getfixturevalue("tmp_path") / "books.db"
        elif "my" in driver:
            self._options = make_url(request.getfixturevalue("mariadb_url")).translate_connect_args(username="user")
        else:
            self.url = request.getfixturevalue("postgres_url")

    def connect(self):
        if "sqlite" in self._driver:
            return sqlite3.connect(self.url, check_same_thread="default" in self._driver)
        if "my" in self._driver:
            return pymysql.connect(**self._options)
        return (psycopg2 if self._driver == "psycopg2" else psycopg).connect(self.url)

    async def open(self, stack):
        if self._driver in (*PLAIN, "sqlite3", "default sqlite3"):
            return stack.enter_context(closing(self.connect()))
        if self._driver == "aiosqlite":
            return await stack.enter_async_context(aiosqlite.connect(self.url))
        if self._driver == "asyncmy":
            return await stack.enter_async_context(asyncmy.connect(**self._options))
        if self._driver == "asyncpg":
            pool = await stack.enter_async_context(asyncpg.create_pool(self.url, min_size=1))
            connection = await stack.enter_async_context(pool.acquire())
            stack.push_async_callback(connection.execute, "ROLLBACK")
            return connection
        return await stack.enter_async_context(await psycopg.AsyncConnection.connect(self.url))

    async def database(self):
        async with AsyncExitStack() as stack:
            yield (connection := await self.open(stack))
            await execute(connection, "commit")

    def fail_once(self):
        if self._errors:
            raise self._errors.pop()

    async def run(self, handler):
        """Return the job's state, or "refused" if its step was, and the committed entries."""
        jobs = Jobs(MemoryJobStore())
        task = jobs.task("t", retry=RetryPolicy.fixed(2, 0.01), retry_after_crash=True)(handler)
        async with jobs, jobs.work("default"):
            await end_of(handle := await task.enqueue())
            job = await handle.get()
        with closing(self.connect()) as connection:
            (cursor := connection.cursor()).execute(READ)
            return "refused" if is_refused(job, "book") else job.state, [side for (side,) in cursor.fetchall()]

    async def fail_after(self, before=(), step=(DEBIT,), after=(), database=None):
        async def handler(job: JobContext, connection=Depends(database or self.database)):
            await execute(connection, *before)
            await job.step("book", execute, connection, *step)
            await execute(connection, *after)
            self.fail_once()

        return await self.run(handler)


@pytest.fixture
def books(driver, request):
    books = Books(driver, request)
    with closing(books.connect()) as connection:
        connection.cursor().execute("CREATE TABLE entries (side text)")
        connection.commit()
    return books


@pytest.mark.parametrize("driver", full_after(1, DRIVERS))
@pytest.mark.parametrize("around", [{}, {"before": [CREDIT]}, {"after": ["commit"]}], ids=str)
async def test_a_step_that_leaves_its_write_open_is_refused(books, around):
    assert await books.fail_after(**around) == REFUSED


@pytest.mark.parametrize("driver", full_after(1, DRIVERS))
@pytest.mark.parametrize(
    ("step", "entries"), [([DEBIT, "commit"], ["debit"]), ([DEBIT, "rollback"], []), ([READ, "commit"], [])], ids=str
)
async def test_a_step_that_ends_its_transaction_is_recorded(books, step, entries):
    assert await books.fail_after(step=step) == ("succeeded", entries)


@pytest.mark.parametrize("driver", full_after(1, [each for each in DRIVERS if each != "asyncmy"]))
@pytest.mark.parametrize("before", [[], [READ]], ids=str)
async def test_a_step_that_only_reads_is_recorded(books, before):
    assert await books.fail_after(before=before, step=[READ]) == ("succeeded", [])


@pytest.mark.parametrize("driver", ["asyncmy"])
async def test_a_read_counts_where_the_database_only_says_that_a_transaction_is_open(books):
    assert await books.fail_after(step=[READ]) == REFUSED


@pytest.mark.parametrize("driver", full_after(1, ["asyncpg", "async psycopg", "psycopg", "psycopg2"]))
@pytest.mark.parametrize(
    "lock", full_after(2, [f"{READ} FOR UPDATE", "SELECT pg_advisory_xact_lock(7)", "LOCK TABLE entries"])
)
async def test_a_step_that_leaves_a_lock_on_postgresql_is_refused(books, lock):
    assert await books.fail_after(step=[lock]) == REFUSED


@pytest.mark.parametrize("driver", full_after(1, DRIVERS))
async def test_a_step_without_the_connection_may_run_while_its_task_has_written(books):
    async def handler(job: JobContext, connection=Depends(books.database)):
        await execute(connection, DEBIT)
        await job.step("book", asyncio.sleep, 0)
        books.fail_once()

    assert await books.run(handler) == BOOKED


@pytest.mark.parametrize("driver", full_after(1, ["sqlite3", *PLAIN]))
@pytest.mark.parametrize("given", ["connection", "cursor", "repository"])
async def test_the_step_of_a_plain_task_is_refused_whatever_leads_it_to_the_connection(books, driver, given):
    def handler(job: JobContext, connection=Depends(books.database)):
        cursor, repository = connection.cursor(), SimpleNamespace(books=SimpleNamespace(connection=connection))
        calls = {
            "connection": (lambda each: each.cursor().execute(DEBIT) and None, connection),
            "cursor": (lambda each: each.execute(DEBIT) and None, cursor),
            "repository": (lambda each: each.books.connection.cursor().execute(DEBIT) and None, repository),
        }
        job.step_sync("book", *calls[given])

    assert await books.run(handler) == REFUSED


@pytest.mark.parametrize("driver", full_after(1, ["sqlite3", "psycopg2"]))
async def test_a_connection_that_the_task_has_opened_itself_counts_if_the_step_gets_it(books):
    async def handler(job: JobContext):
        with closing(books.connect()) as connection:
            await job.step("book", execute, connection, DEBIT)

    assert await books.run(handler) == REFUSED


@pytest.mark.parametrize("driver", full_after(1, ["asyncpg", "psycopg"]))
async def test_a_test_may_keep_its_own_transaction_open(books):
    def of_test():
        yield connection

    async with AsyncExitStack() as stack:
        await execute(connection := await books.open(stack), READ)
        with override_dependencies({books.database: of_test}):
            assert await books.fail_after(step=["SAVEPOINT one", DEBIT, "RELEASE one"]) == ("succeeded", [])


@pytest.mark.parametrize("driver", ["aiosqlite", "default sqlite3"])
@pytest.mark.parametrize(("step", "outcome"), [([DEBIT], REFUSED), ([DEBIT, "commit"], BOOKED)], ids=str)
async def test_only_a_write_counts_if_each_commit_begins_a_transaction(books, driver, step, outcome):
    async def database():
        connect = aiosqlite.connect if driver == "aiosqlite" else sqlite3.connect
        connection = await result_of(connect(books.url, autocommit=False))
        try:
            yield connection
        finally:
            await result_of(connection.close())

    assert await books.fail_after(step=step, database=database) == outcome


@pytest.mark.parametrize("driver", full_after(1, ["psycopg", "psycopg2"]))
async def test_a_copy_is_refused_like_any_write(books, driver):
    async def book(connection):
        if driver == "psycopg2":
            connection.cursor().copy_from(io.StringIO("debit\n"), "entries")
        else:
            with connection.cursor().copy("COPY entries FROM STDIN") as copy:
                copy.write_row(["debit"])

    async def handler(job: JobContext, connection=Depends(books.database)):
        await job.step("book", book, connection)

    assert await books.run(handler) == REFUSED


@pytest.mark.parametrize("driver", ["sqlite3"])
async def test_a_step_does_not_wait_for_a_count_of_changes(books):
    class Connection(sqlite3.Connection):
        total_changes = property(lambda _: questions.append("blocks while another thread runs a statement"))

    async def database():
        with closing(sqlite3.connect(books.url, factory=Connection)) as connection:
            yield connection

    async def handler(job: JobContext, connection=Depends(database)):
        await job.step("look up", execute, connection, READ)

    questions = []
    assert await books.run(handler) == ("succeeded", [])
    assert not questions


@pytest.mark.parametrize("driver", ["sqlite3"])
@pytest.mark.parametrize(
    ("version", "is_bound", "is_asked"),
    [((3, 51, 2), False, True), ((3, 53, 0), False, False), ((3, 53, 0), True, True)],
)
async def test_sqlite3_is_asked_only_if_no_other_thread_can_block_that(books, monkeypatch, version, is_bound, is_asked):
    class Connection(sqlite3.Connection):
        in_transaction = property(lambda self: asked.append(self))

    def database():
        with closing(sqlite3.connect(books.url, factory=Connection, check_same_thread=is_bound)) as connection:
            yield connection

    asked = []
    monkeypatch.setattr(sqlite3, "sqlite_version_info", version)
    assert await books.fail_after(step=[DEBIT, "commit"], database=database) == BOOKED
    assert bool(asked) == is_asked


@pytest.fixture
def askers(monkeypatch):
    """The threads that ask aiosqlite for its transaction."""
    threads, ask = set(), aiosqlite.Connection.in_transaction.fget
    noted = property(lambda self: threads.add(threading.get_ident()) or ask(self))
    monkeypatch.setattr(aiosqlite.Connection, "in_transaction", noted)
    return threads


@pytest.mark.parametrize("driver", ["aiosqlite"])
async def test_the_loop_does_not_ask_aiosqlite_for_the_transaction_of_a_step(books, askers):
    assert await books.fail_after() == REFUSED
    assert threading.get_ident() not in askers


@pytest.mark.parametrize("driver", ["aiosqlite"])
@pytest.mark.parametrize("rest", [["commit"], [CREDIT, "commit"]], ids=str)
async def test_the_loop_does_not_ask_aiosqlite_before_it_refuses_a_commit(books, askers, rest):
    async def handler(connection=Depends(books.database)):
        await execute(connection, DEBIT)
        asyncio.gather(execute(connection, *rest), return_exceptions=True)
        raise OSError("the mail server did not answer")

    assert await books.run(handler) == ("dead", [])
    assert threading.get_ident() not in askers


@pytest.mark.parametrize("check", [may_have_writes, has_transaction])
def test_a_shared_connection_never_gets_the_question_that_holds_the_gil(monkeypatch, check):
    class Connection(sqlite3.Connection):
        in_transaction = property(lambda self: asked.append(self))
        backup = None

    asked = []
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 53, 0))
    with closing(sqlite3.connect(":memory:", factory=Connection, check_same_thread=False)) as connection:
        assert not check(connection)
        connection.executescript("BEGIN; CREATE TABLE notes (text)")
        assert check(connection)
    assert not asked


@pytest.mark.parametrize("driver", ["sqlite3"])
@pytest.mark.parametrize(("version", "sees_attached"), [((3, 51, 0), True), ((3, 53, 0), False)])
def test_only_the_writes_of_the_connection_itself_count(books, monkeypatch, version, sees_attached):
    monkeypatch.setattr(sqlite3, "sqlite_version_info", version)
    with closing(books.connect()) as writer, closing(books.connect()) as idle:
        writer.execute(DEBIT)
        assert (may_have_writes(writer), may_have_writes(idle)) == (True, False)
        writer.executescript("ATTACH ':memory:' AS other; BEGIN; CREATE TABLE other.notes (text)")
        assert may_have_writes(writer) == sees_attached


async def test_a_guard_keeps_a_cancelled_rollback_in_the_queue_of_aiosqlite():
    async with aiosqlite.connect(":memory:") as connection:
        await connection.execute("BEGIN")
        token = STARTED_WORK.set(work := StartedWork(None))
        with commit_refused(connection, [work]), suppress(TimeoutError):
            async with asyncio.timeout(0):
                await connection.rollback()
        STARTED_WORK.reset(token)
        await connection.cursor()
        assert not connection.in_transaction
