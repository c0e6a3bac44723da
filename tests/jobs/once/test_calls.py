"""However a function under `once` is called or repeated, all of its work is committed once."""

from collections.abc import AsyncIterator, Iterator

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import Depends, RetryPolicy, Saga
from acemq.jobs import BlockingJobs, JobContext
from acemq.testing import JobsHarness
from tests.jobs.once.conftest import entry, of_each_kind
from tests.jobs.once.roles import as_step_or_task, failing_once, task_of
from tests.support.tiers import full_after

DEADLOCK = "DO $$ BEGIN RAISE deadlock_detected; END $$"


def leave_commit_to_once(shop):
    async def get_session() -> AsyncIterator[AsyncSession]:
        async with shop.sessions() as session:
            yield session

    def get_plain_session() -> Iterator[Session]:
        with Session(shop.plain_engine) as session:
            yield session

    shop.session, shop.plain_session = Depends(get_session), Depends(get_plain_session)


@of_each_kind
@pytest.mark.parametrize("role", full_after(1, ["step", "saga"]))
async def test_a_task_keeps_its_once_as_a_step(shop, kind, role):
    leave_commit_to_once(shop)
    fail = failing_once()

    @shop.jobs.task("child")
    async def child(attempt: int) -> None:
        shop.calls.append(attempt)

    async def book(job: JobContext, label: str, session: AsyncSession = shop.session) -> str:
        await session.execute(entry(label))
        shop.calls.append(label)
        await child.enqueue(shop.calls.count(label))
        return fail() or "A"

    def book_plain(label: str, session: Session = shop.plain_session) -> str:
        session.execute(entry(label))
        shop.calls.append(label)
        BlockingJobs(shop.jobs).enqueue(child, shop.calls.count(label))
        return fail() or "A"

    task = shop.jobs.task("book")(shop.app.once()(book if kind == "async" else book_plain))
    flow = task_of(shop.jobs, task) if role == "step" else shop.jobs.saga(Saga("pay", str).step("book", task))
    async with JobsHarness(shop.jobs) as harness:
        await flow.enqueue("a")
        await harness.advance(600)
    assert (shop.entries(), shop.calls) == (["a"], ["a", "a", 2])


@of_each_kind
@as_step_or_task
async def test_a_direct_call_commits_the_session_that_it_has_opened(shop, kind, role):
    leave_commit_to_once(shop)
    task = task_of(shop.jobs, shop.booking(kind, failing_once()), role)

    async def call(label):
        return await task(label) if task.is_async else task(label)

    with pytest.raises(ConnectionError):
        await call("a")
    assert (await call("b"), shop.entries()) == ("B", ["b"])


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
@pytest.mark.parametrize("role", full_after(1, ["task", "saga"]))
async def test_the_repeat_after_a_deadlock_gets_unchanged_arguments(shop, role):
    @shop.app.once()
    async def book(labels: list[str], session: AsyncSession = shop.session) -> None:
        shop.calls.append(labels.copy())
        while labels:
            await session.execute(entry(labels.pop()))
            if len(shop.calls) == 1:
                await session.execute(sa.text(DEADLOCK))

    task = shop.jobs.task("book")(book) if role == "task" else shop.jobs.saga(Saga("pay", list[str]).step("book", book))
    await shop.run(task, ["a", "b"])
    assert (shop.calls, shop.entries()) == ([["a", "b"], ["a", "b"]], ["a", "b"])


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
@of_each_kind
@as_step_or_task
async def test_a_deadlock_repeats_a_step_but_no_task_with_a_single_attempt(shop, kind, role):
    def deadlock_at_first(session):
        if len(shop.calls) == 1:
            session.execute(sa.text(DEADLOCK))

    book = shop.booking(kind, deadlock_at_first)

    async def flow(job: JobContext, label: str) -> str:
        return await job.step("book", book, label)

    job = await shop.run(shop.jobs.task("pay", retry=RetryPolicy.none())(flow if role == "step" else book), "a")
    expected = ("succeeded", ["a", "a"], ["a"]) if role == "step" else ("dead", ["a"], [])
    assert (job.state, shop.calls, shop.entries()) == expected


@as_step_or_task
async def test_the_jobs_of_a_dependency_join_unless_they_report_a_failure(shop, role):
    fail_call, fail_cleanup = failing_once(), failing_once()

    @shop.jobs.task("child")
    async def child(label: str) -> None:
        shop.calls.append(label)

    async def get_events() -> AsyncIterator[list[str]]:
        await child.enqueue("before")
        try:
            yield (events := [])
        except ConnectionError:
            await child.enqueue("alert")
            raise
        await shop.jobs.enqueue_many(map(child.call, events))
        fail_cleanup()

    @shop.app.once()
    async def book(label: str, events: list[str] = Depends(get_events), session: AsyncSession = shop.session) -> str:
        events.append(label)
        return fail_call() or "A"

    task = task_of(shop.jobs, book, role)
    async with JobsHarness(shop.jobs) as harness:
        await task.enqueue("a")
        await harness.advance(600)
    assert sorted(shop.calls) == ["a", "alert", "before"]
