"""A failure counts only if the code has acted on it, and a replay keeps calls and outcomes in their order."""

import asyncio
from contextlib import suppress
from datetime import timedelta

import pytest

from acemq import RetryPolicy, Saga
from acemq.jobs import Failure, JobContext, current_job
from acemq.jobs.values import FencedId

pytestmark = pytest.mark.virtual_time

HOUR = timedelta(hours=1)
TRIES = ["try"] * 3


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


@pytest.mark.parametrize("how", ["except", "gather", "late gather", "race"])
async def test_a_failure_that_is_raised_again_after_a_refund_stays(world, run, how):
    async def code(job):
        task = asyncio.create_task(job.step("deposit", deposit, world, 3))
        slow = asyncio.sleep(0.05) if how == "race" else job.step("slow", asyncio.sleep, 0.05)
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
    assert (job.state, world.calls) == ("dead", [*TRIES, "refund"])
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

    def classify(error):
        return Failure.FATAL if isinstance(error, ConnectionError | TimeoutError) else None

    await world.result(await start(handler, classify=classify))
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
    assert caplog.text.count("goes on before it has come") == 1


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


async def test_a_refund_in_a_helper_of_finally_makes_the_failure_final(world, run):
    async def settle(job, is_paid):
        if not is_paid:
            await job.step("refund", world.do, "refund")

    async def code(job):
        is_paid = False
        try:
            await job.step("deposit", deposit, world, 3)
            is_paid = True
        finally:
            await settle(job, is_paid)

    assert ((await run(code)).state, world.calls) == ("dead", [*TRIES, "refund"])


@pytest.mark.parametrize(("failures", "state"), [(2, "succeeded"), (99, "dead")])
async def test_failures_that_only_other_branches_have_outlived_are_retried(world, start, failures, state):
    async def handler(job: JobContext):
        async def visit(name):
            async with room:
                await job.step(name, deposit, world, failures)

        room = asyncio.Semaphore()
        if any(await asyncio.gather(*map(visit, "abc"), return_exceptions=True)):
            raise ConnectionError

    job = await world.run(await start(handler, retry=RetryPolicy.fixed(2, 1)))
    assert (job.state, len(world.calls)) == (state, 5 if state == "succeeded" else 6)


@pytest.mark.parametrize("how", ["condition", "except", "late"])
async def test_a_failure_stays_after_a_refund_in_or_after_finally(world, run, how):
    async def code(job):
        task = asyncio.create_task(job.step("deposit", deposit, world, 3))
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

    assert ((await run(code)).state, world.calls) == ("dead", [*TRIES, "mail", "refund"])


async def test_as_completed_gives_the_same_results_before_its_timeout(world, start):
    async def handler(job: JobContext):
        quotes = []
        steps = [job.step(f"quote {each}", asyncio.sleep, each, each) for each in (2, 30, 1)]
        with suppress(TimeoutError):
            for quote in asyncio.as_completed(steps, timeout=20):
                quotes += [await quote]
        world.calls.append(quotes)
        await job.sleep("nap", HOUR)

    await world.result(await start(handler))
    assert world.calls == [[1, 2]] * 2


@pytest.mark.parametrize(("failures", "state"), [(2, "succeeded"), (99, "dead")])
@pytest.mark.parametrize("how", ["late", "finally", "gather in finally"])
async def test_a_failure_that_is_still_under_way_gets_its_retries_first(world, run, how, failures, state):
    async def late(job):
        task = asyncio.create_task(job.step("deposit", deposit, world, failures))
        await asyncio.sleep(0.2)
        await job.step("mail", world.do, "mail")
        await task

    async def tidy(job):
        try:
            await job.step("deposit", deposit, world, failures)
        finally:
            mail = job.step("mail", world.do, "mail")
            await (mail if how == "finally" else asyncio.gather(mail))

    job = await run(late if how == "late" else tidy)
    assert (job.state, world.calls) == (state, [*TRIES, "mail"])


async def test_a_refund_has_attempts_of_its_own_and_is_never_followed_by_the_deposit(world, run):
    async def refund():
        if world.calls.count(await world.do("refund")) < 3:
            raise OSError

    async def code(job):
        try:
            await job.step("deposit", deposit, world, 3)
        except ConnectionError:
            await job.step("refund", refund)

    assert ((await run(code)).state, world.calls) == ("succeeded", TRIES + ["refund"] * 3)


async def test_a_failure_that_the_code_has_put_behind_it_is_not_retried(world, run):
    async def code(job):
        with suppress(ConnectionError):
            await job.step("deposit", deposit, world)
        await job.step("mail", world.do, "mail")

    assert ((await run(code)).state, world.calls) == ("succeeded", ["try", "mail"])


async def test_a_replay_that_decides_a_race_differently_begins_nothing(world, start):
    async def rival(job):
        await job.step("rival", asyncio.sleep, 0)
        response = asyncio.Event()
        asyncio.get_running_loop().call_later(1, lambda _: response.set(), "from a server")
        await response.wait()

    async def handler(job: JobContext):
        check = asyncio.create_task(job.step("check", asyncio.sleep, 2))
        done, _ = await asyncio.wait([check, asyncio.create_task(rival(job))], return_when=asyncio.FIRST_COMPLETED)
        await check
        name = "ship" if check in done else "refund"
        await job.step(name, world.do, name)
        await job.sleep("nap", 60)

    handle = await start(handler)
    await world.advance(61)
    assert world.calls == ["refund"]
    assert "race" in (await world.link.attempts(handle.id))[-1].text


@pytest.mark.parametrize("at_once", [1, 9])
@pytest.mark.parametrize("failing", "abc")
async def test_a_retry_may_leave_out_the_branches_of_rows_that_are_done(world, start, at_once, failing):
    async def handler(job: JobContext):
        async def send(row):
            if (row, job.fence) == (failing, 1):
                raise ConnectionError
            await world.do(row)

        async def visit(row):
            async with room:
                await job.step(row, send, row)

        room = asyncio.Semaphore(at_once)
        await asyncio.gather(*(visit(row) for row in "abc" if row not in world.calls))

    await world.result(await start(handler))
    assert sorted(world.calls) == list("abc")


async def test_a_swallowed_error_behind_a_time_limit_leads_to_the_refund(world, run):
    async def code(job):
        is_paid = False
        with suppress(ConnectionError):
            await asyncio.wait_for(job.step("deposit", deposit, world), 9)
            is_paid = True
        if not is_paid:
            await job.step("refund", world.do, "refund")

    assert (await run(code)).state == "succeeded"
    assert world.calls == ["try", "refund"]


async def test_a_death_names_the_failures_that_a_requeue_does_not_repeat(world, start):
    async def handler(job: JobContext):
        errors = []
        for name in "ab":
            try:
                await job.step(name, deposit, world, 99)
            except ConnectionError as error:
                errors.append(error)
        raise ExceptionGroup("some rows have failed", errors)

    job = await world.run(await start(handler))
    assert "a requeue does not repeat the failed step 'a', as" in job.last_error


async def test_an_error_that_is_retried_before_its_refund_keeps_its_context(world, start):
    async def look_up():
        try:
            return {}["account"]
        except KeyError:
            return int("wrong")

    async def handler(job: JobContext):
        try:
            await job.step("deposit", look_up)
        except ValueError as error:
            world.calls.append(error)
            await job.step("refund", world.do, "refund")

    await world.result(await start(handler))
    assert type(world.calls[0].__context__) is KeyError
