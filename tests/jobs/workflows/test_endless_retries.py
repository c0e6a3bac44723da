"""Each run reads all records of its job, so endless retries must not add to them."""

import asyncio
from itertools import pairwise

import pytest

from acemq import RetryPolicy
from acemq.jobs import JobContext

EACH_MINUTE = RetryPolicy.forever(first=60).with_jitter(0)


@pytest.mark.parametrize("whose", ["step", "task"])
@pytest.mark.parametrize("is_nested", [False, True])
async def test_the_records_stop_growing_and_the_pauses_stay(world, start, whose, is_nested):
    async def call():
        world.calls.append(world.clock.monotonic())
        if len(world.calls) < 40:
            raise ConnectionError

    async def outer(job):
        await (job.step("inner", call) if is_nested else call())

    async def handler(job: JobContext):
        await job.step("outer", outer, job, **({"retry": EACH_MINUTE} if whose == "step" else {}))

    handle = await start(handler, retry=EACH_MINUTE)
    await world.advance(25 * 60)
    records = await world.link.steps(handle.id)
    await world.advance(10 * 60)
    assert len(await world.link.steps(handle.id)) == len(records)
    await world.result(handle)
    assert {later - earlier for earlier, later in pairwise(world.calls)} == {60}


async def test_the_runs_for_another_branch_neither_hasten_nor_put_off_a_retry(world, start):
    async def call(seconds):
        world.calls.append((seconds, world.clock.monotonic()))
        raise ConnectionError

    async def handler(job: JobContext):
        policies = {seconds: RetryPolicy.forever(first=seconds).with_jitter(0) for seconds in (60, 100)}
        await asyncio.gather(*(job.step(str(each), call, each, retry=policies[each]) for each in policies))

    await start(handler)
    await world.advance(2_999)
    assert sorted(world.calls) == [(each, at) for each in (60, 100) for at in range(0, 3_000, each)]
