"""Steps and tasks under `once` commit their writes together with their record."""

import asyncio
import functools
import gc
import weakref
from contextlib import suppress
from typing import Annotated

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import Ack, Depends, LoopError, MemoryJobStore, RetryPolicy, TopologyError, UnitOfWork
from acemq.jobs import BlockingJobs, Dedupe, JobContext, Jobs, Until
from acemq.testing import JobsHarness, MessageHarness
from tests.jobs.databases import execute
from tests.jobs.once.conftest import entry, of_each_kind, on_each_database
from tests.jobs.once.roles import as_step_or_task, failing_once, task_of
from tests.support.tiers import full_after

on_servers = pytest.mark.parametrize("url", full_after(1, ["postgresql", "mariadb"]), indirect=True)


@on_each_database
@of_each_kind
@as_step_or_task
async def test_rows_messages_jobs_and_signals_of_a_failed_attempt_are_undone(shop, kind, role):
    fail, blocking = failing_once(), BlockingJobs(shop.jobs)

    @shop.jobs.task("child", queue="later")
    async def child(number: int) -> None: ...

    waiting = await child.enqueue(0)

    async def book(label: str, unit: UnitOfWork = Depends()) -> str:
        await unit.session.execute(entry(label))
        await unit.send("booked", label)
        await asyncio.gather(child.enqueue(1), shop.jobs.enqueue_many([child.call(2)]))
        shop.calls.append(await shop.jobs.signal(waiting.id, "paid"))
        fail()
        return "A"

    def book_plain(label: str, session: Annotated[Session, shop.plain_session]) -> str:
        session.execute(entry(label))
        shop.outbox.bind_sync(session).send("booked", label)
        child.enqueue_sync(1)
        blocking.enqueue_many([child.call(2)])
        shop.calls.append(blocking.signal(waiting.id, "paid"))
        fail()
        return "A"

    await shop.run(task_of(shop.jobs, shop.app.once()(book if kind == "async" else book_plain), role), "a")
    assert await shop.handle.result() == "A"
    assert (shop.entries(), shop.count("acemq_outbox"), shop.count("acemq_jobs")) == (["a"], 1, 3)
    assert [*shop.calls, await shop.jobs.signal(waiting.id, "paid")] == [True, True, False]


@on_servers
@as_step_or_task
async def test_only_a_step_may_enqueue_into_a_store_without_transactions(shop, role):
    fail, mails = failing_once(), Jobs(MemoryJobStore())
    receipt = mails.task("receipt")(lambda: None)

    async def book(label: str, unit: UnitOfWork = Depends()) -> str:
        await unit.session.execute(entry(label))
        shop.calls.append((await receipt.enqueue()).id)
        fail()
        return "A"

    async with mails:
        job = await shop.run(task_of(shop.jobs, shop.app.once()(book), role), "a")
    if role == "task":
        assert "each attempt would add a job" in job.last_error
        assert (shop.entries(), shop.calls) == ([], [])
    else:
        first, second = shop.calls
        assert (shop.entries(), second) == (["a"], first)


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
@pytest.mark.parametrize("dedupe", [None, Dedupe("receipt", until=Until.DONE)])
async def test_a_step_on_sqlite_enqueues_into_another_store_only_with_a_dedupe_key(shop, dedupe):
    fail, mails = failing_once(), Jobs(MemoryJobStore())
    receipt = mails.task("receipt")(lambda: None).options(dedupe=dedupe)

    async def book(label: str, unit: UnitOfWork = Depends()) -> str:
        await unit.session.execute(entry(label))
        shop.calls.append((await receipt.enqueue()).id)
        fail()
        return "A"

    async with mails:
        job = await shop.run(task_of(shop.jobs, shop.app.once()(book), "step"), "a")
    if dedupe is None:
        assert "a dedupe key for a job in Redis" in job.last_error
        assert (shop.entries(), shop.calls) == ([], [])
    else:
        first, second = shop.calls
        assert (shop.entries(), second) == (["a"], first)


@on_each_database
async def test_enqueue_sync_in_a_coroutine_advises_no_thread(shop):
    child = shop.jobs.task("child", queue="later")(lambda: None)

    @shop.jobs.task("book", keep_result=60)
    @shop.app.once()
    async def book(label: str, unit: UnitOfWork = Depends()) -> str:
        with pytest.raises(LoopError) as refused:
            child.enqueue_sync()
        return str(refused.value)

    await shop.run(book, "a")
    assert (await shop.handle.result()).endswith("write `await task.enqueue(…)`")


@on_each_database
@of_each_kind
@as_step_or_task
@pytest.mark.parametrize("arrives", full_after(1, [True, False]))
async def test_the_stored_record_decides_if_the_answer_to_the_commit_is_lost(shop, kind, role, arrives, monkeypatch):
    def lose_answer(session):
        connection = session.connection()
        commit, own = connection.dialect.do_commit, connection.connection

        def do_commit(pooled):
            if pooled is not own or arrives:
                commit(pooled)
            if pooled is own:
                connection.invalidate()
                raise ConnectionResetError

        if len(shop.calls) == 1:
            monkeypatch.setattr(connection.dialect, "do_commit", do_commit)

    await shop.run(task_of(shop.jobs, shop.booking(kind, lose_answer), role), "a")
    assert (await shop.handle.result(), shop.entries()) == ("A", ["a"])
    assert (len(shop.calls), len(await shop.jobs.store.attempts(shop.handle.id))) == ((1, 0) if arrives else (2, 1))


async def test_a_step_that_is_cancelled_just_after_its_commit_is_not_repeated(shop):
    limit = asyncio.timeout(None)

    async def get_session():
        async with shop.sessions.begin() as session:
            yield session
        limit.reschedule(0)
        await asyncio.Event().wait()

    @shop.app.once()
    async def book(session: AsyncSession = Depends(get_session)) -> str:
        shop.calls.append(await session.execute(entry("a")))
        return "A"

    @shop.jobs.task("flow", keep_result=60)
    async def flow(job: JobContext) -> str:
        with suppress(TimeoutError):
            async with limit:
                await job.step("book", book)
        return await job.step("book", book)

    await shop.run(flow)
    assert (await shop.handle.result(), shop.entries(), len(shop.calls)) == ("A", ["a"], 1)


@pytest.mark.full
@on_servers
async def test_a_deadlock_is_no_failure_of_the_step(shop):
    execute(shop.url, "CREATE TABLE sums (id INT PRIMARY KEY, n INT)", "INSERT INTO sums VALUES (1, 0), (2, 0)")
    both = asyncio.Barrier(2)

    @shop.app.once()
    async def move(first: int, second: int, session: AsyncSession = shop.session) -> None:
        await session.execute(sa.text(f"UPDATE sums SET n = n + 1 WHERE id = {first}"))
        shop.calls.append(first)
        if len(shop.calls) <= 2:
            await both.wait()
        await session.execute(sa.text(f"UPDATE sums SET n = n + 1 WHERE id = {second}"))

    @shop.jobs.task("flow", retry=RetryPolicy.none())
    async def flow(job: JobContext) -> None:
        await asyncio.gather(job.step("there", move, 1, 2), job.step("back", move, 2, 1))

    assert (await shop.run(flow)).state == "succeeded"
    assert (execute(shop.url, "SELECT n FROM sums"), len(shop.calls)) == ([2, 2], 3)


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
@of_each_kind
async def test_a_lost_connection_is_no_failure_of_the_step(shop, kind):
    def end_connection(session):
        if len(shop.calls) == 1:
            session.execute(sa.text("SELECT pg_terminate_backend(pg_backend_pid())"))

    job = await shop.run(task_of(shop.jobs, shop.booking(kind, end_connection)), "a")
    assert (job.state, shop.entries(), len(await shop.jobs.store.attempts(job.id))) == ("succeeded", ["a"], 0)


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
async def test_a_caught_error_that_has_ended_the_transaction_fails_the_step(shop):
    def catch(session):
        with suppress(sa.exc.DBAPIError):
            session.execute(sa.text("SELECT 1 / 0"))

    job = await shop.run(task_of(shop.jobs, shop.booking("async", catch)), "a")
    assert ("within begin_nested()" in job.last_error, shop.entries()) == (True, [])


async def test_a_task_that_rejects_its_job_writes_nothing(shop):
    job = await shop.run(task_of(shop.jobs, shop.booking("async", lambda _: Ack.reject("no")), "task"), "a")
    assert (job.reason, shop.entries()) == ("rejected", [])


@of_each_kind
@pytest.mark.parametrize("harness", full_after(1, ["jobs", "messages"]))
async def test_a_harness_gives_the_result_of_a_worker(shop, kind, harness):
    book = shop.booking(kind, failing_once())
    child = shop.jobs.task("child")(book)

    @shop.app.once()
    async def count_and_enqueue(session: AsyncSession = shop.session) -> None:
        count = await session.scalar(sa.text("SELECT count(*) FROM entries WHERE label LIKE 'n%'"))
        await session.execute(entry(f"n{count}"))
        await child.enqueue("child")

    @shop.jobs.task("flow", retry=RetryPolicy.none())
    async def flow(job: JobContext) -> None:
        await job.step("a", book, "a", retry=RetryPolicy.fixed(2, 60))
        await asyncio.gather(job.step("b", count_and_enqueue), job.step("c", count_and_enqueue))
        await job.sleep("rest", 60)

    async with JobsHarness(shop.jobs) if harness == "jobs" else MessageHarness(shop.app) as opened:
        handle = await flow.enqueue()
        await opened.advance(600)
        assert (await handle.get()).state == "succeeded"
    assert shop.entries() == ["a", "child", "child", "n0", "n1"]


@on_each_database
@as_step_or_task
async def test_jobs_without_an_app_need_no_inbox(shop, role):
    execute(shop.url, "DROP TABLE acemq_idempotency")
    fail = failing_once()
    async with Jobs(shop.url, retry=RetryPolicy.fixed(2, 0)) as shop.jobs:

        @shop.jobs.once()
        async def book(label: str, session: AsyncSession = shop.session) -> str:
            await session.execute(entry(label))
            fail()
            return "A"

        job = await shop.run(task_of(shop.jobs, book, role), "a")
    assert (job.state, shop.entries()) == ("succeeded", ["a"])


async def test_an_app_whose_handler_has_once_demands_the_inbox(shop):
    execute(shop.url, "DROP TABLE acemq_idempotency")
    booking = shop.booking("async")
    task_of(shop.jobs, booking)
    shop.app.consume("bookings", str)(booking)
    with pytest.raises(TopologyError, match="acemq_idempotency"):
        async with shop.app.lifespan():
            pass


async def test_an_app_whose_handlers_have_no_once_starts_without_an_inbox(shop):
    shop.app.ordered("notes", str).partitions(1).keyed_by(str).consume()(lambda message: None)
    execute(shop.url, "DROP TABLE acemq_idempotency")
    task = task_of(shop.jobs, shop.booking("async"))
    async with shop.app.lifespan():
        assert await (await task.enqueue("a")).result() == "A"


@as_step_or_task
async def test_once_holds_for_a_method_within_a_decorator_and_a_partial(shop, role):
    fail = failing_once()

    def traced(function):
        @functools.wraps(function)
        async def call(*args, **kwargs):
            result = await function(*args, **kwargs)
            fail()
            return result

        return call

    class Ledger:
        @traced
        @shop.app.once()
        async def book(self, label: str, suffix: str, session: AsyncSession = shop.session) -> str:
            await session.execute(entry(label + suffix))
            return label

    job = await shop.run(task_of(shop.jobs, functools.partial(Ledger().book, suffix="!"), role), "a")
    assert (job.state, shop.entries()) == ("succeeded", ["a!"])


async def test_a_call_that_brings_its_session_commits_nothing(shop):
    book = shop.booking("async")
    task = shop.jobs.task("book")(book)

    @shop.jobs.task("flow")
    async def flow(job: JobContext) -> None:
        async with shop.sessions() as session:
            assert await task("a", session) == "A"
        await job.step("direct", shop.app.once()(note), "given")

    async def note(session: AsyncSession = shop.session) -> None:
        shop.calls.append(session)

    assert (await shop.run(flow)).state == "succeeded"
    assert (shop.entries(), shop.calls) == ([], ["a", "given"])
    assert (await task("b"), shop.entries()) == ("B", ["b"])


async def test_a_direct_call_of_a_workflow_gives_its_steps_their_dependencies(shop):
    assert await task_of(shop.jobs, shop.booking("async"))("a") == "A"
    assert shop.entries() == ["a"]


async def test_the_timeline_has_the_time_attempts_and_children_of_a_step_under_once(shop):
    fail = failing_once()

    @shop.jobs.task("child", queue="later")
    async def child() -> None: ...

    @shop.app.once()
    async def book(label: str, unit: UnitOfWork = Depends()) -> str:
        await child.enqueue()
        fail()
        return label

    job = await shop.run(task_of(shop.jobs, book), "a")
    step, enqueued = await shop.jobs.read.timeline(job.id)
    assert (step.attempts, step.error, step.at is not None) == (2, "ConnectionError: the bank is away", True)
    assert (enqueued.name, enqueued.state) == ("child", "pending")


async def test_the_defaults_of_a_step_are_freed_with_its_function(shop):
    class Batch: ...

    batches = weakref.WeakSet()

    @shop.jobs.task("import")
    async def run_import(job: JobContext) -> None:
        batches.add(batch := Batch())

        @shop.jobs.once()
        def write(session: Annotated[Session, shop.plain_session], batch=batch) -> None:
            session.execute(entry("a"))

        await job.step("write", write)

    await shop.run(run_import)
    gc.collect()
    assert (shop.entries(), len(batches)) == (["a"], 0)
