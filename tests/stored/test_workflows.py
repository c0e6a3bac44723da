"""Workflows and rates of a release continue at the time at which it has left them."""

from contextlib import suppress

import pytest

from acemq.jobs import JobContext, JobFilter, Place
from tests.jobs.databases import DATABASES
from tests.stored.opening import written_since
from tests.stored.programs import workflows
from tests.stored.programs.workflows import MONTH
from tests.support.waiting import LIMIT

pytestmark = pytest.mark.ci


@pytest.fixture
async def opened_shop(own_url):
    async with workflows.shop_with_clock(own_url, is_mended=True) as shop_and_clock:
        yield shop_and_clock


async def listed(jobs, place, **filters):
    return (await jobs.read.page(place, JobFilter(**filters))).rows


@written_since("0.9")
async def test_subscriptions_read_their_unread_signals_and_charge_no_past_month(opened_shop):
    shop, clock = opened_shop
    tasks = workflows.subscriptions_of(shop, is_deployed=True)
    handles = [await each.find("ada") for each in tasks.values()]
    for handle in handles:
        assert not await shop.jobs.signal(handle.id, "order", "resume", id="request-7")
    await shop.jobs.run("subscriptions", until_idle=True)
    await workflows.pass_months(shop, clock, 2)

    calls = {plan: [each.partition(": ")[2] for each in shop.calls if each.startswith(plan)] for plan in tasks}
    assert calls == {
        "unchanged": ["resume", "charge 6", "remind 6", "charge 7", "remind 7"],
        "versioned": ["resume", "charge 6", "charge 7"],
        "unversioned": ["resume", "charge 6", "charge 7"],
    }
    assert [await each.result(LIMIT) for each in handles] == ["good"] * 3


@written_since("0.9")
async def test_a_wait_keeps_the_error_of_a_child_that_is_gone(opened_shop):
    shop, _ = opened_shop
    jobs, (with_gaps, _) = shop.jobs, workflows.documents_of(shop)
    (parent,) = await listed(jobs, Place.ACTIVE, queue="gaps")
    (child,) = await listed(jobs, Place.DEAD, queue="gaps")
    await jobs.dead.purge([child.id], by="amy")
    await jobs.signal(parent.id, "go")
    await jobs.run("gaps", until_idle=True)
    assert (shop.calls, await with_gaps.handle(parent.id).result(LIMIT)) == ([], [0, "JobFailedError", 2])


@written_since("0.9")
async def test_a_cancel_reaches_the_children_and_a_requeue_needs_them(opened_shop):
    shop, clock = opened_shop
    jobs = shop.jobs
    workflows.documents_of(shop)
    await jobs.run("cancels", until_idle=True)
    await clock.advance(2 * MONTH)
    await jobs.run("pages", until_idle=True)
    cancellers = sorted(each.cancel_requested_by for each in await listed(jobs, Place.DEAD, queue="pages"))
    assert (shop.calls, cancellers) == ([], ["amy", "amy", "ben", "ben"])

    (parent,) = await listed(jobs, Place.DEAD, queue="documents")
    await jobs.dead.requeue(parent.id, by="amy")
    await jobs.run("documents", until_idle=True)
    assert "requeue it with its children" in (await jobs.get(parent.id)).last_error


@written_since("0.9", DATABASES)
async def test_a_cancel_finds_the_children_of_a_step_with_once(engine):
    jobs, _ = workflows.imports_on(engine)
    async with jobs:
        (parent,) = await listed(jobs, Place.ACTIVE, task="import")
        await jobs.cancel(parent.id, by="amy", children=True)
        await jobs.run("imports", until_idle=True)
        assert [each.reason for each in await listed(jobs, Place.DEAD, queue="rows")] == ["cancelled"] * 2


@written_since("0.9")
async def test_results_of_steps_come_back_with_their_types(opened_shop):
    shop, _ = opened_shop
    jobs, (loose, converted) = shop.jobs, workflows.invoices_of(shop)
    (waiting,) = await listed(jobs, Place.ACTIVE, task="loose")
    (unreadable,) = await listed(jobs, Place.DEAD, task="converted")
    await jobs.signal(waiting.id, "go")
    await jobs.dead.requeue(unreadable.id, by="amy")
    await jobs.run("invoices", until_idle=True)
    assert await loose.handle(waiting.id).result(LIMIT) == workflows.LOOSE
    assert (shop.calls, await converted.handle(unreadable.id).result(LIMIT)) == ([], 500)


@written_since("0.9")
async def test_each_group_waits_for_its_cost_its_plan_or_its_hold(opened_shop):
    shop, clock = opened_shop
    workflows.questions_of(shop)
    minutes = {}
    for minute in range(12):
        await shop.jobs.run("questions", until_idle=True)
        minutes = dict.fromkeys(shop.calls, minute) | minutes
        await clock.advance(60)
    assert minutes == {"large": 1, "costly": 5, "throttled": 10}


@written_since("0.9")
async def test_a_subscription_stalls_before_a_new_fee_and_then_takes_it_from_the_next_month(opened_shop):
    shop, clock = opened_shop

    @shop.jobs.task("subscription.unchanged", queue="subscriptions")
    async def subscription(job: JobContext) -> None:
        for month in range(8):
            await job.step(f"charge {month}", shop.do, f"charge {month}")
            if is_careless or await job.changed(f"fee {month}"):
                await job.step(f"fee {month}", shop.do, f"fee {month}")
            await job.step(f"remind {month}", shop.do, f"remind {month}")
            with suppress(TimeoutError):
                order = await job.wait_for(f"month {month}", str, signal="order", timeout=MONTH)
                await job.step(f"obey {month}", shop.do, order)

    is_careless = True
    await shop.jobs.run("subscriptions", until_idle=True)
    last_run = (await shop.jobs.read.attempts((await subscription.find("ada")).id))[-1]
    assert (shop.calls, "the new step 'fee 0'" in last_run.text) == ([], True)

    is_careless = False
    await clock.advance(60)
    await shop.jobs.run("subscriptions", until_idle=True)
    assert shop.calls == ["resume", "charge 6", "fee 6", "remind 6"]
