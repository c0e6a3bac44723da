"""Branches of a handler: none is cut off, and a replay decides each race as the first run did."""

import asyncio
import time
from contextlib import suppress
from datetime import timedelta

import anyio
import pytest

from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import JobContext, Jobs
from tests.jobs.workflows.races import response_after

HOUR = timedelta(hours=1)


async def turns():
    for _ in range(100):
        await asyncio.sleep(0)


async def relay():
    """Hands a token through many tasks, none of which awaits a timer."""
    queues = [asyncio.Queue() for _ in range(2)]

    async def echo():
        for _ in range(50):
            queues[1].put_nowait(await queues[0].get())

    task = asyncio.create_task(echo())
    for _ in range(50):
        queues[0].put_nowait(None)
        await queues[1].get()
    await task


async def rows():
    async def stream():
        yield await asyncio.sleep(0.05)

    return [each async for each in stream()]


@pytest.mark.parametrize("where", ["branch", "body of a group", "beside the handler", "anyio"])
@pytest.mark.parametrize(
    "detour", [turns, relay, rows, lambda: asyncio.gather(asyncio.wait_for(asyncio.sleep(0.05), 60))]
)
async def test_a_branch_that_takes_a_detour_is_not_cut_off_by_a_wait(world, start, where, detour):
    async def ask(job):
        await detour()
        async with asyncio.Semaphore():
            await asyncio.wait_for(job.step("request", world.do, "request"), 60)

    async def handler(job: JobContext):
        if where == "branch":
            await asyncio.gather(job.wait_for("signed", None), ask(job))
        elif where == "anyio":
            async with anyio.create_task_group() as group:
                group.start_soon(job.wait_for, "signed", None)
                group.start_soon(ask, job)
        else:
            first, second = (job.wait_for("signed", None), ask(job))[:: 1 if "group" in where else -1]
            async with asyncio.TaskGroup() as group:
                group.create_task(first)
                await second

    handle = await start(handler)
    await world.advance(1)
    assert ((await handle.get()).view, world.calls) == ("suspended", ["request"])


async def slow_branch(job):
    await asyncio.gather(job.wait_for("a", None), asyncio.sleep(3_600))


async def slow_body(job):
    async with asyncio.TaskGroup() as group:
        group.create_task(job.wait_for("a", None))
        await asyncio.sleep(3_600)


async def race(job):
    waits = [asyncio.create_task(job.wait_for(name, None)) for name in "ab"]
    await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)


async def as_completed(job):
    for each in asyncio.as_completed([job.wait_for("a", None)], timeout=60):
        await each


async def semaphore(job):
    async def visit(name):
        async with room:
            await job.sleep(name, HOUR)

    room = asyncio.Semaphore()
    await in_group(visit("a"), visit("b"))


async def in_group(*calls):
    async with asyncio.TaskGroup() as group:
        for each in calls:
            group.create_task(each)


async def alone(*calls):
    for each in calls:
        await each


async def with_errors(*calls):
    await asyncio.gather(*calls, return_exceptions=True)


@pytest.mark.virtual_time
@pytest.mark.parametrize("around", [alone, asyncio.gather, in_group])
@pytest.mark.parametrize("code", [slow_branch, slow_body, race, as_completed, semaphore])
async def test_a_suspension_that_would_cut_off_other_work_is_refused(world, start, code, around):
    async def handler(job: JobContext):
        await around(code(job))

    job = await world.run(await start(handler, retry=RetryPolicy.none()), 0)
    assert "outside of a step for 5 s" in job.last_error
    assert "use job.wait_for_any()" in job.last_error


@pytest.mark.virtual_time
@pytest.mark.parametrize("outer", [asyncio.gather, in_group, with_errors])
@pytest.mark.parametrize("inner", [asyncio.gather, in_group, with_errors])
async def test_joined_waits_are_suspended_in_one_run_after_their_cleanup(world, start, outer, inner):
    async def branch(job, name):
        try:
            await inner(job.sleep(f"{name} 1", HOUR), job.sleep(f"{name} 2", HOUR))
            await world.do("too early")
        finally:
            await asyncio.sleep(0.1)
            await world.do(name)

    async def handler(job: JobContext):
        await outer(branch(job, "a"), branch(job, "b"))
        await world.do("too early")

    handle = await start(handler)
    await world.advance(1)
    assert ((await handle.get()).view, sorted(world.calls)) == ("suspended", ["a", "b"])


async def test_a_semaphore_holds_across_the_retries_of_steps(world, start):
    async def flaky(name):
        if world.calls.count(await world.do(name)) == 1:
            raise ConnectionError

    async def handler(job: JobContext):
        async def visit(name):
            async with room:
                await job.step(name, flaky, name, retry=RetryPolicy.fixed(2, HOUR))

        room = asyncio.Semaphore()
        await asyncio.gather(*map(visit, "ab"))

    await world.result(await start(handler, retry=RetryPolicy.none()))
    assert "".join(world.calls) == "aabb"


@pytest.mark.parametrize("cancels", [False, True])
async def test_the_winner_among_steps_stays_and_the_loser_does_not_run_again(world, start, cancels):
    winners = []

    async def quote(name, seconds):
        await world.do(name)
        await asyncio.sleep(seconds)

    async def handler(job: JobContext):
        tasks = [asyncio.create_task(job.step(each[0], quote, *each)) for each in (("slow", 2), ("quick", 1))]
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        winners.append([task in done for task in tasks])
        if cancels:
            tasks[0].cancel()
        await job.sleep("nap", HOUR)

    await world.result(await start(handler))
    assert (winners, world.calls) == ([[False, True]] * 2, ["slow", "quick"])


async def test_a_failure_on_its_slow_way_out_of_the_handler_is_not_recorded_by_another_branch(world, start):
    async def flaky(job):
        if await world.do("try") and job.fence == 1:
            raise ConnectionError

    async def other(job):
        for name in "ab":
            await job.step(name, asyncio.sleep, 0.1)

    async def handler(job: JobContext):
        try:
            await asyncio.gather(job.step("flaky", flaky, job), other(job))
        finally:
            await asyncio.sleep(0.5)

    assert (await world.result(await start(handler)), world.calls) == (None, ["try"] * 2)


async def test_a_wait_that_the_handler_has_left_holds_nothing_up(world, jobs, start):
    async def handler(job: JobContext):
        lost, _ = [asyncio.create_task(job.wait_for(name, None)) for name in ("lost", "forgotten")]
        await job.sleep("first", 1)
        lost.cancel()
        await job.sleep("second", HOUR)

    handle = await start(handler)
    await world.advance(2)
    assert [each.name for each in await jobs.read.waits(handle.id)] == ["forgotten", "second"]
    await world.result(handle, HOUR)


async def test_a_signal_reaches_its_branch_while_a_step_runs(sim):
    @sim.jobs.task("t")
    async def handler(job: JobContext):
        work = asyncio.create_task(job.step("long", sim.sleep, 600))
        await job.wait_for("stop", None)
        work.cancel()

    handle = await handler.enqueue()
    await sim.jobs.work("default")
    await sim.advance(3)
    await sim.jobs.signal(handle.id, "stop")
    await sim.advance(2)
    assert await sim.state(handle) == ("succeeded", 1)


async def test_many_waits_share_their_reads(world, jobs, start):
    async def handler(job: JobContext):
        await asyncio.gather(*(job.wait_for(f"vote {each}", bool, timeout=HOUR) for each in range(100)))

    handle = await start(handler)
    world.link.calls.clear()
    await world.advance(1)
    await jobs.signal(handle.id, "vote 7", True)
    await world.advance(1)
    assert (world.link.calls["steps"], world.link.calls["now"]) == (2, 2)


async def test_the_background_tasks_of_a_library_are_no_branches(world, start):
    async def handler(job: JobContext):
        other = Jobs(MemoryJobStore())
        other.task("idle")(world.do)
        async with other, other.work("default"):
            await asyncio.gather(job.sleep("a", HOUR), job.sleep("b", HOUR))

    await world.result(await start(handler, retry=RetryPolicy.none()))


async def test_many_branches_keep_their_order_behind_a_slow_first_read(world, start):
    orders = []

    async def steps(job_id):
        await turns()
        return await world.link.store.steps(job_id)

    async def visit(job, number):
        await job.step(f"visit {number}", asyncio.sleep, (30 - number) / 100)
        orders[-1].append(number)

    async def handler(job: JobContext):
        orders.append([])
        await asyncio.gather(*(visit(job, number) for number in range(30)))
        await job.sleep("nap", HOUR)

    world.link.steps = steps
    await world.result(await start(handler))
    assert orders == [orders[0]] * 2


@pytest.mark.virtual_time
async def test_a_task_in_the_background_makes_no_step_miss_its_time_limit(world, start):
    async def handler(job: JobContext):
        background = asyncio.create_task(asyncio.sleep(60))
        try:
            for name in ("withdraw", "deposit", "mail"):
                await asyncio.wait_for(job.step(name, world.do, name), 2)
                if (name, job.fence) == ("deposit", 1):
                    raise ConnectionError
        except TimeoutError:
            await job.step("refund", world.do, "refund")
        finally:
            background.cancel()

    await world.result(await start(handler))
    assert world.calls == ["withdraw", "deposit", "mail"]


@pytest.mark.virtual_time
@pytest.mark.parametrize(("cents", "slow_runs"), [("1", [2]), ("wrong", [2]), ("1", range(9))])
async def test_a_slow_replay_turns_no_recorded_outcome_into_a_timeout(world, start, cents, slow_runs):
    async def deposit():
        return int(await world.do(cents))

    async def transfer(job):
        try:
            with suppress(ValueError):
                await asyncio.wait_for(job.step("deposit", deposit, retry=RetryPolicy.none()), 2)
        except TimeoutError:
            await job.step("refund", world.do, "refund")

    async def handler(job: JobContext):
        task = asyncio.create_task(transfer(job))
        await asyncio.sleep(3 if job.fence in slow_runs else 0)
        await task
        await job.sleep("nap", HOUR)

    await world.result(await start(handler))
    assert world.calls == [cents]


@pytest.mark.virtual_time
@pytest.mark.parametrize("late", ["handler", "quick"])
async def test_a_replay_waits_for_a_busy_task_that_decides_a_race(world, start, late):
    async def quote(job, name, seconds):
        await asyncio.sleep(0.1 if name == late else 0)
        await job.step(name, asyncio.sleep, seconds)

    async def handler(job: JobContext):
        tasks = [asyncio.create_task(quote(job, *each)) for each in (("slow", 2), ("quick", 1))]
        await asyncio.sleep(0.1 if late == "handler" else 0)
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        world.calls.append([task in done for task in tasks])
        await job.sleep("nap", HOUR)

    await world.result(await start(handler))
    assert world.calls == [[False, True]] * 2


async def test_a_suspension_spares_a_task_that_serves_the_whole_program(world, start):
    tasks = []

    async def serve():
        await asyncio.Queue().get()

    async def handler(job: JobContext):
        tasks.append(asyncio.create_task(serve()))
        await job.sleep("nap", HOUR)

    await start(handler)
    await world.advance(1)
    assert [task.cancel() for task in tasks] == [True]


@pytest.mark.virtual_time
@pytest.mark.parametrize("wrap", [alone, asyncio.gather, in_group, lambda call: in_group(with_errors(in_group(call)))])
async def test_the_winner_stays_although_the_loser_ends_before_the_next_call(world, start, wrap):
    async def handler(job: JobContext):
        slow = asyncio.create_task(job.step("slow", asyncio.sleep, 2))
        quick = asyncio.ensure_future(wrap(job.step("quick", asyncio.sleep, 1)))
        done, _ = await asyncio.wait([slow, quick], return_when=asyncio.FIRST_COMPLETED)
        world.calls.append(done == {quick})
        await slow
        await job.sleep("nap", HOUR)

    await world.result(await start(handler))
    assert world.calls == [True, True]


@pytest.mark.parametrize("detour", [asyncio.sleep, response_after])
async def test_an_eager_task_factory_hides_no_branch_of_anyio(world, start, detour):
    async def ask(job):
        await detour(0.1)
        await job.step("request", world.do, "request")

    async def handler(job: JobContext):
        async with anyio.create_task_group() as group:
            group.start_soon(job.wait_for, "signed", None)
            group.start_soon(ask, job)

    asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
    try:
        handle = await start(handler)
        await world.advance(1)
    finally:
        asyncio.get_running_loop().set_task_factory(None)
    assert ((await handle.get()).view, world.calls) == ("suspended", ["request"])


@pytest.mark.full
async def test_a_blocked_event_loop_does_not_use_up_the_time_of_a_branch(world, start):
    async def ask(job):
        await asyncio.sleep(0.01)
        asyncio.get_running_loop().call_soon(time.sleep, 1.1)
        await turns()
        await job.step("request", world.do, "request")

    async def handler(job: JobContext):
        await asyncio.gather(job.sleep("nap", HOUR), ask(job))

    await world.result(await start(handler, timeout=4, retry=RetryPolicy.none()))
    assert world.calls == ["request"]
