"""A session that an `async` handler has passed to a thread or task, and then left behind."""

import asyncio
import sqlite3
import threading
from contextlib import ExitStack, closing, contextmanager, suppress
from contextvars import ContextVar
from types import SimpleNamespace

import aiosqlite
import anyio
import psycopg
import pytest
from asgiref.sync import sync_to_async
from django.db.backends.dummy.base import DatabaseWrapper
from sqlalchemy import NullPool, create_engine, event, make_url, select, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from acemq import AcemqError, Ack, App, Depends, FatalError, MemoryJobStore, Message, RetryPolicy, Topology, connect
from acemq._guards.handlers import cleanup_wait, left_work
from acemq._guards.resources import is_busy
from acemq._guards.started_work import follow_started_work
from acemq.core.time_limit import OUTSIDE_TIME_LIMIT
from acemq.engine.dependencies import is_success
from acemq.jobs import JobContext, Jobs
from tests.jobs.cluster import end_of
from tests.jobs.guards.entries import Entry
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until

TWICE = RetryPolicy.fixed(2, 0)
WHOLE = ["debit", "credit"]
CURRENT = ContextVar("session")


class Ledger:
    """Its first transfer pauses after the debit, until acemq waits for it or closes its session."""

    def __init__(self, engine, caplog):
        self.engine, self._caplog = engine, caplog
        self.open = lambda: Session(engine)
        self.has_debited, self.go_on = threading.Event(), threading.Event()
        self.cleanups = self.transfers = 0

    def session(self):
        try:
            with closing(self.open()) as session:
                yield session
                session.commit()
        finally:
            self.cleanups += 1
            self.go_on.set()

    def transfer(self, session, commits=True):
        as_statement = str if isinstance(session, sqlite3.Connection) else text
        try:
            session.execute(as_statement("INSERT INTO entries (side) VALUES ('debit')"))
            self.has_debited.set()
            self.go_on.wait(LIMIT_SECONDS)
            session.execute(as_statement("INSERT INTO entries (side) VALUES ('credit')"))
            if commits:
                session.commit()
        finally:
            self.transfers += 1

    async def time_out_once(self, work):
        work = asyncio.ensure_future(work)
        await until(self.has_debited.is_set)
        await asyncio.wait_for(work, None if self.go_on.is_set() else 0)

    @property
    def is_awaited(self):
        return "waits for a thread or task" in self._caplog.text

    async def entries_after(self, runs):
        await until(lambda: self.cleanups or self.is_awaited)
        self.go_on.set()
        await until(lambda: self.cleanups == self.transfers == runs)
        with self.engine.connect() as connection:
            return connection.scalars(text("SELECT side FROM entries")).all()


@pytest.fixture
def ledger(tmp_path, caplog, monkeypatch):
    monkeypatch.setattr(cleanup_wait, "_LOOK_SECONDS", 0.01)
    engine = create_engine(f"sqlite:///{tmp_path}/books.db", connect_args={"timeout": LIMIT_SECONDS})
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE entries (side text, cents int)"))
    ledger = Ledger(engine, caplog)
    yield ledger
    ledger.go_on.set()
    engine.dispose()


@pytest.fixture
def jobs():
    return Jobs(MemoryJobStore())


def by_context(call, session):
    CURRENT.set(session)
    return asyncio.to_thread(lambda: call(CURRENT.get()))


def in_repository(call, session):
    service = SimpleNamespace(repository=SimpleNamespace(session=session))
    return sync_to_async(lambda: call(service.repository.session), thread_sensitive=False)()


def in_executor(call, session):
    return asyncio.get_running_loop().run_in_executor(None, call, session)


def by_anyio(call, session):
    run_sync = anyio.to_thread.run_sync
    return run_sync(call, session, abandon_on_cancel=True)


@pytest.mark.parametrize("in_thread", [asyncio.to_thread, by_context, in_repository, in_executor, by_anyio])
@pytest.mark.parametrize("kind", ["session", "connection"])
async def test_a_message_is_booked_whole_and_once(ledger, kind, in_thread):
    if kind == "connection":
        ledger.open = ledger.engine.connect

    async def handler(order: str, session=Depends(ledger.session)):
        await ledger.time_out_once(in_thread(ledger.transfer, session))

    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("orders", dead_letter=True))
        await mq.send("orders", "o-1")
        async with mq.consume("orders", str, handler, retry=TWICE):
            assert await ledger.entries_after(runs=2) == WHOLE


async def test_the_handler_rolls_back_only_after_the_thread_of_its_step(jobs, ledger):
    async def pay(session):
        await ledger.time_out_once(asyncio.to_thread(ledger.transfer, session, commits=False))

    @jobs.task("t")
    async def task(job: JobContext, session=Depends(ledger.session)):
        try:
            await job.step("pay", pay, session)
        except TimeoutError:
            session.rollback()

    async with jobs, jobs.work("default"):
        await task.enqueue()
        assert await ledger.entries_after(runs=1) == []


@pytest.mark.parametrize("kind", ["session", "driver"])
async def test_a_handler_that_catches_its_timeout_commits_all_of_the_work(jobs, ledger, kind):
    if kind == "driver":
        ledger.open = lambda: sqlite3.connect(ledger.engine.url.database, check_same_thread=False)

    def transfer(session):
        with session.begin() if kind == "session" else session:
            ledger.transfer(session, commits=False)

    @jobs.task("t")
    async def task(session=Depends(ledger.session)):
        with suppress(TimeoutError):
            await ledger.time_out_once(asyncio.to_thread(transfer, session))

    async with jobs, jobs.work("default"):
        await task.enqueue()
        assert await ledger.entries_after(runs=1) == WHOLE


async def test_a_returned_failure_stops_the_commit_in_a_session_of_the_context(jobs, ledger):
    def ambient():
        with contextmanager(ledger.session)() as session:
            CURRENT.set(session)
            yield

    @jobs.task("t", retry=TWICE)
    async def task(ambient=Depends(ambient)):
        try:
            await ledger.time_out_once(asyncio.to_thread(ledger.transfer, CURRENT.get()))
        except TimeoutError:
            return Ack.retry()

    async with jobs, jobs.work("default"):
        await task.enqueue()
        assert await ledger.entries_after(runs=2) == WHOLE


@pytest.mark.parametrize("earlier", ["nothing", "read", "set", "begin and read", "add", "read and add"])
async def test_a_thread_may_record_its_payment_if_the_rollback_takes_nothing_from_it(jobs, ledger, earlier):
    def pay(session):
        if "begin" in earlier:
            session.begin()
        if "read" in earlier:
            session.execute(select(1))
        if earlier == "set":
            with suppress(DBAPIError):  # SQLite lacks this statement, but acemq has seen it.
                session.execute(text("SET LOCAL statement_timeout = 5000"))
        if "add" in earlier:
            session.add(Entry(cents=5))
        ledger.has_debited.set()
        ledger.go_on.wait(LIMIT_SECONDS)
        ledger.transfer(session)

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(session=Depends(ledger.session)):
        await ledger.time_out_once(asyncio.to_thread(pay, session))

    async with jobs, jobs.work("default"):
        await task.enqueue()
        assert await ledger.entries_after(runs=1) == (WHOLE if earlier in ("nothing", "read", "set") else [])


@pytest.mark.parametrize("handler", ["with dependency", "once"])
@pytest.mark.parametrize("debits", ["before the failure", "after it"])
async def test_the_session_outlasts_a_task_that_gather_leaves_behind(ledger, handler, debits):
    engine = create_async_engine(ledger.engine.url.set(drivername="sqlite+aiosqlite"))
    app, events = App("memory://", name="books", database=engine), []
    app.declare(Topology().queue("orders", dead_letter=True))

    async def database():
        async with AsyncSession(engine) as session:
            yield session

    async def transfer(session):
        try:
            await session.execute(
                text("SELECT 1" if debits == "after it" else "INSERT INTO entries VALUES ('debit', 5)")
            )
            event.listen(session.sync_session, "after_transaction_end", lambda *_: events.append("rolled back"))
            ledger.has_debited.set()
            await until(lambda: events or ledger.is_awaited)
            await session.execute(text("INSERT INTO entries VALUES ('credit', 5)"))
            events.append("written")
        except AcemqError:
            events.append("refused")

    async def mail():
        await until(ledger.has_debited.is_set)
        raise OSError("the mail server did not answer")

    async def with_dependency(order: str, session=Depends(database)):
        await session.execute(select(1))
        await asyncio.gather(transfer(session), mail())

    @app.once()
    async def once(order: str, unit):
        await asyncio.gather(transfer(unit.session), mail())

    app.consume("orders", str, retry=RetryPolicy.none())(once if handler == "once" else with_dependency)
    await app.create_tables()
    async with app.lifespan():
        await app.mq.send("orders", "o-1")
        await until(lambda: len(events) >= 2)
    await engine.dispose()
    is_refused = handler != "once" and debits == "before the failure"  # Under `once`, no task can commit.
    assert events == ["refused" if is_refused else "written", "rolled back"]


@pytest.mark.parametrize("has_failed", [False, True])
async def test_a_thread_that_may_have_a_driver_delays_only_a_failure_and_not_for_ever(
    jobs, ledger, caplog, monkeypatch, has_failed
):
    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0.5)
    ledger.open = lambda: sqlite3.connect(":memory:")

    def ask(service):
        ledger.has_debited.set()
        ledger.go_on.wait()

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(connection=Depends(ledger.session)):
        with suppress(() if has_failed else TimeoutError):
            await ledger.time_out_once(asyncio.to_thread(ask, SimpleNamespace(run=connection.cursor().execute)))

    async with jobs, jobs.work("default"):
        await task.enqueue()
        await until(lambda: ledger.cleanups)
    assert ("waits for a thread" in caplog.text) == has_failed


@pytest.mark.parametrize("shape", ["handler", "step", "beside a plain step"])
async def test_a_stop_gives_the_job_back_and_commits_nothing(jobs, ledger, shape):
    async def pay(session):
        await asyncio.to_thread(ledger.transfer, session)

    @jobs.task("t")
    async def task(job: JobContext, session=Depends(ledger.session)):
        others = [job.step("mail", ledger.go_on.wait, LIMIT_SECONDS)] if shape == "beside a plain step" else []
        await asyncio.gather(*others, pay(session) if shape == "handler" else job.step("pay", pay, session))

    async with jobs, jobs.work("default") as worker:
        handle = await task.enqueue()
        await until(ledger.has_debited.is_set)
        stop = await worker.close(0)
        assert stop.abandoned == ((handle.id,) if shape == "beside a plain step" else ())
        assert await ledger.entries_after(runs=1) == []
        assert (await handle.get()).state == ("running" if stop.abandoned else "pending")


@pytest.mark.parametrize("has_once", [False, True])
async def test_a_thread_with_a_row_of_an_async_session_does_not_delay_the_rollback(ledger, has_once):
    engine = create_async_engine(ledger.engine.url.set(drivername="sqlite+aiosqlite"))
    app, has_rolled_back = App("memory://", database=engine), asyncio.Event()

    async def get_session(message: Message[str]):
        try:
            async with AsyncSession(engine) as session:
                yield session
        finally:
            has_rolled_back.set()

    def print_label(entry):
        ledger.has_debited.set()
        ledger.go_on.wait(LIMIT_SECONDS)

    async def handler(order: str, session: AsyncSession = Depends(get_session)):
        session.add(entry := Entry())
        await ledger.time_out_once(asyncio.to_thread(print_label, entry))

    app.consume("orders", str, retry=RetryPolicy.none())(app.once()(handler) if has_once else handler)
    app.declare(Topology().queue("orders", dead_letter=True))
    await app.create_tables()
    async with app.lifespan(None):
        await app.mq.send("orders", "o-1")
        await until(lambda: has_rolled_back.is_set() or ledger.is_awaited)
        ledger.go_on.set()
    assert ledger.has_debited.is_set()
    assert not ledger.is_awaited


async def test_no_other_thread_delays_the_cleanup(jobs, ledger, caplog):
    def render(*_):
        ledger.has_debited.set()
        ledger.go_on.wait(LIMIT_SECONDS)

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(ledger.session)):
        session.execute(text("SELECT 1"))
        await ledger.time_out_once(asyncio.to_thread(render, job, ledger.engine))

    async with jobs, jobs.work("default"):
        await task.enqueue()
        await until(lambda: ledger.cleanups or "waits for a thread" in caplog.text)
        ledger.go_on.set()
    assert "waits for a thread" not in caplog.text


async def test_a_thread_that_outlasts_the_wait_is_refused_and_not_awaited_again(jobs, ledger, caplog, monkeypatch):
    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0.5)

    def pay(row):
        ledger.has_debited.set()
        ledger.go_on.wait(LIMIT_SECONDS)
        ledger.transfer(CURRENT.get()[0])

    async def step():
        await ledger.time_out_once(asyncio.to_thread(pay, Entry(cents=5)))

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(ledger.session)):
        CURRENT.set([session])
        await job.step("pay", step)

    async with jobs, jobs.work("default"):
        await task.enqueue()
        await until(lambda: ledger.cleanups)
        assert await ledger.entries_after(runs=1) == []
    assert caplog.text.count("waits for a thread") == 1


@pytest.mark.parametrize("receiver", ["job", "message"])
async def test_the_wait_turns_no_fatal_error_into_a_timeout(jobs, ledger, receiver):
    tasks, errors = [], []

    def database():
        try:
            yield Session()
        except BaseException as error:
            errors.append(type(error))

    async def handler(order: str, session=Depends(database)):
        tasks.append(asyncio.create_task(asyncio.sleep(0.2, session)))
        raise FatalError("the payment is in doubt")

    task = jobs.task("t", timeout=0.05)(handler)
    async with connect("memory://") as mq, jobs, jobs.work("default"):
        await mq.declare(Topology().queue("orders", dead_letter=True))
        async with mq.consume("orders", str, handler, handler_timeout=0.05):
            await (task.enqueue("o-1") if receiver == "job" else mq.send("orders", "o-1"))
            await until(lambda: errors)
    assert (errors, tasks[0].done()) == ([FatalError], True)


async def test_a_task_that_never_ends_does_not_get_its_job_abandoned(jobs, ledger, monkeypatch):
    monkeypatch.setattr(left_work, "_CANCELLED_WAIT_SECONDS", 0.01)
    tasks = []

    @jobs.task("t", timeout=0.05, retry=RetryPolicy.none())
    async def task(session=Depends(ledger.session)):
        tasks.append(asyncio.create_task(asyncio.sleep(10 * LIMIT_SECONDS, session)))
        await asyncio.shield(tasks[0])

    async with jobs, jobs.work("default"):
        await end_of(handle := await task.enqueue())
        tasks[0].cancel()
        assert not (await handle.get()).abandoned


@pytest.mark.parametrize("case", ["alone", "too long"])
async def test_a_statement_that_cannot_be_interrupted_gets_more_time(jobs, ledger, monkeypatch, case):
    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0)
    if case == "too long":
        monkeypatch.setattr(cleanup_wait, "_STATEMENT_WAIT_SECONDS", 0)

    @event.listens_for(ledger.engine, "before_cursor_execute")
    def slow_statement(*_):
        ledger.has_debited.set()
        ledger.go_on.wait(LIMIT_SECONDS)

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(session=Depends(ledger.session)):
        await ledger.time_out_once(by_context(lambda own: own.scalar(select(1)), session))

    async with jobs, jobs.work("default"):
        await task.enqueue()
        await until(lambda: ledger.cleanups or ledger.is_awaited)
        ledger.go_on.set()
    assert ledger.is_awaited == (case == "alone")


async def test_a_cancellation_during_the_wait_keeps_an_error_that_may_be_final(ledger):
    async def handler():
        await ledger.time_out_once(asyncio.to_thread(ledger.transfer, session))

    with ledger.open() as session, ExitStack() as hooks:
        hooks.callback(follow_started_work(asyncio.get_running_loop()))
        run = asyncio.create_task(left_work.with_left_work(handler(), [session]))
        await until(lambda: ledger.is_awaited)
        run.cancel()
        ledger.go_on.set()
        await asyncio.wait([run])
    assert (type(run.exception()), ledger.transfers) == (TimeoutError, 1)


async def test_parallel_waits_stop_the_time_of_a_job_once(sim):
    async def wait():
        with OUTSIDE_TIME_LIMIT.get()():
            await sim.sleep(20)

    @sim.jobs.task("t", timeout=10, retry=RetryPolicy.none())
    async def task():
        await asyncio.gather(wait(), wait())
        await sim.sleep(100)

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(28)
    assert (await handle.get()).state == "running"
    await sim.advance(4)
    assert (await handle.get()).state == "dead"


async def test_a_success_does_not_wait_for_a_task_that_waits_for_its_commit(jobs, ledger):
    started = []

    @jobs.task("t")
    async def task(session=Depends(ledger.session)):
        started.append(asyncio.get_running_loop().run_in_executor(None, ledger.go_on.wait, LIMIT_SECONDS))
        started.append(asyncio.create_task(until(lambda: session and ledger.cleanups)))

    async with jobs, jobs.work("default"):
        await (await task.enqueue()).wait()
        await asyncio.gather(*started)
    assert not ledger.is_awaited


@pytest.mark.parametrize(
    ("server", "driver", "slow", "running"),
    full_after(
        1,
        [
            ("postgres_url", "postgresql+psycopg", "pg_sleep", "SELECT query FROM pg_stat_activity"),
            ("mariadb_url", "mysql+pymysql", "sleep", "SELECT info FROM information_schema.processlist"),
        ],
    ),
    ids=["psycopg", "pymysql"],
)
async def test_a_statement_that_outlasts_the_wait_is_interrupted(jobs, ledger, request, server, driver, slow, running):
    request.getfixturevalue("monkeypatch").setattr(left_work, "_WAIT_SECONDS", 0)
    engine = create_engine(make_url(request.getfixturevalue(server)).set(drivername=driver))
    ledger.open, statement, calls = lambda: Session(engine), f"SELECT {slow}({LIMIT_SECONDS}) AS report", []

    def is_running():
        with engine.connect() as connection:
            return statement in connection.scalars(text(running)).all()

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(session=Depends(ledger.session)):
        calls.append(asyncio.create_task(asyncio.to_thread(session.execute, text(statement))))
        await until(is_running)
        raise OSError("the mail server did not answer")

    async with jobs, jobs.work("default"):
        await end_of(await task.enqueue())
        with pytest.raises(DBAPIError):
            await calls[0]
    engine.dispose()


@pytest.mark.full
@pytest.mark.parametrize("is_caught", [False, True])
async def test_a_failed_step_interrupts_nothing_that_its_handler_may_commit(jobs, ledger, monkeypatch, is_caught):
    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0)
    monkeypatch.setattr(cleanup_wait, "_STATEMENT_WAIT_SECONDS", 1)
    interrupts = []

    class Connection(sqlite3.Connection):
        def interrupt(self):
            interrupts.append(self)

    engine = create_engine(ledger.engine.url, connect_args={"factory": Connection}, poolclass=NullPool)
    ledger.open = engine.connect

    @event.listens_for(engine, "before_cursor_execute")
    def slow_statement(*_):
        ledger.has_debited.set()
        ledger.go_on.wait(LIMIT_SECONDS)

    def report(connection):
        connection.execute(select(1))

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, connection=Depends(ledger.session)):
        with suppress(TimeoutError if is_caught else ()):
            await job.step("report", lambda: ledger.time_out_once(asyncio.to_thread(report, connection)))

    async with jobs, jobs.work("default"):
        await task.enqueue()
        await until(lambda: ledger.cleanups)
    assert bool(interrupts) != is_caught


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("is_caught", [False, True])
@pytest.mark.parametrize("shape", ["handler", "step"])
async def test_a_late_thread_commits_no_half_on_a_driver_that_stays_open(jobs, ledger, shape, is_caught):
    class Pooled(sqlite3.Connection):
        close = sqlite3.Connection.rollback

    pooled = Pooled(ledger.engine.url.database, check_same_thread=False)
    ledger.open = lambda: pooled

    async def pay(connection):
        with suppress(TimeoutError if is_caught else ()):
            await ledger.time_out_once(asyncio.to_thread(ledger.transfer, connection, commits=not is_caught))

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, connection=Depends(ledger.session)):
        await (pay(connection) if shape == "handler" else job.step("pay", pay, connection))

    async with jobs, jobs.work("default"):
        await task.enqueue()
        is_refused = shape == "step" and is_caught  # It returns with its thread's writes in the task's transaction.
        assert await ledger.entries_after(runs=1) == ([] if is_refused else WHOLE)
    sqlite3.Connection.close(pooled)


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("kind", ["session", "connection"])
async def test_a_success_with_half_of_a_late_threads_work_is_retried(jobs, ledger, kind):
    if kind == "connection":
        ledger.open = ledger.engine.connect

    @jobs.task("t", retry=TWICE)
    async def task(session=Depends(ledger.session)):
        with suppress(TimeoutError):
            await ledger.time_out_once(asyncio.to_thread(ledger.transfer, session))

    async with jobs, jobs.work("default"):
        await (await task.enqueue()).wait()
        assert ledger.cleanups == 2
        assert await ledger.entries_after(runs=2) == WHOLE


@pytest.mark.usefixtures("no_wait")
async def test_the_late_thread_of_a_successful_step_is_refused_when_its_handler_fails(jobs, ledger):
    is_recorded = threading.Event()

    async def start(session):
        in_executor(lambda own: is_recorded.wait(LIMIT_SECONDS) and ledger.transfer(own), session)

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(ledger.session)):
        await job.step("start", start, session)
        is_recorded.set()
        await until(ledger.has_debited.is_set)

    async with jobs, jobs.work("default"):
        await task.enqueue()
        assert await ledger.entries_after(runs=1) == []


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("thread", ["has only read", "is refused"])
async def test_a_success_stands_if_it_commits_nothing_of_a_late_thread(jobs, ledger, thread):
    def report(session):
        session.scalar(select(1))
        ledger.has_debited.set()
        ledger.go_on.wait(LIMIT_SECONDS)

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(ledger.session)):
        async def ask():
            await ledger.time_out_once(asyncio.to_thread(report, session))

        with suppress(TimeoutError):
            await (job.step("ask", ask) if thread == "is refused" else ask())
        if thread == "is refused":
            session.rollback()
            session.execute(text("INSERT INTO entries (side) VALUES ('fallback')"))

    async with jobs, jobs.work("default"):
        await end_of(handle := await task.enqueue())
        assert (await handle.get()).state == "succeeded"


@pytest.mark.usefixtures("no_wait")
async def test_a_hanging_thread_with_a_driver_is_reported_and_its_fatal_error_stands(ledger, caplog):
    errors, calls = [], []

    def database():
        with closing(sqlite3.connect(":memory:", check_same_thread=False)) as connection:
            try:
                yield connection
            except BaseException as error:
                errors.append(type(error))

    async def handler(order: str, connection=Depends(database)):
        calls.append(in_executor(lambda _: ledger.go_on.wait(LIMIT_SECONDS), connection))
        raise FatalError("the payment is in doubt")

    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("orders", dead_letter=True))
        async with mq.consume("orders", str, handler, handler_timeout=0.05):
            await mq.send("orders", "o-1")
            await until(lambda: errors or "still runs" in caplog.text)
            assert not errors
            ledger.go_on.set()
            await until(lambda: errors)
    assert errors == [FatalError]


@pytest.mark.usefixtures("no_wait")
async def test_a_late_task_with_a_driver_has_ended_before_the_cleanup(jobs, postgres_url):
    tasks, cancelled = [], []

    async def database():
        async with await psycopg.AsyncConnection.connect(postgres_url) as connection:
            CURRENT.set(connection)
            try:
                yield connection
            finally:
                cancelled.extend(each.cancelled() for each in tasks)

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(connection=Depends(database)):
        tasks.extend(asyncio.create_task(asyncio.sleep(LIMIT_SECONDS, given)) for given in (connection, None))
        raise OSError("the mail server did not answer")

    async with jobs, jobs.work("default"):
        await end_of(await task.enqueue())
    tasks[1].cancel()
    assert cancelled == [True, False]


@pytest.mark.usefixtures("no_wait", "ledger")
async def test_a_late_thread_does_not_wait_for_the_lock_of_another_dependency(jobs, postgres_url):
    lock, calls, events = "SELECT pg_advisory_xact_lock(1)", [], []

    class Distant(psycopg.Connection):
        def cancel_safe(self):
            events.append("asked")
            self.cancel()
            threading.Event().wait(0.3)
            events.append("cancelled")

    def database():
        with closing(Distant.connect(postgres_url, options=f"-c lock_timeout={LIMIT_SECONDS}s")) as connection:
            try:
                yield connection
            finally:
                events.append("closed")

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(first=Depends(database), second=Depends(database, use_cache=False)):
        first.execute(lock)
        calls.append(in_executor(second.execute, lock))
        await until(lambda: first.execute("SELECT 1 FROM pg_locks WHERE NOT granted").rowcount)
        await until(lambda: is_busy(second))  # The server can have a statement before libpq notes that it has sent one.
        raise OSError("the mail server did not answer")

    async with jobs, jobs.work("default"):
        await end_of(await task.enqueue())
    with pytest.raises(psycopg.errors.QueryCanceled):
        await calls[0]
    assert events[-3:] == ["cancelled", "closed", "closed"]


@pytest.mark.parametrize("kind", ["session", "driver"])
@pytest.mark.parametrize("has_written", [False, True])
async def test_a_success_fails_if_its_thread_raises_after_a_write(jobs, ledger, kind, has_written):
    if kind == "driver":
        ledger.open = lambda: sqlite3.connect(ledger.engine.url.database, check_same_thread=False)

    def pay(session):
        statement = "INSERT INTO entries (side) VALUES ('debit')" if has_written else "SELECT 1"
        session.execute(statement if kind == "driver" else text(statement))
        ledger.has_debited.set()
        ledger.go_on.wait(LIMIT_SECONDS)
        ledger.transfers += 1
        raise OSError("the bank did not answer")

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(session=Depends(ledger.session)):
        with suppress(TimeoutError):
            await ledger.time_out_once(asyncio.to_thread(pay, session))

    async with jobs, jobs.work("default"):
        handle = await task.enqueue()
        assert await ledger.entries_after(runs=1) == []
        await end_of(handle)
        assert (await handle.get()).state == ("dead" if has_written else "succeeded")


@pytest.mark.parametrize(("result", "step"), [(None, None), (Ack.reject(), None), (None, "pay")])
async def test_a_cancellation_during_the_wait_replaces_a_success_outside_of_jobs(ledger, result, step):
    async def handler():
        in_executor(lambda _: ledger.go_on.wait(LIMIT_SECONDS), session)
        return result

    with ledger.open() as session, ExitStack() as hooks:
        hooks.callback(follow_started_work(asyncio.get_running_loop()))
        run = asyncio.create_task(left_work.with_left_work(handler(), [session], is_success, step=step))
        await until(lambda: ledger.is_awaited)
        run.cancel()
        ledger.go_on.set()
        await asyncio.wait([run])
    assert run.cancelled() if result is None else run.result() is result


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize(
    ("case", "state"), [("caught step", "succeeded"), ("retried step", "succeeded"), ("lasting service", "dead")]
)
async def test_a_cancelled_task_commits_nothing_and_a_lasting_one_is_spared(jobs, ledger, case, state):
    tasks = []

    async def database():
        async with aiosqlite.connect(ledger.engine.url.database) as connection:
            yield connection if "step" in case else SimpleNamespace(execute=connection.execute)
            await connection.commit()

    async def pay(given):
        if not tasks:
            await given.execute("INSERT INTO entries (side) VALUES ('debit')")
            tasks.append(asyncio.create_task(asyncio.sleep(LIMIT_SECONDS, given)))
            raise OSError("the mail server did not answer")

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, given=Depends(database)):
        with suppress(OSError if case == "caught step" else ()):
            options = {"retry": TWICE} if case == "retried step" else {}
            await (job.step("pay", pay, given, **options) if "step" in case else pay(given))
        if case == "caught step":
            await given.rollback()

    async with jobs, jobs.work("default"):
        await end_of(handle := await task.enqueue())
        assert ((await handle.get()).state, tasks[0].cancelled()) == (state, "step" in case)
    tasks[0].cancel()
    with ledger.engine.connect() as connection:
        assert not connection.scalars(text("SELECT side FROM entries")).all()


@pytest.mark.parametrize("receiver", ["message", "job"])
async def test_a_cancelled_success_commits_only_if_it_is_recorded(jobs, ledger, receiver):
    async def handler(order: str, session=Depends(ledger.session)):
        with suppress(TimeoutError):
            await ledger.time_out_once(asyncio.to_thread(ledger.transfer, session, commits=False))
        runs.append(asyncio.current_task())

    runs, task = [], jobs.task("t")(handler)
    async with connect("memory://") as mq, jobs, jobs.work("default"):
        await mq.declare(Topology().queue("orders", dead_letter=True))
        consumer = await mq.consume("orders", str, handler)
        sent = await (task.enqueue("o-1") if receiver == "job" else mq.send("orders", "o-1"))
        await until(lambda: ledger.is_awaited)
        await (sent.cancel() if receiver == "job" else consumer.close(0))
        await until(runs[0].cancelling)
        assert await ledger.entries_after(runs=1) == (WHOLE if receiver == "job" else [])


async def test_the_fatal_error_of_a_step_does_not_keep_its_cancelled_branch_alive(jobs, ledger):
    shipped = []

    async def pay(session):
        in_executor(lambda _: ledger.go_on.wait(LIMIT_SECONDS), session)
        raise FatalError("the card was declined")

    async def order(job, session):
        with suppress(FatalError):
            await job.step("pay", pay, session)
        shipped.append("on account")

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(ledger.session)):
        branch = asyncio.create_task(order(job, session))
        await until(lambda: ledger.is_awaited)
        branch.cancel()
        ledger.go_on.set()
        await asyncio.wait([branch])

    async with jobs, jobs.work("default"):
        await end_of(await task.enqueue())
    assert not shipped


@pytest.mark.usefixtures("no_wait", "ledger")
@pytest.mark.parametrize("has_second", full_after(1, [False, True]))
async def test_only_a_possible_deadlock_is_interrupted_and_that_spoils_a_success(jobs, postgres_url, has_second):
    def database():
        with psycopg.connect(postgres_url) as first, psycopg.connect(postgres_url) as second:
            yield [first, second] if has_second else [first]

    def report(connection):
        with suppress(psycopg.errors.QueryCanceled):
            connection.execute("SELECT pg_advisory_xact_lock(1)")

    runs = []

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(connections=Depends(database)):
        in_executor(report, connections[0])
        runs.append(asyncio.current_task())

    with psycopg.connect(postgres_url) as other:
        other.execute("SELECT pg_advisory_xact_lock(1)")
        async with jobs, jobs.work("default"):
            handle = await task.enqueue()
            await until(lambda: runs)
            await handle.cancel()
            await until(runs[0].cancelling)
            await (end_of(handle) if has_second else asyncio.sleep(0.2))
            other.rollback()
            await end_of(handle)
            assert (await handle.get()).state == ("dead" if has_second else "succeeded")


@pytest.mark.usefixtures("no_wait")
async def test_the_time_limit_repeats_no_step_that_has_failed_for_good(jobs, ledger):
    ledger.open, runs = lambda: sqlite3.connect(":memory:", check_same_thread=False), []

    async def pay(connection):
        runs.append(asyncio.current_task())
        ledger.go_on.clear()  # An earlier run may have timed out before this step.
        in_executor(lambda _: ledger.go_on.wait(LIMIT_SECONDS), connection)
        raise FatalError("the payment is in doubt")

    @jobs.task("t", timeout=0.5, retry=RetryPolicy.fixed(100, 0))
    async def task(job: JobContext, connection=Depends(ledger.session)):
        await job.step("pay", pay, connection)

    async with jobs, jobs.work("default"):
        handle = await task.enqueue()
        await until(lambda: runs and runs[0].cancelling())
        ledger.go_on.set()
        await end_of(handle)
    assert len(runs) == 1


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("cause", ["time limit", "stop"])
async def test_a_handler_gets_no_error_of_a_step_that_will_run_again(jobs, ledger, cause):
    ledger.open, runs, caught = lambda: sqlite3.connect(":memory:", check_same_thread=False), [], []

    async def pay(connection):
        if not runs:
            runs.append(asyncio.current_task())
            ledger.go_on.clear()  # An earlier run may have timed out before this step.
            in_executor(lambda _: ledger.go_on.wait(LIMIT_SECONDS), connection)
            raise OSError("the bank did not answer")

    @jobs.task("t", timeout=0.5 if cause == "time limit" else LIMIT_SECONDS, retry=RetryPolicy.fixed(100, 0))
    async def task(job: JobContext, connection=Depends(ledger.session)):
        try:
            await job.step("pay", pay, connection, **({"retry": TWICE} if cause == "time limit" else {}))
        except OSError as error:
            caught.append(error)

    async with jobs, jobs.work("default") as worker:
        await task.enqueue()
        await until(lambda: runs)
        await (worker.close(0) if cause == "stop" else until(runs[0].cancelling))
        ledger.go_on.set()
        await until(runs[0].done)
    assert not caught


@pytest.mark.usefixtures("no_wait")
@pytest.mark.parametrize("kind", ["django", "aiosqlite"])
async def test_a_late_thread_is_not_awaited_for_a_connection_that_it_cannot_use(jobs, ledger, kind):
    async def database():
        async with aiosqlite.connect(":memory:", check_same_thread=False) as connection:
            yield DatabaseWrapper({}) if kind == "django" else connection

    @jobs.task("t", retry=RetryPolicy.none())
    async def task(connection=Depends(database), session=Depends(ledger.session)):
        in_executor(lambda _: ledger.go_on.wait(LIMIT_SECONDS), connection)
        raise OSError("the mail server did not answer")

    async with jobs, jobs.work("default"):
        await task.enqueue()
        await until(lambda: ledger.cleanups or ledger.is_awaited)
        ledger.go_on.set()
    assert not ledger.is_awaited


@pytest.mark.parametrize(("is_caught", "state"), [(False, "pending"), (True, "running")])
async def test_a_stop_gives_a_job_back_during_its_rollback_but_not_its_commit(jobs, is_caught, state):
    async def database():
        try:
            yield
        finally:
            await has_free_thread.wait()

    @jobs.task("t")
    async def task(_=Depends(database)):
        has_begun.set()
        with suppress(asyncio.CancelledError if is_caught else ()):
            await has_free_thread.wait()

    has_begun, has_free_thread = asyncio.Event(), asyncio.Event()
    async with jobs, jobs.work("default") as worker:
        handle = await task.enqueue()
        await has_begun.wait()
        await worker.close(0)
        has_free_thread.set()
        assert (await handle.get()).state == state


async def test_a_worker_is_degraded_while_an_abandoned_job_holds_a_thread_of_a_pool(jobs, ledger):
    @jobs.task("t", timeout=0.2)
    async def task():
        await asyncio.to_thread(ledger.go_on.wait, LIMIT_SECONDS)

    async with jobs, jobs.work("default", stop_grace=0) as worker:
        await end_of(await task.enqueue())
        status = worker.health().status
        ledger.go_on.set()
        assert status == "degraded"
        await until(lambda: worker.health().status == "up")
