"""`wait_for_jobs(return_exceptions=True)` gives each run the same results and errors."""

from datetime import timedelta

import pytest

from acemq import FatalError, JobFailedError
from acemq.jobs import BlockingJobs, JobContext, Jobs
from acemq.jobs.tasks.child_counts import CHILD_DEATH
from acemq.testing import JobsHarness
from tests.jobs.workflows.kills import open_world

HOUR, DAY = timedelta(hours=1), timedelta(days=1)


def page_task(jobs):
    @jobs.task("page", keep_result=DAY)
    async def page(job: JobContext, name: str) -> str:
        if name.startswith("bad") and job.fence == 1:
            raise FatalError(f"cannot read {name}")
        return name

    return page


def shown(outcomes):
    return [each.reason if isinstance(each, JobFailedError) else each for each in outcomes]


async def requeue_all(jobs):
    await jobs.dead.requeue_many([job.id for job in (await jobs.dead.page()).rows], by="amy")


@pytest.mark.parametrize("crashes", [False, True])
@pytest.mark.parametrize("kind", ["async", "plain"])
async def test_a_dead_child_is_an_error_in_its_place(kind, crashes):
    jobs, got = Jobs("memory://"), []

    @jobs.task("page", keep_result=DAY)
    async def page(name: str) -> str:
        if name == "bad":
            raise FatalError("cannot read it")
        return name

    calls = [page.call(name) for name in ("a", "bad", "c")]

    async def handler(job: JobContext):
        children = await job.step("start", jobs.enqueue_many, calls)
        got[:] = children[1].id, await job.wait_for_jobs("all", children, return_exceptions=True)

    def plain(job: JobContext):
        children = job.step_sync("start", BlockingJobs(jobs).enqueue_many, calls)
        got[:] = children[1].id, job.wait_for_jobs_sync("all", children, return_exceptions=True)

    async with JobsHarness(jobs, crashes=crashes) as h:
        handle = await jobs.task("t")(handler if kind == "async" else plain).enqueue()
        assert (await h.run(handle)).state == "succeeded"
    dead, outcomes = got
    assert (shown(outcomes), outcomes[1].job_id) == (["a", "fatal", "c"], dead)
    assert "FatalError: cannot read it" in str(outcomes[1])


async def test_an_ended_wait_keeps_its_outcome_and_a_later_one_gets_the_requeued_child(world, jobs, start):
    page, seen = page_task(jobs), []

    async def handler(job: JobContext) -> list[str]:
        children = await job.step("start", jobs.enqueue_many, [page.call("a"), page.call("bad")])
        seen.append(shown(await job.wait_for_jobs("first", children, return_exceptions=True)))
        await job.sleep("nap", DAY)
        later = await job.wait_for_jobs("second", children, return_exceptions=True)
        await job.sleep("another", DAY)
        return shown(later)

    handle = await start(handler)
    await world.advance(HOUR)
    assert [each.state for each in await jobs.read.timeline(handle.id) if each.name == "first"] == ["ended"]
    await requeue_all(jobs)
    assert await world.result(handle) == ["a", "bad"]
    assert len(seen) >= 3
    assert all(each == ["a", "fatal"] for each in seen)


async def test_an_open_wait_waits_for_a_requeued_child(world, jobs, start):
    page = page_task(jobs)

    async def handler(job: JobContext) -> list[str]:
        calls = [page.call("bad"), page.options(delay=DAY).call("late")]
        children = await job.step("start", jobs.enqueue_many, calls)
        return shown(await job.wait_for_jobs("all", children, return_exceptions=True))

    handle = await start(handler)
    await world.advance(HOUR)
    await requeue_all(jobs)
    assert await world.result(handle) == ["bad", "late"]


async def test_a_death_that_was_recorded_before_a_crash_does_not_outlast_a_requeue():
    async with open_world() as world:
        jobs, page = world.jobs, page_task(world.jobs)
        record_step, requeued = world.link.record_step, []

        async def requeue_and_crash(job, name, result):
            is_stored = await record_step(job, name, result)
            if name.startswith(CHILD_DEATH) and not requeued:
                requeued.append(await jobs.dead.requeue(name.split()[-1], by="amy"))
                await world.link.kill(job)
                return False
            return is_stored

        world.link.record_step = requeue_and_crash

        @jobs.task("t", keep_result=DAY)
        async def handler(job: JobContext) -> list[str]:
            children = await job.step("start", jobs.enqueue_many, [page.call("bad 1"), page.call("bad 2")])
            return shown(await job.wait_for_jobs("all", children, return_exceptions=True))

        assert await world.result(await handler.enqueue()) == ["bad 1", "fatal"]


async def test_code_that_no_longer_takes_errors_gets_the_first_one_raised(world, jobs, start):
    page, options = page_task(jobs), {"return_exceptions": True}

    async def handler(job: JobContext):
        await job.wait_for_jobs("all", [await job.step("start", page.enqueue, "bad")], **options)
        await job.sleep("nap", DAY)

    handle = await start(handler)
    await world.advance(HOUR)
    options.clear()
    assert (await world.run(handle)).error_type == "JobFailedError"


async def test_the_option_is_true_or_false(world, start):
    async def handler(job: JobContext):
        await job.wait_for_jobs("all", [], return_exceptions="no")

    assert "must be True or False" in (await world.run(await start(handler))).last_error
