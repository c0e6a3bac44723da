"""A timeout of asyncio cannot wake a suspended job, so it is refused as the only limit of a wait."""

import asyncio

import anyio
import pytest

from acemq import Saga
from acemq.jobs import JobContext, current_job

REFUSAL = "wait 'payment' is within an asyncio timeout"


async def in_timeout(wait):
    async with asyncio.timeout(60):
        await wait


async def in_branch(wait):
    async with asyncio.timeout(60):
        await asyncio.gather(wait)


async def in_anyio(wait):
    with anyio.fail_after(60):
        await wait


async def in_later_timeout(wait):
    branch = asyncio.create_task(wait)
    await in_timeout(branch)


@pytest.mark.parametrize("limited", [in_timeout, in_branch, in_anyio, in_later_timeout])
async def test_the_job_is_dead_until_the_wait_has_a_limit_of_its_own(world, jobs, start, limited):
    async def handler(job: JobContext):
        try:
            await limited(job.wait_for("payment", str, timeout=seconds))
        except Exception as error:
            await job.step("release", world.do, type(error).__name__)

    seconds = None
    handle = await start(handler)
    for _ in range(2):
        job = await world.run(handle, 0)
        assert (job.reason, REFUSAL in job.last_error, world.calls) == ("fatal", True, [])
        await jobs.dead.requeue(handle.id, by="amy")
    seconds = 3600
    await world.result(handle)
    assert world.calls == ["WaitTimeoutError"]


@pytest.mark.parametrize("limited", [in_timeout, in_branch])
async def test_a_signal_that_has_come_does_not_hide_the_mistake(world, jobs, start, limited):
    async def handler(job: JobContext):
        await limited(job.wait_for("payment", str))

    handle = await start(handler)
    await jobs.signal(handle.id, "payment", "paid")
    assert REFUSAL in (await world.run(handle, 0)).last_error


@pytest.mark.parametrize("limited", [in_timeout, in_later_timeout])
async def test_the_step_of_a_saga_is_refused_too(world, jobs, limited):
    async def pay(order: int) -> None:
        await limited(current_job().wait_for("payment", str))

    assert REFUSAL in (await world.run(await jobs.saga(Saga("s", int).step("pay", pay)).enqueue(1), 0)).last_error


async def stored_before(job):
    wait = job.wait_for("payment", str)
    await (wait if job.fence == 1 else in_timeout(wait))
    await job.sleep("nap", 1)


async def beside_a_limited_step(job):
    payment = asyncio.create_task(job.wait_for("payment", str))
    await in_timeout(job.step("ask", asyncio.sleep, 0.1))
    await payment


async def after_a_limited_sleep(job):
    await in_timeout(job.sleep("nap", 1))
    await job.wait_for("payment", str)


@pytest.mark.parametrize("flow", [stored_before, beside_a_limited_step, after_a_limited_sleep])
async def test_other_timeouts_and_that_of_a_middleware_leave_the_wait_alone(world, jobs, start, flow):
    async def limit(job, proceed):
        async with asyncio.timeout(300):
            return await proceed()

    async def handler(job: JobContext):
        await flow(job)

    jobs.use(limit)
    handle = await start(handler)
    await world.advance(5)
    await jobs.signal(handle.id, "payment", "paid")
    await world.result(handle)
