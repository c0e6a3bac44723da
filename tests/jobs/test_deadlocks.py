"""Steps that wait for the locks of a dependency, whose rollback waits for them."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress

import pytest
from sqlalchemy import create_engine, insert, select, text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from acemq import Depends, JobContext, Jobs, MemoryJobStore, RetryPolicy
from acemq._drivers.sql.write_statements import locked_tables
from acemq.jobs.worker import deadlocks
from tests.jobs.test_steps_left_running import Base, Entry
from tests.waiting import LIMIT_SECONDS

FIVE = insert(Entry).values(cents=5)
TWICE = RetryPolicy.fixed(2, 0)
WARNING = "closes a connection of its dependencies"


@pytest.fixture
def jobs(monkeypatch):
    monkeypatch.setattr(deadlocks, "STUCK_SECONDS", 0.05)
    monkeypatch.setattr(deadlocks, "_LOOK_SECONDS", 0.02)
    return Jobs(MemoryJobStore())


@pytest.fixture
async def postgres(postgres_url):
    engine = create_async_engine(postgres_url)
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    yield engine
    await engine.dispose()


@pytest.fixture
def sqlite(tmp_path):
    engine = create_engine(f"sqlite:///{tmp_path}/books.db", connect_args={"timeout": LIMIT_SECONDS})
    Base.metadata.create_all(engine)
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE fees (cents int)"))
    yield engine
    engine.dispose()


async def complete(jobs, task):
    async with jobs, jobs.work("default"):
        await (await task.enqueue()).result(timeout=LIMIT_SECONDS)


@asynccontextmanager
async def bare(engine):
    async with engine.connect() as connection:
        yield connection


@asynccontextmanager
async def joined(engine):
    async with engine.connect() as connection, AsyncSession(connection) as session:
        yield session


@asynccontextmanager
async def of_tenant(engine):
    async with AsyncSession(engine) as session:
        await session.execute(text("SET LOCAL app.tenant = '7'"))
        yield session


@pytest.mark.parametrize("connect", [AsyncSession, bare, joined, of_tenant])
@pytest.mark.parametrize("failure", ["raised", "retried", "compensated"])
async def test_a_step_gets_the_lock_that_a_failed_one_would_have_released(jobs, postgres, caplog, connect, failure):
    has_charged, charges, runs = asyncio.Event(), [], []

    async def dependency():
        async with connect(postgres) as value:
            yield value

    async def book():
        await has_charged.wait()
        if len(runs) == 1:
            raise OSError("the bank did not answer")

    async def pay(other):
        await other.execute(select(1))
        charges.append(5)
        has_charged.set()
        async with postgres.begin() as own:
            await own.execute(FIVE)

    async def branch(job):
        try:
            await job.step("book", book, **({"retry": TWICE} if failure == "retried" else {}))
        except OSError:
            if failure == "compensated":
                await job.step("refund", charges.clear)
            raise

    @jobs.task("t", retry=TWICE, keep_result=60)
    async def task(job: JobContext, one=Depends(dependency), other=Depends(dependency, use_cache=False)) -> None:
        runs.append(job.attempt)
        if len(runs) == 1:
            await one.execute(FIVE)
        await asyncio.gather(branch(job), job.step("pay", pay, other))

    await complete(jobs, task)
    assert (charges, len(runs), caplog.text.count(WARNING)) == ([5], 2, 1)


@pytest.mark.parametrize("handler", ["plain", "task group"])
async def test_a_thread_gets_the_lock_of_a_failed_step(jobs, sqlite, handler):
    has_charged, has_lock, charges = threading.Event(), threading.Event(), []

    def dependency():
        with sqlite.connect() as connection:
            yield connection

    def book(connection):
        has_charged.wait(LIMIT_SECONDS)
        connection.execute(FIVE)
        if not has_lock.is_set():
            has_lock.set()
            raise OSError("the bank did not answer")
        connection.commit()

    def pay(connection):
        connection.scalar(select(1))
        charges.append(5)
        has_charged.set()
        has_lock.wait(LIMIT_SECONDS)
        connection.execute(text("INSERT INTO fees VALUES (5)"))
        connection.commit()

    def plain(job: JobContext, one=Depends(dependency), other=Depends(dependency, use_cache=False)) -> None:
        for step in [pool.submit(job.step_sync, "book", book, one), pool.submit(job.step_sync, "pay", pay, other)]:
            step.result()

    async def grouped(job: JobContext, one=Depends(dependency), other=Depends(dependency, use_cache=False)) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(job.step("book", book, one))
            group.create_task(job.step("pay", pay, other))

    with ThreadPoolExecutor() as pool:
        await complete(jobs, jobs.task("t", retry=TWICE, keep_result=60)(plain if handler == "plain" else grouped))
    assert charges == [5]


@pytest.mark.parametrize("case", ["other table", "no failure", "busy step", "after statement", "after error"])
async def test_a_lock_that_may_guard_a_step_is_kept(jobs, postgres, caplog, case):
    errors, has_paid, may_fail = [] if case == "no failure" else [OSError()], asyncio.Event(), asyncio.Event()

    async def dependency():
        async with AsyncSession(postgres) as session:
            yield session

    async def mail():
        await may_fail.wait()
        if errors:
            raise errors.pop()

    async def pay():
        async with postgres.connect() as own:
            if case.startswith("after"):
                with suppress(IntegrityError):
                    await own.execute(insert(Entry).values([(1,), (1 if case == "after error" else 2,)]))
                may_fail.set()
                await asyncio.sleep(0.3)
            else:
                may_fail.set()
                await own.execute(text("INSERT INTO entries SELECT 1 FROM pg_sleep(0.3)"))
        has_paid.set()

    @jobs.task("t", keep_result=60)
    async def task(job: JobContext, session=Depends(dependency)) -> None:
        await session.execute(text("SELECT pg_advisory_xact_lock(7)") if case == "other table" else FIVE)
        busy = [job.step("ship", has_paid.wait)] if case == "busy step" else []
        await asyncio.gather(job.step("mail", mail, retry=TWICE), job.step("pay", pay), *busy)

    await complete(jobs, task)
    assert WARNING not in caplog.text


@pytest.mark.parametrize("locker", ["dependency", "handler", "running step", "nobody"])
async def test_locks_are_given_up_before_the_time_limit_would_repeat_a_step(sim, sqlite, locker):
    seen = []

    def dependency():
        with Session(sqlite) as session:
            if locker == "dependency":
                session.execute(FIVE)
            yield session

    async def book():
        raise OSError("the bank did not answer")

    async def pay(connection):
        if locker == "running step":
            connection.execute(FIVE)
        for seconds in (44, 3):
            await sim.sleep(seconds)
            seen.append(connection.invalidated)

    @sim.jobs.task("t", timeout=50)
    async def task(job: JobContext, session=Depends(dependency)):
        session.execute(FIVE if locker == "handler" else select(Entry)).close()
        await asyncio.gather(job.step("book", book, retry=TWICE), job.step("pay", pay, session.connection()))

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(49)
    assert seen == [False, locker in ("dependency", "handler")]


@pytest.mark.parametrize(
    ("statement", "tables"),
    [
        ('UPDATE shop."Orders" SET paid = true', {"orders"}),
        ("INSERT INTO `totals`(cents) SELECT sum(cents) FROM orders", {"totals"}),
        ("SELECT * FROM orders JOIN items ON true FOR UPDATE", {"orders", "items"}),
        ("SELECT pg_advisory_xact_lock(7)", {""}),
        ("SELECT * FROM orders", set()),
    ],
)
def test_the_tables_that_a_statement_locks(statement, tables):
    assert locked_tables(statement) == tables
