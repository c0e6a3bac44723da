"""Steps whose failed attempts leave writes or locks in a dependency of the handler."""

import asyncio
import sqlite3
import threading
from contextlib import closing, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from io import StringIO
from types import SimpleNamespace

import httpx
import pytest
from sqlalchemy import create_engine, insert, make_url, select
from sqlalchemy.exc import PendingRollbackError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from acemq import Depends, MemoryJobStore, RetryPolicy
from acemq.jobs import JobContext, Jobs
from tests.jobs.guards.entries import Base, Entry
from tests.waiting import LIMIT_SECONDS, until_async

SESSION = ContextVar("session")


@dataclass(slots=True)
class Repository:
    session: object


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
@pytest.mark.short(6)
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


async def test_the_session_of_a_repository_cannot_lose_a_recorded_step(sim, engine):
    errors = [OSError("the carrier did not answer")]

    def service():
        with Session(engine) as session, session.begin():
            yield SimpleNamespace(entries=Repository(session))

    async def book(service):
        service.entries.session.execute(insert(Entry).values(cents=5))

    async def ship():
        if errors:
            raise errors.pop()

    @sim.jobs.task("t")
    async def task(job: JobContext, service=Depends(service)):
        await job.step("book", book, service)
        await job.step("ship", ship, retry=RetryPolicy.fixed(2, 5))

    assert await final_state(sim, task) == "dead"


@pytest.mark.parametrize("commits", [True, False])
async def test_the_log_names_a_step_that_leaves_the_transaction_of_a_driver_open(sim, engine, caplog, commits):
    def connection():
        with closing(sqlite3.connect(engine.url.database)) as connection, connection:
            yield connection

    async def book(connection, cents):
        connection.execute("INSERT INTO entries VALUES (?)", [cents])
        if commits:
            connection.commit()

    @sim.jobs.task(f"commits.{commits}")
    async def task(job: JobContext, connection=Depends(connection)):
        await job.step("debit", book, connection, -5)
        await job.step("credit", book, connection, 5)

    assert (await final_state(sim, task), caplog.text.count("an open transaction")) == ("succeeded", not commits)


@pytest.fixture
def is_retried_in_run(sim, caplog):
    """Let a step act on a dependency and fail once. Return whether its retry comes before a slow step has ended."""

    async def run(dependency, act, *, prepare=id):
        calls = []

        async def book(value):
            await sim.sleep(1)
            calls.append("book")
            if len(calls) == 1:
                act(value)
                raise OSError("the bank did not answer")

        async def mail():
            await sim.sleep(20)
            calls.append("mail")

        @sim.jobs.task("t", retry=RetryPolicy.none())
        async def task(job: JobContext, value=Depends(dependency)):
            prepare(value)
            booking = job.step("book", book, value, retry=RetryPolicy.fixed(2, 1))
            await asyncio.gather(booking, job.step("mail", mail))

        assert (await final_state(sim, task), sorted(calls)) == ("succeeded", ["book", "book", "mail"])
        assert ("retries step 'book' only after step 'mail'" in caplog.text) == (calls[-1] == "book")
        return calls[-1] == "mail"

    return run


def write(session):
    session.execute(insert(Entry).values(cents=5))


def read(session):
    session.scalar(select(Entry))


ACTS = {
    "nothing": id,
    "rollback": lambda session: (write(session), session.rollback()),
    "statement": write,
}


@pytest.mark.short(3)
@pytest.mark.parametrize("act", ACTS)
@pytest.mark.parametrize("has_handler_written", [False, True])
async def test_a_retry_waits_if_a_transaction_is_open(is_retried_in_run, session, engine, act, has_handler_written):
    prepare = (lambda session: session.add(Entry(cents=1))) if has_handler_written else id
    is_in_run = await is_retried_in_run(session, ACTS[act], prepare=prepare)
    assert (is_in_run, entries_in(engine)) == ((False, [0, 1]) if has_handler_written else (act != "statement", [0]))


async def test_a_retry_gets_no_stale_objects(is_retried_in_run, session):
    loaded = []

    def load(session):
        loaded.append(session.scalar(select(Entry)))
        session.commit()

    assert not await is_retried_in_run(session, id, prepare=load)


class WithoutHash(type):
    __hash__ = None


class Proxy:
    __class__ = list


class Lazy:
    __slots__ = ()

    def __getattribute__(self, name):
        raise AssertionError("the proxy was evaluated")


async def client():
    async with httpx.AsyncClient() as client:
        yield client


def plain_client():
    return httpx.Client()


def gateway(client=Depends(client)):
    return SimpleNamespace(client=client, settings=Lazy(), unsent=[], sent=[1], totals={"EUR": 0})


def hidden_transaction():
    yield Repository(create_engine("sqlite://"))


def driver():
    with closing(sqlite3.connect(":memory:")) as connection:
        yield connection


@pytest.mark.parametrize(
    ("dependency", "act", "expected"),
    [
        (gateway, id, True),
        (gateway, lambda each: each.unsent.append(1), False),
        (gateway, lambda each: each.unsent.append(each.sent.pop()), False),
        (gateway, lambda each: each.totals.update(EUR=5), False),
        (lambda: {"currency": "EUR"}, id, True),
        (lambda: list(range(5000)), lambda each: each.pop(), False),
        (lambda: Repository(StringIO()), lambda each: each.session.write("5"), False),
        (hidden_transaction, id, False),
        (driver, id, False),
        (lambda: WithoutHash("Ledger", (), {})(), id, False),
        (lambda: Repository(Proxy()), id, False),
        (plain_client, httpx.Client.close, False),
        (Session, id, True),
        (Session, lambda each: each.info.update(events=[5]), False),
    ],
)
@pytest.mark.short(3)
async def test_a_retry_stays_in_its_run_if_the_dependencies_are_unchanged(is_retried_in_run, dependency, act, expected):
    assert await is_retried_in_run(dependency, act) == expected


async def test_the_wait_for_other_steps_does_not_use_up_the_time_of_a_retry(sim):
    attempts = []

    async def book():
        attempts.append("failed")
        raise OSError("the bank did not answer")

    @sim.jobs.task("t")
    async def task(job: JobContext, ledger=Depends(hidden_transaction)):
        retry = RetryPolicy.fixed(99, 10).give_up_after(39)
        await asyncio.gather(job.step("book", book, retry=retry), job.step("mail", sim.sleep, 50))

    async def is_dead():
        await sim.advance(2)  # A suspension beside other branches also needs a moment of real time.
        return (await handle.get()).state == "dead"

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await until_async(is_dead)
    assert len(attempts) == 5


@pytest.mark.parametrize("is_in_repository", [False, True])
async def test_a_failed_attempt_keeps_no_lock_from_another_step(postgres_url, is_in_repository):
    engine = create_async_engine(make_url(postgres_url).set(drivername="postgresql+psycopg"))
    jobs, has_failed = Jobs(MemoryJobStore()), asyncio.Event()

    async def dependency():
        async with AsyncSession(engine) as session, session.begin():
            yield Repository(session) if is_in_repository else session

    async def book(session):
        if not has_failed.is_set():
            session.add(Entry(cents=5))
            await session.flush()
            has_failed.set()
            raise OSError("the bank did not answer")

    async def book_the_same():
        await has_failed.wait()
        async with engine.begin() as connection:
            await connection.execute(insert(Entry).values(cents=5))

    @jobs.task("t", retry=RetryPolicy.none(), keep_result=60)
    async def task(job: JobContext, value=Depends(dependency)) -> list[int]:
        session = value.session if is_in_repository else value
        entries = list(await session.scalars(select(Entry.cents)))
        booking = job.step("book", book, session, retry=RetryPolicy.fixed(2, 0))
        await asyncio.gather(booking, job.step("other", book_the_same))
        return entries

    async with engine.begin() as connection:
        await connection.run_sync(Entry.__table__.create)
    async with jobs, jobs.work("default"):
        assert await (await task.enqueue()).result(timeout=LIMIT_SECONDS) == [5]
    await engine.dispose()


@pytest.mark.parametrize(
    ("is_joined", "act", "is_refused"), [(False, write, True), (True, write, False), (False, read, False)]
)
async def test_a_session_that_has_lost_its_locks_cannot_commit_the_rest(sim, engine, is_joined, act, is_refused):
    refusals = []

    def session():
        with engine.connect() as connection, Session(connection if is_joined else engine) as session:
            yield session

    async def book(session):
        act(session)
        raise OSError("the bank did not answer")

    @sim.jobs.task("t")
    async def task(job: JobContext, session=Depends(session)):
        booking = asyncio.create_task(job.step("book", book, session, retry=RetryPolicy.fixed(2, 60)))
        await job.step("mail", sim.sleep, 5)
        booking.cancel()
        try:
            session.commit()
        except PendingRollbackError as error:
            refusals.append(error)

    assert (await final_state(sim, task), len(refusals)) == ("succeeded", is_refused)


async def test_a_session_without_a_cleanup_keeps_its_connection(is_retried_in_run, engine):
    with Session(engine) as session:
        await is_retried_in_run(lambda: Repository(session), lambda each: write(each.session))
        assert not session.connection().invalidated


@pytest.mark.parametrize("has_sibling", [False, True])
async def test_a_finally_block_that_meets_the_failed_transaction_costs_no_attempt(sim, engine, session, has_sibling):
    amounts = [5, 0]

    async def book(session):
        session.add(Entry(cents=amounts.pop()))
        session.commit()

    @sim.jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(session)):
        booking = job.step("book", book, session, retry=RetryPolicy.fixed(2, 1))
        try:
            await (asyncio.gather(booking, job.step("mail", sim.sleep, 5)) if has_sibling else booking)
        finally:
            read(session)

    assert (await final_state(sim, task), entries_in(engine)) == ("succeeded", [0, 5])


async def test_a_step_is_not_charged_with_the_changes_in_the_session_of_another(sim, engine, session):
    errors = [OSError("the bank did not answer")]

    async def book(session):
        await sim.sleep(1)
        session.add(Entry(cents=7))
        await sim.sleep(4)
        if errors:
            raise errors.pop()
        session.commit()

    async def pay_fee(session):
        await sim.sleep(2)
        write(session)
        session.commit()

    @sim.jobs.task("t")
    async def task(job: JobContext, one=Depends(session), other=Depends(session, use_cache=False)):
        await asyncio.gather(
            job.step("fee", pay_fee, other), job.step("book", book, one, retry=RetryPolicy.fixed(2, 1))
        )

    assert (await final_state(sim, task), entries_in(engine)) == ("succeeded", [0, 5, 7])


async def test_a_failed_handler_frees_the_locks_that_a_late_step_needs(engine):
    jobs, has_begun, has_lock, fees = Jobs(MemoryJobStore()), threading.Event(), threading.Event(), []

    def repository():
        with Session(engine) as session:
            yield Repository(session)

    def book(repository):
        if not has_lock.is_set():
            has_begun.wait(LIMIT_SECONDS)
            write(repository.session)
            has_lock.set()
            raise OSError("the bank did not answer")

    def pay_fee(repository):
        fees.append("paid")
        read(repository.session)
        has_begun.set()
        has_lock.wait(LIMIT_SECONDS)
        write(repository.session)
        repository.session.commit()

    @jobs.task("t", retry=RetryPolicy.fixed(2, 0), keep_result=60)
    async def task(job: JobContext, one=Depends(repository), other=Depends(repository, use_cache=False)) -> None:
        await asyncio.gather(job.step("book", book, one), job.step("fee", pay_fee, other))

    async with jobs, jobs.work("default"):
        await (await task.enqueue()).result(timeout=LIMIT_SECONDS)
    assert (fees, entries_in(engine)) == (["paid"], [0, 5])


@pytest.mark.short(1)
@pytest.mark.parametrize("owner", ["failed step", "handler", "later step"])
async def test_a_transaction_that_others_rely_on_keeps_its_connection(sim, session, owner):
    is_dropped = []

    async def book(session):
        write(session)
        raise OSError("the bank did not answer")

    async def pay(session, *_):
        read(session)
        await sim.sleep(2)
        is_dropped.append(SESSION.get().connection().invalidated)

    @sim.jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, one=Depends(session), other=Depends(session, use_cache=False)):
        async def branch():
            with suppress(OSError):
                await job.step("book", book, one)
            await job.step("pay", pay, other, owner == "later step" and one)

        async def fail():
            await sim.sleep(1)
            raise OSError("the carrier did not answer")

        SESSION.set(one)
        if owner == "handler":
            one.execute(insert(Entry).values(cents=1))
        await asyncio.gather(branch(), job.step("ship", fail))

    assert (await final_state(sim, task), is_dropped) == ("dead", [owner == "failed step"])


async def test_a_late_step_that_fails_frees_its_locks_too(sim, engine, session):
    async def ship():
        raise OSError("the carrier did not answer")

    async def book(session):
        write(session)
        await sim.sleep(1)
        raise OSError("the bank did not answer")

    async def pay_fee(session):
        read(session)
        await sim.sleep(2)
        write(session)
        session.commit()

    @sim.jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, one=Depends(session), other=Depends(session, use_cache=False)):
        await asyncio.gather(job.step("book", book, one), job.step("fee", pay_fee, other), job.step("ship", ship))

    assert (await final_state(sim, task), entries_in(engine)) == ("dead", [0, 5])


async def test_the_session_of_a_service_waits_for_its_late_step(sim, engine):
    charges, errors = [], [OSError("the carrier did not answer")]

    async def ship():
        if errors:
            raise errors.pop()

    class Service:
        def __init__(self, session):
            self.entries = Repository(session)
            self.loaded = session.scalar(select(Entry))

        async def pay(self):
            charges.append(5)
            await sim.sleep(2)
            write(self.entries.session)
            self.entries.session.commit()

    def service():
        with Session(engine) as session:
            yield Service(session)

    @sim.jobs.task("t", retry=RetryPolicy.fixed(2, 1))
    async def task(job: JobContext, service=Depends(service)):
        await asyncio.gather(job.step("pay", service.pay), job.step("ship", ship))

    assert (await final_state(sim, task), charges, entries_in(engine)) == ("succeeded", [5], [0, 5])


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
