"""A step runs as often as its policy says, and another attempt repeats nothing that has ended."""

import asyncio
from concurrent import futures
from contextlib import suppress

import pytest

from acemq import RetryPolicy, Saga
from acemq.jobs import JobContext, current_job
from tests.jobs.workflows.races import by_wait, slow_step

TWICE = RetryPolicy.fixed(2, 1)


async def deposit(world, failures=99, name="deposit"):
    if world.calls.count(await world.do(name)) <= failures:
        raise ConnectionError


@pytest.mark.parametrize(
    ("retry", "tries"),
    [
        (RetryPolicy.fixed(25, 0), 25),
        (RetryPolicy.fixed(9, 1).give_up_after(3), 4),
        (TWICE.except_for(ConnectionError), 1),
    ],
    ids=["attempts", "age", "error"],
)
async def test_a_step_gives_up_at_each_limit_of_its_policy_also_after_a_requeue(world, jobs, start, retry, tries):
    async def handler(job: JobContext):
        await job.step("deposit", deposit, world, retry=retry)

    handle = await start(handler)
    for total in (tries, 2 * tries):
        assert ((await world.run(handle, 9)).state, len(world.calls)) == ("dead", total)
        await jobs.dead.requeue(handle.id, by="amy")


async def test_each_call_of_one_name_has_all_its_retries(world, start):
    async def handler(job: JobContext):
        for _ in range(2):
            with suppress(ConnectionError):
                await job.step("deposit", deposit, world, retry=TWICE)

    await world.result(await start(handler), 9)
    assert world.calls == ["deposit"] * 4


async def test_a_late_timeout_among_endless_retries_leaves_its_saga_unresolved(world, jobs):
    async def call():
        await deposit(world, 23)
        raise TimeoutError if len(world.calls) == 24 else KeyError

    async def pay(order):
        await current_job().step("call", call, retry=RetryPolicy.fixed(None, 0).except_for(KeyError))

    assert (await world.run(await jobs.saga(Saga("s", int).step("pay", pay)).enqueue(1), 9)).reason == "unresolved"


async def test_an_error_among_endless_retries_gets_the_pause_that_it_asks_for(world, start):
    class BusyError(Exception):
        retry_after = 5

    async def call():
        await deposit(world, 23)
        if len(world.calls) == 24:
            raise BusyError

    async def handler(job: JobContext):
        await job.step("call", call, retry=RetryPolicy.fixed(None, 0))

    await world.result(await start(handler), 9)
    assert world.clock.monotonic() >= 5


async def test_a_refund_has_its_attempts_after_a_single_retry_of_the_deposit(world, start):
    async def handler(job: JobContext):
        try:
            await job.step("deposit", deposit, world, 2)
        except ConnectionError:
            await job.step("refund", deposit, world, 1, "refund")

    await world.result(await start(handler, retry=TWICE), 9)
    assert world.calls == ["deposit", "deposit", "refund", "refund"]


async def test_another_error_brings_no_swallowed_failure_back(world, start):
    async def handler(job: JobContext):
        with suppress(ConnectionError):
            await job.step("deposit", deposit, world)
        try:
            int("wrong")
        except ValueError:
            await job.step("mail", world.do, "mail")

    await world.result(await start(handler, retry=TWICE), 9)
    assert world.calls == ["deposit", "mail"]


async def test_a_replay_that_fails_before_it_comes_to_the_refund_does_not_repeat_the_deposit(world, start):
    async def handler(job: JobContext):
        try:
            await job.step("deposit", deposit, world, 2)
        except ConnectionError as error:
            if job.fence == 3:
                raise OSError from error
            await job.step("refund", world.do, "refund")
        await job.sleep("nap", 1)

    await world.result(await start(handler, retry=TWICE), 9)
    assert world.calls == ["deposit", "deposit", "refund"]


async def test_an_undo_that_raises_an_error_of_its_own_repeats_its_failed_step(world, jobs):
    async def undo(order, result):
        with suppress(ConnectionError):
            return await current_job().step("refund", deposit, world, 1, "refund")
        raise OSError

    async def fail(order):
        raise ConnectionError

    saga = Saga("s", str).step("charge", world.do).undo(undo, attempts=2, delay=0).step("ship", fail)
    job = await world.run(await jobs.saga(saga, retry=RetryPolicy.none()).enqueue("charge"), 9)
    assert (job.reason, world.calls) == ("compensated", ["charge", "refund", "refund"])


# Beside other branches


async def test_the_retry_of_another_branch_brings_no_deposit_back_whose_refund_has_begun(world, start):
    async def transfer(job):
        try:
            await job.step("deposit", deposit, world, 3)
        except ConnectionError:
            await job.step("refund", deposit, world, 1, "refund")

    async def handler(job: JobContext):
        mail = job.step("mail", deposit, world, 3, "mail")
        if any(await asyncio.gather(mail, transfer(job), return_exceptions=True)):
            raise ConnectionError

    await world.result(await start(handler, retry=RetryPolicy.fixed(3, 1)), 9)
    assert [each for each in world.calls if each != "mail"] == ["deposit"] * 3 + ["refund"] * 2


@pytest.mark.virtual_time
@pytest.mark.parametrize("how", ["fails", "times out"])
async def test_a_failure_is_retried_after_the_wait_of_another_branch_and_an_earlier_race_stays(world, start, how):
    in_time = []

    async def call(job):
        await asyncio.sleep(9 if (how, job.fence) == ("times out", 1) else 0)
        await deposit(world, 1 if how == "fails" else 0)

    async def handler(job: JobContext):
        in_time.append(await by_wait(check := slow_step(job, 0.2), 0.1))
        await check
        paying = asyncio.wait_for(job.step("deposit", call, job), 0.1)
        error, _ = await asyncio.gather(paying, job.sleep("nap", 1), return_exceptions=True)
        if error:
            raise error

    await world.result(await start(handler, retry=TWICE), 9)
    assert in_time == [False] * 3


@pytest.mark.parametrize("where", ["task", "undo"])
@pytest.mark.parametrize("cleanup_seconds", [0, 1])
async def test_a_branch_that_goes_on_during_a_cleanup_takes_no_retry_away(world, jobs, start, where, cleanup_seconds):
    async def other(job):
        await asyncio.sleep(0.1)
        await job.step("mail", asyncio.sleep, 0)

    async def code(order: int = 1, result: None = None):
        task = asyncio.create_task(other(current_job()))
        try:
            await current_job().step("deposit", deposit, world, 1)
        finally:
            await asyncio.sleep(cleanup_seconds)
            task.cancel()
            await current_job().step("tidy", asyncio.sleep, 0)

    async def fail(order):
        raise ConnectionError

    saga = Saga("s", int).step("first", asyncio.sleep).undo(code, attempts=2, delay=0).step("second", fail)
    task = jobs.saga(saga, retry=RetryPolicy.none())
    await world.run(await (task.enqueue(0) if where == "undo" else start(code, retry=TWICE)), 9)
    assert world.calls == ["deposit"] * 2


async def test_a_step_that_has_outlasted_a_failed_run_does_not_win_the_race_in_the_next(world, start):
    async def handler(job: JobContext):
        slow = slow_step(job, 2, "slow")
        done, _ = await asyncio.wait([slow, slow_step(job, 1, "quick")], return_when=asyncio.FIRST_COMPLETED)
        name = "ship" if slow in done else "refund"
        await job.step(name, deposit, world, 1, name)

    await world.result(await start(handler, retry=TWICE), 9)
    assert world.calls == ["refund"] * 2


async def test_a_refund_follows_the_last_attempt_of_steps_that_have_failed_in_line(world, start, caplog):
    async def handler(job: JobContext):
        async def visit(name):
            async with room:
                await job.step(name, deposit, world, 99, name)

        room = asyncio.Semaphore()
        await asyncio.gather(*map(visit, "ab"), return_exceptions=True)
        await job.step("refund", world.do, "refund")

    await world.result(await start(handler, retry=TWICE), 9)
    assert world.calls == [*"abab", "refund"]
    assert "goes on" not in caplog.text


async def test_a_job_ends_with_the_refund_of_a_step_that_has_used_up_its_attempts(world, start):
    async def handler(job: JobContext):
        try:
            await job.step("deposit", deposit, world)
        finally:
            await job.step("refund", world.do, "refund")

    job = await world.run(await start(handler, retry=TWICE), 9)
    assert (job.state, job.fence) == ("dead", 2)


# Inside another step


@pytest.mark.parametrize("pause", [0, 1])
async def test_the_retry_of_an_outer_step_repeats_only_the_inner_step_that_has_ended_it(world, start, pause, caplog):
    async def outer(job):
        with suppress(ConnectionError):
            await job.step("deposit", deposit, world)
        await job.step("refund", world.do, "refund")
        await job.step("mail", deposit, world, 2, "mail")

    async def handler(job: JobContext):
        await job.step("outer", outer, job, retry=RetryPolicy.fixed(3, pause))
        await job.sleep("nap", 1)

    await world.result(await start(handler, retry=RetryPolicy.none()), 9)
    assert world.calls == ["deposit", "refund", "mail", "mail", "mail"]
    assert "goes on" not in caplog.text


async def test_the_next_in_line_waits_for_the_retry_of_its_outer_step(world, start):
    async def outer(job):
        async def visit(name, failures):
            async with room:
                await job.step(name, deposit, world, failures, name)

        room = asyncio.Semaphore()
        await asyncio.gather(visit("a", 1), visit("b", 0))

    async def handler(job: JobContext):
        await asyncio.gather(job.step("outer", outer, job, retry=TWICE), slow_step(job, 1))

    await world.result(await start(handler), 9)
    assert world.calls == ["a", "a", "b"]


async def test_an_inner_step_with_retries_is_refused_and_no_except_can_begin_another(world, start):
    async def outer(job):
        with suppress(BaseException):
            await job.step("deposit", deposit, world, retry=TWICE)
        await job.step("refund", world.do, "refund")

    async def handler(job: JobContext):
        await job.step("outer", outer, job)

    job = await world.run(await start(handler), 9)
    assert (job.reason, world.calls) == ("fatal", [])
    assert "give retry= to that one" in job.last_error


# In threads


def decline(world):
    world.calls.append("deposit")
    raise ConnectionError


@pytest.mark.parametrize("is_async", [True, False])
async def test_a_failure_in_a_thread_stays_after_its_refund(world, start, is_async):
    def try_deposit(job):
        with suppress(ConnectionError):
            job.step_sync("deposit", decline, world)

    async def awaiting(job: JobContext):
        await asyncio.to_thread(try_deposit, job)
        await job.step("refund", world.do, "refund")
        raise OSError

    def plain(job: JobContext):
        try_deposit(job)
        job.step_sync("refund", world.calls.append, "refund")
        raise OSError

    await world.run(await start(awaiting if is_async else plain, retry=TWICE), 9)
    assert world.calls == ["deposit", "refund"]


async def test_a_failure_in_a_thread_pool_gets_its_retries_before_its_refund(world, start):
    def handler(job: JobContext):
        with futures.ThreadPoolExecutor(1) as pool:
            paying = pool.submit(job.step_sync, "deposit", decline, world)
        if paying.exception():
            job.step_sync("refund", world.calls.append, "refund")

    await world.result(await start(handler, retry=TWICE), 9)
    assert world.calls == ["deposit", "deposit", "refund"]
