"""Steps that their handler cancels, and calls that come after the end of their handler or run."""

import asyncio
from contextlib import suppress

import pytest

from acemq import Depends, RetryPolicy, Saga
from acemq.jobs import JobContext, current_job

pytestmark = pytest.mark.virtual_time

TWICE = RetryPolicy.fixed(2, 1)


async def test_a_step_that_has_timed_out_may_be_called_again(world, start):
    async def deposit(seconds):
        await asyncio.sleep(await world.do(seconds))

    async def handler(job: JobContext):
        for seconds in (9, 0):
            with suppress(TimeoutError):
                async with asyncio.timeout(1.45):
                    await job.step("deposit", deposit, seconds)
        await job.sleep("nap", 1)

    await world.result(await start(handler, retry=RetryPolicy.none()), 1)
    assert world.calls == [9, 0]


async def test_a_build_that_no_longer_cancels_a_step_leaves_the_job_to_another(world, start):
    async def handler(job: JobContext):
        with suppress(TimeoutError):
            async with asyncio.timeout(1 if job.fence == 1 else None):
                await job.step("deposit", asyncio.sleep, 9)
        await job.sleep("nap", 1)

    handle = await start(handler)
    await world.advance(1)
    assert "is recorded as cancelled" in (await world.link.attempts(handle.id))[-1].text


@pytest.mark.parametrize("cents", ["1", "wrong"])
async def test_a_replay_cannot_cancel_a_step_on_whose_outcome_an_earlier_run_has_acted(world, start, cents):
    async def deposit():
        return int(await world.do(cents))

    async def handler(job: JobContext):
        task = asyncio.create_task(job.step("deposit", deposit, retry=RetryPolicy.none()))
        await asyncio.sleep(0)
        if job.fence == 2:
            task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        if task.cancelled():
            await job.step("refund", world.do, "refund")
        await job.sleep("nap", 1)

    await world.result(await start(handler, retry=TWICE), 9)
    assert world.calls == [cents]


@pytest.mark.parametrize("where", ["handler", "branch", "step"])
@pytest.mark.parametrize("then", ["step", "wait"])
async def test_code_that_swallows_the_time_limit_of_its_run_begins_nothing(sim, where, then):
    calls = []

    async def note(name):
        calls.append(name)

    async def code(job):
        with suppress(asyncio.CancelledError):
            await job.step("deposit", sim.sleep, 9 if job.fence == 1 else 0)
        if then == "wait" and where != "step":
            await job.sleep("nap", 0)
        await job.step("ship", note, f"ship in run {job.fence}")

    @sim.jobs.task("t", timeout=1, retry=TWICE)
    async def task(job: JobContext):
        call = job.step("outer", code, job) if where == "step" else code(job)
        await (asyncio.gather(call) if where == "branch" else call)

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(4)
    assert ((await handle.get()).state, calls) == ("succeeded", ["ship in run 2"])


async def test_an_error_that_the_time_limit_has_caused_is_no_failure_of_the_step(sim):
    async def deposit(job):
        try:
            await sim.sleep(9 if job.fence == 1 else 0)
        except asyncio.CancelledError:
            raise ConnectionError from None

    @sim.jobs.task("t", timeout=1, retry=TWICE, keep_result=60)
    async def task(job: JobContext) -> str:
        try:
            await job.step("deposit", deposit, job, retry=RetryPolicy.fixed(2, 60))
        except ConnectionError:
            return await job.step("refund", asyncio.sleep, 0, "refunded")
        return "paid"

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(4)
    assert (await handle.get()).state == "succeeded"
    assert await handle.result() == "paid"


@pytest.mark.parametrize("in_saga", [False, True])
@pytest.mark.parametrize("then", ["step", "wait", "step in a new task"])
async def test_a_branch_that_is_left_behind_begins_nothing(world, jobs, start, in_saga, then):
    tasks = []

    async def late(job):
        await asyncio.sleep(0.2)
        call = job.sleep("late", 0) if then == "wait" else job.step("late", world.do, "late")
        await (asyncio.gather(call) if "task" in then else call)
        await world.do("after")

    async def outer(job):
        await asyncio.sleep(0.3)
        await job.step("inner", world.do, "inner")

    async def leave(order: int = 1):
        job = current_job()
        tasks.extend(map(asyncio.create_task, (late(job), job.step("outer", outer, job))))
        await asyncio.sleep(0.1)

    async def go_on(order):
        await asyncio.sleep(1)
        await current_job().sleep("nap", 1)

    saga = jobs.saga(Saga("s", int).step("leave", leave).step("go on", go_on))
    job = await world.run(await (saga.enqueue(1) if in_saga else start(leave)), 1)
    await asyncio.gather(*tasks, return_exceptions=True)
    assert (job.state, world.calls) == ("succeeded", ["inner"])


@pytest.mark.parametrize("is_nested", [False, True])
async def test_a_failed_step_of_a_saga_begins_nothing_beside_the_undoing(world, jobs, is_nested):
    async def refuse():
        raise ConnectionError

    async def ship(job):
        await job.step("pack", asyncio.sleep, 1)
        await asyncio.create_task(job.step("ship", world.do, "ship"))

    async def both(job):
        await asyncio.gather(ship(job), job.step("insure", refuse))

    async def deliver(order):
        job = current_job()
        await (job.step("both", both, job) if is_nested else both(job))

    async def refund(order, result):
        await world.do("refund")
        await asyncio.sleep(2)

    saga = Saga("s", str).step("charge", world.do).undo(refund).step("deliver", deliver)
    job = await world.run(await jobs.saga(saga, retry=RetryPolicy.none()).enqueue("charge"), 1)
    assert (job.reason, world.calls) == ("compensated", ["charge", "refund"])


@pytest.mark.parametrize("turns", range(8))
async def test_a_step_that_is_about_to_begin_does_not_slip_into_the_next_step_of_its_saga(world, jobs, turns):
    tasks = []

    async def ship():
        await asyncio.sleep(1)
        await world.do("ship")

    async def leave(order):
        tasks.append(asyncio.create_task(current_job().step("ship", ship)))
        for _ in range(turns):
            await asyncio.sleep(0)

    async def bill(order):
        await world.do("bill")
        await asyncio.sleep(2)

    await world.run(await jobs.saga(Saga("s", int).step("leave", leave).step("bill", bill)).enqueue(1), 1)
    assert world.calls[-1] == "bill"


async def test_a_slow_store_call_for_an_ended_step_of_a_saga_is_cancelled_and_leaves_the_next_alone(world, jobs):
    async def now():
        del world.link.now
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(1)
            await world.do("hang up")

    async def give_up(order):
        world.link.now = now
        with suppress(TimeoutError):
            async with asyncio.timeout(1):
                await current_job().sleep("nap", 60)

    async def pack(order):
        await asyncio.gather(current_job().sleep("dry", 1), current_job().step("box", asyncio.sleep, 2))

    saga = Saga("s", int).step("give up", give_up).step("pack", pack)
    job = await world.run(await jobs.saga(saga, retry=RetryPolicy.none()).enqueue(1), 9)
    assert (job.state, world.calls) == ("succeeded", ["hang up"])


async def test_the_end_of_a_step_of_a_saga_ends_its_open_waits(world, jobs):
    tasks = []

    async def pack(order):
        tasks.append(asyncio.create_task(current_job().wait_for("cancel", None)))
        await current_job().step("box", asyncio.sleep, 1)

    async def rest(order):
        await current_job().sleep("nap", 60)

    handle = await jobs.saga(Saga("s", int).step("pack", pack).step("rest", rest)).enqueue(1)
    await world.advance(1)
    assert [task.cancelled() for task in tasks] == [True]
    assert [each.name for each in await jobs.read.waits(handle.id)] == ["nap"]


@pytest.mark.parametrize("steps", [[], ["ship"]])
@pytest.mark.parametrize("in_new_task", [False, True])
async def test_a_branch_begins_nothing_during_the_cleanup_of_a_dependency(world, start, steps, in_new_task):
    tasks = []

    async def session():
        yield
        await asyncio.sleep(2)
        await current_job().step("close", world.do, "close")

    async def late(job):
        await asyncio.sleep(1)
        call = job.step("late", world.do, "late")
        await (asyncio.create_task(call) if in_new_task else call)

    async def handler(job: JobContext, session=Depends(session)):
        tasks.append(asyncio.create_task(late(job)))
        for name in steps:
            await job.step(name, world.do, name)

    await world.result(await start(handler), 1)
    assert world.calls == [*steps, "close"]


async def test_an_undo_can_make_steps_after_a_wait_has_used_up_the_time_of_its_saga(world, jobs):
    async def approve(order):
        await current_job().wait_for("approval", None)

    async def refund(order, result):
        await current_job().step("refund", world.do, "refund")

    saga = Saga("s", str).step("charge", world.do).undo(refund).step("approve", approve)
    job = await world.run(await jobs.saga(saga, timeout=2).enqueue("charge"), 9)
    assert (job.state, world.calls) == ("dead", ["charge", "refund"])


async def test_a_wrong_call_reaches_no_except_and_ends_the_run_once_the_running_step_is_cancelled(world, start):
    async def twice(job):
        try:
            for _ in range(2):
                await job.step("deposit", world.do, "deposit")
        except Exception:
            await world.do("refund")

    async def handler(job: JobContext):
        task = asyncio.create_task(twice(job))
        with suppress(TimeoutError):
            async with asyncio.timeout(1):
                await job.step("slow", asyncio.sleep, 9)
        await task

    job = await world.run(await start(handler), 1)
    assert (job.reason, world.calls) == ("fatal", ["deposit"])


async def test_the_time_limit_does_not_interrupt_the_cleanup_of_a_cancelled_step(sim):
    calls = []

    async def reserve():
        try:
            await sim.sleep(9)
        finally:
            await sim.sleep(2)
            calls.append("release")

    @sim.jobs.task("t", timeout=2)
    async def task(job: JobContext):
        reserving = asyncio.create_task(job.step("reserve", reserve))
        await sim.sleep(1)
        reserving.cancel()

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(4)
    assert calls == ["release"]


async def test_a_job_whose_time_limit_interrupts_its_suspension_is_retried(sim):
    async def tidy(job):
        try:
            await job.wait_for("b", None)
        finally:
            await sim.sleep(9)

    @sim.jobs.task("t", timeout=2, retry=RetryPolicy.fixed(2, 60))
    async def task(job: JobContext):
        await asyncio.gather(job.wait_for("a", None), tidy(job))

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await asyncio.sleep(1)
    await sim.advance(4)
    assert await sim.state(handle) == ("retrying", 1)


async def test_a_renamed_wait_that_is_cancelled_at_the_last_moment_suspends_nothing(world, start):
    waits = []

    async def attempts(job_id):
        waits[-1].cancel()
        return await world.link.store.attempts(job_id)

    async def handler(job: JobContext):
        if job.fence > 1:
            waits.append(asyncio.create_task(job.sleep("other", 60)))
            await asyncio.wait(waits)
        await job.sleep("nap", 1)

    handle = await start(handler, timeout=4)
    await world.advance(0)
    world.link.attempts = attempts
    await world.result(handle, 1)


async def test_a_wait_stays_open_for_the_next_attempt_of_its_undo(world, jobs):
    async def refund():
        await asyncio.sleep(1)
        if world.calls.count(await world.do("refund")) == 1:
            raise ConnectionError

    async def undo(order, result):
        await asyncio.gather(current_job().wait_for("returned", None), current_job().step("refund", refund))

    async def fail(order):
        raise ConnectionError

    saga = Saga("s", str).step("charge", world.do).undo(undo, attempts=2, delay=0).step("ship", fail)
    handle = await jobs.saga(saga, retry=RetryPolicy.none()).enqueue("charge")
    await world.advance(1)
    assert [each.name for each in await jobs.read.waits(handle.id)] == ["returned"]
