"""A step with its own retries whose failed attempts leave writes in a dependency of the handler."""

import asyncio
import sqlite3
from contextlib import closing
from contextvars import ContextVar

import pytest
from sqlalchemy import create_engine, insert, select
from sqlalchemy.orm import Session

from acemq import Depends, JobContext, Jobs, RetryPolicy
from tests.jobs.test_steps_left_running import Base, Entry
from tests.waiting import LIMIT_SECONDS

SESSION = ContextVar("session")


@pytest.fixture
def engine(tmp_path):
    engine = create_engine(f"sqlite:///{tmp_path}/books.db")
    Base.metadata.create_all(engine)
    with engine.begin() as connection:
        connection.execute(insert(Entry).values(cents=0))
    yield engine
    engine.dispose()


@pytest.fixture
def session(engine):
    def session():
        with Session(engine) as session:
            yield session
            session.commit()

    return session


def entries_in(engine):
    with engine.connect() as connection:
        return sorted(connection.scalars(select(Entry.cents)))


async def final_state(sim, task):
    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(90)
    return (await handle.get()).state


@pytest.mark.parametrize("pause", [0, 5])
@pytest.mark.parametrize("has_sibling", [False, True])
@pytest.mark.parametrize(("failures", "expected"), [(2, ("succeeded", 30)), (3, ("dead", 0))])
@pytest.mark.parametrize("given", ["session", "object", "nothing"])
async def test_only_the_attempt_that_succeeds_is_committed(
    sim, engine, session, given, failures, expected, has_sibling, pause
):
    attempts, mails = [], []

    async def book(target):
        attempts.append(cents := 10 * (len(attempts) + 1))
        if given == "object":
            target.cents += cents
        else:
            (target or SESSION.get()).add(Entry(cents=cents))
        if len(attempts) <= failures:
            raise OSError("the bank did not answer")

    async def mail():
        await sim.sleep(8)
        mails.append("sent")

    @sim.jobs.task("t")
    async def task(job: JobContext, session=Depends(session)):
        SESSION.set(session)
        target = {"session": session, "object": session.scalar(select(Entry))}.get(given)
        booking = job.step("book", book, target, retry=RetryPolicy.fixed(3, pause))
        await (asyncio.gather(booking, job.step("mail", mail)) if has_sibling else booking)

    assert (await final_state(sim, task), sum(entries_in(engine))) == expected
    assert (len(attempts), len(mails)) == (3, has_sibling)


async def test_no_retry_of_a_step_succeeds_without_the_uncommitted_writes_of_an_earlier_one(sim, engine, session):
    errors = [OSError("the carrier did not answer")]

    async def book(session):
        session.add(Entry(cents=5))

    async def ship():
        if errors:
            raise errors.pop()

    @sim.jobs.task("t")
    async def task(job: JobContext, session=Depends(session)):
        await job.step("book", book, session)
        await job.step("ship", ship, retry=RetryPolicy.fixed(2, 5))

    assert (await final_state(sim, task), entries_in(engine)) == ("dead", [0])


async def test_a_repository_may_own_its_session_and_translate_errors(sim, engine):
    amounts = [3, 2, 1]

    class Ledger:
        def __init__(self, session):
            self.session = session

        async def book(self):
            self.session.add(Entry(cents=amounts.pop()))
            if amounts:
                raise OSError("the bank did not answer")

    def ledger():
        try:
            with Session(engine) as session:
                yield Ledger(session)
                session.commit()
        except Exception as error:
            raise RuntimeError("the ledger has failed") from error

    @sim.jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, ledger=Depends(ledger)):
        await job.step("book", ledger.book, retry=RetryPolicy.fixed(3, 5))

    assert (await final_state(sim, task), entries_in(engine)) == ("succeeded", [0, 3])


@pytest.mark.parametrize("rolls_back", [True, False])
async def test_the_rollback_waits_for_other_steps_and_the_log_names_its_locks(sim, session, caplog, rolls_back):
    calls = []

    async def book(session):
        await sim.sleep(1)
        calls.append("book")
        if len(calls) == 1:
            session.execute(insert(Entry).values(cents=5))
            if rolls_back:
                session.rollback()
            raise OSError("the bank did not answer")

    async def mail():
        await sim.sleep(20)
        calls.append("mail")

    @sim.jobs.task("t")
    async def task(job: JobContext, session=Depends(session)):
        await asyncio.gather(job.step("book", book, session, retry=RetryPolicy.fixed(2, 1)), job.step("mail", mail))

    assert (await final_state(sim, task), calls) == ("succeeded", ["book", "mail", "book"])
    assert ("roll back inside the step" in caplog.text) != rolls_back


async def test_a_plain_task_rolls_back_a_connection_that_locks_the_job_store(engine):
    jobs = Jobs(str(engine.url))
    amounts = [3, 2, 1]

    def connection():
        with closing(sqlite3.connect(engine.url.database, timeout=LIMIT_SECONDS)) as connection, connection:
            yield connection

    def book(connection):
        connection.execute("INSERT INTO entries VALUES (?)", [amounts.pop()])
        if amounts:
            raise OSError("the bank did not answer")
        connection.commit()

    @jobs.task("t", retry=RetryPolicy.none(), keep_result=60)
    def task(job: JobContext, connection=Depends(connection)) -> None:
        job.step_sync("book", book, connection, retry=RetryPolicy.fixed(3, 0))

    async with jobs, jobs.work("default"):
        await (await task.enqueue()).result(timeout=LIMIT_SECONDS)
    assert entries_in(engine) == [0, 3]
