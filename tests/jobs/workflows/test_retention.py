"""The retention deletes nothing that an unfinished job needs, and the harness applies it."""

from datetime import timedelta

import pytest

from acemq import Depends, FatalError, RetryPolicy, Saga
from acemq.jobs import BlockingJobs, JobContext, JobFilter, Place, Retention, current_job
from tests.jobs.databases import DATABASES, new_database
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

HOUR, DAY = timedelta(hours=1), timedelta(days=1)


@pytest.fixture(params=full_after(1, ["memory", *DATABASES, "redis"]))
async def world(request):
    async with open_world(None if request.param == "memory" else new_database(request, request.param)) as world:
        yield world


in_memory = pytest.mark.parametrize("world", ["memory"], indirect=True)


@pytest.mark.parametrize("form", ["async", "plain", "saga"])
async def test_a_wait_gets_the_ends_of_children_that_were_deleted_during_a_sleep(world, jobs, start, form):
    child, plain = jobs.task("child", keep_result=DAY)(world.do), jobs.task("plain")(world.do)
    silent = jobs.task("silent")(lambda: None)
    calls = [child.call("early"), plain.call("plain"), silent.call(), child.options(delay=2 * DAY).call("late")]

    async def trial(job: JobContext) -> list[str | None]:
        children = await job.step("start", jobs.enqueue_many, calls)
        await job.sleep("trial", 14 * DAY)
        return await job.wait_for_jobs("all", children)

    def trial_sync(job: JobContext) -> list[str | None]:
        children = job.step_sync("start", BlockingJobs(jobs).enqueue_many, calls)
        job.sleep_sync("trial", 14 * DAY)
        return job.wait_for_jobs_sync("all", children)

    async def begin(customer: str):
        return await jobs.enqueue_many(calls)

    async def finish(customer: str) -> list[str | None]:
        await (job := current_job()).sleep("trial", 14 * DAY)
        return await job.wait_for_jobs("all", job.step_results["start"])

    saga = jobs.saga(Saga("trial", str).step("start", begin).step("finish", finish), keep_result=DAY)
    handle = await (saga.enqueue("c-1") if form == "saga" else start(trial if form == "async" else trial_sync))
    await world.advance(13 * DAY)
    assert (await jobs.read.count(Place.ARCHIVE)).value == 0
    assert await world.result(handle) == ["early", "plain", None, "late"]


@pytest.mark.parametrize("done", [7 * DAY, HOUR], ids=str)
@pytest.mark.parametrize("sleeps", [True, False])
async def test_a_child_without_a_result_is_collected_behind_an_unfinished_one(done, sleeps):
    async with open_world(retention=Retention(done=done, every=60)) as world:
        child = world.jobs.task("child")(world.do)

        @world.jobs.task("t")
        async def handler(job: JobContext):
            calls = [child.options(delay=3 * done).call("late"), child.call("early")]
            children = await job.step("start", world.jobs.enqueue_many, calls)
            await job.sleep("nap", 2 * done if sleeps else 0)
            await job.wait_for_jobs("all", children)

        assert (await world.run(await handler.enqueue(), 3 * done)).state == "succeeded"


@in_memory
async def test_a_child_wakes_its_sleeping_parent_only_until_it_has_succeeded(world, jobs, start):
    child = jobs.task("child", keep_result=60)(world.do)

    async def handler(job: JobContext):
        runs.append(world.clock.now() - job.created_at)
        handle = await job.step("start", child.options(delay=20 * HOUR).enqueue, "late")
        await job.sleep("nap", 10 * DAY)
        return await job.wait_for_jobs("all", [handle])

    runs = []
    assert await world.result(await start(handler), 11 * DAY) == ["late"]
    assert {round(each / HOUR) for each in runs} == {0, 12, 20, 240}
    assert len(runs) <= 5


@in_memory
async def test_a_dead_child_that_is_requeued_during_the_sleep_is_collected(world, jobs, start):
    errors, children = [FatalError("no account")], []

    @jobs.task("child", keep_result=DAY)
    async def child() -> str:
        if errors:
            raise errors.pop()
        return "opened"

    async def handler(job: JobContext):
        children[:] = [await job.step("start", child.enqueue)]
        await job.sleep("trial", 14 * DAY)
        return await job.wait_for_jobs("all", children)

    handle = await start(handler)
    await world.advance(2 * DAY)
    await jobs.dead.requeue(children[0].id, by="amy")
    assert await world.result(handle, 13 * DAY) == ["opened"]


@in_memory
@pytest.mark.parametrize(("failures", "pause"), [(1, 10 * DAY), (10, HOUR / 4)], ids=["one pause", "many pauses"])
async def test_children_are_collected_while_a_step_is_retried(world, jobs, start, failures, pause):
    child, errors = jobs.task("child", keep_result=HOUR)(world.do), [ConnectionError] * failures

    async def session():
        yield

    async def bill():
        if errors:
            raise errors.pop()

    async def handler(job: JobContext, _: None = Depends(session)) -> list[str]:
        started = await job.step("start", child.enqueue, "a")
        await job.step("bill", bill, retry=RetryPolicy.fixed(failures + 1, pause))
        return await job.wait_for_jobs("all", [started])

    assert await world.result(await start(handler), 20 * DAY) == ["a"]


@in_memory
async def test_signals_do_not_make_a_workflow_read_each_unfinished_child(world, jobs, start):
    child = jobs.task("child")(world.do).options(delay=DAY)

    async def handler(job: JobContext):
        await job.step("start", jobs.enqueue_many, map(child.call, map(str, range(50))))
        for number in range(9):
            await job.wait_for(f"item {number}", int, signal="item")

    handle = await start(handler)
    for number in range(5):
        await world.advance(60)
        await jobs.signal(handle.id, "item", number)
    assert world.link.calls["state_of_job"] + world.link.calls["get"] < 50


async def test_a_total_has_the_result_of_a_part_that_has_ended_long_before_the_last(world, jobs):
    part = jobs.task("part", keep_result=HOUR)(world.do)

    @jobs.task("total", keep_result=HOUR)
    async def total(job: JobContext) -> list[str]:
        return [job.results[job_id] for job_id in job.after]

    await world.run(before := await part.enqueue("before"))
    calls = [part.call("early"), part.options(delay=3 * DAY).call("late"), total.options(after=[before, 0, 1]).call()]
    *_, handle = await jobs.enqueue_many(calls)
    assert await world.result(handle) == ["before", "early", "late"]


async def test_old_jobs_are_deleted_although_their_workflow_sleeps_on(world, jobs, start):
    part = jobs.task("part", keep_result=HOUR)(world.do)

    async def handler(job: JobContext):
        await job.wait_for_jobs("first month", [await job.step("start", part.enqueue, "child")])
        await job.sleep("second month", 30 * DAY)

    await start(handler)
    await jobs.enqueue_many([part.call("a"), part.options(after=[0]).call("b")])
    await world.advance(6 * DAY)
    assert (await jobs.read.count(Place.ARCHIVE, JobFilter(task="part"))).value == 3
    await world.advance(2 * DAY)
    assert (await jobs.read.count(Place.ARCHIVE)).value == 0
