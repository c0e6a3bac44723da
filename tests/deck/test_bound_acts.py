"""An act changes what its operator has seen, and an address means one thing. The Deck is mounted in an application."""

import asyncio
import logging
from datetime import timedelta
from decimal import Decimal
from uuid import UUID

import pytest
from fastapi import FastAPI

from acemq import Envelope, FatalError, RetryPolicy
from acemq.deck.acts import bulk
from acemq.jobs import Actor, JobContext, Jobs, Place
from acemq.ops.messages import bulk_messages, dead_letters
from acemq.ops.processes import control
from tests.control.ledger import PARTITION, Ledger
from tests.deck.confirming import confirm
from tests.deck.shop import Page, Visitor, by_header
from tests.deck.twins import DEAD, bodies_left, fail, until_dead


@pytest.fixture
def amy(calm_shop):
    async def authorize(request):  # While a plain function runs in its thread, virtual time would pass.
        return by_header(request)

    web = FastAPI()
    web.mount("/ops/deck", calm_shop.deck(authorize=authorize))
    return Visitor(web, root="/ops/deck/")


def boxes(page):
    return [given["value"] for tag, given in page.tags if tag == "input" and given.get("type") == "checkbox"]


async def test_the_second_row_of_one_id_opens_and_purges_the_second_message(calm_shop, amy):
    await fail(calm_shop, "original", "duplicate")
    rows = await amy.open(f"dead/{DEAD}/pay-1")
    assert "2 messages" in rows.text
    second = await amy.open([each["url"] for each in rows.links if each["label"] == "pay-1"][1])
    assert ("duplicate" in second.text, "original" in second.text) == (True, False)
    preview = await amy.press(rows, "Purge…", source=DEAD, id=boxes(rows)[1])
    assert "1 purged" in (await confirm(amy, preview, "purge 1")).text
    assert await bodies_left(calm_shop) == ["original"]
    assert (await amy.open(second.response.url)).status == 404


async def test_one_tick_takes_one_of_two_equal_messages_also_over_several_slices(calm_shop, amy, monkeypatch):
    monkeypatch.setattr(bulk, "SLICE", timedelta.resolution)
    monkeypatch.setattr(bulk_messages, "MESSAGES_PER_CALL", 1)
    for body in ("twin", "twin", "other"):
        await calm_shop.app.mq.send(DEAD, body, message_id="pay-1")
    await asyncio.sleep(0.002)
    rows = await amy.open("dead", source=DEAD)
    first, twin, other = boxes(rows)
    assert first == twin
    result = await confirm(amy, await amy.press(rows, "Purge…", source=DEAD, id=[first, other]), "purge 2")
    assert "2 purged" in (await amy.press(result, "Continue")).text
    assert await bodies_left(calm_shop) == ["twin"]


async def test_an_old_form_shows_the_present_body_and_replaces_it_only_with_the_box(calm_shop, amy):
    await fail(calm_shop, "price 1")
    form = await amy.press(await amy.open(f"dead/{DEAD}/pay-1"), "Correct…")
    await amy.press(form, "Correct and replay", body='"price 555"')
    await until_dead(calm_shop, 1)
    for _ in range(2):
        form = await amy.press(form, "Correct and replay", body='"new street"')
        assert (form.status, "price 555" in form.text, "new street" in form.text) == (409, True, True)
    await amy.press(form, "Correct and replay", body='"new street"', id=boxes(form)[0])
    await until_dead(calm_shop, 1)
    assert await bodies_left(calm_shop) == ["new street"]


@pytest.mark.parametrize("twin", ["another send", "replayed send", "duplicate", "replayed duplicate"])
async def test_an_old_form_does_not_move_on_to_another_message_with_its_id(calm_shop, amy, twin):
    mq = calm_shop.app.mq
    await fail(calm_shop, "shown")
    (shown,) = await dead_letters.peek(mq, DEAD)
    if twin.endswith("send"):
        await fail(calm_shop, "twin")
    else:
        envelope = Envelope(id="pay-1", type="orders", correlation_id="pay-1", first_seen=shown.first_seen)
        await mq.send("orders", "twin", envelope=envelope)
        await until_dead(calm_shop, 2)

    async def replay_twin():
        await confirm(amy, await amy.open("acts/replay-messages", source=DEAD, where="body~twin"), "replay 1")
        await until_dead(calm_shop, 2)
        await asyncio.sleep(1)

    if twin == "replayed duplicate":
        await replay_twin()
    form = await amy.press(await amy.open(f"dead/{DEAD}/{shown.reference}"), "Correct…")
    if twin == "replayed send":
        await replay_twin()
    await confirm(amy, await amy.open("acts/purge-messages", source=DEAD, id=shown.reference), "purge 1")
    refused = await amy.press(form, "Correct and replay", body='"new street"')
    assert (f"has left {DEAD}" in refused.text, "twin" in refused.text) == (True, False)
    assert await bodies_left(calm_shop) == ["twin"]


async def test_the_tree_shows_and_replays_one_of_two_messages_with_its_id(calm_shop, amy):
    for body in ("original", "duplicate"):
        calm_shop.raises = f"no credit for the {body}"
        await fail(calm_shop, body)
    tree = await amy.open("explain/pay-1")
    part = tree.text.partition("Where the Deck has looked")[0]
    assert all(each in part for each in ('"original"', "no credit for the original", "nd 1 more with this id"))
    assert "duplicate" not in part
    assert "duplicate" not in (await amy.press(tree, "See the message")).text
    calm_shop.is_failing = False
    await confirm(amy, await amy.press(tree, "Replay…"), "replay 1")
    assert await bodies_left(calm_shop) == ["duplicate"]


async def test_a_filter_takes_the_reference_of_one_message(calm_shop, amy):
    await fail(calm_shop, "original", "duplicate")
    _, second = await dead_letters.peek(calm_shop.app.mq, DEAD)
    preview = await amy.open("acts/purge-messages", source=DEAD, where=f"reference={second.reference}")
    await confirm(amy, preview, "purge 1")
    assert await bodies_left(calm_shop) == ["original"]


async def test_a_trigger_that_is_sent_again_enqueues_one_job(shop, amy):
    async def send(form):
        assert "is enqueued" in (await amy.press(form, "Trigger", force="1")).text
        return sum(each.triggered_by is not None for each in (await shop.jobs.schedules.occurrences("hourly")).rows)

    form = await amy.open("acts/trigger-schedule", schedule="hourly")
    assert [await send(form), await send(form), await send(await amy.open(form.response.url))] == [1, 1, 1]
    assert await send(await amy.open("acts/trigger-schedule", schedule="hourly")) == 2


async def test_the_form_of_a_job_keeps_its_revision_through_an_error(shop, amy):
    form = await amy.open("acts/edit-job", job=shop.pending)
    await amy.press(form, "Save", arguments='{"pages": 555}')
    form = await amy.press(form, "Save", arguments='{"pages": 7,}')
    assert form.status == 400
    for _ in range(2):
        form = await amy.press(form, "Save", arguments='{"pages": 7}')
        assert (form.status, '"pages": 555' in form.text, '"pages": 7' in form.text) == (409, True, True)
    await amy.press(form, "Save", arguments='{"pages": 7}', revision=boxes(form)[0])
    assert (await shop.jobs.get(shop.pending)).arguments == {"pages": 7}


@pytest.mark.parametrize(("act", "button"), [("cap-queue", "Set the cap"), ("cap-groups", "Set the group cap")])
async def test_an_old_form_does_not_replace_a_new_cap(shop, amy, act, button):
    form = await amy.open(f"acts/{act}", queue="reports")
    assert (await amy.press(form, button, cap=5)).status == 200
    refused = await amy.press(form, button, cap=9)
    assert (refused.status, "Present value 5" in refused.text) == (409, True)


async def test_a_form_that_is_sent_again_enqueues_one_job(calm_shop, amy):
    async def send(form, pages):
        await amy.press(form, "Enqueue", task="report", arguments=f'{{"pages": {pages}}}')
        return (await calm_shop.jobs.read.count(Place.ACTIVE)).value

    form = await amy.open("acts/enqueue")
    reloaded = await amy.open(form.response.url)
    assert [await send(form, 1), await send(form, 1), await send(reloaded, 1), await send(form, 2)] == [1, 1, 1, 2]
    assert await send(await amy.open("acts/enqueue"), 1) == 3
    assert len(await calm_shop.audit()) == 3


async def test_the_beginning_of_an_id_is_no_address(shop, amy):
    await shop.dead_letter(1, "inv")
    await shop.retire(1, "r")
    for address, whole in (
        (f"dead/{DEAD}/inv-", "0"),
        ("outbox/r-", "0"),
        (f"jobs/{shop.pending[:-1]}", shop.pending[-1]),
    ):
        assert [(await amy.open(each)).status for each in (address, address + whole)] == [404, 200]


async def test_a_replay_with_a_rate_is_stopped_within_its_slice(calm_shop, amy, monkeypatch):
    monkeypatch.setattr(bulk, "SLICE", timedelta(hours=1))
    await calm_shop.dead_letter(200)
    calm_shop.is_failing = False
    await asyncio.sleep(0.002)
    preview = await amy.open("acts/replay-messages", source=DEAD, all=1)
    sent = await amy.client.post(preview.control("Replay 200")["url"], data={"confirm": "replay 200", "rate": 1})
    result = await amy.press(Page(sent), "Stop here")
    left = await calm_shop.depth()
    assert left > 0
    assert f"{200 - left} of 200 replayed" in result.text
    assert "data-continue" not in result.html


async def test_arguments_are_read_as_their_parameters_take_them(calm_shop, amy, caplog):
    jobs = calm_shop.jobs

    @jobs.task("print")
    async def print_it(file: bytes, order: UUID, price: Decimal, copies: int) -> None: ...

    job = await print_it.options(delay=3600).enqueue(b"\xff\x00", UUID(int=1), Decimal("1.10"), 1)
    typed = f'{{"file": "/wA=", "order": "{UUID(int=2)}", "price": "2.50", "copies": 2}}'
    expected = {"file": b"\xff\x00", "order": UUID(int=2), "price": Decimal("2.50"), "copies": 2}
    form = await amy.open("acts/edit-job", job=job.id)
    assert '"file": "/wA="' in form.text
    with caplog.at_level(logging.WARNING, "acemq"):
        await amy.press(form, "Save", arguments=typed)
        await amy.press(await amy.open("acts/enqueue", like=job.id), "Enqueue", task="print", arguments=typed)
    assert [each.arguments for each in (await jobs.read.page(Place.ACTIVE)).rows] == [expected, expected]
    assert "does not arrive" not in caplog.text


async def test_a_redacted_job_that_no_longer_fits_is_edited(calm_shop, amy):
    former = Jobs(calm_shop.jobs.store)

    @former.task("mail.send", redact=["password"])
    async def send(address: str, password: str) -> None: ...

    job = await send.options(delay=3600).enqueue("ben", "s3same")
    form = await amy.open("acts/edit-job", job=job.id)
    assert ('"address": "ben"' in form.text, "s3same" in form.html) == (True, False)
    await amy.press(form, "Save", arguments='{"to": "ben", "password": "•••"}')
    assert (await calm_shop.jobs.read.reveal(job.id, by="amy")).arguments == {"to": "ben", "password": "s3same"}


async def test_another_task_is_run_again_in_its_own_queue(calm_shop, amy):
    job = await calm_shop.report.options(queue="slow").enqueue()
    for task, arguments in (("report", "{}"), ("mail.send", '{"to": "ben"}')):
        form = await amy.open("acts/enqueue", like=job.id)
        (queue,) = (given["value"] for _, given in form.tags if given.get("name") == "queue")
        done = await amy.press(form, "Enqueue", task=task, arguments=arguments, queue=queue)
        assert f"enqueued in {'slow' if task == 'report' else 'mail'}." in done.text


async def test_the_form_of_a_workflow_names_its_finished_steps(calm_shop, amy):
    (id,) = await calm_shop.fail_workflows(1)
    form = await amy.open("acts/edit-job", job=id)
    assert "do not run again" in form.text
    assert ("charge done" in form.text, "ship" in form.text) == (True, False)


async def test_only_a_known_task_is_held(calm_shop, amy):
    form = await amy.open("acts/open-breaker")
    assert {"mail.send", "report"} <= {given["value"] for tag, given in form.tags if tag == "option"}
    assert (await amy.press(form, "Open the breaker", task="mail")).status == 400
    assert await calm_shop.jobs.breakers.all() == []


async def test_a_step_shows_its_own_error_if_the_workflow_raises_another(calm_shop, amy):
    async def ship():
        raise ConnectionError("the carrier is away")

    @calm_shop.jobs.task("deliver", queue="workflows")
    async def deliver(job: JobContext) -> None:
        try:
            await job.step("ship", ship, retry=RetryPolicy.none())
        except ConnectionError as error:
            raise FatalError("the order cannot be delivered") from error

    job = await deliver.enqueue()
    await calm_shop.run_workflows()
    assert "ship failed, 1 attempt ConnectionError: the carrier is away" in (await amy.open(f"jobs/{job.id}")).text


async def test_the_form_of_a_skip_has_the_body_from_the_process(calm_shop, amy):
    await calm_shop.ledger.halt(1)
    form = await amy.press(await amy.open("queues/ordered/ledger"), "Skip the message")
    assert '"account": "a", "number": 1' in form.text


async def test_filters_take_what_the_lists_show(shop, amy):
    await shop.app.mq.send(DEAD, {"n": 5})
    for where in ('body~"n": 5', 'body~"n":5', "id = m-1"):
        assert "1 message." in (await amy.open("dead", source=DEAD, where=where)).text
    assert "1 found" in (await amy.open("jobs", arg="pages = 2")).text
    found = await amy.open("jobs", place="dead", task="Mail")
    assert ("3 dead" in found.text, found.control("Requeue all")["url"].params["task"]) == (True, "mail.send")
    assert "3 dead" in (await amy.press(await amy.open("jobs", place="dead", task="e"), "mail.send")).text


async def test_a_cause_is_joined_over_partitions_and_the_largest_is_first(calm_shop, amy):
    await calm_shop.dead_letter(3)
    for number in range(4):
        await calm_shop.app.mq.send(f"ledger.{number % 2}.dlq", number)
    page = await amy.open("dead")
    assert "7 dead, 2 causes" in page.text
    assert page.text.index("4 ledger.dlq") < page.text.index("3 orders.dlq")
    assert (await amy.open("queues/ordered/ledger")).control("4")["url"].params["source"] == "ledger.dlq"


async def test_a_cause_with_many_texts_offers_the_most_frequent_as_filters(calm_shop, amy):
    texts = [*(f"odd {letter}" for letter in "abcdefghijklmnopqrst"), *["card is stolen"] * 2, *["bank is down"] * 30]
    for text in texts:
        calm_shop.raises = text
        await calm_shop.dead_letter(1)
    page = await amy.open("dead", source=DEAD)
    assert page.text.index("30 × bank is down") < page.text.index("2 × card is stolen")
    assert "17 with other texts" in page.text
    assert not [given for _, given in page.tags if "main-act" in given.get("class", "")]
    assert (await amy.press(page, "30 ")).control("Replay 30")


async def test_a_process_that_allows_no_skip_shows_no_body(tmp_path, url):
    async with Ledger(tmp_path, url, control="resume").running() as ledger:
        await ledger.halt(1)
        assert await control.show_message(ledger.app.mq, "ledger", PARTITION, "m-1", by=Actor(by="amy")) is None


async def test_a_running_job_says_that_its_worker_is_lost(calm_shop, amy, monkeypatch):
    has_begun, may_end = asyncio.Event(), asyncio.Event()

    @calm_shop.jobs.task("long")
    async def long() -> None:
        has_begun.set()
        await may_end.wait()

    async def no_workers(*_):
        return []

    job = await long.enqueue()
    async with calm_shop.jobs.work("default"):
        await has_begun.wait()
        pages = [await amy.open(f"jobs/{job.id}")]
        monkeypatch.setattr(calm_shop.jobs.store, "live_workers", no_workers)
        pages.append(await amy.open(f"jobs/{job.id}"))
        may_end.set()
    assert ["Its worker is lost" in each.text for each in pages] == [False, True]


@pytest.mark.parametrize("verb", ["requeue", "purge"])
async def test_the_audit_names_the_filter_of_an_act_on_jobs_without_its_text(calm_shop, amy, verb):
    (job,) = await calm_shop.kill_jobs(1)
    fault = (await calm_shop.jobs.get(job)).fault
    form = await amy.open(f"acts/{verb}-jobs", fault=fault, where="error~mailbox")
    await amy.press(form, verb.capitalize(), confirm=f"{verb} 1")
    audit = await amy.open("audit")
    assert (f"fault={fault} and error~…" in audit.text, "mailbox" in audit.text) == (True, False)
