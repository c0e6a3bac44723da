"""Failing workflows and wrong messages in the Deck. `test_access.py` has the roles of these acts."""

import re
from datetime import timedelta

import pytest
from pydantic import BaseModel

from acemq import App, MemoryJobStore, RetryPolicy, Topology
from acemq.deck import Deck
from acemq.jobs import JobContext, Jobs, Place
from tests.deck.shop import Visitor, by_header
from tests.support.waiting import until

MARKUP = """</textarea><b id="x">'&"""


async def test_the_overview_leads_to_a_step_that_fails_under_its_own_retries(calm_shop, amy):
    await calm_shop.fail_workflows(6, retry=RetryPolicy.fixed(9, timedelta(hours=1)))
    overview = await amy.open()
    assert "the carrier is away" in overview.text
    listed = await amy.open(next(each["url"] for each in overview.links if "retrying" in str(each["url"])))
    assert listed.text.count("retrying a step") == 6
    job = await amy.press(listed, "fulfil ")
    assert "ship retrying, 1 attempt, next at" in job.text
    assert job.text.index("validate done") < job.text.index("charge done")
    assert "report in reports" in (await amy.press(job, "report ")).text


@pytest.mark.parametrize("retry", [None, RetryPolicy.fixed(9, timedelta(hours=1))])
async def test_the_page_of_a_job_shows_its_error_once(calm_shop, amy, retry):
    (id,) = await calm_shop.fail_workflows(1, retry=retry)
    page = await amy.open(f"jobs/{id}")
    without_tracebacks = re.sub(r"<details>.*?</details>", "", page.html, flags=re.DOTALL)
    assert without_tracebacks.count("the carrier is away") == 1
    assert "ConnectionError, as above" in page.text


async def test_an_error_that_is_left_out_is_not_taken_for_the_one_before_it(calm_shop, amy):
    causes = iter(["refused", "timed out", "refused", "refused", "no route"])

    @calm_shop.jobs.task("call", queue="workflows", retry=RetryPolicy.fixed(5, 0.001))
    async def call() -> None:
        raise ConnectionError(next(causes))

    job = await call.enqueue()
    await calm_shop.run_workflows()
    page = await amy.open(f"jobs/{job.id}")
    path = page.text.partition("Path")[2].partition("Traceback")[0]
    told = re.findall(r"refused|timed out|no route|as above|as at the top", path)
    assert told == ["refused", "timed out", "refused", "as above", "as at the top"]


async def test_a_dedupe_key_finds_a_job_and_results_need_the_role_operate(calm_shop):
    (id,) = await calm_shop.fail_workflows(1)
    for role in ("view", "operate"):
        visitor = Visitor(calm_shop.deck(), role)
        assert "Job fulfil is dead" in (await visitor.open("explain/order-0")).text
        assert ("receipt-7" in (await visitor.open(f"jobs/{id}")).html) == (role == "operate")


async def test_the_page_of_a_job_says_that_it_has_stalled(calm_shop, amy):
    @calm_shop.jobs.task("approve", queue="workflows")
    async def approve(job: JobContext) -> None:
        await job.wait_for(name, None)

    name, handle = "approval", await approve.enqueue()
    await calm_shop.run_workflows()
    assert "stalled" not in (await amy.open(f"jobs/{handle.id}")).text
    await calm_shop.jobs.signal(handle.id, name)
    name = "decision"
    await calm_shop.run_workflows()
    page = await amy.open(f"jobs/{handle.id}")
    assert ("It has stalled" in page.text, "Deploy a build that fits" in page.text) == (True, True)
    assert "acts/signal" not in page.html
    assert "Job approve has stalled" in (await amy.open(f"explain/{handle.id}")).text


async def test_the_page_of_a_job_that_has_stalled_at_a_new_step_has_the_command_that_permits_it(calm_shop, amy):
    @calm_shop.jobs.task("approve", queue="workflows")
    async def approve(job: JobContext) -> None:
        if is_changed:
            await job.step("check", int)
        await job.wait_for("offer", None)
        await job.step("ask", int)
        await job.wait_for("approval", None)

    is_changed, handle = False, await approve.enqueue()
    await calm_shop.jobs.signal(handle.id, "offer")
    await calm_shop.run_workflows()
    is_changed = True
    await calm_shop.jobs.signal(handle.id, "approval")
    await calm_shop.run_workflows()
    assert f"""acemq jobs signal {handle.id} acemq.allow '"check"' --id""" in (await amy.open(f"jobs/{handle.id}")).text
    assert ".…" not in (await amy.open()).text


async def test_the_marks_of_the_navigation_outlast_an_act(calm_shop, amy):
    await calm_shop.fail_workflows(1)
    handle = await calm_shop.jobs.task("later")(lambda: None).options(delay=60).enqueue()
    await amy.open()
    page = await amy.press(await amy.open(f"jobs/{handle.id}"), "Cancel this job")
    assert "needs attention" in page.html
    assert "needs attention" in (await amy.open("jobs")).html


async def test_a_fault_names_the_step_that_a_plain_requeue_does_not_repeat(calm_shop, amy):
    calm_shop.text = MARKUP
    (id,) = await calm_shop.fail_workflows(1)
    page = await amy.open("dead", fault=(await calm_shop.jobs.get(id)).fault)
    assert f"“ship{MARKUP}”. To repeat it, open a job below" in page.text


async def test_a_step_is_repeated_after_a_look_at_the_later_ones_and_names_stay_text(calm_shop, amy):
    calm_shop.text = calm_shop.cause = MARKUP
    (id,) = await calm_shop.fail_workflows(1)
    job = await amy.open(f"jobs/{id}")
    assert ("dead: every attempt failed" in job.text, "repeat_step=" in job.text) == (True, False)
    form = await amy.press(job, "Repeat a failed step")
    assert (f"refund{MARKUP} done" in form.text, "charge" in form.text) == (True, False)
    assert (await amy.press(form, "Requeue")).status == 400
    (tick,) = [given["name"] for _, given in form.tags if given.get("type") == "checkbox"]
    done = await amy.press(form, "Requeue", **{tick: "on"})
    assert f"repeats ship{MARKUP}" in done.text
    assert not any(("b", {"id": "x"}) in each.tags for each in (job, form, done))
    assert (await amy.press(form, "Requeue", **{tick: "on"})).status == 409
    calm_shop.is_failing = False
    await calm_shop.run_workflows()
    assert (await calm_shop.jobs.get(id)).state == "succeeded"


@pytest.mark.full
async def test_a_timeline_of_1000_steps_is_folded(calm_shop, amy):
    (id,) = await calm_shop.fail_workflows(1, items=995)
    page = await amy.open(f"jobs/{id}")
    assert ("ship failed" in page.text, page.text.count("pack ")) == (True, 4)
    opened = await amy.press(page, "991 steps done")
    assert "pack 50 done" in opened.text
    assert "pack 51 done" in (await amy.press(opened, "Later entries")).text


async def test_a_dead_letter_is_corrected_and_its_body_stays_text(calm_shop, amy):
    calm_shop.text = MARKUP
    (id,) = await calm_shop.dead_letter(1)
    message = await amy.press(await amy.open("dead", source="orders.dlq"), "m-0")
    form = await amy.press(message, "Correct")
    assert "card 4111 </textarea>" in form.text
    calm_shop.is_failing = False
    for body, reason in ((MARKUP, "is not JSON"), ("7", "Expected `str`, got `int`")):
        refused = await amy.press(form, "Correct and replay", body=body)
        assert (refused.status, reason in refused.text, await calm_shop.depth()) == (400, True, 1)
        assert ("b", {"id": "x"}) not in refused.tags
    assert "replayed into orders" in (await amy.press(form, "Correct and replay", body='"card 4242"')).text
    await calm_shop.until_handled(1)
    assert (calm_shop.handled, await calm_shop.depth()) == ([id], 0)
    assert "card" not in str(await calm_shop.audit())
    assert (await amy.press(form, "Correct and replay", body='"card 4242"')).status == 400


class Change(BaseModel):
    email: str | None = None
    name: str | None = None


async def test_the_form_mends_broken_json_and_asks_about_an_unknown_field(url, one_process):
    app, received = App(url), []
    app.declare(Topology().queue("changes", dead_letter=True))
    app.consume("changes", Change)(lambda message: received.append(message.payload.email))
    amy = Visitor(Deck(app, authorize=by_header))
    async with app.lifespan():
        for id, body in (("comma", b'{"email": "a",}'), ("binary", b"\xff")):
            await app.mq.send("changes.parked", body, message_id=id, content_type="application/json")
        binary = await amy.open("dead/changes.parked/binary")
        assert ("Correct…" in binary.text, "It cannot be corrected here" in binary.text) == (False, True)
        form = await amy.press(await amy.open("dead/changes.parked/comma"), "Correct")
        assert '{"email": "a",}' in form.text
        asked = await amy.press(form, "Correct and replay", body='{"email": "a", "nmae": "Ada"}')
        assert (asked.status, "does not have $.nmae" in asked.text, "Keep the fields" in asked.text) == (
            400,
            True,
            True,
        )
        await amy.press(asked, "Correct and replay", body='{"email": "a", "nmae": "Ada"}', unknown="on")
        await until(lambda: received == ["a"])


@pytest.mark.parametrize(("link", "button"), [("Edit", "Save"), ("Run again", "Enqueue")])
async def test_the_unset_fields_of_an_argument_stay_unset(link, button):
    jobs = Jobs(MemoryJobStore())

    @jobs.task("apply")
    async def apply(change: Change) -> None: ...

    async with jobs:
        handle = await apply.enqueue(Change(email="ada.example.org"))
        await jobs.cancel(handle.id, by="amy")
        amy = Visitor(Deck(jobs=jobs, authorize=by_header))
        form = await amy.press(await amy.open(f"jobs/{handle.id}"), link)
        assert '"name": null' in form.text
        await amy.press(form, button, task="apply", arguments='{"change": {"email": "ada@example.org", "name": null}}')
        (job,) = (await jobs.read.page(Place.DEAD if link == "Edit" else Place.ACTIVE)).rows
        assert job.arguments["change"].model_dump(exclude_unset=True) == {"email": "ada@example.org"}
