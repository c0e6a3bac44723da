"""`enqueue_in` and `finish_in`: a job and the application's rows are committed together, or not at all."""

import asyncio
import sys
from contextlib import nullcontext, suppress
from datetime import timedelta
from unittest.mock import MagicMock

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import DbJobStore, Depends, MemoryJobStore, RetryPolicy
from acemq.core.clock import MovableClock
from acemq.errors import CapabilityError, ConfigurationError, JobRefusedError, LeaseLostError, WrongDatabaseError
from acemq.jobs import Dedupe, JobContext, Jobs, Place, Until
from acemq.jobs.values import JobState
from acemq.testing import JobsHarness
from tests.jobs.databases import DATABASES, async_engine, changed, execute, new_database, sync_engine
from tests.support.proxy import Proxy
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

ORDER = sa.text("INSERT INTO orders VALUES (:number)")
AT_ONCE = RetryPolicy.exponential(3, first=timedelta(milliseconds=1))
PATIENCE = timedelta(seconds=60)
on_servers = pytest.mark.parametrize("url", ["postgresql", "mariadb"], indirect=True)


@pytest.fixture(params=full_after(1, DATABASES))
def url(request):
    url = new_database(request, request.param)
    execute(url, "CREATE TABLE orders (number INTEGER)")
    return url


@pytest.fixture
async def jobs(url):
    async with Jobs(DbJobStore(url, create_schema=True), retry=AT_ONCE) as jobs:
        yield jobs


@pytest.fixture
async def proxy(url):
    async with Proxy("127.0.0.1", sa.make_url(url).port) as proxy:
        yield proxy


def orders(url):
    return execute(url, "SELECT number FROM orders ORDER BY number")


class AsyncCaller:
    """The session of an application."""

    def __init__(self, url):
        self.session = AsyncSession(async_engine(url, poolclass=sa.NullPool))

    async def do(self, call, *arguments):
        return await call(*arguments)

    async def enqueue(self, task):
        return await task.enqueue_in(self.session)

    async def enqueue_many(self, jobs, calls):
        return await jobs.enqueue_many_in(self.session, calls)

    async def finish(self, ctx):
        await ctx.finish_in(self.session)

    async def order(self, number):
        await self.do(self.session.execute, ORDER, {"number": number})

    async def commit(self):
        await self.do(self.session.commit)

    async def __aenter__(self):
        return self

    async def __aexit__(self, *error):
        await self.do(self.session.close)


class SyncCaller(AsyncCaller):
    """The same in threads, which have no event loop."""

    def __init__(self, url):
        self.session = Session(sync_engine(url, poolclass=sa.NullPool))

    async def do(self, call, *arguments):
        return await asyncio.to_thread(call, *arguments)

    async def enqueue(self, task):
        return await self.do(task.enqueue_in_sync, self.session)

    async def enqueue_many(self, jobs, calls):
        return await self.do(jobs.enqueue_many_in_sync, self.session, calls)

    async def finish(self, ctx):
        await self.do(ctx.finish_in_sync, self.session)


both_callers = pytest.mark.parametrize("caller_on", [AsyncCaller, SyncCaller])


async def ship() -> None:
    pass


async def cut_commit(caller, proxy, *, arrives):
    """Lose the connection during the commit: before the server has it, or before its response is back."""
    way = "to_client" if arrives else "to_server"
    proxy.swallow(way)
    before = proxy.taken[way]
    committing = asyncio.create_task(caller.commit())
    await until(lambda: proxy.taken[way] > before)
    proxy.cut()
    proxy.release()
    await committing


@both_callers
async def test_a_job_exists_if_its_transaction_and_its_savepoints_are_committed(url, jobs, caller_on):
    task, handles = jobs.task("ship")(ship), {}
    async with caller_on(url) as caller:

        async def order(number):
            await caller.order(number)
            handles[number] = await caller.enqueue(task)

        for first, end in ((10, caller.session.rollback), (20, caller.session.commit)):
            for number, end_of_savepoint in ((first, "commit"), (first + 1, "rollback")):
                savepoint = await caller.do(caller.session.begin_nested)
                await order(number)
                await caller.do(getattr(savepoint, end_of_savepoint))
            await order(first + 2)
            assert await handles[first + 2].get() is None
            await caller.do(end)
    assert [number for number, handle in handles.items() if await handle.get()] == orders(url) == [20, 22]


@pytest.mark.full
@on_servers
@both_callers
async def test_after_a_commit_that_was_cut_off_there_are_row_and_job_or_neither(url, jobs, proxy, caller_on):
    """JC-09"""
    task = jobs.task("ship")(ship)
    for arrives in (False, True):
        async with caller_on(changed(url, port=proxy.port)) as caller:
            await caller.order(1)
            handle = await caller.enqueue(task)
            with pytest.raises((sa.exc.DBAPIError, OSError)):
                await cut_commit(caller, proxy, arrives=arrives)
        assert (await handle.get() is not None, orders(url)) == (arrives, [1] * arrives)


@both_callers
async def test_a_job_is_finished_by_the_commit_of_its_work_and_not_by_a_rollback(url, jobs, caller_on):
    @jobs.task("book")
    async def book(ctx: JobContext) -> None:
        async with caller_on(url) as caller:
            savepoint = await caller.do(caller.session.begin_nested)
            await caller.order(ctx.attempt)
            await caller.finish(ctx)
            await caller.do(savepoint.rollback if ctx.attempt == 1 else savepoint.commit)
            await caller.do(caller.session.rollback if ctx.attempt == 2 else caller.session.commit)
        raise ConnectionError("after the transaction")

    handle = await book.enqueue()
    async with jobs.work("default"):
        await handle.wait(PATIENCE)
    record = await handle.get()
    assert (record.state, record.attempt, orders(url)) == (JobState.SUCCEEDED, 3, [3])


@pytest.mark.full
@on_servers
@both_callers
async def test_work_whose_commits_are_cut_off_is_done_once(url, jobs, proxy, caller_on):
    @jobs.task("book")
    async def book(ctx: JobContext) -> None:
        async with caller_on(changed(url, port=proxy.port)) as caller:
            await caller.order(ctx.attempt)
            await caller.finish(ctx)
            await cut_commit(caller, proxy, arrives=ctx.attempt > 1)

    handle = await book.enqueue()
    async with jobs.work("default"):
        await handle.wait(PATIENCE)
    record = await handle.get()
    assert (record.state, record.attempt, orders(url)) == (JobState.SUCCEEDED, 2, [2])


async def test_a_run_that_has_lost_its_job_cannot_commit_its_work(url, jobs):
    tomorrow = DbJobStore(url, clock=MovableClock(await jobs.store.now() + timedelta(days=1)))
    refused = []

    async def is_recovered():
        return (await tomorrow.recover(1)).zombie == 1

    @jobs.task("book")
    async def book(ctx: JobContext) -> None:
        async with AsyncCaller(url) as caller:
            if not url.startswith("sqlite"):  # on MariaDB the job still runs in the snapshot that begins here
                await caller.session.execute(sa.text("SELECT * FROM orders"))
            await until_async(is_recovered)
            await caller.order(1)
            try:
                await caller.finish(ctx)
                await caller.commit()
            except LeaseLostError as error:
                refused.append(error)

    handle = await book.enqueue()
    async with jobs.work("default", heartbeat=timedelta(minutes=5), heartbeat_timeout=timedelta(hours=1)):
        await until(lambda: refused)
    await tomorrow.close()
    assert ((await handle.get()).state, orders(url)) == (JobState.DEAD, [])


async def test_a_pool_of_one_connection_is_enough_for_application_and_worker(url, jobs):
    engine = async_engine(url, pool_size=1, max_overflow=0)
    own = Jobs(DbJobStore(engine))

    @own.task("book")
    async def book(ctx: JobContext) -> None:
        async with engine.begin() as connection:
            await connection.execute(ORDER, {"number": 2})
            await ctx.finish_in(connection)

    async with engine.begin() as connection:  # before the store is open
        await connection.execute(ORDER, {"number": 1})
        handle = await book.enqueue_in(connection)
    async with own, own.work("default"):
        assert (await handle.wait(PATIENCE)).state is JobState.SUCCEEDED
    await engine.dispose()
    assert orders(url) == [1, 2]


@both_callers
@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
async def test_a_job_does_not_succeed_by_a_commit_that_the_database_turns_into_a_rollback(url, jobs, caller_on):
    @jobs.task("book")
    async def book(ctx: JobContext) -> None:
        async with caller_on(url) as caller:
            await caller.order(ctx.attempt)
            await caller.finish(ctx)
            if ctx.attempt == 1:
                with suppress(sa.exc.DBAPIError):
                    await caller.do(caller.session.execute, sa.text("SELECT 1 / 0"))
            await caller.commit()

    handle = await book.enqueue()
    async with jobs.work("default"):
        assert (await handle.wait(PATIENCE)).state is JobState.SUCCEEDED
    assert orders(url) == [2]


@both_callers
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
@pytest.mark.parametrize(
    ("end", "state", "warns"),
    full_after(1, [("close", "dead", False), ("rollback", "succeeded", True), ("commit", "succeeded", False)]),
)
async def test_finish_in_without_a_commit_is_never_silent(url, jobs, caller_on, caplog, end, state, warns):
    @jobs.task("book")
    async def book(ctx: JobContext) -> None:
        async with caller_on(url) as caller:
            await caller.order(1)
            await caller.finish(ctx)
            await caller.do(getattr(caller.session, end))

    handle = await book.enqueue()
    async with jobs.work("default"):
        assert (await handle.wait(PATIENCE)).state == state
    assert ("finish_in was rolled back" in caplog.text) == warns
    assert ("without a commit" in caplog.text) == (end == "close")


@both_callers
@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
@pytest.mark.parametrize(
    ("case", "rows"), full_after(1, [("write", [2]), ("used session", [2]), ("no write", []), ("savepoint", [1])])
)
async def test_a_caught_error_fails_the_run_if_it_costs_a_dependency_its_writes(url, jobs, caller_on, case, rows):
    caller = caller_on(url)

    async def get_session():
        async with caller:
            if case == "used session":
                await caller.do(caller.session.execute, sa.text("SET LOCAL search_path = public"))
            yield caller.session
            await caller.commit()

    @jobs.task("book")
    async def book(ctx: JobContext, session=Depends(get_session)) -> None:
        await caller.do(session.execute, sa.text("SELECT 'call me', 'update due' FROM orders FOR UPDATE NOWAIT"))
        if case != "no write" or ctx.attempt > 1:
            await caller.order(ctx.attempt)
        savepoint = await caller.do(session.begin_nested) if case == "savepoint" else None
        with suppress(sa.exc.DBAPIError):
            await caller.do(session.execute, sa.text(f"SELECT 1 / {ctx.attempt - 1}"))
        if savepoint:
            await caller.do(savepoint.rollback)

    handle = await book.enqueue()
    async with jobs.work("default"):
        assert (await handle.wait(PATIENCE)).state is JobState.SUCCEEDED
    assert orders(url) == rows


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
@pytest.mark.parametrize(("level", "rows"), [("AUTOCOMMIT", [1]), ("SERIALIZABLE", [2])])
async def test_a_caught_error_repeats_no_write_that_was_committed_at_once(url, jobs, level, rows):
    execute(url, "CREATE UNIQUE INDEX numbers ON orders (number)")

    def get_connection():
        with sync_engine(url, poolclass=sa.NullPool, isolation_level=level).begin() as connection:
            yield connection

    @jobs.task("book")
    def book(ctx: JobContext, connection=Depends(get_connection)) -> None:
        connection.execute(ORDER, {"number": ctx.attempt})
        if ctx.attempt == 1:
            with suppress(sa.exc.IntegrityError):
                connection.execute(sa.text("INSERT OR ROLLBACK INTO orders VALUES (1)"))

    handle = await book.enqueue()
    async with jobs.work("default"):
        assert (await handle.wait(PATIENCE)).state is JobState.SUCCEEDED
    assert orders(url) == rows


async def run_with_dependency(value):
    jobs = Jobs(MemoryJobStore())

    async def get_session():
        yield value

    @jobs.task("book")
    async def book(session=Depends(get_session)) -> str:
        return "booked"

    async with JobsHarness(jobs) as harness:
        return await harness.run(await book.enqueue())


@pytest.mark.parametrize("kind", [Session, AsyncSession, sa.Connection])
async def test_a_dependency_may_be_the_mock_of_a_session(kind):
    job = await run_with_dependency(MagicMock(spec=kind))
    assert (job.last_error, job.state) == (None, JobState.SUCCEEDED)


async def test_a_program_with_sqlalchemy_1_may_have_dependencies(monkeypatch):
    monkeypatch.delattr(sa, "Connection")
    monkeypatch.delitem(sys.modules, "acemq.jobs.worker.guards.sessions", raising=False)
    job = await run_with_dependency(object())
    assert (job.last_error, job.state) == (None, JobState.SUCCEEDED)


async def test_the_commit_of_a_caller_wakes_those_who_wait(url, jobs):
    task = jobs.task("ship")(ship)
    while await jobs.store.wait(["default"], timedelta(seconds=0.2)):
        pass
    waiting = asyncio.create_task(jobs.store.wait(["default"], PATIENCE))
    async with SyncCaller(url) as caller:
        await caller.enqueue(task)
        await caller.commit()
    assert await waiting


@both_callers
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_the_first_job_in_a_file_creates_the_tables_also_after_a_rollback(url, caller_on):
    jobs = Jobs(DbJobStore(url))
    task = jobs.task("ship")(ship)
    async with caller_on(url) as caller:
        for end in (caller.session.rollback, caller.session.commit):
            await caller.order(1)
            handles = [await caller.enqueue(task) for _ in range(2)]
            await caller.do(end)
    async with jobs:
        assert [(await handle.get()).state for handle in handles] == [JobState.PENDING] * 2


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_callers_on_a_file_wait_for_each_other(url, jobs):
    task = jobs.task("ship")(ship)

    async def enqueue():
        async with AsyncCaller(url) as caller:
            await caller.enqueue(task)
            await caller.commit()

    await asyncio.gather(*(enqueue() for _ in range(5)))
    assert execute(url, "SELECT count(*) FROM acemq_jobs") == [5]


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_a_transaction_that_cannot_hold_the_job_is_refused(url, jobs):
    task = jobs.task("ship")(ship)
    async with Jobs(DbJobStore(f"{url}.other")), AsyncCaller(f"{url}.other") as caller:
        with pytest.raises(WrongDatabaseError):
            await caller.enqueue(task)
    async with async_engine(url, isolation_level="AUTOCOMMIT", poolclass=sa.NullPool).connect() as connection:
        with pytest.raises(ConfigurationError, match="autocommit"):
            await task.enqueue_in(connection)
    assert execute(url, "SELECT id FROM acemq_jobs") == []


async def deliver(number: int) -> None:
    pass


@both_callers
async def test_a_batch_joins_the_transaction_in_few_statements(url, jobs, caller_on):
    task, statements = jobs.task("deliver")(deliver), []
    calls = [task.options(dedupe=Dedupe(str(each), Until.DONE)).call(each) for each in reversed(range(500))]
    async with caller_on(url) as caller:
        await caller.enqueue_many(jobs, calls)
        await caller.do(caller.session.rollback)
        assert (await jobs.read.count(Place.ACTIVE)).value == 0
        sa.event.listen(caller.session.get_bind(), "before_cursor_execute", lambda *call: statements.append(call[2]))
        handles = await caller.enqueue_many(jobs, iter(calls))
        await caller.commit()
    assert 0 < len(statements) < 25
    assert (await jobs.read.count(Place.ACTIVE)).value == 500
    assert [(await handles[at].get()).arguments["number"] for at in (0, -1)] == [499, 0]


@both_callers
@pytest.mark.parametrize("in_harness", [False, True])
async def test_a_batch_in_a_transaction_has_the_duplicates_and_dependencies_of_any_batch(url, caller_on, in_harness):
    jobs = Jobs(DbJobStore(url, create_schema=True))
    task = jobs.task("deliver")(deliver)
    keyed = task.options(dedupe=Dedupe("key", Until.DONE))
    calls = [task.options(after=[2]).call(0), keyed.call(1), keyed.call(2)]
    async with JobsHarness(jobs) if in_harness else nullcontext(), jobs, caller_on(url) as caller:
        await caller.order(1)
        assert await caller.enqueue_many(jobs, []) == []
        # Under MariaDB's REPEATABLE READ, a store cannot tell that a dependency is missing.
        for wrong in [task] if url.startswith("mariadb") else [task, task.options(after=["unknown"]).call(3)]:
            with pytest.raises(JobRefusedError):
                await caller.enqueue_many(jobs, [task.call(4), wrong])
        last, first, duplicate = await caller.enqueue_many(jobs, calls)
        assert await first.get() is None
        await caller.commit()
        await until_async(last.get)
        assert (duplicate.id, duplicate.was_new, first.was_new) == (first.id, False, True)
        assert (await last.get()).after == (first.id,)
        assert (await jobs.read.count(Place.ACTIVE)).value == 2


async def test_a_store_without_transactions_refuses_a_batch():
    with pytest.raises(CapabilityError, match=r"enqueue_many_in.*Use enqueue_many\(\)"):
        await Jobs("memory://").enqueue_many_in(MagicMock(), [])


@pytest.mark.parametrize("in_transaction", [False, True])
async def test_the_last_report_is_stored_with_the_success(url, jobs, in_transaction):
    @jobs.task("review")
    async def review(job: JobContext):
        job.progress(100, "approved")
        if in_transaction:
            async with AsyncCaller(url) as caller:
                await caller.finish(job)
                await caller.commit()

    handle = await review.enqueue()
    await jobs.run("default", until_idle=True)
    job = await handle.get()
    assert (job.state, job.progress, job.progress_note) == ("succeeded", 100, "approved")
