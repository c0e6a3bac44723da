"""The sleeps and timeouts of asyncio keep their places among the outcomes of steps."""

import asyncio
import time
from contextlib import suppress

import anyio
import pytest

from acemq import RetryPolicy
from acemq.jobs import JobContext
from acemq.jobs.formats.notes import notes_of
from tests.jobs.workflows.races import RACES, by_wait, slow_step
from tests.support.tiers import full_after

pytestmark = pytest.mark.virtual_time


async def by_anyio(task, seconds):
    with anyio.move_on_after(seconds):
        await asyncio.shield(task)
    return task.done()


@pytest.mark.parametrize("race", full_after(2, [*RACES, by_anyio]))
@pytest.mark.parametrize(("timeouts", "read_seconds"), full_after(1, [(0, 2), (1, 0), (3, 2)]))
async def test_a_step_is_late_as_often_in_a_replay(world, replayed, race, timeouts, read_seconds):
    async def steps(job_id):
        await asyncio.sleep(read_seconds)
        return await world.link.store.steps(job_id)

    async def code(job):
        task = slow_step(job, timeouts + 0.5)
        count = 0
        while not await race(task, 1):
            count += 1
        return count

    world.link.steps = steps
    assert await replayed(code) == [timeouts] * 3


@pytest.mark.parametrize("race", full_after(1, RACES))
async def test_a_step_that_ends_together_with_its_timeout_keeps_its_place(replayed, race):
    async def code(job):
        results = []
        for number in range(20):
            task = slow_step(job, 0.01, f"check {number}")
            results.append(await race(task, 0.01 + number * 2e-5))
            await task
        return results

    first, *others = await replayed(code)
    assert (set(first), others) == ({False, True}, [first] * 2)


async def test_an_eager_branch_gets_no_recorded_outcome_in_the_midst_of_the_handler(replayed):
    async def code(job):
        task = slow_step(job, 1)
        was_done = task.done()
        await task
        return was_done

    asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
    assert await replayed(code) == [False] * 3


async def test_a_sleep_that_has_outlasted_all_branches_does_not_hide_the_next_race(replayed):
    async def code(job):
        first = asyncio.create_task(by_wait(slow_step(job, 2, "first"), 1))
        await asyncio.sleep(3 if job.fence == 1 else 0.5)
        is_in_time = await by_wait(second := slow_step(job, 2), 1)
        await second
        return await first, is_in_time

    assert await replayed(code) == [(False, False)] * 3


@pytest.mark.full
async def test_polling_loops_take_neither_time_nor_many_notes(world, replayed):
    async def poll(job, name):
        task = slow_step(job, 50.05, name)
        count = 0
        while not await by_wait(task, 0.25):
            await asyncio.sleep(0.25)
            count += 1
        return count

    async def code(job):
        began_at = time.monotonic()
        counts = await asyncio.gather(poll(job, "x"), poll(job, "y"))
        assert len(notes_of(await world.link.steps(job.id))) < 20
        return counts, time.monotonic() - began_at < 3

    assert await replayed(code) == [([100, 100], is_quick) for is_quick in (False, True, True)]


@pytest.mark.parametrize("change", ["more timers", "fewer timers", "longer", "shorter"])
async def test_a_timeout_is_found_again_after_a_change(replayed, change):
    async def code(job):
        is_first = job.fence == 1
        if change == ("fewer timers" if is_first else "more timers"):
            await by_wait(asyncio.create_task(asyncio.sleep(0)), 9)
        task = slow_step(job, 2)
        is_in_time = await by_wait(task, 1 if is_first else {"longer": 86_400, "shorter": 0.1}.get(change, 1))
        await task
        return is_in_time

    assert await replayed(code) == [False] * 3


@pytest.mark.parametrize("runs", [[1], [2, 3]])
@pytest.mark.parametrize("ticks", [1, 99])
async def test_a_task_that_only_some_runs_have_holds_up_at_most_one_and_causes_no_timeout(replayed, runs, ticks):
    async def keep_alive():
        for _ in range(ticks):
            await asyncio.sleep(0.4)

    async def code(job):
        began_at = time.monotonic()
        task = asyncio.create_task(keep_alive() if job.fence in runs else asyncio.Event().wait())
        for name in "vwxyz":
            await asyncio.wait_for(job.step(name, asyncio.sleep, 1), 2)
        task.cancel()
        return round(time.monotonic() - began_at)

    assert await replayed(code) == [5, 5 if (runs, ticks) == ([1], 1) else 0, 0]


async def test_branches_may_sleep_for_other_times_in_each_run(replayed, caplog):
    async def visit(job, number):
        await asyncio.sleep((number + job.fence) % 3 + 1)
        return await asyncio.wait_for(job.step(f"visit {number}", asyncio.sleep, 0.1, number), 9)

    assert await replayed(lambda job: asyncio.gather(*(visit(job, each) for each in range(3)))) == [[0, 1, 2]] * 3
    assert "goes on" not in caplog.text


@pytest.mark.parametrize("is_step", [False, True])
async def test_a_timeout_that_has_failed_the_run_does_not_fail_its_retry(world, start, is_step):
    async def other(job):
        for name in "ab":
            await job.step(name, asyncio.sleep, 2)

    async def handler(job: JobContext):
        seconds = 9 if job.fence == 1 else 0.5
        call = job.step("load", asyncio.sleep, seconds) if is_step else asyncio.sleep(seconds)
        error, _ = await asyncio.gather(asyncio.wait_for(call, 1), other(job), return_exceptions=True)
        if error:
            raise error

    await world.result(await start(handler, retry=RetryPolicy.fixed(2, 1)))


@pytest.mark.parametrize(("slow_run", "effect"), [(1, "refund"), (2, "ship")])
async def test_a_replay_that_departs_before_any_outcome_begins_nothing(world, start, slow_run, effect):
    async def ship(job):
        await asyncio.sleep(20 if job.fence == slow_run else 0)
        await job.step("ship", world.do, "ship")

    async def handler(job: JobContext):
        with suppress(TimeoutError):
            await asyncio.wait_for(task := asyncio.create_task(ship(job)), 10)
        if task.cancelled():
            await job.step("refund", world.do, "refund")
        await job.sleep("nap", 60)

    handle = await start(handler)
    await world.advance(61)
    assert world.calls == [effect]
    assert "race" in (await world.link.attempts(handle.id))[1].text
