"""`JobRestart` gives a job new arguments and deletes its records. All else stays."""

from contextlib import suppress
from datetime import timedelta

import pytest
import sqlalchemy as sa

from acemq import (
    App,
    EncryptedCodec,
    JsonCodec,
    Keyring,
    RetryPolicy,
    Saga,
    UnitOfWork,
)
from acemq.jobs import Dedupe, JobContext, JobIdempotency, JobRestart, Jobs, Rate, Until, current_job
from acemq.jobs.stores.sql import ending
from acemq.testing import JobsHarness
from tests.jobs.databases import DATABASES, async_engine, execute, new_database
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

DAY = timedelta(days=1)
ENCRYPTED = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))
on_each_store = pytest.mark.parametrize("world", full_after(1, ["memory", *DATABASES, "redis"]), indirect=True)


@on_each_store
@pytest.mark.parametrize("form", ["async", "plain"])
async def test_a_job_keeps_its_id_and_key_and_its_steps_get_new_keys(world, jobs, form):
    def charge():
        world.calls.append(current_job().step_key.replace(handle.id, "ID"))

    async def handler(job: JobContext, month: int) -> int | JobRestart:
        await job.step("charge", charge)
        await job.sleep("month", DAY)
        return month if month == 2 else JobRestart(task.call(month + 1))

    def plain(job: JobContext, month: int) -> int | JobRestart:
        job.step_sync("charge", charge)
        job.sleep_sync("month", DAY)
        return month if month == 2 else JobRestart(task.call(month + 1))

    task = jobs.task("t", keep_result=DAY, max_age=3_600)(handler if form == "async" else plain)
    handle = await task.options(dedupe=Dedupe("ada", until=Until.DONE)).enqueue(0)
    await world.advance(2.5 * DAY)
    assert (await task.find("ada")).id == handle.id
    assert [each.name for each in await jobs.read.timeline(handle.id)] == ["charge", "month"]
    assert (await world.result(handle), world.calls) == (2, ["ID/charge", "ID.1/charge", "ID.2/charge"])


@pytest.mark.parametrize("options", [{}, {"codec": ENCRYPTED}], ids=["plain", "encrypted"])
async def test_each_signal_is_read_once_also_if_it_comes_after_the_last_wait(options):
    async with open_world(**options) as world:
        jobs = world.jobs

        @jobs.task("t", keep_result=DAY)
        async def task(job: JobContext, read: list[str]) -> list[str] | JobRestart:
            order = await job.wait_for("order", str)
            if order == "pause":
                await job.step("race", jobs.signal, job.id, "order", "resume", id="2")
            return read if order == "close" else JobRestart(task.call([*read, order]))

        handle = await task.enqueue([])
        await world.advance(0)
        await jobs.signal(handle.id, "order", "pause", id="1")
        await world.advance(0)
        assert ("resume" in (await world.link.get(handle.id)).payload) is not bool(options)
        assert not await jobs.signal(handle.id, "order", "pause", id="1")
        await jobs.signal(handle.id, "order", "close", id="3")
        assert (await world.result(handle), world.said("signal.unread")) == (["pause", "resume"], [])
        assert [each.kind for each in await jobs.read.timeline(handle.id)].count("signal") == 3


async def test_the_timeout_of_a_wait_before_the_first_restart_ends_no_later_wait(world, jobs):
    @jobs.task("t", keep_result=DAY)
    async def task(job: JobContext, month: int):
        with suppress(TimeoutError):
            return [month, await job.wait_for("order", str, timeout=DAY)]
        return JobRestart(task.call(month + 1))

    handle = await task.enqueue(0)
    await world.advance(2.5 * DAY)
    assert await jobs.signal(handle.id, "order", "close")
    assert await world.result(handle) == [2, "close"]


@on_each_store
async def test_each_round_has_children_of_its_own_and_is_woken_by_them(world, jobs):
    child = jobs.task("child", keep_result=DAY)(world.do)

    @jobs.task("t", keep_result=DAY)
    async def task(job: JobContext, month: int) -> JobRestart | None:
        children = await job.step("start", jobs.enqueue_many, [child.options(delay=1).call("mail")])
        assert await job.wait_for_jobs("all", children) == ["mail"]
        return JobRestart(task.call(month + 1)) if month < 2 else None

    await world.result(await task.enqueue(0), timedelta(seconds=4))
    assert world.calls == ["mail"] * 3


@on_each_store
async def test_a_restart_without_steps_renews_the_attempts(world, jobs):
    @jobs.task("t", retry=RetryPolicy.fixed(2, 1), keep_result=DAY)
    async def task(job: JobContext, page: int) -> JobRestart | None:
        world.calls.append((page, job.attempt))
        if job.attempt == 1:
            raise OSError("away")
        return JobRestart(task.call(page + 1)) if page < 1 else None

    await world.result(await task.enqueue(0))
    assert world.calls == [(0, 1), (0, 2), (1, 1), (1, 2)]


async def test_a_job_keeps_its_lock_group_and_expiry(world, jobs):
    @jobs.task("t", group_rate=Rate(100, per=1))
    async def task(job: JobContext, name: str) -> JobRestart:
        await job.step("note", world.do, f"{name} in {job.group}")
        await job.sleep("day", DAY)
        return JobRestart(task.options(group=job.group).call(name))

    first = await task.options(lock="ada", group="a", expires_in=2.5 * DAY).enqueue("first")
    await task.options(lock="ada", group="b").enqueue("second")
    await world.advance(2.6 * DAY)
    assert ((await first.get()).reason, world.calls) == ("expired", ["first in a"] * 3 + ["second in b"])


async def test_a_permission_does_not_outlast_a_restart(world, jobs):
    @jobs.task("t")
    async def task(job: JobContext) -> JobRestart:
        if has_fee:
            await job.step("fee", world.do, "fee")
        await job.sleep("trial", 0)
        await job.step("plan", world.do, "plan")
        await job.wait_for("renew", None)
        return JobRestart(task.call())

    has_fee, handle = False, await task.enqueue()
    await jobs.signal(handle.id, "acemq.allow", "fee")
    await jobs.signal(handle.id, "renew", id="1")
    await world.advance(0)
    has_fee = True
    await jobs.signal(handle.id, "renew", id="2")
    await world.advance(0)
    assert (world.calls, len(world.said("wait.stalled"))) == (["plan", "plan"], 1)


async def test_crashes_repeat_an_effect_outside_of_steps_before_the_first_restart():
    jobs, calls = Jobs("memory://"), []

    @jobs.task("t", retry_after_crash=True)
    async def task(job: JobContext, page: int) -> JobRestart | None:
        if page == 3:
            return None
        calls.append(page)
        return JobRestart(task.call(page + 1))

    async with JobsHarness(jobs, crashes=True) as harness:
        await harness.run(await task.enqueue(0))
    assert calls == [0, 0, 1, 2]


async def test_crashes_repeat_a_step_after_each_restart():
    jobs, calls = Jobs("memory://"), []

    @jobs.task("t", retry_after_crash=True)
    async def task(job: JobContext, month: int) -> JobRestart | None:
        await job.step("charge", calls.append, month)
        return JobRestart(task.call(month + 1)) if month < 2 else None

    async with JobsHarness(jobs, crashes=True) as harness:
        await harness.run(await task.enqueue(0))
    assert calls == [0, 0, 1, 1, 2, 2]


async def test_a_direct_call_returns_the_restart(jobs):
    @jobs.task("t")
    async def task(job: JobContext, month: int) -> JobRestart:
        return JobRestart(task.call(month + 1))

    assert await task(1) == JobRestart(task.call(2)) != JobRestart(task.call(3))


# Bad input


@pytest.mark.parametrize(
    ("wrong", "error"),
    [
        (lambda task, other: task, "got a Task; write JobRestart(task.call(…))"),
        (lambda task, other: task.options(delay=1).call("ada", ""), "a call with options"),
        (lambda task, other: task.options(group="b").call("ada", ""), "names another group"),
        (lambda task, other: task.call("ada"), "missing a required argument: 'text'"),
        (lambda task, other: task.call("ada", 7), "do not fit task 't'"),
        (lambda task, other: other.call(), "keeps its task 't'"),
        (lambda task, other: task.call("ben", ""), "another idempotency key"),
        (lambda task, other: task.call("ada", "x" * 2_000_000), "arguments of more than"),
    ],
)
async def test_a_wrong_restart_is_fatal_and_changes_nothing(world, jobs, wrong, error):
    @jobs.task("other")
    async def other(): ...

    @jobs.task("t", idempotency=JobIdempotency(key=lambda name: name, retention=DAY))
    async def task(job: JobContext, name: str, text: str) -> JobRestart:
        await job.step("charge", world.do, "charge")
        return JobRestart(wrong(task, other))

    job = await world.run(handle := await task.enqueue("ada", "first"))
    assert error in job.last_error
    assert (job.reason, "first" in job.payload) == ("fatal", True)
    assert [each.name for each in await jobs.read.steps(handle.id)] == ["charge"]


@pytest.mark.parametrize("form", ["async", "plain"])
async def test_a_call_that_is_returned_without_a_restart_is_fatal(world, jobs, form):
    async def handler(job: JobContext) -> JobRestart | None:
        return task.call()

    def plain(job: JobContext) -> JobRestart | None:
        return task.call()

    task = jobs.task("t")(handler if form == "async" else plain)
    job = await world.run(await task.enqueue())
    assert job.reason == "fatal"
    assert "return JobRestart(task.call(…))" in job.last_error


async def test_a_task_without_a_context_cannot_restart(world, jobs):
    @jobs.task("t")
    async def task() -> JobRestart:
        return JobRestart(task.call())

    assert "give the task a JobContext parameter" in (await world.run(await task.enqueue())).last_error


async def test_a_saga_cannot_restart(world, jobs):
    async def charge(subject: int):
        return JobRestart(saga.call(2))

    saga = jobs.saga(Saga("s", int).step("charge", charge))
    assert "JobRestart is for workflows" in (await world.run(await saga.enqueue(1))).last_error


async def test_a_step_cannot_restart(world, jobs):
    @jobs.task("t")
    async def task(job: JobContext):
        return await job.step("next", lambda: JobRestart(task.call()))

    assert (await world.run(await task.enqueue())).reason == "fatal"


# Databases


@pytest.fixture(params=full_after(1, DATABASES))
async def database(request):
    engine = async_engine(url := new_database(request, request.param))
    yield url, engine
    await engine.dispose()


async def test_a_step_with_once_writes_once_in_each_round(database):
    url, engine = database
    execute(url, "CREATE TABLE charges (number INTEGER)")
    app = App("memory://", database=engine)
    jobs = app.jobs()

    @app.once()
    async def charge(month: int, unit: UnitOfWork) -> None:
        await unit.session.execute(sa.text("INSERT INTO charges VALUES (:month)"), {"month": month})

    @jobs.task("t", retry_after_crash=True)
    async def task(job: JobContext, month: int) -> JobRestart | None:
        await job.step("charge", charge, month)
        return JobRestart(task.call(month + 1)) if month < 2 else None

    async with JobsHarness(jobs, crashes=True, patience=60) as harness:
        job = await harness.run(await task.enqueue(0))
    assert job.state == "succeeded", job.last_error
    assert execute(url, "SELECT number FROM charges ORDER BY 1") == [0, 1, 2]


@pytest.mark.full
@pytest.mark.parametrize("kind", ["postgresql", "mariadb"])
async def test_a_signal_in_an_open_transaction_outlasts_restarts_and_holds_none_up(request, kind):
    engine = async_engine(url := new_database(request, kind))
    async with open_world(url, own_store=url) as world:

        @world.jobs.task("t", keep_result=DAY)
        async def task(job: JobContext, month: int) -> str | JobRestart:
            await job.step("charge", world.do, "charge")
            await job.sleep("month", DAY)
            return JobRestart(task.call(month + 1)) if month < 3 else await job.wait_for("order", str)

        handle = await task.enqueue(0)
        await world.advance(0)
        async with engine.begin() as connection:
            await world.jobs.signal_in(connection, handle.id, "order", "close", id="1")
            await world.advance(2.5 * DAY)
            assert len(world.calls) == 3
        assert await world.result(handle) == "close"
    await engine.dispose()


@pytest.mark.full
async def test_late_restarts_take_the_rows_and_statements_of_early_ones(request, monkeypatch):
    def note(connection, cursor, statement, *_):
        if "steps" in statement or "attempts" in statement:
            statements.append(statement)

    async def costs_of(rounds):
        statements.clear()
        for _ in range(rounds):
            await world.advance(1)
        return len(statements), [execute(url, f"SELECT COUNT(*) FROM {table}") for table in tables]

    monkeypatch.setattr(ending, "ATTEMPTS_KEPT", 2)
    url, statements = new_database(request, "sqlite"), []
    sa.event.listen(sa.Engine, "before_cursor_execute", note)
    request.addfinalizer(lambda: sa.event.remove(sa.Engine, "before_cursor_execute", note))
    async with open_world(url) as world:

        @world.jobs.task("t")
        async def task(job: JobContext, number: int) -> JobRestart:
            await job.step("charge", world.do, "charge")
            await job.sleep("rest", 1)
            return JobRestart(task.call(number + 1))

        await task.enqueue(0)
        names = execute(url, "SELECT name FROM sqlite_master WHERE type = 'table'")
        tables = [name for name in names if name.endswith(("jobs", "steps", "attempts"))]
        await costs_of(3)
        early = await costs_of(2)
        await costs_of(10)
        assert (await costs_of(2), len(tables), len(world.calls)) == (early, 3, 18)
        assert early[0] > 0
