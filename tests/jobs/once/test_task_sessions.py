"""A workflow that keeps a session: what its steps may do there, in a worker and in a harness."""

import asyncio
from functools import cached_property

import pytest
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, scoped_session, sessionmaker

from acemq import Depends
from acemq.jobs import JobContext
from acemq.testing import JobsHarness
from tests.jobs.once.conftest import entry, on_each_database

REFUSAL = (
    "step 'book' leaves a write or a lock in the transaction of its task, so a rollback could lose it; "
    "give the step once(), and call other services in another step; then requeue the job"
)


class Base(DeclarativeBase): ...


class Entry(Base):
    __tablename__ = "entries"
    label: Mapped[str] = mapped_column(primary_key=True)


class LazyUnit:
    def __init__(self, sessions):
        self._sessions = sessions

    @cached_property
    def session(self):
        return self._sessions()


class ScopedUnit:
    def __init__(self, sessions):
        self.session = async_scoped_session(sessions, asyncio.current_task)


@on_each_database
@pytest.mark.parametrize("is_in_harness", [False, True])
@pytest.mark.parametrize("write", ["row", "message", "job"])
async def test_a_step_that_writes_in_the_session_of_its_task_is_told_to_take_once(shop, write, is_in_harness):
    @shop.jobs.task("receipt", queue="receipts")
    async def receipt() -> None: ...

    async def book(session) -> None:
        if write == "row":
            await session.execute(entry("lost"))
        elif write == "message":
            await shop.outbox.bind(session).send("booked", "lost")
        else:
            await receipt.enqueue_in(session)

    @shop.jobs.task("flow")
    async def flow(job: JobContext, session=shop.session) -> None:
        await job.step("book", book, session)

    if is_in_harness:
        async with JobsHarness(shop.jobs) as harness:
            job = await harness.run(await flow.enqueue())
    else:
        job = await shop.run(flow)
    assert (job.state, job.attempt, job.last_error.removeprefix("FatalError: ")) == ("dead", 1, REFUSAL)
    assert [shop.count(each) for each in ("entries", "acemq_outbox", "acemq_jobs")] == [0, 0, 0]


@on_each_database
async def test_a_step_with_once_may_write_beside_the_session_of_its_task(shop):
    book = shop.booking("async")

    @shop.jobs.task("flow")
    async def flow(job: JobContext, session=shop.session) -> None:
        await job.step("book", book, "step")
        await session.execute(entry("task"))

    assert ((await shop.run(flow)).state, shop.entries()) == ("succeeded", ["step", "task"])


@pytest.mark.parametrize("is_dependency", [False, True])
async def test_a_step_with_once_is_refused_for_a_write_in_a_second_session_that_it_was_passed(shop, is_dependency):
    @shop.app.once()
    async def book(of_task, session: AsyncSession = shop.session) -> None:
        of_task.add(Entry(label="lost"))

    @shop.jobs.task("injected")
    async def with_dependency(job: JobContext, session=shop.session) -> None:
        await job.step("book", book, session)

    @shop.jobs.task("opened")
    async def with_block(job: JobContext) -> None:
        async with shop.sessions.begin() as session:
            await job.step("book", book, session)

    job = await shop.run(with_dependency if is_dependency else with_block)
    assert (job.state, shop.entries()) == ("dead", [])
    assert "write through the session that once() gives the step" in job.last_error


@on_each_database
async def test_a_step_may_end_the_job_in_the_session_of_its_task(shop):
    async def book(job, session) -> None:
        await session.execute(entry("last"))
        await job.finish_in(session)

    @shop.jobs.task("flow")
    async def flow(job: JobContext, session=shop.session) -> None:
        await job.step("book", book, job, session)

    assert ((await shop.run(flow)).state, shop.entries()) == ("succeeded", ["last"])


@pytest.mark.parametrize("kind", [LazyUnit, ScopedUnit])
@pytest.mark.parametrize("is_flushed", [False, True])
@pytest.mark.parametrize(("commits", "end"), [(False, ("dead", [])), (True, ("succeeded", ["step"]))])
async def test_a_session_that_a_step_opens_for_its_task_is_no_place_for_its_write(shop, kind, is_flushed, commits, end):
    async def get_unit():
        unit = kind(shop.sessions)
        try:
            yield unit
            await unit.session.commit()
        finally:
            await unit.session.close()

    async def book(unit) -> None:
        unit.session.add(Entry(label="step"))
        if is_flushed:
            await unit.session.flush()
        if commits:
            await unit.session.commit()

    @shop.jobs.task("flow")
    async def flow(job: JobContext, unit=Depends(get_unit)) -> None:
        await job.step("book", book, unit)

    job = await shop.run(flow)
    assert (job.state, shop.entries()) == end
    assert commits or job.last_error.endswith(REFUSAL)


async def test_a_plain_step_is_refused_for_its_write_in_a_scoped_session(shop):
    scoped = scoped_session(sessionmaker(shop.plain_engine))

    def book(session) -> None:
        session.execute(entry("lost"))

    @shop.jobs.task("flow")
    def flow(job: JobContext) -> None:
        try:
            job.step_sync("book", book, scoped)
            scoped.commit()
        finally:
            scoped.remove()

    job = await shop.run(flow)
    assert (job.last_error.removeprefix("FatalError: "), shop.entries()) == (REFUSAL, [])


async def test_a_step_is_not_refused_for_a_session_that_another_branch_opens_meanwhile(shop):
    has_begun, has_written = asyncio.Event(), asyncio.Event()

    async def charge(unit) -> None:
        has_begun.set()
        await has_written.wait()

    async def note(unit):
        await has_begun.wait()
        unit.session.add(Entry(label="task"))
        has_written.set()

    @shop.jobs.task("flow")
    async def flow(job: JobContext) -> None:
        unit = LazyUnit(shop.sessions)
        await asyncio.gather(job.step("charge", charge, unit), note(unit))
        await unit.session.commit()

    assert ((await shop.run(flow)).state, shop.entries()) == ("succeeded", ["task"])
