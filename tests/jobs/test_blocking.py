"""`BlockingJobs`: batches, results, and calls from a handler that is a plain function."""

from datetime import timedelta

import pytest

from acemq import BlockingJobs, FatalError, JobFailedError, Jobs, LoopError, MemoryJobStore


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
        with pytest.raises(JobFailedError, match="odd"):
            plain.result(odd)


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
