"""A worker follows the timers of its handlers on each kind of event loop."""

import asyncio
import time

import pytest

from acemq.jobs import JobContext
from tests.jobs.workflows.kills import open_world
from tests.jobs.workflows.races import RACES, by_wait


def uvloop():
    return pytest.importorskip("uvloop").new_event_loop()


def eager_loop():
    loop = asyncio.new_event_loop()
    loop.set_task_factory(asyncio.eager_task_factory)
    return loop


async def run_as_job(handler):
    async with open_world() as world:
        await world.result(await world.jobs.task("t", keep_result=60)(handler).enqueue())


@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, uvloop, eager_loop])
def test_a_late_step_is_late_again_and_the_loop_is_restored(new_loop):
    async def handler(job: JobContext):
        for race in RACES:
            may_end = asyncio.Event()
            task = asyncio.create_task(job.step(race.__name__, may_end.wait))
            results.extend([await race(task, 0.002) for _ in range(2)])
            may_end.set()
            await task
        await job.sleep("nap", 60)

    results = []
    with asyncio.Runner(loop_factory=new_loop) as runner:
        runner.run(run_as_job(handler))
        assert not {"call_at", "call_later"} & vars(runner.get_loop()).keys()
    assert results == [False] * 4 * len(RACES)


@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, uvloop])
def test_a_timeout_that_passes_before_the_first_turn_of_its_branch_comes_again(new_loop):
    def block_loop_after(event):
        event.set()
        asyncio.get_running_loop().call_soon(time.sleep, 0.01)

    async def handler(job: JobContext):
        may_begin, may_end = asyncio.Event(), asyncio.Event()
        if job.fence == 1:
            asyncio.get_running_loop().call_soon(block_loop_after, may_begin)
            await may_begin.wait()
        task = asyncio.create_task(job.step("check", may_end.wait))
        results.extend([await by_wait(task, 0.002) for _ in range(2)])
        may_end.set()
        await task
        await job.sleep("nap", 60)

    results = []
    with asyncio.Runner(loop_factory=new_loop) as runner:
        runner.run(run_as_job(handler))
    assert results == [False] * 4
