"""Schedules and edits share the fate of the transaction of `once`, in a database and in a harness."""

import asyncio
from contextlib import suppress
from contextvars import Context
from datetime import timedelta
from functools import partial

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import Ack, FatalError
from acemq.errors import StaleRevisionError
from acemq.jobs import BlockingJobs, CancelResult, JobFilter, Jobs, Place
from acemq.patterns.once.other_sessions import _warn_once
from acemq.testing import JobsHarness
from tests.jobs.once.conftest import entry, of_each_kind, on_each_database
from tests.jobs.once.deliveries import deliver, handle
from tests.jobs.once.roles import as_step_or_task, task_of
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until_async

DECLINED = Ack.reject("the card is declined")
on_servers = pytest.mark.parametrize("url", full_after(0, ["postgresql", "mariadb"]), indirect=True)


def bill_task(jobs):
    @jobs.task("bill")
    async def bill(customer: str) -> None: ...

    return bill


@pytest.fixture(params=["store", "harness"])
async def bill(shop, request):
    task = bill_task(shop.jobs)
    if request.param == "store":
        yield task
    else:
        async with JobsHarness(shop.jobs):
            yield task


async def run(shop, kind, work, answer=None):
    """Let a handler make the calls of a coroutine function."""

    async def awaiting(label: str, session: AsyncSession = shop.session):
        await work(shop.jobs)
        return answer

    if kind == "async":
        await deliver(shop, awaiting)
    else:
        await handle(shop, "plain", lambda plain: plain.run(work), answer)


async def subscribe(jobs, bill, customer, cron="@monthly"):
    return await jobs.schedules.save(customer, cron, bill.call(customer), by="shop")


async def schedules(jobs):
    return {each.name: each.cron for each in await jobs.schedules.all()}


async def waiting(jobs):
    return sorted(job.id for job in (await jobs.read.page(Place.ACTIVE)).rows)


@on_each_database
@of_each_kind
async def test_schedules_change_only_if_the_handler_commits(shop, bill, kind):
    for customer in ("bound", "moving"):
        await subscribe(shop.jobs, bill, customer)

    async def change(jobs):
        await subscribe(jobs, bill, "amy")
        await jobs.schedules.edit("moving", revision=1, cron="@weekly", by="shop")
        await jobs.schedules.remove("bound", revision=1, by="shop")
        shop.calls.append((await jobs.schedules.trigger("moving", by="shop")).id)

    await run(shop, kind, change, DECLINED)
    assert (await schedules(shop.jobs), await waiting(shop.jobs)) == ({"bound": "@monthly", "moving": "@monthly"}, [])
    await run(shop, kind, change)
    assert await schedules(shop.jobs) == {"amy": "@monthly", "moving": "@weekly"}
    assert await waiting(shop.jobs) == [shop.calls[1]]


@on_each_database
@of_each_kind
async def test_a_handler_reads_back_what_it_has_changed(shop, bill, kind):
    async def sign_up(jobs):
        await subscribe(jobs, bill, "amy")
        saved = await jobs.schedules.get("amy")
        edited = await jobs.schedules.edit("amy", revision=saved.revision, cron="@weekly", by="shop")
        assert (edited.cron, await schedules(jobs)) == ("@weekly", {"amy": "@weekly"})
        with pytest.raises(StaleRevisionError):
            await jobs.schedules.remove("amy", revision=saved.revision, by="shop")
        first = await jobs.schedules.trigger("amy", by="shop")
        assert [each.job_id for each in (await jobs.schedules.occurrences("amy")).rows] == [first.id]
        assert (await first.get()).state == "pending"
        with pytest.raises(FatalError, match="takes effect only with its commit"):
            await first.wait()
        assert await first.cancel(children=True) is CancelResult.DONE
        shop.calls.append(first.id)

    await run(shop, kind, sign_up)
    assert (await schedules(shop.jobs), (await shop.jobs.get(shop.calls[0])).reason) == (
        {"amy": "@weekly"},
        "cancelled",
    )


@on_each_database
@of_each_kind
async def test_a_job_is_edited_only_if_the_handler_commits(shop, bill, kind):
    job = await bill.options(delay=3600).enqueue("amy")

    async def edit_twice(jobs):
        for change in ({"priority": 3}, {"arguments": {"customer": "bob"}}):
            await jobs.edit(job.id, revision=(await job.get()).revision, by="shop", **change)

    async def seen():
        record = await job.get()
        return record.priority, "bob" in record.payload

    await run(shop, kind, edit_twice, DECLINED)
    assert await seen() == (0, False)
    await run(shop, kind, edit_twice)
    assert await seen() == (3, True)


@on_each_database
async def test_a_page_shows_the_handlers_own_edit(shop, bill):
    job = await bill.options(delay=3600).enqueue("amy")

    async def hurry(jobs):
        while slow := [each for each in (await jobs.read.page(Place.ACTIVE)).rows if each.priority < 3]:
            await jobs.edit(slow[0].id, revision=slow[0].revision, priority=3, by="shop")

    await run(shop, "async", hurry)
    assert (await job.get()).priority == 3


@on_servers
async def test_a_handler_purges_dead_jobs_until_none_is_left(shop):
    bill = bill_task(shop.jobs)
    for _ in range(2):
        await (await bill.options(delay=3600, tags=["amy"]).enqueue("amy")).cancel()

    async def forget(jobs):
        while rows := (await jobs.dead.page(JobFilter(tag="amy"), most=1)).rows:
            assert (await jobs.dead.purge([rows[0].id], by="shop")).affected == 1

    await run(shop, "async", forget)
    assert (await shop.jobs.dead.page()).rows == []


@of_each_kind
async def test_a_change_that_would_wait_for_the_handlers_own_lock_on_sqlite_is_refused(shop, kind):
    dead = await bill_task(shop.jobs).options(delay=3600).enqueue("amy")
    await dead.cancel()

    async def change(jobs):
        for call in (
            partial(jobs.queues.pause, "default"),
            partial(jobs.queues.resume, "default"),
            partial(jobs.queues.cap, "default", 3),
            partial(jobs.queues.cap_groups, "default", 3),
            partial(jobs.queues.reset_group, "default", "acme"),
            partial(jobs.queues.limit, "default", None),
            partial(jobs.queues.keep, "default", done=None, dead=None),
            partial(jobs.breakers.open, "bill"),
            partial(jobs.breakers.close, "bill"),
            partial(jobs.dead.edit, dead.id, revision=1, arguments={"customer": "bob"}),
            partial(jobs.dead.requeue, dead.id),
            partial(jobs.dead.purge, [dead.id]),
            partial(jobs.read.reveal, dead.id),
        ):
            with pytest.raises(FatalError, match=r"own lock on SQLite; .* task without once"):
                await call(by="shop")
        shop.calls.append((await jobs.dead.page()).rows[0].id)

    await run(shop, kind, change)
    assert shop.calls == [dead.id]


@on_each_database
async def test_a_rollback_to_a_savepoint_undoes_a_save(shop, bill):
    async def sign_up(label: str, session: AsyncSession = shop.session):
        await subscribe(shop.jobs, bill, "amy")
        with suppress(LookupError):
            async with session.begin_nested():
                await subscribe(shop.jobs, bill, "bob")
                raise LookupError
        shop.calls.append(await schedules(shop.jobs))

    await deliver(shop, sign_up)
    assert shop.calls == [await schedules(shop.jobs)] == [{"amy": "@monthly"}]


@of_each_kind
@as_step_or_task
async def test_the_save_of_a_step_or_task_is_rolled_back_with_it(shop, kind, role):
    bill = bill_task(shop.jobs)

    def end(customer):
        if customer == "declined":
            raise FatalError("the card is declined")
        return customer

    async def sign_up(customer: str, session: AsyncSession = shop.session) -> str:
        await subscribe(shop.jobs, bill, customer)
        return end(customer)

    def sign_up_plain(customer: str, session: Session = shop.plain_session) -> str:
        BlockingJobs(shop.jobs).run(lambda jobs: subscribe(jobs, bill, customer))
        return end(customer)

    task = task_of(shop.jobs, shop.app.once()(sign_up if kind == "async" else sign_up_plain), role)
    assert [(await shop.run(task, each)).state for each in ("declined", "amy")] == ["dead", "succeeded"]
    assert await schedules(shop.jobs) == {"amy": "@monthly"}


@pytest.mark.full
@on_each_database
@of_each_kind
async def test_workers_read_the_schedules_after_the_commit(shop, kind):
    bill = bill_task(shop.jobs)

    async def sign_up(jobs):
        await subscribe(jobs, bill, "amy", "* * * * * *")
        await asyncio.sleep(0.2)  # A worker that was woken too early finds nothing meanwhile.

    async def has_run():
        return (await shop.jobs.schedules.occurrences("amy")).rows

    async with shop.jobs.work("default", heartbeat=timedelta(hours=1), heartbeat_timeout=timedelta(hours=3)):
        await run(shop, kind, sign_up)
        await until_async(has_run)


@of_each_kind
async def test_a_harness_runs_the_schedule_of_a_handler(shop, kind):
    bill = bill_task(shop.jobs)
    async with JobsHarness(shop.jobs) as harness:
        await harness.advance(1)
        await run(shop, kind, lambda jobs: subscribe(jobs, bill, "amy", "@hourly"))
        await harness.advance(3600)
        assert [job.state for job in harness.enqueued(bill)] == ["succeeded"]


@on_servers
async def test_a_handler_edits_a_job_that_is_newer_than_its_snapshot(shop):
    bill = bill_task(shop.jobs)

    async def edit(label: str, session: AsyncSession = shop.session):
        await session.execute(entry(label))
        await session.execute(sa.text("SELECT * FROM entries"))
        job = await asyncio.create_task(bill.options(delay=3600).enqueue("amy"), context=Context())
        await shop.jobs.edit(job.id, revision=(await job.get()).revision, arguments={"customer": "bob"}, by="shop")
        shop.calls.append(job)

    await deliver(shop, edit)
    assert ("bob" in (await shop.calls[0].get()).payload, shop.entries()) == (True, ["a"])


@on_servers
@pytest.mark.parametrize("saves_before", [0, 1])
async def test_a_handler_replaces_a_schedule_that_is_newer_than_its_snapshot(shop, saves_before):
    bill = bill_task(shop.jobs)
    for _ in range(saves_before):
        await subscribe(shop.jobs, bill, "amy")

    async def sign_up(label: str, session: AsyncSession = shop.session):
        await session.execute(sa.text("SELECT * FROM entries"))
        await asyncio.create_task(subscribe(shop.jobs, bill, "amy", "@daily"), context=Context())
        await subscribe(shop.jobs, bill, "amy", "@weekly")
        shop.calls.append(await schedules(shop.jobs))

    await deliver(shop, sign_up)
    assert shop.calls == [await schedules(shop.jobs)] == [{"amy": "@weekly"}]


@on_servers
async def test_a_call_from_another_thread_and_a_pause_stand_alone(shop):
    bill = bill_task(shop.jobs)

    async def give_up(label: str, session: AsyncSession = shop.session):
        await asyncio.to_thread(asyncio.run, subscribe(shop.jobs, bill, "amy"))
        await shop.jobs.queues.pause("default", by="shop")
        return DECLINED

    await deliver(shop, give_up)
    assert await schedules(shop.jobs) == {"amy": "@monthly"}
    assert not await shop.jobs.queues.pause("default", by="shop")


async def test_a_handler_is_warned_that_a_schedule_in_another_store_outlasts_it(shop, caplog):
    _warn_once.cache_clear()
    async with Jobs("memory://") as other, asyncio.timeout(LIMIT.total_seconds()):
        await run(shop, "async", lambda _: subscribe(other, bill_task(other), "amy"), DECLINED)
        assert await schedules(other) == {"amy": "@monthly"}
    assert "saves a schedule outside of the transaction of once()" in caplog.text
