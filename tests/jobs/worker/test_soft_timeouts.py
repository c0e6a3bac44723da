"""`soft_timeout=` and `on_child_start=`, in real child processes."""

from datetime import timedelta
from unittest.mock import Mock

import pytest

from acemq import ConfigurationError, MemoryJobStore, RetryPolicy, SoftTimeoutError, TaskDefinitionError
from acemq.core.clock import MovableClock
from acemq.jobs import Jobs
from acemq.testing import JobsHarness
from tests.jobs import soft_tasks
from tests.jobs.worker.children import MOMENT, all_gone, ended, failures, in_child, own_children, result_of
from tests.support.tiers import full_after
from tests.support.waiting import until

SOON = timedelta(milliseconds=300)


@pytest.mark.parametrize("how", full_after(1, soft_tasks.BUSY))
async def test_a_function_cleans_up_and_returns_and_its_child_gets_no_other_job(jobs, how):
    clean_up, pid = in_child(jobs, soft_tasks.clean_up, soft_timeout=SOON), in_child(jobs, soft_tasks.pid)
    async with jobs.work("default"):
        child = await result_of(clean_up, how)
        assert child
        if how == "sleep":
            assert await result_of(pid) != child
        await all_gone([child])


@pytest.mark.full
async def test_an_exception_that_is_not_caught_fails_the_attempt_as_a_timeout(jobs, told):
    give_up = in_child(jobs, soft_tasks.give_up, soft_timeout=SOON, retry=RetryPolicy.fixed(2, MOMENT))
    async with jobs.work("default"):
        job = await ended(await give_up.enqueue())
    assert (job.reason, job.attempt, job.error_type) == ("timeout", 2, "SoftTimeoutError")
    assert "in give_up" in job.traceback
    assert {type(each) for each in failures(told)} == {SoftTimeoutError}


@pytest.mark.full
async def test_the_timeout_of_a_call_kills_a_function_that_goes_on(jobs, caplog):
    ignore = in_child(jobs, soft_tasks.ignore, soft_timeout=SOON)
    async with jobs.work("default"):
        job = await ended(await ignore.options(timeout=2).enqueue())
    assert (job.reason, job.error_type) == ("timeout", "HandlerTimeoutError")
    assert "I go on" in caplog.messages


async def test_a_job_that_ends_in_time_leaves_no_timer_for_the_next_one():
    async with Jobs(MemoryJobStore(), clock=(clock := MovableClock())) as jobs:
        pid = in_child(jobs, soft_tasks.pid, soft_timeout=5)
        async with jobs.work("default"):
            child = await result_of(pid)
            await clock.advance(timedelta(seconds=6))
            assert await result_of(pid) == child


@pytest.mark.parametrize(
    ("function", "outcome"),
    full_after(
        1,
        [
            (soft_tasks.in_a_log_line, "interrupted"),
            (soft_tasks.before_the_function, "SoftTimeoutError"),
            (soft_tasks.after_the_function, "returned"),
        ],
    ),
)
async def test_the_exception_waits_for_the_code_of_the_function(function, outcome, tmp_path, caplog):
    async with Jobs(MemoryJobStore(), clock=(clock := MovableClock())) as jobs:
        task = in_child(jobs, function, soft_timeout=20)
        async with jobs.work("default"):
            handle = await task.enqueue(str(tmp_path / "go"))
            await until((tmp_path / "go.began").exists)
            await clock.advance(timedelta(seconds=20))
            (tmp_path / "go").touch()
            assert ((await ended(handle)).error_type or await handle.result()) == outcome
    assert "the line is whole" in caplog.messages


def test_a_soft_timeout_that_could_not_act_is_refused():
    jobs = Jobs(MemoryJobStore(), timeout=60)
    with pytest.raises(TaskDefinitionError, match=r"needs process=True.*raise_if_cancelled"):
        jobs.task("in-thread", soft_timeout=1)(soft_tasks.pid)
    with pytest.raises(TaskDefinitionError, match="killed after 60 s, and never reach its soft_timeout of 60 s"):
        in_child(jobs, soft_tasks.pid, soft_timeout=60)
    with pytest.raises(ConfigurationError, match="killed after 5 s, and never reach its soft_timeout of 10 s"):
        in_child(jobs, soft_tasks.pid, soft_timeout=10).options(timeout=5)


async def test_a_harness_runs_the_task_and_a_mock_can_raise_the_exception(monkeypatch):
    jobs = Jobs(MemoryJobStore(), on_child_start=soft_tasks.fail_at_start)
    pid, give_up = (in_child(jobs, each, soft_timeout=1) for each in (soft_tasks.pid, soft_tasks.give_up))
    monkeypatch.setattr(soft_tasks, "time", Mock(sleep=Mock(side_effect=SoftTimeoutError)))
    async with JobsHarness(jobs) as harness:
        assert (await harness.run(await pid.enqueue())).state == "succeeded"
        assert (await harness.run(await give_up.enqueue())).reason == "timeout"


async def test_the_hook_runs_once_in_a_child_and_cannot_hide_its_log(caplog):
    async with Jobs(MemoryJobStore(), on_child_start=soft_tasks.on_start) as jobs:
        read, pid = in_child(jobs, soft_tasks.read_starts), in_child(jobs, soft_tasks.pid)
        async with jobs.work("default"):
            first = await result_of(read)
            assert first == [await result_of(pid)] == await result_of(read)
    assert (soft_tasks.starts, caplog.messages.count("after the hook")) == ([], 2)


@pytest.mark.parametrize(
    ("hook", "reason", "text"),
    [
        (soft_tasks.fail_at_start, "transient", "cannot run on_child_start: ConnectionError: no licence server"),
        (lambda: None, "fatal", "on_child_start cannot be sent to a child process"),
    ],
)
async def test_a_hook_that_fails_is_the_cause_of_its_job_and_leaves_no_child(hook, reason, text):
    before = own_children()
    async with Jobs(MemoryJobStore(), on_child_start=hook) as jobs:
        pid = in_child(jobs, soft_tasks.pid)
        async with jobs.work("default"):
            job = await ended(await pid.enqueue())
            await until(lambda: own_children() <= before)
    assert job.reason == reason
    assert text in job.last_error
