"""How long the dependencies of a handler stay open for a step that outlasts it."""

import asyncio
import sqlite3
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from contextvars import ContextVar
from functools import partial
from io import StringIO
from types import SimpleNamespace

import httpx
import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

from acemq import Depends, MemoryJobStore, RetryPolicy
from acemq.jobs import JobContext, Jobs
from acemq.jobs.worker.guards import step_statements
from acemq.jobs.worker.guards.step_dependencies import connections_given_to
from tests.waiting import LIMIT_SECONDS

HIDDEN = ContextVar("hidden")
WRITE = "INSERT INTO entries VALUES (5)"


@pytest.fixture
def engine(tmp_path):
    engine = create_engine(f"sqlite:///{tmp_path}/books.db", connect_args={"timeout": LIMIT_SECONDS})
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE entries (cents int)"))
    yield engine
    engine.dispose()


@pytest.fixture(params=["session", "connection", "driver"])
def kind(request):
    return request.param


@pytest.fixture
def database(kind, engine):
    connect = {
        "session": lambda: Session(engine),
        "connection": engine.connect,
        "driver": lambda: sqlite3.connect(engine.url.database),
    }[kind]

    def database():
        with closing(connect()) as value:
            yield value

    return database


def write(database):
    database.execute(WRITE if isinstance(database, sqlite3.Connection) else text(WRITE))


def gateway():
    with httpx.Client(transport=httpx.MockTransport(id)) as client:
        yield SimpleNamespace(client=client)


async def fail(*databases):
    for each in databases:
        write(each)
    raise OSError("the bank did not answer")


WITH_DRIVER = {
    ("client", None, False): [2, 40],
    ("client", "failed step", False): [2],
    ("service", None, False): [2, 40],
    ("service", "failed step", False): [2, 40],
    (None, None, False): [],
}
"""SQLite's driver tells neither whose transaction it has, nor, while it may be busy, whether it has one."""


@pytest.mark.short(1)
@pytest.mark.parametrize(
    ("given", "writer", "is_caught", "open_at"),
    [
        ("client", None, False, [2, 40, 75]),
        ("client", None, True, [2, 40]),
        ("client", "handler", False, [2, 40]),
        ("client", "handler", True, [2, 40]),
        ("client", "failed step", False, [2, 40]),
        ("service", None, False, [2, 40, 75]),
        ("service", "failed step", False, []),
        (None, None, False, [2]),
        (None, None, True, []),
        (None, "handler", False, []),
        (None, "failed step", False, []),
    ],
)
async def test_the_cleanup_waits_for_a_step_that_may_need_it(sim, database, kind, given, writer, is_caught, open_at):
    if kind == "driver":
        open_at = WITH_DRIVER.get((given, writer, is_caught), open_at)
    is_open = {}

    async def pay(_):
        for at, pause in {2: 2, 40: 38, 75: 35}.items():
            await sim.sleep(pause)
            is_open[at] = not HIDDEN.get().is_closed

    @sim.jobs.task("t", timeout=80, retry=RetryPolicy.none())
    async def task(job: JobContext, database=Depends(database), gateway=Depends(gateway)):
        HIDDEN.set(gateway.client)
        if writer == "handler":
            write(database)
        argument = {"client": gateway.client, "service": SimpleNamespace(database=database)}.get(given)
        booking = job.step("book", fail, *([database] if writer == "failed step" else []))
        with suppress(OSError if is_caught else ()):
            await asyncio.gather(job.step("pay", pay, argument), booking)

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(79)
    assert is_open == {at: at in open_at for at in (2, 40, 75)}


@pytest.mark.short(1)
async def test_a_step_that_has_rolled_back_is_not_blamed_for_a_later_transaction(sim, database):
    is_closed = []

    async def book(database):
        try:
            await fail(database)
        finally:
            database.rollback()

    async def pay(client):
        await sim.sleep(40)
        is_closed.append(client.is_closed)

    @sim.jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, database=Depends(database), gateway=Depends(gateway)):
        try:
            await asyncio.gather(job.step("pay", pay, gateway.client), job.step("book", book, database))
        finally:
            write(database)

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(50)
    assert is_closed == [False]


def test_the_search_for_dependencies_does_not_read_all_data_of_a_step():
    first, last = Session(), Session()
    step = SimpleNamespace(call=partial(print, [first, *range(1000), last]))
    assert connections_given_to(step) == [first]


async def test_a_busy_connection_of_sqlite_is_not_asked_as_that_would_block_the_event_loop(sim):
    calls = []

    class Connection(sqlite3.Connection):
        in_transaction = property(lambda _: calls.append("asked"))

    def database():
        with closing(Connection(":memory:")) as connection:
            yield connection

    async def work(database, seconds):
        await sim.sleep(seconds)
        calls.append(seconds)
        if seconds == 2:
            await fail()

    @sim.jobs.task("busy", retry=RetryPolicy.none())
    async def task(job: JobContext, database=Depends(database)):
        await asyncio.gather(*(job.step(f"work {each}", work, database, each) for each in (1, 2, 5)))

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(9)
    assert calls == [1, 2, 5, "asked"]


async def test_a_step_cannot_go_on_without_the_settings_of_its_session(sim, engine, caplog):
    def session():
        with Session(engine) as session:
            session.execute(text("SELECT 'as SET LOCAL does'"))
            yield session

    async def pay():
        await sim.sleep(35)
        write(HIDDEN.get())

    @sim.jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(session)):
        HIDDEN.set(session)
        await asyncio.gather(job.step("pay", pay), job.step("book", fail))

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(40)
    assert "step 'pay' uses the session of a handler that has ended" in caplog.text


async def test_a_commit_does_not_wait_for_a_step_that_needs_its_lock(engine, monkeypatch):
    monkeypatch.setattr(step_statements, "STUCK_SECONDS", 0.05)
    jobs = Jobs(MemoryJobStore())

    def connection():
        with engine.begin() as connection:
            yield connection

    def pay(gateway):
        with engine.begin() as own:
            write(own)

    @jobs.task("t", keep_result=60)
    async def task(job: JobContext, connection=Depends(connection), gateway=Depends(gateway)) -> None:
        write(connection)
        with suppress(OSError):
            await asyncio.gather(job.step("pay", pay, gateway), job.step("book", fail))

    async with jobs, jobs.work("default"):
        await (await task.enqueue()).result(timeout=LIMIT_SECONDS)
    with engine.connect() as other:
        assert other.scalar(text("SELECT count(*) FROM entries")) == 2


async def test_the_file_of_a_plain_handler_stays_open_for_its_step():
    jobs, has_begun, go_on, is_closed = Jobs(MemoryJobStore()), threading.Event(), threading.Event(), []

    def report():
        with StringIO() as file:
            yield file

    def export(file):
        has_begun.set()
        go_on.wait(LIMIT_SECONDS)
        is_closed.append(file.closed)

    @jobs.task("t", keep_result=60)
    def task(job: JobContext, file=Depends(report)) -> None:
        pool.submit(job.step_sync, "export", export, file)
        has_begun.wait(LIMIT_SECONDS)
        threading.Timer(0.1, go_on.set).start()

    with ThreadPoolExecutor() as pool:
        async with jobs, jobs.work("default"):
            await (await task.enqueue()).result(timeout=LIMIT_SECONDS)
    assert is_closed == [False]
