"""No step begins before the records of earlier ones are stored, and a replay gets all of them back in order."""

import asyncio
from contextlib import suppress

import pytest

from acemq import MemoryJobStore, RetryPolicy, Saga, StoreUnavailableError
from acemq.jobs import JobContext, Jobs, current_job
from acemq.jobs.stores.signals import ENDED
from acemq.jobs.values import MAX_ENTRY_BYTES
from tests.jobs.workflows.kills import open_world

pytestmark = pytest.mark.virtual_time


@pytest.mark.parametrize("kinds", ["result failure result", "timer result timer failure"])
async def test_results_failures_and_timers_keep_their_order_without_a_context_parameter(world, start, kinds, caplog):
    """The records of such a handler are read only when its branches come to their first steps."""
    orders = []

    async def steps(job_id):
        await asyncio.sleep(0.01)
        return await world.link.store.steps(job_id)

    async def call(number, kind):
        await asyncio.sleep(number / 10)
        if kind == "failure":
            raise ConnectionError

    async def visit(number, kind):
        with suppress(ConnectionError):
            await (call(number, kind) if kind == "timer" else current_job().step(str(number), call, number, kind))
        orders[-1].append(kind)

    async def handler():
        orders.append([])
        await asyncio.gather(*reversed([visit(*each) for each in enumerate(kinds.split(), 1)]))
        await current_job().sleep("nap", 1)

    world.link.steps = steps
    await world.result(await start(handler, retry=RetryPolicy.none()), 1)
    assert orders == [kinds.split()] * 2
    assert "goes on" not in caplog.text


async def test_a_kill_after_any_record_keeps_the_order_of_waits():
    async def handler(job: JobContext) -> list[int]:
        async def visit(seconds):
            await job.sleep(f"nap {seconds}", seconds)
            order.append(seconds)

        order = []
        await asyncio.gather(visit(2), visit(1))
        await job.step("mail", world.do, "mail")
        return order

    async with open_world(kills=lambda name: True) as world:
        handle = await world.jobs.task("t", keep_result=60)(handler).enqueue()
        assert (await world.result(handle, 2), world.calls) == ([1, 2], ["mail"])


async def test_the_record_of_a_step_waits_until_a_refusal_is_lifted(world, start):
    refusals = [StoreUnavailableError("no permission", transient=False)] * 3

    async def record_step(job, name, entry):
        if refusals:
            raise refusals.pop()
        return await world.link.store.record_step(job, name, entry)

    async def handler(job: JobContext):
        await job.step("charge", world.do, "charge")

    world.link.record_step = record_step
    job = await world.run(await start(handler, retry=RetryPolicy.none()), 10)
    assert (job.state, world.calls, refusals) == ("succeeded", ["charge"], [])


async def test_the_health_says_why_a_record_waits():
    class Refusing(MemoryJobStore):
        refuses = True

        async def record_step(self, *args):
            if self.refuses:
                raise StoreUnavailableError("no permission", transient=False)
            return await super().record_step(*args)

    async with Jobs(store := Refusing()) as jobs:

        @jobs.task("t")
        async def pay(job: JobContext):
            await job.step("charge", asyncio.sleep, 0)

        async with jobs.work("default") as worker:
            handle = await pay.enqueue()
            await asyncio.sleep(60)
            waiting = worker.health()
            store.refuses = False
            assert (await handle.wait(60)).state == "succeeded"
            assert (waiting.status, worker.health().status) == ("degraded", "up")
            assert waiting.detail == f"a step of job {handle.id} waits for the job store: no permission"


async def test_a_record_whose_write_raises_another_error_ends_the_run_before_the_next_step(world, start):
    error = TimeoutError("no answer")

    async def record_step(job, name, entry):
        if name == f"{ENDED}nap":
            raise error
        return await world.link.store.record_step(job, name, entry)

    async def handler(job: JobContext):
        await job.sleep("nap", 0)
        await asyncio.gather(job.step("ship", world.do, "ship"))

    world.link.record_step = record_step
    job = await world.run(await start(handler, retry=RetryPolicy.none()), 1)
    assert (job.state, world.calls) == ("dead", [])
    assert str(error) in job.last_error


async def test_a_handler_gets_no_result_whose_record_came_after_the_loss_of_its_job(sim):
    results = []

    @sim.jobs.task("t")
    async def task(job: JobContext):
        results.append(await job.step("slow", sim.sleep, 91))

    handle = await task.enqueue()
    await sim.jobs.work("default")
    sim.link.refused.add("heartbeat")
    await sim.advance(90)
    await sim.store.recover(1)
    await sim.advance(2)
    assert (await sim.state(handle), sim.link.calls["record_step"], results) == (("zombie", 1), 1, [])


async def test_many_long_errors_are_stored_in_entries_that_fit_each_store(world, start):
    async def fail(name):
        raise ValueError(await world.do(name) * 9_000)

    async def handler(job: JobContext):
        await asyncio.gather(*(job.step(name, fail, name) for name in names), return_exceptions=True)
        await job.sleep("nap", 1)

    names = [str(number) for number in range(40)]
    await world.result(handle := await start(handler, retry=RetryPolicy.none()), 1)
    sizes = [len(each.payload) for each in (await world.link.steps(handle.id)).values()]
    assert max(sizes) <= MAX_ENTRY_BYTES < sum(sizes)
    assert world.calls == names


async def test_each_step_of_a_saga_takes_a_signal_of_its_own_despite_kills(caplog):
    async def take(name):
        job = current_job()
        (item,) = await asyncio.gather(job.wait_for(name, str, signal="item"))
        taken[name] = item

    async def first(order):
        await take("first")

    async def second(order):
        await take("second")

    taken = {}
    async with open_world(kills=lambda name: True) as world:
        handle = await world.jobs.saga(Saga("s", int).step("a", first).step("b", second)).enqueue(1)
        for item in ("tea", "jam"):
            await world.jobs.signal(handle.id, "item", item)
        assert ((await world.run(handle, 1)).state, taken) == ("succeeded", {"first": "tea", "second": "jam"})
    assert "goes on" not in caplog.text


async def test_calls_of_the_store_add_only_their_own_time_to_the_limit_of_a_saga_step(sim):
    async def hang(order):
        await sim.sleep(2)
        await current_job().step("quick", asyncio.sleep, 0)
        await asyncio.Event().wait()

    await sim.advance(60)
    handle = await sim.jobs.saga(Saga("s", int).step("hang", hang, timeout=3), retry=RetryPolicy.none()).enqueue(1)
    await sim.jobs.work("default")
    await sim.advance(4)
    assert await sim.state(handle) == ("unresolved", 1)


async def test_steps_that_end_together_have_one_winner_in_each_run(replayed):
    async def code(job):
        tasks = [asyncio.create_task(job.step(name, asyncio.sleep, 0, name)) for name in "xy"]
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        await asyncio.gather(*tasks)
        return [task.result() for task in done]

    assert await replayed(code) == [["x"]] * 3
