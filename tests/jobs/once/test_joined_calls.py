"""The enqueues, signals and cancels of a function under `once` commit with it, if the jobs are in its database."""

import asyncio
from contextlib import suppress
from contextvars import Context

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import Ack, Depends, FatalError, Saga
from acemq.jobs import BlockingJobs, CancelResult, Dedupe, Until, current_job
from acemq.patterns.once.other_sessions import _warn_once
from acemq.testing import JobsHarness
from tests.jobs.once.conftest import entry, of_each_kind, on_each_database
from tests.jobs.once.deliveries import deliver, handle
from tests.jobs.once.roles import as_step_or_task, task_of
from tests.support.waiting import LIMIT, until_async

KEY = Dedupe("booking-7", Until.DONE)


async def state_of(shop, job):
    record = await shop.jobs.get(job.id)
    return record and record.state


@pytest.fixture(params=["store", "harness"])
async def remind(shop, request):
    task = shop.jobs.task("remind")(lambda: None).options(dedupe=KEY, delay=3600)
    if request.param == "store":
        yield task
    else:
        async with JobsHarness(shop.jobs):
            yield task


@on_each_database
@of_each_kind
async def test_a_handler_moves_a_job_only_if_it_commits(shop, remind, kind, caplog):
    caplog.set_level("INFO", "acemq")
    old, made = await remind.enqueue(), []

    def move(jobs):
        assert jobs.cancel(old.id, by="bookings") is CancelResult.DONE
        made.append(jobs.enqueue(remind))

    await handle(shop, kind, move, Ack.reject("no room"))
    assert [await state_of(shop, each) for each in (old, made[0])] == ["pending", None]
    assert old.id not in caplog.text
    await handle(shop, kind, move)
    assert [await state_of(shop, each) for each in (old, made[1])] == ["dead", "pending"]
    assert old.id in caplog.text
    assert "outside of the transaction" not in caplog.text


@pytest.mark.parametrize(
    ("answer", "warns"), [(Ack.reject("no room"), False), (None, False), (Ack.in_progress(1), True)]
)
@on_each_database
async def test_a_handler_that_postpones_its_message_is_told_that_its_job_is_undone(shop, remind, answer, warns, caplog):
    async def ask_for_rate(label: str, session: AsyncSession = shop.session):
        await remind.enqueue()
        return answer

    _warn_once.cache_clear()
    await deliver(shop, ask_for_rate)
    assert ("postpones its message, so once() rolls that back" in caplog.text) is warns


@on_each_database
@pytest.mark.parametrize("id", [None, "p-1"])
async def test_the_signal_of_a_handler_counts_only_if_it_commits(shop, remind, id):
    job, answers = await remind.enqueue(), [Ack.reject("not covered"), None, None]

    async def pay(label: str, session: AsyncSession = shop.session):
        shop.calls.append(await shop.jobs.signal(job.id, "paid", id=id))
        return answers.pop(0)

    for _ in range(3):
        await deliver(shop, pay)
    assert shop.calls == [True, True, False]


@on_each_database
@of_each_kind
@as_step_or_task
async def test_the_cancel_of_a_step_or_task_is_rolled_back_with_it(shop, kind, role):
    debt = await shop.jobs.task("collect")(lambda: None).options(delay=3600).enqueue()

    def end(label):
        if label == "uncovered":
            raise FatalError("the payment is not covered")
        return label

    async def pay(label: str, session: AsyncSession = shop.session) -> str:
        await debt.cancel()
        return end(label)

    def pay_plain(label: str, session: Session = shop.plain_session) -> str:
        BlockingJobs(shop.jobs).cancel(debt.id, by="payments")
        return end(label)

    task = task_of(shop.jobs, shop.app.once()(pay if kind == "async" else pay_plain), role)
    assert ((await shop.run(task, "uncovered")).state, await state_of(shop, debt)) == ("dead", "pending")
    assert ((await shop.run(task, "covered")).state, await state_of(shop, debt)) == ("succeeded", "dead")


@pytest.mark.full
@on_each_database
@of_each_kind
async def test_a_running_job_hears_of_the_cancel_although_its_worker_is_full(shop, kind):
    started = asyncio.Event()

    @shop.jobs.task("export")
    async def export() -> None:
        started.set()
        await asyncio.Event().wait()

    job = await export.enqueue()
    async with shop.jobs.work("default", concurrency=1):
        await started.wait()
        await handle(shop, kind, lambda jobs: shop.calls.append(jobs.cancel(job.id, by="amy")))
        assert (shop.calls, (await job.wait(LIMIT)).reason) == ([CancelResult.REQUESTED], "cancelled")


@pytest.mark.full
@on_each_database
@pytest.mark.parametrize("begins", ["before the handler", "after its snapshot"])
async def test_a_cancelled_saga_undoes_its_steps(shop, begins):
    if begins == "after its snapshot" and shop.engine.dialect.name == "sqlite":
        begins = "before the handler"  # The claim locks the file, so no job can begin beside a handler.
    reached = asyncio.Event()

    async def reserve(label: str) -> None: ...

    async def release(label: str, result: None) -> None:
        shop.calls.append("released")

    async def pay(label: str) -> None:
        reached.set()
        await current_job().sleep("until it is paid", 3600)

    async def begin_saga():
        async with shop.jobs.work("default", poll=0.05):
            await reached.wait()
            await until_async(is_suspended)

    async def is_suspended():
        return await state_of(shop, job) == "pending"

    async def cancel(label: str, session: AsyncSession = shop.session) -> None:
        await session.execute(sa.text("SELECT * FROM entries"))
        if begins == "after its snapshot":
            await asyncio.create_task(begin_saga(), context=Context())
        shop.calls.append(await job.cancel())

    job = await shop.jobs.saga(Saga("order", str).step("reserve", reserve).undo(release).step("pay", pay)).enqueue("a")
    if begins == "before the handler":
        await begin_saga()
    await deliver(shop, cancel)
    async with shop.jobs.work("default", poll=0.05):
        assert (await job.wait(LIMIT)).reason == "compensated"
    assert shop.calls == [CancelResult.REQUESTED, "released"]


@of_each_kind
@pytest.mark.parametrize("call", ["enqueue", "signal", "cancel"])
async def test_a_wait_for_a_job_that_the_handler_has_changed_raises_at_once(shop, kind, call):
    task = shop.jobs.task("remind")(lambda: None).options(delay=3600)
    old = await task.enqueue()

    def change_and_wait(jobs):
        if call == "signal":
            jobs.signal(old.id, "paid")
        elif call == "cancel":
            jobs.cancel(old.id, by="amy")
        jobs.wait(jobs.enqueue(task) if call == "enqueue" else old)

    with pytest.raises(FatalError, match="takes effect only with its commit"):
        await handle(shop, kind, change_and_wait)


async def test_a_dependency_of_a_handler_joins_unless_it_reports_a_failure(shop):
    report, made = shop.jobs.task("report")(lambda: None), []

    async def audit(session: AsyncSession = shop.session):
        try:
            yield
        except ConnectionError:
            await session.rollback()
            made.append(await report.enqueue())
            raise
        made.append(await report.enqueue())
        assert await state_of(shop, made[-1]) == "pending"
        assert await asyncio.create_task(state_of(shop, made[-1]), context=Context()) is None

    async def book(label: str, _: None = Depends(audit), session: AsyncSession = shop.session) -> None:
        await session.execute(entry(label))
        if not made:
            raise ConnectionError("the bank is away")

    with suppress(ConnectionError):
        await deliver(shop, book)
    await deliver(shop, book)
    assert ([await state_of(shop, each) for each in made], shop.entries()) == (["pending", "pending"], ["a"])
