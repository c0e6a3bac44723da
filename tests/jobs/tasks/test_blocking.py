"""`BlockingJobs`: batches, results, and calls from a handler that is a plain function."""

from datetime import timedelta

import pytest

from acemq import ConfigurationError, FatalError, JobFailedError, LoopError, MemoryJobStore
from acemq.jobs import BlockingJobs, Jobs, Rate


def test_results_and_failures_reach_a_program_without_an_event_loop():
    jobs = Jobs(MemoryJobStore())

    @jobs.task("half", keep_result=timedelta(hours=1))
    def half(number: int) -> int:
        if number % 2:
            raise FatalError("odd")
        return number // 2

    with BlockingJobs(jobs) as plain:
        even, odd = plain.enqueue_many(map(half.call, (8, 9)))
        with pytest.raises(TimeoutError):
            plain.result(even, timedelta(milliseconds=1))
        plain.run(lambda jobs: jobs.work("default"))
        assert plain.result(half.handle(even.id)) == 4
        with pytest.raises(JobFailedError, match="FatalError: odd"):
            plain.result(odd)


def test_a_program_without_an_event_loop_resets_a_group():
    jobs = Jobs(MemoryJobStore())
    task = jobs.task("report", group_rate=Rate(1, per=3_600))(lambda: None).options(group="acme")

    with BlockingJobs(jobs) as plain:
        first, held = plain.enqueue_many([task.call()] * 2)
        plain.run(lambda jobs: jobs.work("default"))
        plain.wait(first)
        assert plain.run(lambda jobs: jobs.queues.reset_group("default", "acme"))
        assert plain.wait(held).state == "succeeded"


def test_an_id_for_a_handle_and_a_call_for_a_task_are_refused_with_advice():
    jobs = Jobs(MemoryJobStore())
    task = jobs.task("login", redact=["password"])(lambda password: None)

    with BlockingJobs(jobs) as plain:
        with pytest.raises(ConfigurationError, match="use enqueue_many") as refused:
            plain.enqueue(task.call("hunter2"))
        assert "hunter2" not in str(refused.value)
        for call in (plain.wait, plain.result):
            with pytest.raises(ConfigurationError, match=r"use task\.handle"):
                call(plain.enqueue(task, "hunter2").id)


async def test_a_plain_handler_enqueues_through_the_loop_of_its_worker(jobs):
    second = jobs.task("second")(lambda: None)

    @jobs.task("first", keep_result=timedelta(hours=1))
    def first() -> str:
        with BlockingJobs(jobs) as plain:
            return plain.enqueue(second).id

    async with jobs.work("default") as worker:
        handle = second.handle(await (await first.enqueue()).result())
        assert ((await handle.wait()).state, worker.health().status) == ("succeeded", "up")
        with pytest.raises(LoopError, match="would stop that loop"):
            BlockingJobs(jobs).enqueue(second)
