"""`job.results` gives no total of some of the parts."""

from datetime import timedelta

import pytest

from acemq import FatalError
from acemq.jobs import JobContext
from acemq.testing import JobsHarness
from tests.jobs import child_tasks
from tests.jobs.worker.children import HOUR
from tests.jobs.worker.each_store import stored_jobs as stored_jobs
from tests.support.waiting import LIMIT


def revenue(cents: int) -> int:
    if not cents:
        raise FatalError("the report is missing")
    return cents


@pytest.mark.parametrize("process", [False, pytest.param(True, marks=pytest.mark.full)])
async def test_only_a_job_with_after_end_may_add_up_results_with_a_gap(stored_jobs, process):
    jobs = stored_jobs
    kept, unkept = jobs.task("kept", keep_result=HOUR)(revenue), jobs.task("unkept")(revenue)
    total = jobs.task("total", keep_result=HOUR, process=process)(child_tasks.total)
    bystander = jobs.task("pid", process=process)(child_tasks.pid)
    parts = await jobs.enqueue_many([kept.call(100), kept.call(20), unkept.call(3), kept.call(0)])
    async with jobs.work("default", concurrency=1):
        assert await (await total.options(after=parts[:2]).enqueue()).result(LIMIT) == 120
        assert await (await total.options(after=parts, after_end=True).enqueue()).result(LIMIT) == 120
        assert (await (await bystander.options(after=parts[:3]).enqueue()).wait(LIMIT)).state == "succeeded"
        job = await (await total.options(after=parts[:3]).enqueue()).wait(LIMIT)
    assert (job.reason, job.attempt) == ("fatal", 1)
    assert job.last_error.startswith(f"job.results lacks job {parts[2].id}, so a total would be wrong")


async def test_a_part_that_is_requeued_after_the_others_are_deleted_gives_no_total(jobs):
    broken, seen = {20}, []

    @jobs.task("revenue", keep_result=HOUR)
    async def part(cents: int) -> int:
        return revenue(0 if cents in broken else cents)

    @jobs.task("total")
    async def total(job: JobContext) -> None:
        seen.extend((each in job.results, job.results.get(each)) for each in job.after)
        seen.append(sum(job.results.values()))

    async with JobsHarness(jobs) as harness:
        _, late, last = await jobs.enqueue_many([part.call(100), part.call(20), total.options(after=[0, 1]).call()])
        await harness.advance(timedelta(days=40))
        await harness.advance(timedelta(days=1))
        broken.clear()
        await jobs.dead.requeue(late.id, by="amy")
        await harness.advance(0)
        assert ((await last.get()).reason, seen) == ("fatal", [(False, None), (True, 20)])
