"""The page of a workflow counts its children, and cancels and requeues them with it."""

import pytest

from acemq import FatalError, JobRefusedError
from acemq.deck import Deck
from acemq.jobs import JobContext, JobFilter, Jobs, Place
from acemq.jobs.stores.signals import WAKE_TASK
from acemq.ops.attention.entries import NextStep
from acemq.ops.base.sources import Sources
from acemq.ops.explain import explain
from acemq.testing import JobsHarness
from tests.deck.documents import document_of
from tests.deck.shop import Visitor, by_header
from tests.jobs.databases import new_database
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after


async def test_a_workflow_shows_how_many_children_are_done_and_is_cancelled_with_them():
    jobs = Jobs("memory://")

    @jobs.task("page")
    async def page(number: int):
        if number == 1:
            raise FatalError("unreadable")

    @jobs.task("document")
    async def document(job: JobContext):
        calls = [page.call(0), page.call(1), page.options(delay=3600).call(2)]
        await job.wait_for_jobs("pages", await job.step("start", jobs.enqueue_many, calls))

    async with JobsHarness(jobs) as h:
        amy, handle = Visitor(Deck(jobs=jobs, authorize=by_header)), await document.enqueue()
        assert "children" not in (await amy.open(f"jobs/{handle.id}")).text
        await h.advance(1)
        shown = await amy.open(f"jobs/{handle.id}")
        assert "1 of 3 done, 1 dead" in shown.text
        form = await amy.press(shown, "Cancel with its children")
        assert "Cancel document with 1 unfinished child " in form.text
        assert (await amy.press(form, "Cancel them")).status == 400
        assert (await handle.get()).state == "pending"
        answer = await amy.press(form, "Cancel them", confirm="cancel 1")
        assert "Cancelled: 1 child." in answer.text
        await h.advance(1)
        assert sorted(job.reason for job in await h.dead()) == ["cancelled", "cancelled", "fatal"]
        shown = await amy.open(f"jobs/{handle.id}")
        assert "Cancel its children" not in shown.text
        assert "1 child succeeded, 1 child dead, 1 child cancelled" in shown.text
        assert "Next step: none, or requeue it with its children (--children" in shown.text
        assert "Due" not in shown.text
        edit = await amy.press(shown, "Edit")
        assert edit.text.startswith(f"Jobs / {handle.id[:8]}…{handle.id[-4:]} / Edit ")
        await jobs.dead.requeue(handle.id, by="amy")
        await h.advance(1)
        assert "Next step: requeue it with its children" in (await amy.open(f"jobs/{handle.id}")).text


@pytest.mark.parametrize("kind", full_after(1, ["memory", "postgresql", "redis"]))
async def test_all_children_are_counted_and_a_requeue_brings_the_cancelled_ones_back(request, kind):
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        jobs = world.jobs
        amy, handle = Visitor(Deck(jobs=jobs, authorize=by_header)), await document_of(jobs, 66, 4).enqueue()
        await world.advance(1)
        await jobs.queues.pause("default", by="amy")
        form = await amy.press(await amy.open(f"jobs/{handle.id}"), "Cancel with its children")
        assert "Cancel document with 62 unfinished children" in form.text
        shown = await amy.press(form, "Cancel them", confirm="cancel 62")
        counts = "4 children succeeded, 62 children cancelled"
        assert counts in shown.text
        assert counts in (await amy.open(f"explain/{handle.id}")).text
        assert "Cancel its children" not in shown.text
        assert "is under way. It waits for a worker of queue default, which is paused." in shown.text
        await world.advance(1)
        assert "leaves 62 cancelled children" in (await amy.open("acts/requeue-jobs", id=handle.id)).text
        (root,) = (await explain(Sources(jobs=jobs), handle.id)).parts
        assert root.outcome.next_step == NextStep("jobs requeue", (handle.id,), {"--children": None})
        ends = {(each.outcome.state, each.outcome.level) for each in root.parts}
        assert ends == {("succeeded", "done"), ("cancelled", "dropped")}
        form = await amy.press(shown, "Requeue with its children")
        assert "Requeue document with 62 cancelled children" in form.text
        shown = await amy.press(form, "Requeue them")
        assert ("Requeued 63 jobs." in shown.text, "under way" in shown.text) == (True, False)
        await jobs.queues.resume("default", by="amy")
        assert (await world.run(handle)).state == "succeeded"


async def test_a_requeue_reaches_each_level_and_leaves_a_workflow_whose_child_stays_dead():
    async with open_world() as world:
        jobs, document = world.jobs, document_of(world.jobs, 2, 0)
        first = await jobs.task("first")(lambda: None).options(delay=60).enqueue()
        cover = jobs.task("cover")(lambda: None).options(after=[first])

        @jobs.task("book")
        async def book(job: JobContext):
            await job.wait_for_jobs("all", await job.step("start", jobs.enqueue_many, [document.call(), cover.call()]))

        amy, handle = Visitor(Deck(jobs=jobs, authorize=by_header)), await book.enqueue()
        await world.advance(1)
        await handle.cancel(children=True)
        await first.cancel()
        await world.advance(1)
        form = await amy.open("acts/requeue-with-children", job=handle.id)
        answer = await amy.press(form, "Requeue them")
        assert "Requeued 3 jobs. Skipped 1: a job that it waits for is dead" in answer.text
        assert (await handle.get()).reason == "cancelled"
        await jobs.dead.requeue(first.id, by="amy")
        assert "Requeued 2 jobs." in (await amy.press(form, "Requeue them")).text
        assert (await world.run(handle)).state == "succeeded"


async def test_the_form_and_the_act_refuse_a_requeue_while_a_child_is_stopping():
    async with open_world() as world:
        jobs, answers = world.jobs, []
        amy = Visitor(Deck(jobs=jobs, authorize=by_header))

        @jobs.task("page")
        async def page():
            await handle.cancel(children=True)
            answers.append(await amy.open("acts/requeue-with-children", job=handle.id))
            answers.append(await amy.post("acts/requeue-with-children", job=handle.id))

        @jobs.task("document")
        async def document(job: JobContext):
            await job.wait_for_jobs("pages", [await job.step("start", page.options(delay=60).enqueue)])

        handle = await document.enqueue()
        await world.advance(120)
        assert [(each.status, "still stopping (1)" in each.text) for each in answers] == [(400, True)] * 2
        assert (await handle.get()).state == "dead"


async def test_a_cancel_without_children_says_how_many_it_leaves():
    async with open_world() as world:
        amy, handle = Visitor(Deck(jobs=world.jobs, authorize=by_header)), await document_of(world.jobs, 3, 1).enqueue()
        await world.advance(1)
        answer = await amy.press(await amy.open(f"jobs/{handle.id}"), "Cancel this job")
        assert "The cancel leaves 2 unfinished children." in answer.text
        assert "Cancel its children" in answer.text


async def test_the_job_that_wakes_a_workflow_is_explained_and_neither_cancelled_nor_edited():
    async with open_world() as world:
        jobs = world.jobs
        amy, handle = Visitor(Deck(jobs=jobs, authorize=by_header)), await document_of(jobs, 1, 0).enqueue()
        other = await jobs.task("mail")(lambda to: None).options(delay=3600).enqueue("ben")
        await world.advance(1)
        (wake,) = (await jobs.read.page(Place.ACTIVE, JobFilter(task=WAKE_TASK))).rows
        for change in ({"priority": 5}, {"arguments": {}}):
            with pytest.raises(JobRefusedError, match="wakes a workflow"):
                await jobs.edit(wake.id, revision=wake.revision, by="amy", **change)
        shown = await amy.open(f"jobs/{wake.id}")
        assert ("wakes a workflow" in shown.text, "Cancel this job" in shown.text) == (True, False)
        assert (await amy.post("acts/cancel-job", job=wake.id)).status == 400
        preview = await amy.open("acts/cancel-jobs", id=[wake.id, other.id])
        assert ('{"to":"ben"}' in preview.text, WAKE_TASK in preview.text) == (True, False)
        result = await amy.press(preview, "Cancel 2", confirm="cancel 2")
        assert "a job of acemq itself" in result.text
        assert (await world.run(handle, 3700)).state == "succeeded"
