"""A task without `async` calls the methods that need `await`."""

import asyncio
from contextlib import suppress

import pytest

from acemq.jobs import JobContext


@pytest.mark.parametrize(("method", "argument"), [("wait_for", bool), ("sleep", 60), ("step", int)])
async def test_no_step_and_no_success_follows_a_call_that_was_never_awaited(world, start, method, argument):
    def handler(job: JobContext):
        approval = getattr(job, method)("approval", argument)
        with suppress(Exception):
            job.step_sync("pay", world.calls.append, bool(approval))

    job = await world.run(await start(handler))
    assert (job.reason, world.calls) == ("fatal", [])
    assert f"call job.{method}_sync()" in job.last_error


async def test_a_plain_function_may_return_the_coroutine(world, start):
    def handler(job: JobContext):
        return job.step("pay", world.do, "paid")

    assert await world.result(await start(handler)) == "paid"


async def test_a_step_that_enqueues_is_pointed_to_the_blocking_calls(world, jobs, start):
    def handler(job: JobContext):
        job.step_sync("start", jobs.enqueue_many, [])

    assert "BlockingJobs" in (await world.run(await start(handler))).last_error


async def test_a_step_may_wait_for_an_event_loop_while_the_thread_goes_on(world, start):
    loop = asyncio.get_running_loop()

    def handler(job: JobContext):
        first = asyncio.run_coroutine_threadsafe(job.step("pay", world.do, "paid"), loop)
        job.step_sync("ship", world.calls.append, "shipped")
        return first.result()

    assert await world.result(await start(handler)) == "paid"
