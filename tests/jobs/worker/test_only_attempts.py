"""The stop of a worker repeats only a task that has agreed to be repeated."""

import asyncio
import time

import pytest

from acemq import RetryPolicy, Saga
from acemq.jobs import JobContext, JobIdempotency
from acemq.testing import JobsHarness
from tests.jobs import child_tasks
from tests.jobs.worker.children import ONCE, in_child
from tests.jobs.worker.each_store import stored_jobs as stored_jobs
from tests.support.waiting import LIMIT, until, until_async

AT_ONCE = {"drain": 30.001, "stop_grace": 30}
"""A stop cancels the handlers at once, and waits for them."""


async def stopped(jobs, task, has_begun, *arguments):
    handle = await task.enqueue(*arguments)
    async with jobs.work("default", **AT_ONCE):
        await until(has_begun)
    return await handle.get()


async def hang(calls):
    calls.append("hang")
    await asyncio.Event().wait()


def until_stop(job, calls):
    calls.append("until_stop")
    while not job.cancelled:
        time.sleep(0.005)
    return "done"


def handlers(calls):
    async def awaits() -> None:
        await hang(calls)

    def checks(job: JobContext) -> None:
        until_stop(job, calls)
        job.raise_if_cancelled()

    def fails(job: JobContext) -> None:
        until_stop(job, calls)
        raise TimeoutError("the provider did not answer")

    async def in_step(job: JobContext) -> None:
        await job.step("first", lambda: None)
        await job.step("pay", awaits)

    def in_plain_step(job: JobContext) -> None:
        job.step_sync("pay", fails, job)

    return {each.__name__: each for each in (awaits, checks, fails, in_step, in_plain_step)}


@pytest.mark.parametrize(
    ("name", "error"),
    [
        ("awaits", "CancelledError"),
        ("checks", "JobStoppedError"),
        ("fails", "TimeoutError"),
        ("in_step", "CancelledError"),
        ("in_plain_step", "TimeoutError"),
    ],
)
async def test_a_job_with_one_attempt_is_dead_until_it_is_inspected(stored_jobs, name, error):
    jobs, calls = stored_jobs, []
    job = await stopped(jobs, jobs.task("pay", retry=ONCE)(handlers(calls)[name]), lambda: calls)
    assert (job.state, job.reason, job.error_type) == ("dead", "interrupted", error)
    assert (await jobs.dead.requeue(job.id, by="amy")).skipped == {"needs_inspection": 1}
    assert (await jobs.dead.requeue(job.id, by="amy", inspected=True)).affected == 1


@pytest.mark.full
@pytest.mark.parametrize(("is_safe", "state"), [(False, "dead"), (True, "pending")])
async def test_a_killed_child_runs_again_only_if_its_task_has_agreed(jobs, tmp_path, is_safe, state):
    task = in_child(jobs, child_tasks.spin, retry_after_crash=is_safe)
    job = await stopped(jobs, task, (note := tmp_path / "pids").exists, str(note))
    assert (job.state, job.reason) == (state, None if is_safe else "interrupted")


async def test_the_twin_of_an_interrupted_job_waits_for_its_inspection(jobs):
    calls, key = [], JobIdempotency(key=lambda: "i-9", retention=60)
    pay = jobs.task("pay", retry=ONCE, idempotency=key)(handlers(calls)["awaits"])
    await stopped(jobs, pay, lambda: calls)
    twin = await pay.enqueue()
    async with jobs.work("default", **AT_ONCE):
        await until_async(lambda: jobs.read.attempts(twin.id))
    assert ((await twin.get()).view, calls) == ("busy", ["hang"])


@pytest.mark.parametrize(
    "options", [{}, {"retry": RetryPolicy.fixed(2, 1)}, {"retry": ONCE, "retry_after_crash": True}]
)
async def test_a_task_that_has_agreed_is_given_back(jobs, options):
    calls = []
    job = await stopped(jobs, jobs.task("pay", **options)(handlers(calls)["awaits"]), lambda: calls)
    assert (job.state, job.attempt) == ("pending", 0)


async def test_a_saga_with_one_attempt_is_given_back(jobs):
    calls = []

    async def charge(order: str) -> None:
        await hang(calls)

    job = await stopped(jobs, jobs.saga(Saga("order", str).step("charge", charge), retry=ONCE), lambda: calls, "o-1")
    assert job.state == "pending"


async def test_a_job_whose_function_has_not_begun_is_given_back(jobs):
    calls = []

    async def waits_for_tenant(job, proceed):
        await hang(calls)

    jobs.use(waits_for_tenant)
    assert (await stopped(jobs, jobs.task("pay", retry=ONCE)(lambda: None), lambda: calls)).state == "pending"


async def test_a_workflow_goes_on_after_stops_between_its_steps(stored_jobs):
    jobs, calls = stored_jobs, []

    @jobs.task("pay", retry=ONCE)
    def pay(job: JobContext) -> None:
        if calls == ["until_stop"]:  # The second stop comes before the first step is replayed.
            until_stop(job, calls)
            job.raise_if_cancelled()
        job.step_sync("first", until_stop, job, calls)
        job.step_sync("second", calls.append, "second")

    handle = await pay.enqueue()
    for stops in (1, 2):
        async with jobs.work("default", **AT_ONCE):
            await until(lambda stops=stops: len(calls) == stops)
        assert (await handle.get()).state == "pending"
    async with jobs.work("default"):
        assert ((await handle.wait(LIMIT)).state, calls) == ("succeeded", ["until_stop", "until_stop", "second"])


async def test_the_end_of_a_harness_is_such_a_stop(sim):
    calls = []
    pay = sim.jobs.task("pay", retry=ONCE)(handlers(calls)["awaits"])
    async with JobsHarness(sim.jobs, store=sim.store, clock=sim.clock, patience=0.05) as harness:
        handle = await pay.enqueue()
        await harness.advance(0)
    assert ((await handle.get()).reason, calls) == ("interrupted", ["hang"])


@pytest.mark.parametrize(("goes_on", "state"), [(False, "dead"), (True, "pending")])
async def test_a_failed_step_counts_as_cut_until_its_failure_is_stored(jobs, goes_on, state):
    calls = []

    async def pay():
        raise TimeoutError("the provider did not answer")

    @jobs.task("pay", retry=ONCE)
    async def task(job: JobContext) -> None:
        try:
            await job.step("pay", pay)
        finally:
            if goes_on:
                await job.step("alert", lambda: None)
            await hang(calls)

    assert (await stopped(jobs, task, lambda: calls)).state == state
