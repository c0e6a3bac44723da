"""A job that a step enqueues keeps its result for that workflow, without `keep_result`."""

from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import date, timedelta

import pytest
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker

from acemq import App, ConfigurationError, Depends, EncryptedCodec, JsonCodec, Keyring, Saga
from acemq.jobs import JobContext, JobIdempotency, Jobs
from acemq.testing import JobsHarness, MessageHarness
from tests.jobs import child_tasks
from tests.jobs.databases import DATABASES, async_engine, new_database
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

DAY = timedelta(days=1)


@dataclass
class Page:
    text: str
    on: date


class Response: ...


async def ask(text: str) -> Page:
    return Page(text.upper(), date(2027, 1, 1))


def parent_of(jobs, *calls, start=None):
    """Return a task, and the list to which it adds the results of its children."""
    results = []

    @jobs.task("parent", retry_after_crash=True)
    async def parent(job: JobContext):
        children = await job.step("start", start or jobs.enqueue_many, list(calls))
        results[:] = await job.wait_for_jobs("all", children)

    return parent, results


@pytest.mark.parametrize("kind", full_after(2, ["memory", *DATABASES, "redis"]))
async def test_the_parent_gets_typed_results_and_other_jobs_of_the_task_keep_none(request, kind):
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        child = world.jobs.task("child")(ask)
        parent, results = parent_of(world.jobs, child.call("a"), child.options(delay=9 * DAY).call("b"))
        await world.run(alone := await child.enqueue("secret"))
        assert await world.link.results([alone.id]) == {}
        with pytest.raises(ConfigurationError, match="keeps no result"):
            await alone.result()
        await world.run(await parent.enqueue(), 10 * DAY)
        assert results == [await ask("a"), await ask("b")]


async def test_an_encrypted_result_outlasts_crashes():
    jobs = Jobs("memory://", codec=EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k")))
    child = jobs.task("child", retry_after_crash=True)(ask)
    parent, results = parent_of(jobs, child.call("secret"))
    async with JobsHarness(jobs, crashes=True) as harness:
        await harness.run(await parent.enqueue())
        (stored,) = (await jobs.store.results([harness.enqueued(child)[0].id])).values()
    assert (results, "SECRET" in stored.value.payload) == ([await ask("secret")], False)


async def test_a_result_that_cannot_be_stored_is_none_and_fails_nothing(world, jobs, caplog):
    @jobs.task("foreign")
    async def foreign() -> Response:
        return Response()

    @jobs.task("large")
    async def large() -> str:
        return "x" * 1_000_001

    @jobs.task("wrongly.annotated")
    async def wrong() -> int:
        return "seven"

    @jobs.task("not.annotated")
    async def bare():
        return await ask("a")

    parent, results = parent_of(jobs, *(each.call() for each in (foreign, foreign, large, wrong, bare)))
    assert ((await world.run(await parent.enqueue())).state, results) == ("succeeded", [None] * 5)
    assert caplog.text.count("a result of task 'foreign' cannot be stored") == 1


async def test_a_duplicate_a_saga_and_a_dependant_have_the_result_too(world, jobs):
    child = jobs.task("child", idempotency=JobIdempotency(key=lambda text: text, retention=DAY))(ask)
    saga = jobs.saga(Saga("s", str).step("ask", ask))

    @jobs.task("dependant")
    async def dependant(job: JobContext) -> Page:
        return job.results[job.after[0]]

    calls = child.call("a"), child.options(delay=60).call("a"), saga.call("a"), dependant.options(after=[0]).call()
    parent, results = parent_of(jobs, *calls)
    await world.run(await parent.enqueue())
    assert results == [await ask("a")] * 4


async def test_under_once_a_step_marks_its_children_and_a_child_commits_its_result(tmp_path):
    engine = async_engine(f"sqlite:///{tmp_path}/shop.db")
    app = App(name="shop", database=engine)
    jobs = app.jobs()

    async def get_session() -> AsyncIterator[AsyncSession]:
        async with async_sessionmaker(engine).begin() as session:
            yield session

    @jobs.task("child", retry_after_crash=True)
    @app.once()
    async def child(text: str, session: AsyncSession = Depends(get_session)) -> Page:
        return await ask(text) if text else Response()

    @app.once()
    async def start(calls: list, session: AsyncSession = Depends(get_session)):
        return await jobs.enqueue_many(calls)

    parent, results = parent_of(jobs, child.call("a"), child.call(""), start=start)
    await app.create_tables()
    async with MessageHarness(app, crashes=True) as harness:
        job = await harness.run(await parent.enqueue())
    await engine.dispose()
    assert (job.last_error, results) == (None, [await ask("a"), None])


@pytest.mark.full
async def test_a_child_in_a_process_keeps_what_it_can_send():
    jobs = Jobs("memory://")
    echo = jobs.task("echo", process=True)(child_tasks.echo)
    locked = jobs.task("locked", process=True)(child_tasks.returns_a_lock)
    parent, results = parent_of(jobs, echo.call("a"), locked.options(after=[0]).call())
    async with jobs.work("default"):
        job = await (await parent.enqueue()).wait(60)
    assert (job.last_error, results) == (None, ["a", None])
