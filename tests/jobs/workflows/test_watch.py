"""`handle.watch()` and `jobs.read.waits` tell how far a workflow and its children have come."""

import asyncio
from contextlib import aclosing
from datetime import timedelta

import pytest

from acemq import FatalError
from acemq.jobs import BlockingJobs, JobContext, JobFilter, Jobs, JobUpdate, Place
from acemq.testing import JobsHarness
from tests.jobs.databases import DATABASES, new_database
from tests.jobs.simulation import Link
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

HOUR, DAY = timedelta(hours=1), timedelta(days=1)


def document_task(jobs):
    """Page n ends after n hours, and page 2 is dead."""

    @jobs.task("page", queue="pages")
    async def page(number: int):
        if number == 2:
            raise FatalError("unreadable")

    @jobs.task("document", retry_after_crash=True)
    async def document(job: JobContext):
        calls = [page.options(delay=number * HOUR).call(number) for number in (1, 2, 3, 4)]
        children = await job.step("start", jobs.enqueue_many, calls)
        job.progress(10, "translating")
        await job.wait_for_jobs("pages", children, return_exceptions=True)
        await job.sleep("review", DAY)

    return document


def counts(update):
    return update.done, update.dead, update.total


async def first_of(handle):
    async with aclosing(handle.watch()) as updates:
        return await anext(updates)


@pytest.mark.parametrize("kind", full_after(1, ["memory", *DATABASES, "redis"]))
async def test_each_change_is_an_update_and_the_counts_stay_after_the_wait(request, kind):
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        handle = await document_task(world.jobs).enqueue()
        updates = handle.watch()
        assert await anext(updates) == JobUpdate("pending")
        await world.advance(60)
        assert await anext(updates) == JobUpdate("pending", 10, "translating", 0, 0, 4)
        for expected in [(1, 0, 4), (1, 1, 4), (2, 1, 4), (3, 1, 4)]:
            await world.advance(HOUR)
            assert counts(await anext(updates)) == expected
        await world.run(handle)
        assert [each async for each in updates] == [JobUpdate("succeeded", 100, None, 3, 1, 4)]


@pytest.mark.parametrize("crashes", [False, True])
async def test_a_wait_has_its_counts_also_until_its_workflow_runs_again(crashes):
    jobs = Jobs("memory://")
    document = document_task(jobs)
    async with JobsHarness(jobs, crashes=crashes) as h:
        handle = await document.enqueue()
        await h.advance(2.5 * HOUR)
        assert [(each.done, each.dead, each.jobs) for each in await jobs.read.waits(handle.id)] == [(1, 1, 4)]
        await jobs.queues.pause("default", by="amy")
        await h.advance(2 * HOUR)
        assert [(each.done, each.dead, each.jobs) for each in await jobs.read.waits(handle.id)] == [(3, 1, 4)]
        assert counts(await first_of(handle)) == (3, 1, 4)


async def test_it_outlasts_an_outage_and_reads_the_records_only_after_a_run(world, jobs):
    handle = await document_task(jobs).enqueue()
    await world.advance(60)
    updates = handle.watch()
    await anext(updates)
    world.link.calls.clear()
    world.link.refused.add("count_dependencies")
    update = asyncio.ensure_future(anext(updates))
    await asyncio.sleep(0)
    await world.advance(5)
    assert not update.done()
    world.link.refused.clear()
    await jobs.cancel((await jobs.read.page(Place.ACTIVE, JobFilter(task="page"))).rows[0].id, by="amy")
    assert (counts(await update), world.link.calls["steps"]) == ((0, 1, 4), 0)


async def test_it_reads_once_a_second_however_fast_the_children_end_and_each_child_at_most_once(world, jobs):
    page = jobs.task("page", queue="pages")(world.do)

    @jobs.task("document")
    async def document(job: JobContext):
        calls = [page.options(delay=1 + number / 4).call(str(number)) for number in range(60)]
        await job.wait_for_jobs("pages", await job.step("start", jobs.enqueue_many, calls))

    handle = await document.enqueue()
    link = Link(world.link.store)
    watcher = Jobs(link, clock=world.clock).task("document")(document.function)

    async def follow():
        return [update async for update in watcher.handle(handle.id).watch()]

    following = asyncio.ensure_future(follow())
    await world.advance(5)
    await jobs.queues.pause("default", by="amy")
    link.calls.clear()
    await world.advance(10)
    assert link.calls == {"get": 10, "count_dependencies": 10}
    await world.advance(3)
    await jobs.queues.resume("default", by="amy")
    await world.advance(3)
    assert (counts((await following)[-1]), link.calls["statuses"], link.calls["state_of_job"]) == ((60, 0, 60), 1, 0)


async def test_it_counts_the_children_of_a_cancel_as_dead(world, jobs):
    handle = await document_task(jobs).enqueue()
    await world.advance(1.5 * HOUR)
    updates = handle.watch()
    assert counts(await anext(updates)) == (1, 0, 4)
    await handle.cancel(children=True)
    assert [(each.state, *counts(each)) async for each in updates] == [("dead", 1, 3, 4)]


async def test_it_ends_with_a_dead_job_and_refuses_an_unknown_one(world, jobs):
    document = document_task(jobs)
    await (handle := await document.enqueue()).cancel()
    assert [each.state async for each in handle.watch()] == ["dead"]
    with pytest.raises(LookupError, match="not in the store"):
        await first_of(document.handle("01900000-0000-7000-8000-000000000000"))


async def test_a_job_may_look_at_another_but_not_hold_their_worker(world, jobs, start):
    other, seen = await document_task(jobs).enqueue(), []

    async def handler():
        async for update in other.watch():
            seen.append(update)

    assert "must not wait" in (await world.run(await start(handler), HOUR)).last_error
    assert len(seen) == 1


def test_a_program_without_an_event_loop_gets_each_update():
    jobs = Jobs("memory://")
    with BlockingJobs(jobs) as plain:
        handle = plain.enqueue(document_task(jobs))
        updates = plain.watch(handle)
        assert next(updates).state == "pending"
        plain.cancel(handle.id, by="amy")
        assert [each.state for each in updates] == ["dead"]


async def test_an_update_names_the_signals_for_which_the_job_is_suspended(world, jobs, start):
    async def handler(job: JobContext):
        await job.wait_for_any("decision", {"approved": None, "withdrawn": None})
        await job.sleep("cool-off", DAY)

    handle = await start(handler)
    await world.advance(1)
    async with aclosing(handle.watch()) as updates:
        assert (await anext(updates)).signals == ("approved", "withdrawn")
        await jobs.signal(handle.id, "approved")
        await world.advance(1)
        assert (await anext(updates)).signals == ()
