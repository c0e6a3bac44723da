"""A step that does not commit on a driver's own connection. No retry may succeed without its writes."""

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
from psycopg2.extras import RealDictConnection
from sqlalchemy import make_url

from acemq import DbJobStore, Depends, MemoryJobStore, RedisJobStore, RetryPolicy
from acemq._guards.drivers import transactions
from acemq._guards.drivers.left_connections import commit_refused, may_have_writes
from acemq._guards.drivers.listeners import listen_to
from acemq._guards.drivers.transactions import is_seen_open
from acemq._guards.started_work import STARTED_WORK, StartedWork
from acemq.jobs import JobContext, Jobs
from acemq.jobs.worker.guards import late_steps, run_writes
from tests.jobs.cluster import end_of
from tests.waiting import LIMIT_SECONDS

DEBIT, CREDIT = (f"INSERT INTO entries VALUES ('{side}')" for side in ("debit", "credit"))
READ = "SELECT side FROM entries"
PLAIN = ["psycopg", "psycopg2", "pymysql"]
DRIVERS = [*PLAIN, "aiosqlite", "asyncmy", "asyncpg", "async psycopg"]
LOST, BOOKED = ("lost", []), ("succeeded", ["debit"])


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
        """Return the job's state, or "lost" if its error names the step, and the committed entries."""
        jobs = Jobs(MemoryJobStore())
        task = jobs.task("t", retry=RetryPolicy.fixed(2, 0.01), retry_after_crash=True)(handler)
        async with jobs, jobs.work("default"):
            await end_of(handle := await task.enqueue())
            job = await handle.get()
            requeued = await jobs.dead.requeue(job.id, by="test")
        self.error = job.last_error
        is_lost = job.state == "dead" and "step 'book' is recorded, but" in str(job.last_error)
        assert not is_lost or requeued.skipped == {"needs_inspection": 1}
        with closing(self.connect()) as connection:
            (cursor := connection.cursor()).execute(READ)
            return "lost" if is_lost else job.state, [side for (side,) in cursor.fetchall()]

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


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.parametrize("around", [{}, {"before": [CREDIT], "after": [CREDIT]}, {"after": ["rollback"]}], ids=str)
@pytest.mark.short(3)
async def test_a_run_that_drops_the_writes_of_a_step_is_not_retried(books, around):
    assert await books.fail_after(**around) == LOST


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.parametrize(
    ("statements", "entries"),
    [
        ({"step": [DEBIT, "commit", READ]}, ["debit"]),
        ({"after": ["commit", CREDIT]}, ["debit", "credit"]),
        ({"before": [CREDIT], "step": [READ, "DELETE FROM entries WHERE side = 'none'"]}, ["credit"]),
    ],
    ids=["the step commits", "the handler commits", "only the handler writes"],
)
@pytest.mark.short(3)
async def test_a_run_that_drops_no_write_of_a_step_is_retried(books, statements, entries):
    assert await books.fail_after(**statements) == ("succeeded", entries)


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.parametrize(("first", "outcome"), [(DEBIT, LOST), (READ, ("succeeded", []))], ids=["write", "read"])
@pytest.mark.short(2)
async def test_only_writes_before_a_savepoint_count_after_its_rollback(books, first, outcome):
    assert await books.fail_after(step=[first, "SAVEPOINT one", CREDIT, "ROLLBACK TO SAVEPOINT one"]) == outcome


@pytest.mark.parametrize("driver", DRIVERS)
async def test_a_step_that_outlasts_the_failure_of_its_handler_counts(books):
    async def mail():
        await has_begun.wait()
        books.fail_once()

    async def book(connection):
        has_begun.set()
        await has_failed.wait()
        await execute(connection, DEBIT)

    async def handler(job: JobContext, connection=Depends(books.database)):
        try:
            await asyncio.gather(job.step("book", book, connection), mail())
        finally:
            has_failed.set()

    has_begun, has_failed = asyncio.Event(), asyncio.Event()
    assert await books.run(handler) == LOST


@pytest.mark.parametrize("driver", DRIVERS)
async def test_the_write_of_another_branch_does_not_count(books):
    async def audit(connection):
        await has_begun.wait()
        await execute(connection, DEBIT)
        has_written.set()

    async def look_up(connection):
        has_begun.set()
        await has_written.wait()

    async def handler(job: JobContext, connection=Depends(books.database)):
        await asyncio.gather(job.step("book", look_up, connection), audit(connection))
        books.fail_once()

    has_begun, has_written = asyncio.Event(), asyncio.Event()
    assert await books.run(handler) == BOOKED


@pytest.mark.parametrize("driver", DRIVERS)
async def test_the_commit_at_a_suspension_keeps_the_writes(books):
    async def handler(job: JobContext, connection=Depends(books.database)):
        await job.step("book", execute, connection, DEBIT)
        await job.sleep("pause", 0.01)
        books.fail_once()

    assert await books.run(handler) == BOOKED


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.short(1)
async def test_a_cleanup_that_fails_before_its_commit_drops_the_writes(books):
    async def database():
        async with AsyncExitStack() as stack:
            yield await books.open(stack)
            books.fail_once()

    async def handler(job: JobContext, connection=Depends(database)):
        await job.step("book", execute, connection, DEBIT)

    assert await books.run(handler) == LOST


@pytest.mark.parametrize("driver", ["asyncpg", "psycopg", "psycopg2"])
async def test_the_commit_of_a_failed_transaction_is_a_rollback(books):
    async def handler(job: JobContext, connection=Depends(books.database)):
        await job.step("book", execute, connection, DEBIT)
        with suppress(Exception):
            await execute(connection, "SELECT 1 / 0")
        await execute(connection, "commit")
        books.fail_once()

    assert await books.run(handler) == LOST


@pytest.mark.parametrize("driver", PLAIN)
async def test_a_plain_handler_may_make_the_cursor_of_its_step(books):
    def book(cursor):
        cursor.execute(DEBIT)

    def handler(job: JobContext, connection=Depends(books.database)):
        job.step_sync("book", book, connection.cursor())
        books.fail_once()

    assert await books.run(handler) == LOST


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.short(1)
async def test_a_test_may_keep_its_transaction_open_for_the_retry(books):
    def database():
        yield connection

    async with AsyncExitStack() as stack:
        connection = await books.open(stack)
        assert await books.fail_after(database=database) == ("succeeded", [])


@pytest.mark.parametrize("driver", ["psycopg2"])
async def test_a_connection_keeps_its_kind_of_rows(books):
    def database():
        with closing(psycopg2.connect(books.url, connection_factory=RealDictConnection)) as connection:
            yield connection

    def look_up(connection):
        (cursor := connection.cursor()).execute("SELECT 1 AS one")
        return cursor.fetchone()["one"]

    def handler(job: JobContext, connection=Depends(database)):
        job.step_sync("book", look_up, connection)

    assert await books.run(handler) == ("succeeded", [])


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.short(1)
async def test_a_cleanup_may_commit_after_a_failure(books):
    async def database():
        async with AsyncExitStack() as stack:
            connection = await books.open(stack)
            stack.push_async_callback(execute, connection, "commit")
            yield connection

    assert await books.fail_after(database=database) == BOOKED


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
async def test_a_handler_may_need_the_only_connection_to_its_file(books):
    before, after = ["PRAGMA journal_mode = WAL"], ["commit", "PRAGMA journal_mode = DELETE"]
    assert await books.fail_after(before=before, after=after) == BOOKED


@pytest.mark.parametrize("driver", [*DRIVERS, "sqlite3"])
@pytest.mark.short(1)
async def test_a_write_of_no_rows_after_the_commit_does_not_count(books):
    assert await books.fail_after(step=[DEBIT, "commit", "DELETE FROM entries WHERE side = 'none'"]) == BOOKED


@pytest.mark.parametrize("driver", ["asyncpg", "psycopg", "psycopg2"])
@pytest.mark.parametrize(("table", "outcome"), [("entries", LOST), ("wanted", ("succeeded", []))])
async def test_a_copy_counts_unless_its_table_ends_with_the_transaction(books, driver, table, outcome):
    async def book(connection):
        await execute(connection, "CREATE TEMP TABLE wanted (side text) ON COMMIT DROP")
        if driver == "asyncpg":
            await connection.copy_records_to_table(table, records=[("debit",)])
        elif driver == "psycopg2":
            connection.cursor().copy_from(io.StringIO("debit\n"), table)
        else:
            with connection.cursor().copy(f"COPY {table} FROM STDIN") as copy:
                copy.write_row(["debit"])

    async def handler(job: JobContext, connection=Depends(books.database)):
        await job.step("book", book, connection)
        books.fail_once()

    assert await books.run(handler) == outcome


@pytest.mark.parametrize("driver", ["asyncpg"])
@pytest.mark.parametrize(("rows", "outcome"), [([("debit",)], LOST), ([], ("succeeded", []))])
async def test_a_batch_counts_unless_it_is_empty(books, rows, outcome):
    async def handler(job: JobContext, connection=Depends(books.database)):
        await execute(connection, READ)
        await job.step("book", connection.executemany, "INSERT INTO entries VALUES ($1)", rows)
        books.fail_once()

    assert await books.run(handler) == outcome


@pytest.mark.parametrize("driver", ["asyncmy", "pymysql"])
@pytest.mark.parametrize(("kind", "outcome"), [("TABLE", BOOKED), ("TEMPORARY TABLE", LOST)])
@pytest.mark.short(1)
async def test_a_new_table_commits_on_mysql(books, kind, outcome):
    assert await books.fail_after(step=[DEBIT, f"CREATE {kind} other (id int)"]) == outcome


@pytest.mark.parametrize("driver", DRIVERS)
async def test_a_temporary_table_does_not_count(books):
    step = ["CREATE TEMPORARY TABLE wanted (side text)", "INSERT INTO wanted VALUES ('debit')"]
    assert await books.fail_after(step=step) == ("succeeded", [])


@pytest.mark.parametrize("driver", DRIVERS)
async def test_an_empty_transaction_after_the_commit_does_not_count(books):
    assert await books.fail_after(step=[DEBIT, "commit", "BEGIN"]) == BOOKED


@pytest.mark.parametrize("driver", ["aiosqlite", "asyncpg"])
@pytest.mark.parametrize(
    ("insert", "state"), [(f"{DEBIT} ON CONFLICT DO NOTHING", "succeeded"), (CREDIT, "lost")], ids=["known", "new"]
)
async def test_an_insert_without_a_count_counts_unless_it_may_do_nothing(books, driver, insert, state):
    async def book(connection):
        await execute(connection, DEBIT, "CREATE UNIQUE INDEX sides ON entries (side)", "commit", READ)
        await (connection.fetch(insert) if driver == "asyncpg" else execute(connection, f"{insert} RETURNING side"))

    async def handler(job: JobContext, connection=Depends(books.database)):
        await job.step("book", book, connection)
        books.fail_once()

    assert await books.run(handler) == (state, ["debit"])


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
    monkeypatch.setattr(run_writes, "_WARNED", set())
    assert await books.fail_after(step=[DEBIT, "commit"], database=database) == BOOKED
    assert bool(asked) == is_asked


@pytest.mark.parametrize("driver", ["aiosqlite", "sqlite3"])
@pytest.mark.parametrize("statement", ["BEGIN IMMEDIATE", "INSERT INTO entries (rowid) VALUES (1), (1)"])
async def test_the_lock_of_a_failed_step_does_not_fail_its_sibling(books, statement, monkeypatch):
    async def database():
        async with AsyncExitStack() as stack:
            stack.push_async_callback(execute, connection := await books.open(stack), "rollback")
            yield connection

    def client():
        yield SimpleNamespace()

    async def book(connection):
        if not has_locked.is_set():
            try:
                await execute(connection, statement)
                books.fail_once()
            finally:
                has_locked.set()

    def pay(bank):
        has_locked.wait(LIMIT_SECONDS)
        payments.append(bank)
        with closing(books.connect()) as own, own:
            own.execute(DEBIT)

    async def handler(job: JobContext, connection=Depends(database), bank=Depends(client)):
        await asyncio.gather(job.step("pay", pay, bank), job.step("book", book, connection))

    payments, has_locked = [], threading.Event()
    monkeypatch.setattr(late_steps, "_SQLITE_WAIT_SECONDS", 0)
    assert (await books.run(handler), len(payments)) == (BOOKED, 1)


@pytest.fixture
def askers(monkeypatch):
    """The threads that ask aiosqlite for its transaction."""
    threads, ask = set(), aiosqlite.Connection.in_transaction.fget
    noted = property(lambda self: threads.add(threading.get_ident()) or ask(self))
    monkeypatch.setattr(aiosqlite.Connection, "in_transaction", noted)
    return threads


@pytest.mark.parametrize("driver", ["aiosqlite"])
async def test_the_loop_does_not_ask_aiosqlite_for_the_transaction_of_a_test(books, askers):
    def database():
        yield connection

    async with aiosqlite.connect(books.url) as connection:
        assert await books.fail_after(database=database) == ("succeeded", [])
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


@pytest.mark.parametrize("check", [may_have_writes, is_seen_open])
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


@pytest.mark.parametrize("driver", ["aiosqlite"])
@pytest.mark.parametrize(("after", "expected"), [([], LOST), (["commit"], BOOKED)], ids=str)
async def test_the_close_of_a_cursor_is_no_rollback(books, after, expected):
    async def book(connection):
        await (await connection.execute(DEBIT)).close()

    async def handler(job: JobContext, connection=Depends(books.database)):
        await job.step("book", book, connection)
        await execute(connection, *after)
        books.fail_once()

    assert await books.run(handler) == expected


@pytest.mark.parametrize("driver", ["aiosqlite", "default sqlite3"])
async def test_a_read_lock_from_before_the_first_step_is_seen(books, askers):
    async def handler(job: JobContext, connection=Depends(books.database)):
        assert not is_seen_open(connection)
        await execute(connection, "BEGIN", READ)
        assert is_seen_open(connection)

    assert await books.run(handler) == ("succeeded", [])
    assert threading.get_ident() not in askers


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


@pytest.mark.short(1)
@pytest.mark.parametrize("driver", ["aiosqlite"])
@pytest.mark.parametrize("store", ["redis", "sql"])
async def test_a_job_that_is_safe_to_repeat_needs_an_inspection_if_a_cancel_drops_its_writes(books, store, request):
    url = request.getfixturevalue("redis_url" if store == "redis" else "postgres_url")
    jobs = Jobs(RedisJobStore(url) if store == "redis" else DbJobStore(url, create_schema=True))
    has_booked = asyncio.Event()

    @jobs.task("t", retry_after_crash=True)
    async def task(job: JobContext, connection=Depends(books.database)):
        await job.step("book", execute, connection, DEBIT)
        has_booked.set()
        await asyncio.Event().wait()

    async with jobs, jobs.work("default"):
        handle = await task.enqueue()
        await has_booked.wait()
        await handle.cancel()
        await end_of(handle)
        assert (await jobs.dead.requeue(handle.id, by="test")).skipped == {"needs_inspection": 1}


@pytest.mark.parametrize(
    ("before", "running", "is_open"),
    [("", "INSERT INTO t SELECT wait()", True), ("BEGIN", "SELECT wait()", True), ("", "SELECT wait()", False)],
)
async def test_a_transaction_of_aiosqlite_is_seen_during_its_first_noted_statement(before, running, is_open):
    has_begun, may_end = threading.Event(), threading.Event()
    async with aiosqlite.connect(":memory:") as connection:
        await connection.create_function("wait", 0, lambda: has_begun.set() or may_end.wait(LIMIT_SECONDS))
        await connection.executescript(f"CREATE TABLE t (k); {before}")
        listen_to(connection)
        statement = asyncio.create_task(execute(connection, running))
        await asyncio.to_thread(has_begun.wait, LIMIT_SECONDS)
        was_seen = is_seen_open(connection)
        may_end.set()
        await statement
    assert was_seen == is_open


@pytest.mark.parametrize("driver", ["aiosqlite", "psycopg"])
async def test_nested_savepoints_may_have_one_name(books):
    after = ["SAVEPOINT one", "SAVEPOINT one", "RELEASE one", "ROLLBACK TO one", "commit"]
    assert await books.fail_after(after=after) == BOOKED


@pytest.mark.parametrize("driver", ["sqlite3"])
async def test_a_slow_answer_of_sqlite3_delays_the_cleanup_but_not_the_loop(books, monkeypatch):
    def has_write_lock(_):
        was_asked.set()
        events.append("answer" if may_answer.wait(LIMIT_SECONDS) else "blocked")

    def database():
        with closing(books.connect()) as connection:
            try:
                yield connection
            finally:
                events.append("cleanup")

    async def book(connection):
        await has_begun.wait()
        books.fail_once()

    async def pay():
        has_begun.set()
        await asyncio.to_thread(was_asked.wait, LIMIT_SECONDS)
        asyncio.get_running_loop().call_later(0.1, may_answer.set)

    async def handler(job: JobContext, connection=Depends(database)):
        await asyncio.gather(job.step("book", book, connection), job.step("pay", pay))

    events, has_begun, was_asked, may_answer = [], asyncio.Event(), threading.Event(), threading.Event()
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 53, 0))
    monkeypatch.setattr(late_steps, "_LOOK_SECONDS", 0.01)
    monkeypatch.setattr(transactions, "has_write_lock", has_write_lock)
    await books.run(handler)
    assert events[:2] == ["answer", "cleanup"]


@pytest.mark.parametrize("driver", ["aiosqlite"])
async def test_the_error_names_each_lost_step(books):
    async def handler(job: JobContext, connection=Depends(books.database)):
        for name, statement in {"book": DEBIT, "look up": READ, "credit": CREDIT, "fee": DEBIT}.items():
            await job.step(name, execute, connection, statement)
        books.fail_once()

    assert await books.run(handler) == LOST
    assert books.error.endswith("the same holds for 2 more: 'credit', 'fee'")


@pytest.mark.parametrize("driver", ["aiosqlite"])
async def test_many_lost_steps_leave_room_for_the_advice(books):
    async def handler(job: JobContext, connection=Depends(books.database)):
        for name in ("book", *(f"book the order {number}" for number in range(200))):
            await job.step(name, execute, connection, DEBIT)
        raise OSError("long " * 1000)

    assert await books.run(handler) == LOST
