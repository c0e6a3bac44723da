"""A run waits for a call that comes late, and gets past one that no longer comes."""

import asyncio
from contextlib import suppress

import pytest

from acemq import RetryPolicy
from acemq.jobs import JobContext
from tests.jobs.workflows.races import by_looking, by_wait, response_after, slow_step


@pytest.fixture
def run(world, start):
    """With this time limit, a run waits one second for a call."""

    async def run(handler):
        await world.result(await start(handler, retry=RetryPolicy.none(), timeout=4), 2)

    return run


@pytest.mark.parametrize("detour", ["a slow server", "new sleeps"])
@pytest.mark.parametrize("has_limit", [False, True])
async def test_a_replay_waits_for_the_winner_of_a_race(world, run, detour, has_limit, caplog):
    async def quick(job):
        if detour == "a slow server":
            await response_after(2)
        elif job.fence > 1:
            for _ in range(3):
                await asyncio.sleep(0.1)
        await job.step("quick", asyncio.sleep, 0)

    async def handler(job: JobContext):
        slow, winner = slow_step(job, 3), asyncio.create_task(quick(job))
        if has_limit:
            world.calls.append(await by_wait(winner, 2.5))
        done, _ = await asyncio.wait([slow, winner], return_when=asyncio.FIRST_COMPLETED)
        world.calls.append(done == {winner})
        await slow
        await job.sleep("nap", 1)

    await run(handler)
    assert set(world.calls) == {True}
    assert "goes on" not in caplog.text


async def test_each_detour_beside_a_wait_has_the_whole_time(world, run):
    async def ask(job):
        for name in "abc":
            await response_after(0.7)
            await job.step(name, world.do, name)

    async def handler(job: JobContext):
        await asyncio.gather(job.sleep("nap", 1), ask(job))

    await run(handler)
    assert world.calls == list("abc")


@pytest.mark.parametrize("beside", ["nothing", "a step", "a new heartbeat"])
@pytest.mark.parametrize("new", ["ac", "xabc"])
async def test_a_step_that_a_deploy_removes_or_adds_holds_up_one_run(world, run, beside, new, caplog):
    async def beat():
        for _ in range(999):
            await asyncio.sleep(0.2)

    async def handler(job: JobContext):
        steps = [] if beside == "nothing" else [slow_step(job, 1)]
        heartbeats = [asyncio.create_task(beat())] if (beside, job.fence) == ("a new heartbeat", 2) else []
        for name in "abc" if job.fence == 1 else new:
            await job.step(name, world.do, name)
        await asyncio.gather(*steps)
        for each in heartbeats:
            each.cancel()
        for name in ("nap", "rest"):
            await job.sleep(name, 1)

    await run(handler)
    assert sorted(world.calls) == sorted({*"abc", *new})
    assert caplog.text.count("goes on before it has come") == 1


async def test_a_branch_with_a_renamed_wait_cleans_up_and_goes_on_after_a_rollback(world, start, caplog):
    async def rest(job):
        try:
            await job.sleep("rest" if job.fence == 2 else "nap", 1)
        finally:
            await asyncio.sleep(0.1)
            await world.do("cleanup")

    async def handler(job: JobContext):
        await asyncio.gather(rest(job), job.sleep("other", 1))

    await world.result(await start(handler, retry=RetryPolicy.none(), timeout=4), 61)
    assert world.calls == ["cleanup"] * 3
    assert "goes on" not in caplog.text


async def test_a_replay_that_fails_halfway_leaves_no_task_asleep(world, start):
    tasks = []

    async def handler(job: JobContext):
        tasks.append(asyncio.create_task(asyncio.sleep(0.2)))
        await job.step("a", asyncio.sleep, 0)
        if job.fence == 2:
            await response_after(0.3)
            raise ConnectionError
        await job.step("b", asyncio.sleep, 1)
        await job.sleep("nap", 1)

    await world.run(await start(handler, retry=RetryPolicy.none()), 1)
    await asyncio.sleep(1)
    assert [task.done() for task in tasks] == [True, True]


async def test_a_wait_that_is_cancelled_during_its_record_suspends_nothing(world, run):
    async def record_step(*step):
        await asyncio.sleep(0.2)
        return await world.link.store.record_step(*step)

    async def handler(job: JobContext):
        with suppress(TimeoutError):
            async with asyncio.timeout(0.1):
                await job.wait_for("approval", None, timeout=60)
        await response_after(0.5)
        await job.step("refuse", world.do, "refuse")

    world.link.record_step = record_step
    await run(handler)
    assert world.calls == ["refuse"]


async def test_a_wait_in_a_thread_suspends_the_branches_beside_it(world, start):
    async def handler(job: JobContext):
        await asyncio.gather(asyncio.to_thread(job.sleep_sync, "nap", 2), job.sleep("rest", 1))

    await world.result(await start(handler, retry=RetryPolicy.none()), 2)


async def test_a_recorded_sleep_waits_for_a_call_that_is_late_in_the_replay(world, run):
    async def check(job):
        await response_after(0.1 if job.fence == 1 else 0.6)
        await job.step("check", asyncio.sleep, 0)

    async def handler(job: JobContext):
        await job.step("first", asyncio.sleep, 0)
        slow = slow_step(job, 1, "slow")
        world.calls.append(await by_looking(task := asyncio.create_task(check(job)), 0.3))
        await asyncio.gather(slow, task)
        await job.sleep("nap", 1)

    await run(handler)
    assert world.calls == [True, True]


@pytest.mark.virtual_time
async def test_a_slow_replay_does_not_use_up_the_time_limit_of_a_new_step(world, start):
    async def check(job):
        await asyncio.sleep(0.5)
        await job.step("check", asyncio.sleep, 0)

    async def handler(job: JobContext):
        task = asyncio.create_task(check(job))
        await job.step("first", asyncio.sleep, 0)
        if job.fence > 1:
            async with asyncio.timeout(0.3):
                await job.step("new", asyncio.sleep, 0.2)
        await task
        if job.fence == 1:
            raise ConnectionError

    await world.result(await start(handler, retry=RetryPolicy.fixed(2, 1)), 1)


async def test_a_deploy_may_replace_a_step_by_branches(world, run):
    async def handler(job: JobContext):
        if job.fence == 1:
            await job.step("old", world.do, "old")
        else:
            await asyncio.gather(job.step("new", world.do, "new"))
        await job.sleep("nap", 1)

    await run(handler)
    assert world.calls == ["old", "new"]


async def test_the_winner_stays_after_a_step_that_a_deploy_has_removed(world, run):
    async def handler(job: JobContext):
        slow = slow_step(job, 2, "slow")
        if job.fence == 1:
            await job.step("old", asyncio.sleep, 0)
        done, _ = await asyncio.wait([slow, slow_step(job, 1, "quick")], return_when=asyncio.FIRST_COMPLETED)
        world.calls.append(slow in done)
        await slow
        await job.sleep("nap", 1)

    await run(handler)
    assert world.calls == [False, False]


async def test_sleeps_that_a_late_call_has_held_up_end_one_by_one(world, run):
    async def check(job):
        await response_after(0.1 if job.fence == 1 else 0.6)
        await job.step("check", asyncio.sleep, 1)

    async def handler(job: JobContext):
        task = asyncio.create_task(check(job))
        sleeps = [asyncio.create_task(asyncio.sleep(each, each)) for each in (0.2, 0.3)]
        await job.step("first", asyncio.sleep, 0)
        done, _ = await asyncio.wait(sleeps, return_when=asyncio.FIRST_COMPLETED)
        world.calls.append([each.result() for each in done])
        await task
        await job.sleep("nap", 1)

    await run(handler)
    assert world.calls == [[0.2]] * 2


async def test_a_recorded_sleep_ends_although_a_deploy_has_removed_the_step_before_it(world, run):
    async def handler(job: JobContext):
        listener = asyncio.create_task(asyncio.Event().wait())
        for name in "ab" if job.fence == 1 else "a":
            await job.step(name, world.do, name)
        await asyncio.sleep(0.1)
        listener.cancel()
        await job.sleep("nap", 1)

    await run(handler)
    assert world.calls == ["a", "b"]
