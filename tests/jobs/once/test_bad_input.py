"""A wrong use of `once` in a job gets a clear error, and writes nothing."""

from contextlib import suppress

import pytest
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import ConfigurationError, Depends, HandlerTypeError, MemoryJobStore, Saga
from acemq.jobs import JobContext, Jobs, current_job
from tests.jobs.databases import async_engine
from tests.jobs.once.conftest import entry
from tests.jobs.once.roles import as_step_or_task, task_of
from tests.support.tiers import full_after


async def write_in_second_session(session):
    async with AsyncSession(session.bind) as other:
        await other.execute(entry("b"))


MISTAKES = {
    "leave commit and rollback to once()": lambda session: session.commit(),
    "step 'inner' is inside the transaction of": lambda _: current_job().step("inner", print),
    "wait 'inner' is inside": lambda _: current_job().sleep("inner", 1),
    "finish_in() is inside once()": lambda session: current_job().finish_in(session),
    "writes in a second transaction": write_in_second_session,
}


@pytest.mark.parametrize("role", ["step", pytest.param("task", marks=pytest.mark.full)])
@pytest.mark.parametrize("text", full_after(1, MISTAKES))
async def test_a_mistake_inside_ends_the_job(shop, role, text):
    @shop.app.once()
    async def book(label: str, session: AsyncSession = shop.session) -> str:
        await session.execute(entry(label))
        await MISTAKES[text](session)
        return label

    job = await shop.run(task_of(shop.jobs, book, role), "a")
    assert text in job.last_error
    assert (job.reason, shop.entries()) == ("fatal", [])


@as_step_or_task
async def test_a_step_inside_a_plain_function_ends_the_job(shop, role):
    book = shop.booking("plain", lambda _: current_job().step_sync("inner", print))
    job = await shop.run(task_of(shop.jobs, book, role), "a")
    assert "is inside the transaction of" in job.last_error
    assert (job.reason, shop.entries()) == ("fatal", [])


async def test_a_step_with_a_dependency_is_told_that_it_lacks_once(shop):
    async def book(label: str, session: AsyncSession = shop.session) -> None:
        await session.execute(entry(label))

    job = await shop.run(task_of(shop.jobs, book, "step"), "a")
    assert "give the function once()" in job.last_error


async def test_once_above_a_decorator_that_returns_no_function_is_refused(shop):
    with pytest.raises(HandlerTypeError, match="put it below Django's @task"):
        shop.jobs.once()(object())


async def test_the_handler_cannot_take_a_result_that_is_too_large_for_a_refusal(shop):
    book = shop.booking("async", lambda _: "x" * 1_000_000)

    @shop.jobs.task("flow")
    async def flow(job: JobContext) -> None:
        with suppress(Exception):
            await job.step("book", book, "a")

    assert ((await shop.run(flow)).reason, shop.entries()) == ("fatal", [])


@pytest.mark.parametrize("store", full_after(1, ["file", "redis"]))
async def test_a_job_store_elsewhere_is_refused(shop, store, tmp_path, request):
    book = shop.booking("async")
    url = request.getfixturevalue("redis_url") if store == "redis" else f"sqlite:///{tmp_path}/other.db"
    async with Jobs(url) as shop.jobs:
        with pytest.raises(ConfigurationError, match="its jobs are not in that database"):
            shop.jobs.task("book")(book)
        with pytest.raises(ConfigurationError, match="its jobs are not in that database"):
            shop.jobs.saga(Saga("pay", str).step("book", book))
        job = await shop.run(task_of(shop.jobs, book), "a")
    assert "its jobs are not in that database" in job.last_error
    assert (job.reason, shop.calls) == ("fatal", [])


async def test_a_session_of_another_database_is_refused_before_the_call(shop, tmp_path):
    def get_session() -> AsyncSession:
        return AsyncSession(async_engine(f"sqlite:///{tmp_path}/other.db"))

    @shop.app.once()
    async def book(label: str, session: AsyncSession = Depends(get_session)) -> None:
        shop.calls.append(label)

    job = await shop.run(task_of(shop.jobs, book), "a")
    assert "one transaction cannot be on both" in job.last_error
    assert (job.reason, shop.calls) == ("fatal", [])


async def test_wrong_declarations_are_refused(shop):
    book = shop.booking("plain")

    async def without_session(account: str, cents: int, note: str) -> None: ...
    async def with_session(label: str, session: AsyncSession = shop.session) -> None: ...

    mistakes = {
        "not in the SQL database": Jobs(MemoryJobStore()).once,
        "step or task: .* must take its transaction": lambda: shop.app.once()(without_session),
        "remove process=True": lambda: shop.jobs.task("child", process=True)(book),
        "put once.. below": lambda: shop.jobs.once()(shop.jobs.task("early")(with_session)),
        "claims no message": lambda: shop.app.consume("booked", str)(shop.jobs.once()(with_session)),
        "undo must take .subject, result": lambda: shop.jobs.saga(Saga("pay", str).step("book", book).undo(book)),
    }
    for text, declare in mistakes.items():
        with pytest.raises(ConfigurationError, match=text):
            declare()
    with pytest.raises(ConfigurationError, match=r"run it with jobs\.saga"):
        await Saga("pay", str).step("book", book).run("a")


async def test_a_step_without_a_session_does_not_run_as_if_it_had_once(shop):
    """As a handler, this function would get its unit in the place of `cents`."""

    @shop.app.once()
    async def debit(account: str, cents: int) -> None:
        shop.calls.append(account)

    @shop.jobs.task("flow")
    async def flow(job: JobContext) -> None:
        await job.step("debit", debit, "a-1", 100)

    assert "must take its transaction" in (await shop.run(flow)).last_error
    assert shop.calls == []
