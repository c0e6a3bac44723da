"""Suspended jobs and groups in the Deck."""

import re

import pytest
from pydantic import BaseModel

from acemq import FatalError, ThrottledError
from acemq.deck import Deck
from acemq.jobs import JobContext, Jobs, Rate
from tests.deck.shop import Visitor, by_header

MARKUP = "<i>a&b</i>"


def visitor(jobs, role="operate"):
    """Its Deck does not have the tasks."""
    return Visitor(Deck(jobs=Jobs(jobs.store), authorize=by_header), role)


async def test_a_suspended_job_shows_its_wait_and_takes_a_signal(jobs):
    @jobs.task("order", keep_result=60)
    async def order(job: JobContext) -> int:
        return await job.wait_for(MARKUP, int)

    handle, amy = await order.options(group=MARKUP).enqueue(), visitor(jobs)
    await jobs.run("default", until_idle=True)
    page = await amy.open(f"jobs/{handle.id}")
    for text in ("suspended", f"signal '{MARKUP}' of type int", "no timeout", f"waits for signal '{MARKUP}'", "Group"):
        assert text in page.text
    assert f"{(await handle.get()).due_at:%Y-%m-%d}" not in page.html
    assert "Run now" not in page.text
    assert "Signal " not in (await visitor(jobs, "view").open(f"jobs/{handle.id}")).text
    assert "Nothing needs an operator" in (await amy.open()).text

    form = await amy.press(page, "Signal ")
    for value, cause in (("</textarea><i>", "not JSON"), ('"7"', "not of type int")):
        refused = await amy.press(form, "Send the signal", value=value)
        assert (refused.status, cause in refused.text, "<i>" in refused.html) == (400, True, False)
    done = await amy.press(form, "Send the signal", value="7")
    assert "is sent" in done.html
    assert not any("<i>" in each.html for each in (page, form, done))
    await jobs.run("default", until_idle=True)
    assert await handle.result() == 7
    late = await amy.press(form, "Send the signal", value="8")
    assert (late.status, "has succeeded already" in late.text) == (409, True)


class Approval(BaseModel):
    is_granted: bool
    note: str = ""


async def test_the_form_of_a_signal_names_its_fields_and_a_cancel_shows_at_the_wait(jobs):
    @jobs.task("order")
    async def order(job: JobContext) -> None:
        await job.wait_for("offer", int)
        await job.wait_for("approval", Approval)

    handle, amy = await order.enqueue(), visitor(jobs)
    await jobs.signal(handle.id, "offer", 1)
    await jobs.run("default", until_idle=True)
    page = await amy.open(f"jobs/{handle.id}")
    assert "with the fields is_granted, note." in (await amy.press(page, "Signal approval")).text
    await handle.cancel()
    page = await amy.open(f"jobs/{handle.id}")
    assert ("wait offer ended" in page.text, "wait approval cancelled" in page.text) == (True, True)


async def test_a_queue_shows_its_largest_groups_and_takes_their_cap(jobs):
    task, amy = jobs.task("t")(lambda: None), visitor(jobs)
    await jobs.enqueue_many(task.options(group=name).call() for name in ("small", MARKUP, MARKUP))
    page = await amy.open("queues/jobs/default")
    assert page.text.index(MARKUP) < page.text.index("small")
    assert "<i>" not in page.html

    form = await amy.press(page, "Cap each group")
    assert (await amy.press(form, "Set the group cap", cap="0")).status == 400
    assert "Group cap3" in (await amy.press(form, "Set the group cap", cap="3")).text
    await amy.press(await amy.press(page, "Cap each group"), "Set the group cap", cap="")
    assert [each.group_cap for each in await jobs.queues.all()] == [None]


async def test_a_held_group_is_shown_with_the_end_of_its_hold_and_needs_no_operator(jobs):
    task, amy = jobs.task("t", group_rate=Rate(10, per=3_600))(lambda: None), visitor(jobs)
    await jobs.enqueue_many([task.options(group=MARKUP, cost=10).call()] * 2)
    await jobs.run("default", until_idle=True)
    (group,) = await jobs.queues.groups("default")
    page, overview = await amy.open("queues/jobs/default"), await amy.open("")
    assert ("Held groups1" in page.text, "Held until" in page.text) == (True, True)
    assert f"{group.held_until:%H:%M}" in page.html
    assert "Nothing needs an operator" in overview.text
    assert f"or a ThrottledError holds 1 group, such as {MARKUP} for" in overview.text
    assert "<i>" not in overview.html
    assert "<code>acemq jobs groups default</code>" in overview.html
    assert (" so far" in overview.text, "Lag0 s Oldest held job" in page.text) == (True, True)


async def test_an_operator_enqueues_into_a_group(jobs):
    jobs.task("t")(lambda: None)
    amy = Visitor(Deck(jobs=jobs, authorize=by_header))
    assert (await amy.post("acts/enqueue", task="t", group="x" * 129)).status == 400
    await amy.post("acts/enqueue", task="t", group="acme")
    assert [each.name for each in await jobs.queues.groups("default")] == ["acme"]


async def test_a_task_with_a_group_rate_asks_for_the_group_in_its_field(jobs):
    jobs.task("t", group_rate=Rate(10, per=1))(lambda: None)
    page = await Visitor(Deck(jobs=jobs, authorize=by_header)).post("acts/enqueue", task="t")
    assert (page.status, "Fill in the group" in page.text, "options(" in page.text) == (400, True, False)
    assert re.search(r'<input[^>]* name="group"[^>]*aria-invalid', page.html)


async def test_an_operator_goes_from_a_held_group_to_its_jobs_and_resets_it(jobs):
    task, amy = jobs.task("t", group_rate=Rate(10, per=3_600))(lambda: None), visitor(jobs)
    _, held = await jobs.enqueue_many([task.options(group=MARKUP, cost=10).call()] * 2)
    await task.options(group="other", delay=3_600).enqueue()
    await jobs.run("default", until_idle=True)
    queue = await amy.open("queues/jobs/default")
    listed = await amy.press(queue, MARKUP)
    assert ("1 active" in listed.text, MARKUP in listed.text, "<i>" in listed.html) == (True, True, False)

    page = await amy.open(f"jobs/{held.id}")
    assert "It is held, because its group has used up its rate." in page.text
    assert "Reset the group" in (await amy.press(page, "Reset its group")).text
    done = await amy.press(await amy.press(queue, "Reset"), "Reset the group")
    assert ("is no longer held" in done.text, "Held until" in done.text, "<i>" in done.html) == (True, False, False)


async def test_run_now_says_that_a_throttled_job_is_still_held(jobs):
    @jobs.task("t", group_rate=Rate(10, per=1))
    async def refused():
        raise ThrottledError(retry_after="600")

    handle, amy = await refused.options(group="acme").enqueue(), visitor(jobs)
    await jobs.run("default", until_idle=True)
    page = await amy.press(await amy.open(f"jobs/{handle.id}"), "Run now")
    cause = "a job of its group has raised ThrottledError, as after a 429"
    assert f"It is still held, because {cause}." in page.text
    assert cause in (await amy.open(f"explain/{handle.id}")).text
    assert "due now" not in page.text


@pytest.mark.parametrize("field", ["group", "lock"])
async def test_the_filter_and_the_other_lists_keep_a_group_and_a_lock(jobs, field):
    task, amy = jobs.task("t")(lambda: None), visitor(jobs)
    await jobs.enqueue_many(task.options(**{field: name}).call() for name in ("acme", "other"))
    page = await amy.open(f"jobs?{field}=acme")
    assert "1 active" in page.text
    assert re.search(rf'<input[^>]* name="{field}"[^>]* value="acme"', page.html)
    assert f"place=dead&amp;{field}=acme" in page.html


async def test_a_filter_may_begin_with_the_capital_that_a_phone_adds(jobs):
    @jobs.task("t")
    async def fail(status: int):
        raise FatalError(f"HTTP {status}")

    await jobs.enqueue_many(map(fail.call, (503, 404)))
    await jobs.run("default", until_idle=True)
    assert "1 dead" in (await visitor(jobs).open("jobs?where=Error~HTTP+503")).text
