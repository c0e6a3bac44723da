"""A failure counts only if the code has acted on it, and a replay keeps calls and outcomes in their order."""

import asyncio
from datetime import timedelta

import pytest

from acemq import JobContext, RetryPolicy, Saga, current_job
from acemq.jobs.values import FencedId

pytestmark = pytest.mark.virtual_time

HOUR = timedelta(hours=1)


async def deposit(world, failures=1):
    await world.do("try")
    if world.calls.count("try") <= failures:
        raise ConnectionError


@pytest.fixture(params=["task", "saga", "step"])
def run(request, world, jobs, start):
    async def run(code):
        async def handler(job: JobContext):
            await (job.step("outer", code, job) if request.param == "step" else code(job))

        async def step(order):
            await code(current_job())

        retry = RetryPolicy.fixed(3, 1)
        if request.param == "saga":
            return await world.run(await jobs.saga(Saga("s", int).step("s", step), retry=retry).enqueue(1))
        return await world.run(await start(handler, retry=retry))

    return run


@pytest.mark.parametrize(("failures", "state"), [(1, "succeeded"), (2, "succeeded"), (9, "dead")])
async def test_a_failure_that_is_awaited_late_is_retried(world, run, failures, state):
    async def code(job):
        task = asyncio.create_task(job.step("deposit", deposit, world, failures))
        await job.step("slow", asyncio.sleep, 0.05)
        await asyncio.sleep(0.05)
        await job.step("mail", world.do, "mail")
        await task

    assert ((await run(code)).state, world.calls[:3]) == (state, ["try", "mail", "try"])


@pytest.mark.parametrize("how", ["except", "gather", "late gather", "race"])
async def test_a_failure_that_is_raised_again_after_a_refund_stays(world, run, how):
    async def code(job):
        task = asyncio.create_task(job.step("deposit", deposit, world))
        slow = job.step("slow", asyncio.sleep, 0.05)
        if how == "except":
            await slow
            try:
                await task
            except ConnectionError:
                await job.step("refund", world.do, "refund")
                raise
        elif "gather" in how:
            if how == "late gather":
                await asyncio.sleep(0.2)
            await asyncio.gather(task, slow, return_exceptions=True)
        else:
            await asyncio.wait([task, asyncio.create_task(slow)], return_when=asyncio.FIRST_COMPLETED)
        if task.done() and task.exception():
            await job.step("refund", world.do, "refund")
            await task

    job = await run(code)
    assert (job.state, world.calls) == ("dead", ["try", "refund"])
    assert job.reason in ("transient", "compensated")


async def test_the_next_in_line_does_not_make_a_failure_final(world, run):
    async def code(job):
        room = asyncio.Semaphore()

        async def visit(name):
            async with room:
                await asyncio.wait_for(job.step(name, deposit, world), 9)

        await asyncio.gather(*map(visit, "ab"))

    assert (await run(code)).state == "succeeded"


@pytest.mark.parametrize("retry", [None, RetryPolicy.fixed(2, 0.001)])
@pytest.mark.parametrize("how", ["fails", "times out"])
async def test_a_failure_that_an_outer_step_has_caught_stays(world, start, how, retry):
    async def call():
        await asyncio.sleep(2 if how == "times out" and not world.calls else 0)
        await deposit(world)

    async def outer(job):
        is_first = not world.calls
        try:
            await asyncio.wait_for(job.step("deposit", call), 1)
        except OSError:
            await asyncio.wait_for(job.step("refund", world.do, "refund"), 1)
        if is_first:
            raise OSError

    async def handler(job: JobContext):
        await job.step("outer", outer, job, **({"retry": retry} if retry else {}))

    await world.result(await start(handler))
    assert world.calls == (["try", "refund"] if how == "fails" else ["refund"])


@pytest.mark.parametrize("then", ["sleeps", "is slow", "fails", "is killed"])
async def test_a_timeout_beside_a_running_step_comes_again(world, start, then):
    async def act(job, name):
        await world.do(name)
        await asyncio.sleep(1 if then == "is slow" else 0)
        if (then, job.fence) == ("is killed", 1):
            await world.link.kill(FencedId(job.id, 1))

    async def handler(job: JobContext):
        task = asyncio.create_task(job.step("check", asyncio.sleep, 0.3 if job.fence == 1 else 0))
        done, _ = await asyncio.wait([task], timeout=0.1)
        name = "ship" if done else "refund"
        await job.step(name, act, job, name)
        if (then, job.fence) == ("fails", 1):
            raise ConnectionError
        await job.sleep("nap", HOUR)

    await world.result(await start(handler))
    assert set(world.calls) == {"refund"}


async def test_a_call_that_a_deploy_has_removed_holds_up_one_run(world, start, caplog):
    async def handler(job: JobContext):
        task = asyncio.create_task(job.step("slow", asyncio.sleep, 1))
        for name in "ab" if job.fence == 1 else "a":
            await job.step(name, world.do, name)
        await task
        for name in "cd":
            await job.sleep(name, HOUR)

    await world.result(await start(handler))
    assert caplog.text.count("has waited in vain") == 1


async def test_a_wait_to_which_a_loop_comes_back_is_open(world, jobs, start):
    async def handler(job: JobContext):
        for month in range(3):
            cancel = asyncio.create_task(job.wait_for("cancel", None))
            await job.sleep(f"month {month}", HOUR)
            cancel.cancel()
            await job.step(f"charge {month}", world.do, "charge")
        await job.sleep("nap", HOUR)

    handle = await start(handler)
    for hours, names in ((2.5, ["cancel", "month 2"]), (1, ["nap"])):
        await world.advance(hours * HOUR)
        assert [each.name for each in await jobs.read.waits(handle.id)] == names


@pytest.mark.parametrize(("failures", "state"), [(2, "succeeded"), (99, "dead")])
@pytest.mark.parametrize("how", ["late", "finally"])
async def test_a_failure_that_nobody_has_caught_is_retried(world, run, how, failures, state):
    async def late(job):
        task = asyncio.create_task(job.step("deposit", deposit, world, failures))
        await asyncio.sleep(0.2)
        await job.step("mail", world.do, "mail")
        await task

    async def tidy(job):
        try:
            await job.step("deposit", deposit, world, failures)
        finally:
            await job.step("mail", world.do, "mail")

    job = await run(late if how == "late" else tidy)
    assert (job.state, world.calls[:4]) == (state, ["try", "mail", "try", "try"])


@pytest.mark.parametrize("how", ["condition", "except", "late"])
async def test_a_failure_stays_after_a_refund_in_or_after_finally(world, run, how):
    async def code(job):
        task = asyncio.create_task(job.step("deposit", deposit, world))
        await asyncio.sleep(0.2 if how == "late" else 0)
        try:
            try:
                await task
            finally:
                await job.step("mail", world.do, "mail")
                if how == "condition" and task.exception():
                    await job.step("refund", world.do, "refund")
        except ConnectionError:
            if how != "condition":
                await job.step("refund", world.do, "refund")
            raise

    assert ((await run(code)).state, world.calls) == ("dead", ["try", "mail", "refund"])


@pytest.mark.parametrize(
    "wrap", [asyncio.create_task, asyncio.gather, lambda c: asyncio.create_task(asyncio.wait_for(c, 60))]
)
@pytest.mark.parametrize("read_seconds", [0, 2])
@pytest.mark.parametrize("timeouts", [0, 1, 3])
async def test_asyncio_wait_times_out_as_often_in_a_replay(world, start, timeouts, read_seconds, wrap):
    async def steps(job_id):
        await asyncio.sleep(read_seconds)
        return await world.link.store.steps(job_id)

    async def handler(job: JobContext):
        task = wrap(job.step("check", asyncio.sleep, timeouts + 0.5))
        count = 0
        while not (await asyncio.wait([task], timeout=1))[0]:
            count += 1
        world.calls.append(count)
        await job.sleep("nap", HOUR)

    world.link.steps = steps
    await world.result(await start(handler, retry=RetryPolicy.none()))
    assert world.calls == [timeouts] * 2


async def test_a_timeout_that_only_a_replay_meets_is_refused(world, start):
    async def check(job):
        await asyncio.sleep(0 if job.fence == 1 else 20)
        await job.step("check", asyncio.sleep, 0)

    async def handler(job: JobContext):
        done, _ = await asyncio.wait([asyncio.create_task(check(job))], timeout=1)
        await world.do("ship" if done else "refund")
        await job.sleep("nap", HOUR)

    job = await world.run(await start(handler, retry=RetryPolicy.none()))
    assert ("race against job.sleep()" in job.last_error, world.calls) == (True, ["ship"])


@pytest.mark.parametrize("detour", [0, 1.5])
async def test_a_timeout_before_the_first_step_of_its_branch_comes_again(world, start, detour):
    async def check(job):
        await asyncio.sleep(1.5 if job.fence == 1 else detour)
        await job.step("check", asyncio.sleep, 0)

    async def handler(job: JobContext):
        done, _ = await asyncio.wait([task := asyncio.create_task(check(job))], timeout=1)
        await task
        await world.do("ship" if done else "refund")
        await job.sleep("nap", HOUR)

    await world.run(await start(handler))
    assert set(world.calls) == {"refund"}


async def test_a_new_timeout_is_not_refused_for_the_branches_of_an_earlier_saga_step(world, jobs):
    async def first(order):
        await asyncio.gather(*(current_job().step(name, world.do, name) for name in "ab"))

    async def watch(job):
        await asyncio.sleep(20)

    async def second(order):
        await current_job().sleep("nap", HOUR)
        await asyncio.wait([task := asyncio.create_task(watch(current_job()))], timeout=1)
        task.cancel()

    saga = jobs.saga(Saga("s", int).step("first", first).step("second", second), retry=RetryPolicy.none())
    assert (await world.run(await saga.enqueue(1))).state == "succeeded"
