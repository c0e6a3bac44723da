"""Steps that still run when their handler or the event loop ends."""

import asyncio
import threading
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import timedelta
from inspect import iscoroutinefunction

import pytest
from sqlalchemy import create_engine, insert, select
from sqlalchemy.orm import Session

from acemq import Depends, FatalError, MemoryJobStore, RetryPolicy, Saga
from acemq.jobs import JobContext, Jobs, current_job
from acemq.jobs.worker.workflow.journal import Journal
from tests.jobs.guards.entries import Base, Entry, fail_once
from tests.jobs.program import AT_ONCE
from tests.jobs.simulation import Link
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

SECOND = timedelta(seconds=1)


async def test_a_step_beside_a_failed_one_is_recorded_before_the_retry_and_no_other_begins(sim):
    done = []

    async def charge(job: JobContext) -> None:
        await sim.sleep(5)
        done.append((job.step_key[-1], job.attempt))

    async def pay(job: JobContext):
        for name in "ab":
            await job.step(name, charge, job)

    @sim.jobs.task("t", retry=AT_ONCE)
    async def task(job: JobContext):
        await asyncio.gather(pay(job), job.step("ship", fail_once, job))

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(30)
    assert (await sim.state(handle), done) == (("succeeded", 1), [("a", 1), ("b", 2)])


@pytest.mark.parametrize(("in_thread", "state"), [(False, "retrying"), (True, "timeout")])
async def test_the_timeout_cancels_or_abandons_a_step_beside_a_failed_one(sim, in_thread, state):
    never = threading.Event() if in_thread else asyncio.Event()

    @sim.jobs.task("t", timeout=10 * SECOND)
    async def task(job: JobContext):
        await asyncio.gather(job.step("hangs", never.wait), job.step("ship", fail_once, job))

    handle = await task.enqueue()
    await sim.jobs.work("default", stop_grace=SECOND / 10)
    await sim.advance(9)
    assert await sim.state(handle) == ("running", 1)
    await sim.advance(1.2)
    assert (await sim.state(handle), (await handle.get()).abandoned) == ((state, 1), in_thread)
    never.set()


async def start_with_session(sim, calls, ship, then):
    """Start a task that has a dependency and ten seconds, and leaves `ship` running."""
    tasks, transactions = [], []

    async def session():
        try:
            yield Session()
        except BaseException:
            calls.append("rollback")
            raise
        calls.append("commit")

    def ship_in(session):
        transactions.append(session.begin())
        return ship()

    async def ship_async_in(session):
        return await ship_in(session)

    async def deliver(job, session):
        with suppress(FatalError):
            await job.step("ship", ship_async_in if iscoroutinefunction(ship) else ship_in, session)
        await job.step("late", calls.append, "late")

    @sim.jobs.task("t", timeout=10, retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(session)):
        tasks.append(asyncio.create_task(deliver(job, session)))
        await sim.sleep(4)
        if then == "fails":
            raise OSError

    handle = await task.enqueue()
    await sim.jobs.work("default", stop_grace=5)
    await until(lambda: transactions)
    return handle


@pytest.mark.parametrize(
    ("seconds", "then", "expected", "state"),
    [
        (6, "returns", ["ship", "release", "commit"], "succeeded"),
        (6, "fails", ["ship", "release", "rollback"], "dead"),
        (99, "returns", ["release", "rollback"], "dead"),
        (99, "fails", ["release", "rollback"], "dead"),
    ],
)
async def test_dependencies_wait_for_a_running_step_until_the_time_limit(sim, seconds, then, expected, state):
    calls = []

    async def ship():
        try:
            await sim.sleep(seconds)
            calls.append("ship")
        finally:
            await sim.sleep(1)
            calls.append("release")

    handle = await start_with_session(sim, calls, ship, then)
    await sim.advance(13)
    assert (calls, (await handle.get()).state) == (expected, state)


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("is_abandoned", [False, True])
async def test_no_dependency_commits_beside_the_thread_of_a_step(sim, is_async, is_abandoned):
    calls, go_on = [], threading.Event()

    async def ship():
        await asyncio.to_thread(go_on.wait)

    try:
        await start_with_session(sim, calls, ship if is_async else go_on.wait, "returns")
        await sim.advance(13)
        assert calls == []
        if is_abandoned:
            await sim.advance(3)
    finally:
        go_on.set()
    await until(lambda: calls == ["rollback" if is_abandoned or is_async else "commit"])


async def test_the_result_of_a_task_counts_if_a_step_that_was_left_running_cannot_be_recorded(sim):
    calls = []

    async def ship():
        await sim.sleep(6)
        return object()

    handle = await start_with_session(sim, calls, ship, "returns")
    await sim.advance(13)
    assert (calls, (await handle.get()).state) == (["commit"], "succeeded")


async def test_dependencies_do_not_wait_for_a_record_that_needs_their_lock(sim, monkeypatch):
    calls, write = [], Journal.write

    async def ship():
        await sim.sleep(6)

    async def write_after_commit(journal, name, entry):
        if name == "ship":
            while "commit" not in calls:
                await sim.sleep(1)
            calls.append("record")
        await write(journal, name, entry)

    monkeypatch.setattr(Journal, "write", write_after_commit)
    handle = await start_with_session(sim, calls, ship, "returns")
    await sim.advance(9)
    assert (calls, (await handle.get()).state) == (["commit", "record"], "succeeded")


async def test_a_plain_task_rolls_back_if_a_cancellation_has_cut_its_late_step_short(sim):
    calls, threads, has_begun = [], [], threading.Event()

    def session():
        try:
            yield Session()
        except BaseException:
            calls.append("rollback")
            raise
        calls.append("commit")

    def ship(job):
        has_begun.set()
        while not threading.Event().wait(0.01):
            job.raise_if_cancelled()

    def deliver(job):
        with suppress(BaseException):
            job.step_sync("ship", ship, job)

    @sim.jobs.task("t", timeout=10, retry=RetryPolicy.none())
    def task(job: JobContext, session=Depends(session)):
        threads.append(threading.Thread(target=deliver, args=(job,)))
        threads[0].start()
        has_begun.wait()

    await task.enqueue()
    await sim.jobs.work("default")
    await until(has_begun.is_set)
    await sim.advance(11)
    await until(lambda: calls and not threads[0].is_alive())
    assert calls == ["rollback"]


@pytest.mark.parametrize("then", ["returns", "fails"])
async def test_the_time_limit_ends_a_step_that_was_left_waiting_for_the_lock_of_a_dependency(sim, then):
    calls, tasks, lock = [], [], asyncio.Lock()

    async def session():
        async with lock:
            yield

    async def ship():
        async with lock:
            calls.append("ship")

    @sim.jobs.task("t", timeout=10, retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(session)):
        tasks.append(asyncio.create_task(job.step("ship", ship)))
        await sim.sleep(4)
        if then == "fails":
            raise OSError

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(9)
    assert (await handle.get()).state == "running"
    await sim.advance(2)
    assert (calls, (await handle.get()).state, lock.locked()) == ([], "dead", False)


@pytest.mark.parametrize("first_use", ["add", "execute", "change"])
@pytest.mark.parametrize("way", full_after(1, ["argument", "closure", "method", "slots", "dict"]))
async def test_a_failed_step_does_not_cut_the_transaction_of_another_in_two(sim, first_use, way):
    engine = create_engine("sqlite://")
    Base.metadata.create_all(engine)

    async def session():
        with Session(engine) as session:
            yield session

    async def book(session, entry):
        if first_use == "add":
            session.add(Entry(cents=-5))
        elif first_use == "change":
            entry.cents = -5
        else:
            session.execute(insert(Entry).values(cents=-5))
        await sim.sleep(6)
        session.add(Entry(cents=5))
        session.commit()

    async def book_from(parts):
        await book(**parts)

    @dataclass(slots=way == "slots")
    class Ledger:
        session: Session

        async def book(self, entry):
            await book(self.session, entry)

    async def mail():
        await sim.sleep(2)
        raise OSError

    @sim.jobs.task("t", retry=RetryPolicy.none())
    async def task(job: JobContext, session=Depends(session)):
        if first_use == "change":
            session.execute(insert(Entry).values(cents=0))
            session.commit()
        entry = session.scalar(select(Entry))

        async def closure():
            await book(session, entry)

        calls = {"argument": (book, session, entry), "closure": (closure,), "method": (Ledger(session).book, entry)}
        calls["slots"] = calls["method"]
        calls["dict"] = (book_from, {"session": session, "entry": entry})
        await asyncio.gather(job.step("book", *calls[way]), job.step("mail", mail))

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(9)
    with engine.connect() as connection:
        assert sorted(connection.scalars(select(Entry.cents))) == [-5, 5]
    engine.dispose()


async def test_a_step_that_was_not_given_the_session_commits_all_of_its_work(sim):
    engine, hidden = create_engine("sqlite://"), ContextVar("hidden")
    Base.metadata.create_all(engine)
    with engine.begin() as connection:
        connection.execute(insert(Entry).values(cents=0))

    async def session():
        with Session(engine) as session:
            yield session

    async def book():
        parts = hidden.get()
        parts["entry"].cents = -5
        await sim.sleep(35)
        parts["session"].add(Entry(cents=5))
        parts["session"].commit()

    @sim.jobs.task("t", retry=AT_ONCE)
    async def task(job: JobContext, session=Depends(session)):
        hidden.set({"session": session, "entry": session.scalar(select(Entry))})
        await asyncio.gather(job.step("book", book), job.step("mail", fail_once, job))

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(80)
    with engine.connect() as connection:
        assert sorted(connection.scalars(select(Entry.cents))) == [-5, 5]
    engine.dispose()


async def test_the_session_of_a_plain_task_waits_for_a_step_in_another_thread(sim):
    calls, threads, has_begun, go_on = [], [], threading.Event(), threading.Event()

    def session():
        yield Session()
        calls.append("commit")

    def ship(session):
        session.begin()
        has_begun.set()
        go_on.wait()
        calls.append("ship")

    @sim.jobs.task("t")
    def task(job: JobContext, session=Depends(session)):
        threads.append(threading.Thread(target=job.step_sync, args=("ship", ship, session)))
        threads[0].start()
        has_begun.wait()
        threading.Timer(0.1, go_on.set).start()

    await task.enqueue()
    await sim.jobs.work("default")
    await until(lambda: len(calls) == 2 and not threads[0].is_alive())
    assert calls == ["ship", "commit"]


async def start_order(sim, calls, ship, then):
    """Start a saga whose second step has ten seconds, and leaves `ship` running."""
    tasks = []

    async def note(order, *results):
        calls.append("refund" if results else "next")

    async def deliver(order):
        tasks.append(asyncio.create_task(current_job().step("ship", ship)))
        await sim.sleep(4)
        if then == "fails":
            raise OSError
        if then == "hangs":
            await sim.sleep(99)

    saga = Saga("s", int).step("charge", sim.sleep).undo(note).step("deliver", deliver, timeout=10).step("next", note)
    handle = await sim.jobs.saga(saga, retry=RetryPolicy.none()).enqueue(0)
    return handle, await sim.jobs.work("default")


@pytest.mark.parametrize(("seconds", "first"), [(6, ["ship", "release"]), (99, ["release"])])
@pytest.mark.parametrize(
    ("then", "last", "reason"),
    [("returns", "next", None), ("fails", "refund", "compensated"), ("hangs", "refund", "unresolved")],
)
async def test_a_saga_waits_for_a_running_step_until_the_time_limit(sim, seconds, first, then, last, reason):
    calls = []

    async def ship():
        try:
            await sim.sleep(seconds)
            calls.append("ship")
        finally:
            await sim.sleep(1)
            calls.append("release")

    handle, _ = await start_order(sim, calls, ship, then)
    await sim.advance(13)
    assert (calls, (await handle.get()).reason) == ([*first, last], reason)


@pytest.mark.parametrize("is_async", [False, True])
async def test_a_saga_undoes_nothing_beside_the_thread_of_a_step(sim, is_async):
    calls, go_on = [], threading.Event()

    async def ship():
        await asyncio.to_thread(go_on.wait)

    try:
        await start_order(sim, calls, ship if is_async else go_on.wait, "fails")
        await sim.advance(13)
        assert calls == []
    finally:
        go_on.set()
    await until(lambda: calls == ["refund"])


async def test_a_stop_cancels_the_step_for_which_a_saga_waits(sim):
    calls = []
    handle, worker = await start_order(sim, calls, asyncio.Event().wait, "fails")
    await sim.advance(5)
    closing = asyncio.create_task(worker.close(timeout=1))
    await sim.advance(3)
    assert (calls, (await handle.get()).state) == ([], "pending")
    await closing


async def test_a_saga_does_not_go_on_if_a_step_that_was_left_running_cannot_be_recorded(sim):
    calls = []

    async def ship():
        await sim.sleep(6)
        return object()

    handle, _ = await start_order(sim, calls, ship, "returns")
    await sim.advance(13)
    assert (calls, (await handle.get()).state) == ([], "dead")


def end_loop_during(handler, store, has_begun):
    """Return the state and the steps of a job whose worker was never closed."""

    async def program():
        jobs = Jobs(store)
        handle = await jobs.task("t")(handler).enqueue()
        await jobs.work("default")
        await until(has_begun.is_set)
        return handle.id

    async def read(job_id):
        await store.open()
        return (await store.get(job_id)).state, list(await store.steps(job_id))

    return asyncio.run(read(asyncio.run(program())))


@pytest.mark.full
@pytest.mark.parametrize(("returns", "found"), [(True, ("pending", ["a"])), (False, ("running", []))])
def test_the_end_of_the_event_loop_gives_no_job_back_whose_step_runs_in_a_thread(returns, found):
    has_begun, go_on = threading.Event(), threading.Event()

    def charge(job: JobContext) -> str:
        has_begun.set()
        while not go_on.wait(0.01) and not (returns and job.cancelled):
            pass
        return "charged"

    async def handler(job: JobContext):
        await job.step("a", charge, job)

    try:
        assert end_loop_during(handler, MemoryJobStore(), has_begun) == found
    finally:
        go_on.set()


@pytest.mark.parametrize("is_async", [True, False])
def test_the_end_of_the_event_loop_completes_the_record_of_a_step(is_async):
    has_begun = threading.Event()

    class SlowOnce(Link):
        async def record_step(self, *step):
            if not has_begun.is_set():
                has_begun.set()
                await asyncio.Event().wait()
            return await self.store.record_step(*step)

    async def awaiting(job: JobContext):
        await job.step("a", asyncio.sleep, 0)

    def plain(job: JobContext):
        job.step_sync("a", int)

    assert end_loop_during(awaiting if is_async else plain, SlowOnce(MemoryJobStore()), has_begun) == ("pending", ["a"])


def test_the_end_of_the_event_loop_ends_a_wait_in_the_cleanup_of_a_handler():
    has_begun, is_cleaning, link = asyncio.Event(), asyncio.Event(), Link(MemoryJobStore())

    async def now():
        del link.now
        has_begun.set()
        try:
            await asyncio.Event().wait()
        finally:
            await is_cleaning.wait()

    async def handler(job: JobContext):
        link.now = now
        try:
            await job.sleep("nap", 60)
        finally:
            is_cleaning.set()
            await job.sleep("cool down", 60)

    assert end_loop_during(handler, link, has_begun) == ("pending", [])


@pytest.mark.parametrize(("returns", "state"), [(True, ("succeeded", 2)), (False, ("timeout", 1))])
async def test_a_run_waits_for_a_step_in_a_thread_of_its_handler(sim, returns, state):
    has_begun, has_failed, go_on, threads, attempts = threading.Event(), asyncio.Event(), threading.Event(), [], []

    def charge(job: JobContext) -> None:
        attempts.append(job.attempt)
        has_begun.set()
        go_on.wait()

    @sim.jobs.task("t", timeout=10 * SECOND, **({"retry": AT_ONCE} if returns else {}))
    async def task(job: JobContext):
        threads.append(asyncio.create_task(asyncio.to_thread(job.step_sync, "a", charge, job)))
        if job.attempt == 1:
            await asyncio.to_thread(has_begun.wait)
        has_failed.set()
        await fail_once(job)

    async def has_ended():
        await sim.advance(0.01)
        return await sim.state(handle) == state

    handle = await task.enqueue()
    await sim.jobs.work("default", stop_grace=SECOND / 10)
    try:
        await until(has_failed.is_set)
        await sim.advance(9)
        assert await sim.state(handle) == ("running", 1)
        if returns:
            go_on.set()
            await threads[0]
        await sim.advance(1.2)
        await until_async(has_ended)
        assert attempts == [1]
    finally:
        go_on.set()
        await asyncio.gather(*threads, return_exceptions=True)
