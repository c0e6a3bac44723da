"""Steps that wait for the locks of a dependency, whose rollback waits for them."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, asynccontextmanager

import pytest
from sqlalchemy import create_engine, insert, make_url, select, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from acemq import Depends, MemoryJobStore, RetryPolicy
from acemq._guards.handlers import left_work
from acemq.jobs import JobContext, Jobs
from acemq.jobs.worker.guards import deadlocks, lock_waits, step_statements
from acemq.jobs.worker.guards.lock_waits import blocked_by
from tests.jobs.guards.entries import Entry
from tests.waiting import LIMIT_SECONDS, until_async

FIVE = insert(Entry).values(cents=5)
TWICE = RetryPolicy.fixed(2, 0)
WARNING = "closes a connection that awaits its rollback"


@pytest.fixture
def jobs(monkeypatch):
    monkeypatch.setattr(step_statements, "STUCK_SECONDS", 0.05)
    monkeypatch.setattr(deadlocks, "_LOOK_SECONDS", 0.02)
    return Jobs(MemoryJobStore())


@pytest.fixture
async def postgres(postgres_url):
    engine = create_async_engine(make_url(postgres_url).set(drivername="postgresql+psycopg"))
    async with engine.begin() as connection:
        await connection.run_sync(Entry.__table__.create)
    yield engine
    await engine.dispose()


@pytest.fixture
def sqlite(tmp_path):
    engine = create_engine(f"sqlite:///{tmp_path}/books.db", connect_args={"timeout": LIMIT_SECONDS})
    Entry.__table__.create(engine)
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


@pytest.mark.short(1)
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


@pytest.mark.parametrize("handler", ["plain", "task group", "with own lock"])
async def test_a_thread_gets_the_lock_of_a_failed_step(jobs, sqlite, handler):
    has_charged, has_lock, charges = threading.Event(), threading.Event(), []

    def dependency():
        with sqlite.connect() as connection:
            yield connection

    def book(connection):
        has_charged.wait(LIMIT_SECONDS)
        if handler != "with own lock":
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
        if handler == "with own lock":
            one.execute(FIVE)
        async with asyncio.TaskGroup() as group:
            group.create_task(job.step("book", book, one))
            group.create_task(job.step("pay", pay, other))

    with ThreadPoolExecutor() as pool:
        await complete(jobs, jobs.task("t", retry=TWICE, keep_result=60)(plain if handler == "plain" else grouped))
    assert charges == [5]


@pytest.mark.usefixtures("jobs")
async def test_the_record_of_a_step_gets_the_file_that_a_failed_one_has_locked(sqlite):
    jobs, has_begun, has_failed, mails = Jobs(str(sqlite.url)), asyncio.Event(), asyncio.Event(), []

    def dependency():
        with sqlite.connect() as connection:
            yield connection

    async def book(connection):
        await has_begun.wait()
        if not has_failed.is_set():
            await asyncio.to_thread(connection.execute, FIVE)
            has_failed.set()
            raise OSError("the bank did not answer")

    async def mail():
        has_begun.set()
        await has_failed.wait()
        mails.append("sent")

    @jobs.task("t", retry=RetryPolicy.none(), keep_result=60)
    async def task(job: JobContext, connection=Depends(dependency)) -> None:
        await asyncio.gather(job.step("book", book, connection, retry=TWICE), job.step("mail", mail))

    await complete(jobs, task)
    assert mails == ["sent"]


async def test_no_connection_is_closed_under_the_thread_of_a_failed_step(jobs, sqlite, monkeypatch):
    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0)
    has_lock, has_ended, threads, is_closed = threading.Event(), threading.Event(), [], []

    def dependency():
        with Session(sqlite) as session:
            yield session

    def load(session):
        session.execute(FIVE)
        has_lock.set()
        has_ended.wait(0.3)
        is_closed.append(session.connection().invalidated)
        has_ended.set()

    async def book(session):
        if not threads:
            threads.append(asyncio.create_task(asyncio.to_thread(load, session)))
            await asyncio.to_thread(has_lock.wait, LIMIT_SECONDS)
            raise TimeoutError

    @jobs.task("t", keep_result=60)
    async def task(job: JobContext, session=Depends(dependency)) -> None:
        booking = job.step("book", book, session, retry=TWICE)
        await asyncio.gather(booking, job.step("mail", has_ended.wait, LIMIT_SECONDS))

    await complete(jobs, task)
    assert is_closed == [False]


@pytest.mark.parametrize("case", ["slow", "no failure", "given"])
@pytest.mark.short(1)
async def test_a_lock_that_may_guard_a_step_is_kept(jobs, postgres, caplog, case):
    errors = [] if case == "no failure" else [OSError()]

    async def dependency():
        async with AsyncSession(postgres) as session:
            yield session

    async def mail():
        if errors:
            raise errors.pop()

    async def pay():
        async with postgres.connect() as own:
            await own.execute(text("INSERT INTO entries SELECT 1 FROM pg_sleep(0.5)") if case == "slow" else FIVE)

    async def release(session):
        await asyncio.sleep(0.5)
        await session.rollback()

    @jobs.task("t", keep_result=60)
    async def task(job: JobContext, session=Depends(dependency)) -> None:
        await session.execute(FIVE)
        branches = [job.step("mail", mail, retry=TWICE), job.step("pay", pay)]
        if case != "slow":
            branches.append(job.step("release", release, session) if case == "given" else release(session))
        await asyncio.gather(*branches)

    await complete(jobs, task)
    assert WARNING not in caplog.text


@pytest.mark.full
@pytest.mark.parametrize("server", ["postgres_url", "mariadb_url"])
async def test_the_server_tells_who_waits_for_a_lock(request, server):
    url = make_url(request.getfixturevalue(server))
    engine = create_engine(url.set(drivername="postgresql+psycopg" if "postgres" in server else "mysql+pymysql"))
    Entry.__table__.create(engine)
    with engine.begin() as connection:
        connection.execute(FIVE)

    def lock(connection):
        connection.execute(select(Entry).with_for_update())
        connection.rollback()

    async def are_both_seen():
        await asyncio.sleep(0.2)  # InnoDB renews its answer only after 0.1 s without a question.
        return await blocked_by(holder, [idle, *waiters]) == waiters

    with ExitStack() as stack:
        stack.callback(engine.dispose)
        idle, *waiters = (stack.enter_context(engine.connect()) for _ in range(3))
        with ThreadPoolExecutor() as pool, engine.connect() as holder:
            holder.execute(select(Entry).with_for_update())
            pool.map(lock, waiters)
            await until_async(are_both_seen)
            assert await blocked_by(idle, waiters) == []


async def test_the_locks_of_a_failed_step_are_freed_if_the_server_does_not_tell(jobs, postgres, monkeypatch, caplog):
    monkeypatch.setattr(lock_waits, "_WAITS_ON_POSTGRESQL", "SELECT forbidden")
    has_failed = asyncio.Event()

    async def dependency():
        async with postgres.connect() as connection:
            yield connection

    async def book(connection):
        if not has_failed.is_set():
            await connection.execute(FIVE)
            has_failed.set()
            raise OSError("the bank did not answer")

    async def pay():
        await has_failed.wait()
        async with postgres.begin() as own:
            await own.execute(text("SELECT pg_sleep(0.2)"))
            assert WARNING not in caplog.text
            await own.execute(FIVE)

    @jobs.task("t", retry=RetryPolicy.none(), keep_result=60)
    async def task(job: JobContext, connection=Depends(dependency)) -> None:
        await asyncio.gather(job.step("book", book, connection, retry=TWICE), job.step("pay", pay))

    await complete(jobs, task)
    assert WARNING in caplog.text
