"""The page of a workflow counts its children, and cancels them with it."""

from acemq import FatalError
from acemq.deck import Deck
from acemq.jobs import JobContext, Jobs
from acemq.testing import JobsHarness
from tests.deck.shop import Visitor, by_header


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
        assert "cancels its unfinished children" in answer.text
        assert "Cancel its children" in answer.text
        await h.advance(1)
        assert sorted(job.reason for job in await h.dead()) == ["cancelled", "cancelled", "fatal"]
        shown = await amy.open(f"jobs/{handle.id}")
        assert "Cancel its children" not in shown.text
        assert "1 child succeeded, 1 child dead, 1 child cancelled" in shown.text
        assert "Next step: none, or requeue its cancelled children first" in shown.text
        assert "Due" not in shown.text
        edit = await amy.press(shown, "Edit")
        assert edit.text.startswith(f"Jobs / {handle.id[:8]}…{handle.id[-4:]} / Edit ")
        await jobs.dead.requeue(handle.id, by="amy")
        await h.advance(1)
        assert "Next step: requeue its cancelled children first" in (await amy.open(f"jobs/{handle.id}")).text
