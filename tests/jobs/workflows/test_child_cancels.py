"""A cancel with `children=True` reaches the jobs that the steps of a workflow have enqueued."""

import asyncio
from datetime import timedelta

import pytest

from acemq import (
    ConfigurationError,
    EncryptedCodec,
    FatalError,
    JsonCodec,
    Keyring,
    RetryPolicy,
    Saga,
    StoreUnavailableError,
)
from acemq.jobs import BlockingJobs, CancelResult, Dedupe, JobContext, JobFilter, Jobs, Place, Until, current_job
from acemq.jobs.stores.signals import CANCEL_TASK
from acemq.testing import JobsHarness
from tests.jobs.databases import DATABASES, new_database
from tests.jobs.workflows.families import family
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)


@pytest.mark.parametrize("kind", full_after(1, ["memory", *DATABASES, "redis"]))
async def test_all_depths_are_cancelled_and_other_workflows_go_on(request, kind):
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        jobs, parent = world.jobs, family(world.jobs, world.do)
        withdrawn, kept = await parent.enqueue("a", 2), await parent.enqueue("b", 1)
        await world.advance(HOUR)
        assert await withdrawn.cancel(by="amy", note="mistake", children=True) is CancelResult.DONE
        await world.run(kept)
        dead = [(job.reason, job.cancel_requested_by, job.cancel_note[-7:]) for job in (await jobs.dead.page()).rows]
        assert (sorted(world.calls), dead) == (["b1", "b2"], [("cancelled", "amy", "mistake")] * 7)
        assert not (await jobs.read.page(Place.ACTIVE)).rows


@pytest.mark.parametrize("kind", full_after(1, ["memory", *DATABASES, "redis"]))
@pytest.mark.parametrize("returns_exceptions", [True, False])
async def test_a_requeued_workflow_does_not_go_on_without_the_children_of_its_cancel(request, kind, returns_exceptions):
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        jobs = world.jobs

        @jobs.task("page", keep_result=DAY)
        async def page(number: int) -> int:
            if number == 1:
                raise FatalError("unreadable")
            return number

        @jobs.task("document", keep_result=DAY)
        async def document(job: JobContext) -> list[int]:
            calls = [page.options(delay=DAY * (each > 1)).call(each) for each in range(5)]
            children = await job.step("start", jobs.enqueue_many, calls)
            try:
                outcomes = await job.wait_for_jobs("pages", children, return_exceptions=returns_exceptions)
            except Exception:
                return []
            return [each for each in outcomes if isinstance(each, int)]

        handle = await document.enqueue()
        await world.advance(MINUTE)
        *_, withdrawn, first, second = (each.job_id for each in await jobs.read.timeline(handle.id) if each.job_id)
        await jobs.cancel(withdrawn, by="ben")  # A child's own cancel stays an outcome.
        await handle.cancel(by="amy", note="x" * 255, children=True)
        await world.advance(MINUTE)
        for left in ([first, second], [second]):
            await jobs.dead.requeue(handle.id, by="amy")
            await world.advance(MINUTE)
            job = await handle.get()
            assert (job.state, job.reason) == ("dead", "fatal")
            assert f"cancelled {len(left)} of its children; requeue it with its children (--children" in job.last_error
            await jobs.dead.requeue(left[0], by="amy", delay=MINUTE / 2)
        await jobs.dead.requeue(handle.id, by="amy")
        await world.advance(MINUTE)
        assert (await handle.get()).state == "succeeded"
        assert await world.result(handle) == ([0, 3, 4] if returns_exceptions else [])


async def test_without_the_option_the_children_go_on(world, jobs):
    handle = await family(jobs, world.do).enqueue("a", 1)
    await world.advance(HOUR)
    await handle.cancel()
    await world.advance(2 * DAY)
    assert sorted(world.calls) == ["a1", "a2"]


@pytest.mark.parametrize("crashes", [False, True])
async def test_the_children_of_jobs_that_have_ended_are_cancelled(crashes):
    jobs, calls = Jobs("memory://"), []

    async def do(what: str):
        calls.append(what)

    parent = family(jobs, do)
    async with JobsHarness(jobs, crashes=crashes) as h:
        handle = await parent.enqueue("a", 3, False)
        await h.advance(HOUR)
        result = await asyncio.to_thread(BlockingJobs(jobs).cancel, handle.id, by="amy", children=True)
        await h.advance(2 * DAY)
        assert (result, calls, len(await h.dead())) == (CancelResult.TOO_LATE, [], 8)


async def test_children_without_their_own_cost_no_further_job(world, jobs, start):
    child = jobs.task("child")(world.do)

    async def handler(job: JobContext):
        await job.step("start", jobs.enqueue_many, [child.call("done"), child.options(delay=DAY).call("late")])

    await world.result(handle := await start(handler))
    await world.advance(HOUR)
    await handle.cancel(children=True)
    await world.advance(2 * DAY)
    assert (world.calls, (await jobs.read.count(Place.ARCHIVE, JobFilter(task=CANCEL_TASK))).value) == (["done"], 1)


async def test_shared_children_and_jobs_that_it_only_waits_for_are_left(world, jobs, start):
    child = jobs.task("child")(world.do).options(delay=DAY)
    stranger = await child.enqueue("stranger")

    async def find():
        return child.handle(stranger.id)

    async def handler(job: JobContext):
        calls = [child.options(dedupe=Dedupe("k", Until.DONE)).call("shared"), child.call("own")]
        children = await job.step("start", jobs.enqueue_many, calls)
        await job.wait_for_jobs("all", [*children, await job.step("find", find)])

    handle = await start(handler)
    await world.advance(HOUR)
    await handle.cancel(children=True)
    await world.advance(2 * DAY)
    assert sorted(world.calls) == ["shared", "stranger"]


async def test_the_cancel_of_one_child_does_not_let_a_later_one_start(world, jobs, start, monkeypatch):
    monkeypatch.setattr("acemq.jobs.tasks.children.MAX_JOBS_PER_BATCH", 5)
    child = jobs.task("child", queue="children")(world.do)

    async def handler(job: JobContext):
        later = (child.options(after=[0], after_end=True).call("later") for _ in range(12))
        await job.step("start", jobs.enqueue_many, [child.options(delay=DAY).call("first"), *later])

    async def slow_cancel(*arguments):
        cancelled = await world.link.store.cancel_pending(*arguments)
        await world.advance(1)
        return cancelled

    await world.result(handle := await start(handler))
    world.link.cancel_pending = slow_cancel
    await jobs.queues.pause("default", by="amy")
    await handle.cancel(children=True)
    await world.advance(2 * DAY)
    assert world.calls == []


async def test_a_child_that_a_running_step_adds_after_the_cancel_is_cancelled(world, jobs, start):
    child = jobs.task("child")(world.do).options(delay=DAY)

    async def fan_out():
        await child.enqueue("before")
        assert await jobs.cancel(current_job().id, by="amy", children=True) is CancelResult.REQUESTED
        await child.enqueue("after")
        raise ConnectionError

    async def handler(job: JobContext):
        await job.step("start", fan_out)

    await start(handler)
    await world.advance(2 * DAY)
    assert (world.calls, [job.reason for job in (await jobs.dead.page()).rows]) == ([], ["cancelled"] * 3)


async def test_a_worker_goes_on_where_the_caller_has_failed(world, jobs):
    handle = await family(jobs, world.do).enqueue("a", 2)
    await world.advance(HOUR)
    world.link.lost_once.add("insert")
    world.link.refused.add("cancel_pending")
    with pytest.raises(StoreUnavailableError):
        await asyncio.gather(handle.cancel(children=True), world.clock.advance(timedelta(seconds=1)))
    await world.advance(HOUR)
    assert len((await jobs.dead.page()).rows) == 1
    world.link.refused.clear()
    await world.advance(2 * DAY)
    assert (world.calls, {job.reason for job in (await jobs.dead.page()).rows}) == ([], {"cancelled"})


@pytest.mark.parametrize("kind", full_after(1, ["memory", *DATABASES, "redis"]))
async def test_a_caller_that_is_killed_right_after_the_cancel_of_the_parent_leaves_no_child(request, kind):
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        handle = await family(world.jobs, world.do).enqueue("a", 2)
        await world.advance(HOUR)

        async def cancel_and_die(*arguments):
            del world.link.cancel
            await world.link.store.cancel(*arguments)
            raise asyncio.CancelledError

        world.link.cancel = cancel_and_die
        with pytest.raises(asyncio.CancelledError):
            await handle.cancel(children=True)
        await world.advance(2 * DAY)
        assert (world.calls, [job.reason for job in (await world.jobs.dead.page()).rows]) == ([], ["cancelled"] * 7)


@pytest.mark.parametrize("kind", full_after(1, ["memory", *DATABASES, "redis"]))
async def test_waiting_children_end_with_the_call_although_the_queue_of_their_parent_is_paused(request, kind):
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        jobs = world.jobs
        page = jobs.task("page", queue="model")(world.do).options(delay=DAY)

        @jobs.task("refused", queue="model", retry=RetryPolicy.fixed(2, delay=DAY))
        async def refused():
            raise ConnectionError

        @jobs.task("chapter")
        async def chapter(job: JobContext):
            await job.wait_for_jobs("pages", await job.step("start", jobs.enqueue_many, [page.call("inner")]))

        @jobs.task("book")
        async def book(job: JobContext):
            calls = [chapter.call(), refused.call(), *(page.call(str(number)) for number in range(20))]
            await job.wait_for_jobs("parts", await job.step("start", jobs.enqueue_many, calls))

        handle = await book.enqueue()
        await world.advance(MINUTE)
        await jobs.queues.pause("default", by="amy")
        world.link.calls.clear()
        await handle.cancel(by="amy", children=True)
        assert [world.link.calls[name] for name in ("cancel", "cancel_pending", "get")] == [1, 2, 3]
        assert [job.reason for job in (await jobs.dead.page()).rows] == ["cancelled"] * 24


async def test_a_batch_that_a_worker_has_just_cancelled_is_not_repeated_job_by_job(world, jobs, start):
    child = jobs.task("child")(world.do).options(delay=DAY)

    async def handler(job: JobContext):
        await job.step("start", jobs.enqueue_many, [child.call(str(number)) for number in range(20)])

    async def overtaken(*arguments):
        await world.link.store.cancel_pending(*arguments)
        return []

    await world.result(handle := await start(handler))
    world.link.cancel_pending = overtaken
    await handle.cancel(children=True)
    assert (world.link.calls["cancel"], len((await jobs.dead.page()).rows)) == (2, 20)


async def test_a_requeue_of_the_workflow_takes_back_a_cancel_that_still_waits_for_a_worker(world, jobs):
    handle = await family(jobs, world.do).enqueue("a", 2)
    await world.advance(HOUR)
    await jobs.queues.pause("default", by="amy")
    await handle.cancel(children=True)
    assert (await jobs.dead.requeue_matching(JobFilter(reason="cancelled"), by="amy", delay=MINUTE)).affected == 7
    await jobs.queues.resume("default", by="amy")
    assert (await world.run(handle)).state == "succeeded"
    assert sorted(world.calls) == ["a11", "a12", "a21", "a22"]


async def test_a_child_that_is_a_saga_undoes_its_steps(world, jobs, start):
    async def ship(order: int) -> None: ...

    async def recall(order: int, shipped: None) -> None:
        await world.do("recall")

    async def wait(order: int) -> None:
        await current_job().wait_for("arrival", None)

    saga = jobs.saga(Saga("order", int).step("ship", ship).undo(recall).step("wait", wait))

    async def handler(job: JobContext):
        await job.wait_for_jobs("orders", [await job.step("start", saga.enqueue, 7)])

    handle = await start(handler)
    await world.advance(HOUR)
    await handle.cancel(children=True)
    await world.run_until_idle()
    assert world.calls == ["recall"]


async def test_a_child_that_is_undoing_its_steps_is_not_cancelled_again(world, jobs, start):
    async def ship(order: int) -> None: ...

    async def recall(order: int, shipped: None) -> None:
        await world.do("recall")
        raise ConnectionError

    async def wait(order: int) -> None:
        await current_job().wait_for("arrival", None)

    order = Saga("order", int).step("ship", ship).undo(recall).step("wait", wait)
    saga = jobs.saga(order, queue="orders", retry=RetryPolicy.fixed(2, delay=DAY))

    async def handler(job: JobContext):
        await job.wait_for_jobs("orders", [await job.step("start", saga.enqueue, 7)])

    handle = await start(handler)
    await world.advance(HOUR)
    await jobs.queues.pause("default", by="amy")
    await handle.cancel(children=True)
    await world.advance(HOUR)
    await jobs.queues.resume("default", by="amy")
    await world.advance(HOUR)
    assert world.calls == ["recall"]


async def test_the_jobs_that_undo_a_saga_are_left(world, jobs):
    child = jobs.task("child")(world.do).options(delay=DAY)

    async def ship(order: int) -> None:
        await child.enqueue("ship")

    async def recall(order: int, shipped: None) -> None:
        await child.enqueue("recall")

    async def wait(order: int) -> None:
        await current_job().wait_for("arrival", None)

    handle = await jobs.saga(Saga("order", int).step("ship", ship).undo(recall).step("wait", wait)).enqueue(7)
    await world.advance(HOUR)
    assert await handle.cancel(children=True) is CancelResult.REQUESTED
    await world.advance(2 * DAY)
    assert ((await handle.get()).reason, world.calls) == ("compensated", ["recall"])


async def test_a_program_without_the_codec_can_cancel():
    async with open_world(codec=EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))) as world:
        handle = await family(world.jobs, world.do).enqueue("a", 1)
        await world.advance(HOUR)
        await Jobs(world.link).cancel(handle.id, by="amy", children=True)
        await world.advance(2 * DAY)
        assert (world.calls, len((await world.jobs.dead.page()).rows)) == ([], 3)


async def test_a_wrong_option_and_an_unknown_job_change_nothing(world, jobs):
    handle = await family(jobs, world.do).enqueue("a", 1)
    with pytest.raises(ConfigurationError, match="children"):
        await handle.cancel(children="no")
    assert await jobs.cancel("01900000-0000-7000-8000-000000000000", by="amy", children=True) is CancelResult.UNKNOWN
    assert [job.id for job in (await jobs.read.page(Place.ACTIVE)).rows] == [handle.id]
