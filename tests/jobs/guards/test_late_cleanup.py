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
from acemq.jobs.worker.guards.step_inputs import given_to
from tests.jobs.guards.entries import is_refused
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS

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


@pytest.mark.parametrize("writer", [None, "handler", "failed step"])
@pytest.mark.parametrize("is_caught", full_after(1, [False, True]))
async def test_the_cleanup_waits_for_a_step_however_it_reaches_a_dependency(sim, database, writer, is_caught):
    is_closed = []

    async def pay():
        await sim.sleep(75)
        is_closed.append(HIDDEN.get().is_closed)

    @sim.jobs.task("t", timeout=80, retry=RetryPolicy.none())
    async def task(job: JobContext, database=Depends(database), gateway=Depends(gateway)):
        HIDDEN.set(gateway.client)
        if writer == "handler":
            write(database)
        booking = job.step("book", fail, *([database] if writer == "failed step" else []))
        with suppress(OSError if is_caught else ()):
            await asyncio.gather(job.step("pay", pay), booking)

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(79)
    assert (is_closed, (await handle.get()).state) == ([False], "succeeded" if is_caught else "dead")


async def test_a_late_step_that_leaves_a_write_is_refused_before_the_commit(sim, engine, database):
    def committing(value=Depends(database)):
        yield value
        value.commit()

    async def pay(database):
        await sim.sleep(5)
        write(database)

    @sim.jobs.task("t")
    async def task(job: JobContext, database=Depends(committing)):
        with suppress(OSError):
            await asyncio.gather(job.step("pay", pay, database), job.step("book", fail))

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(9)
    with engine.connect() as other:
        entries = other.scalar(text("SELECT count(*) FROM entries"))
    assert (is_refused(await handle.get(), "pay"), entries) == (True, 0)


async def test_a_dependency_without_a_cleanup_keeps_the_result_of_a_task_whose_late_step_times_out(sim):
    @sim.jobs.task("t", timeout=10, retry=RetryPolicy.none())
    async def task(job: JobContext, settings=Depends(lambda: "EUR")):
        with suppress(OSError):
            await asyncio.gather(job.step("hangs", sim.sleep, 99), job.step("book", fail))

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(13)
    assert (await handle.get()).state == "succeeded"


def test_the_search_for_dependencies_does_not_read_all_data_of_a_step():
    first, last = Session(), Session()
    given = set(map(id, given_to(partial(print, [first, *range(1000), last]))))
    assert (id(first) in given, id(last) in given) == (True, False)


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
