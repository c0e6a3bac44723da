"""Steps whose failed attempts leave writes or locks in a dependency of the handler."""

import asyncio
import sqlite3
from contextlib import closing
from contextvars import ContextVar
from dataclasses import dataclass
from io import StringIO
from types import SimpleNamespace

import httpx
import pytest
from sqlalchemy import create_engine, insert, select
from sqlalchemy.orm import Session

from acemq import Depends, RetryPolicy
from acemq.jobs import JobContext, Jobs
from tests.jobs.guards.entries import Base, Entry
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until_async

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
@pytest.mark.parametrize("given", full_after(1, ["session", "object", "nothing"]))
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
        SESSION.get().commit()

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


async def test_a_repository_may_own_its_session_and_translate_errors(sim, engine):
    amounts = [3, 2, 1]

    class Ledger:
        def __init__(self, session):
            self.session = session

        async def book(self):
            self.session.add(Entry(cents=amounts.pop()))
            if amounts:
                raise OSError("the bank did not answer")
            self.session.commit()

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


@pytest.mark.parametrize("act", ACTS)
@pytest.mark.parametrize("has_handler_written", full_after(1, [False, True]))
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
    full_after(
        3,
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
    ),
)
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


async def test_a_step_that_needs_the_lock_of_a_failed_one_gets_it_after_the_time_limit(sim):
    lock, calls = asyncio.Lock(), []

    async def transaction():
        held = []
        try:
            yield held
        finally:
            if held:
                lock.release()

    async def book(job, held):
        if job.attempt == 1:
            held.append(await lock.acquire())
            raise OSError("the bank did not answer")

    async def pay_fee():
        await sim.sleep(1)
        async with lock:
            calls.append("fee")

    @sim.jobs.task("t", timeout=10, retry=RetryPolicy.fixed(2, 1))
    async def task(job: JobContext, held=Depends(transaction)):
        await asyncio.gather(job.step("book", book, job, held), job.step("fee", pay_fee))

    assert (await final_state(sim, task), calls) == ("succeeded", ["fee"])
