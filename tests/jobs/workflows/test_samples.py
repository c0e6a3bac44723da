"""The first samples of other workflow engines have the same effects when each record kills their run."""

import asyncio
from datetime import timedelta

import pytest

from acemq import FatalError, RetryPolicy, Saga
from acemq.jobs import Dedupe, JobContext, Until, current_job
from tests.jobs.databases import new_database
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

HOUR, DAY, MONTH = timedelta(hours=1), timedelta(days=1), timedelta(days=30)
STORES = ("sqlite", "postgresql", "mariadb", "redis")


@pytest.fixture(params=["memory", *(pytest.param(each, marks=pytest.mark.full) for each in STORES)])
def url(request):
    return None if request.param == "memory" else new_database(request, request.param)


@pytest.fixture(params=["whole", "killed"])
async def world(request, url):
    async with open_world(url, lambda name: request.param == "killed") as world:
        yield world
    assert bool(world.link.killed) == (request.param == "killed")


class FrozenError(Exception):
    def __init__(self, *, account):
        super().__init__(f"{account} is frozen")
        self.account = account


@pytest.mark.parametrize("in_saga", full_after(1, [False, True]))
async def test_a_transfer_that_was_refunded_is_never_deposited(world, start, in_saga):
    async def deposit():
        await world.do("deposit")
        if "refund" not in world.calls:
            raise FrozenError(account="bob")

    async def transfer(amount: int = 1) -> str:
        job = current_job()
        await job.step("withdraw", world.do, "withdraw")
        try:
            await job.step("deposit", deposit, retry=RetryPolicy.fixed(3, HOUR))
        except FrozenError as error:
            await job.step("refund", world.do, "refund")
            await job.sleep("settle", DAY)
            return await job.step("tell", world.do, f"tell {error.account}: {error}")
        return "deposited"

    saga = world.jobs.saga(Saga("s", int).step("transfer", transfer), keep_result=DAY)
    handle, began = await (saga.enqueue(1) if in_saga else start(transfer)), world.clock.now()
    assert await world.result(handle) == "tell bob: bob is frozen"
    assert world.calls == ["withdraw", *["deposit"] * 3, "refund", "tell bob: bob is frozen"]
    assert world.clock.now() - began == 2 * HOUR + DAY


@pytest.mark.parametrize("months", [pytest.param(36, marks=pytest.mark.full), 7])
async def test_a_subscription_outlasts_a_failure_in_each_month_until_one_signal_cancels_it(world, jobs, months):
    failed = set()

    async def charge(month):
        if month not in failed:
            failed.add(month)
            raise ConnectionError
        await world.do(month)

    @jobs.task("subscription", keep_result=DAY)
    async def subscription(job: JobContext) -> int:
        for month in range(1, 37):
            await job.step(f"charge {month}", charge, month)
            try:
                await job.wait_for(f"month {month}", None, signal="cancel", timeout=MONTH)
            except TimeoutError:
                continue
            return month
        return 0

    await subscription.options(dedupe=Dedupe("amy", Until.DONE)).enqueue()
    await world.advance((months - 0.5) * MONTH)
    handle = await subscription.find("amy")
    assert [await subscription.signal("amy", "cancel", id="request 1") for _ in range(2)] == [True, False]
    assert (await world.result(handle), world.calls) == (months, list(range(1, months + 1)))
    assert await subscription.find("amy") is None


@pytest.mark.parametrize(
    ("days", "calls"), full_after(1, [(1.5, ["ask 0", "ask 1", "amy"]), (0, ["ask 0", "ask 1", "ask 2", "no"])])
)
async def test_an_approval_has_reminders_and_a_timeout(world, jobs, start, days, calls):
    def approval(job: JobContext) -> None:
        answer = "no"
        for day in range(3):
            job.step_sync(f"ask {day}", world.calls.append, f"ask {day}")
            try:
                answer = job.wait_for_sync(f"day {day}", str, signal="approval", timeout=DAY)
                break
            except TimeoutError:
                pass
        job.step_sync("answer", world.calls.append, answer)

    handle = await start(approval)
    if days:
        await world.advance(days * DAY)
        await jobs.signal(handle.id, "approval", "amy")
    assert (await world.result(handle), world.calls) == (None, calls)


async def test_children_are_enqueued_once_and_their_parent_gets_their_results(world, jobs, start):
    @jobs.task("payout", keep_result=DAY)
    async def payout(job: JobContext, seller: int) -> timedelta:
        await job.sleep("clearing", seller * HOUR)
        await job.step("pay", world.do, f"pay {seller}")
        return seller * HOUR

    async def payday(job: JobContext) -> list[timedelta]:
        children = await job.step("start", jobs.enqueue_many, [payout.call(each) for each in (3, 1, 2)])
        return await job.wait_for_jobs("payouts", children)

    began = world.clock.now()
    assert await world.result(await start(payday)) == [3 * HOUR, HOUR, 2 * HOUR]
    assert (world.calls, world.clock.now() - began) == (["pay 1", "pay 2", "pay 3"], 3 * HOUR)


async def test_a_cart_takes_each_of_its_signals_once_and_in_order(world, jobs, start):
    async def cart(job: JobContext) -> list[str]:
        items = []
        while True:
            name, item = await job.wait_for_any(f"event {len(items)}", {"checkout": None, "item": str})
            if name == "checkout":
                return items
            items.append(await job.step(f"reserve {len(items)}", world.do, item))

    handle = await start(cart)
    sent = [await jobs.signal(handle.id, "item", "tea", id=id) for id in "aab"]
    await world.advance(HOUR)
    sent += [await jobs.signal(handle.id, "item", item, id=item) for item in ("jam", "jam", "egg")]
    await jobs.signal(handle.id, "checkout")
    await jobs.signal(handle.id, "item", "late")
    assert await world.result(handle) == world.calls == ["tea", "tea", "jam", "egg"]
    assert sent == [True, False, True, True, False, True]


@pytest.mark.parametrize("together", [False, True])
async def test_the_first_of_two_signals_stays_the_first(world, jobs, start, together):
    async def order(job: JobContext) -> None:
        first, _ = await job.wait_for_any("decision", {"approved": None, "withdrawn": None})
        await job.step(first, world.do, first)
        await job.sleep("rest", DAY)

    handle = await start(order)
    await world.advance(HOUR)
    assert [(queue.pending, queue.suspended) for queue in await jobs.queues.all()] == [(1, 1)]
    await jobs.signal(handle.id, "withdrawn")
    assert [(queue.pending, queue.suspended) for queue in await jobs.queues.all()] == [(1, 0)]
    if not together:
        await world.advance(HOUR)
    await jobs.signal(handle.id, "approved")
    assert (await world.result(handle), world.calls) == (None, ["withdrawn"])


@pytest.mark.parametrize("form", full_after(1, ["gather", "group"]))
async def test_parallel_branches_wait(world, jobs, start, form):
    async def payment(job):
        await job.step("invoice", world.do, "invoice")
        paid = await job.wait_for("paid", int)
        await job.sleep("cool-off", HOUR)
        return paid

    async def parcel(job):
        await asyncio.gather(job.step("label", world.do, "label"), job.step("pack", world.do, "pack"))
        await job.step("send", world.do, "send")
        return await job.wait_for("delivered", int)

    async def order(job: JobContext) -> list[int]:
        if form == "gather":
            results = await asyncio.gather(payment(job), parcel(job), return_exceptions=True)
        else:
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(each(job)) for each in (payment, parcel)]
            results = [task.result() for task in tasks]
        if results != [1, 2]:
            raise FatalError("not delivered")
        return results

    handle = await start(order)
    for value, name in enumerate(("paid", "delivered"), 1):
        await world.advance(60)
        await jobs.signal(handle.id, name, value)
    before = world.calls.copy()
    assert (await world.result(handle), world.calls, world.said("wait.stalled")) == ([1, 2], before, [])
    # A kill at the record of one step repeats those that run beside it.
    assert sorted(set(before) if world.link.killed else before) == ["invoice", "label", "pack", "send"]
