"""Troubles solved with the page alone, and bulk acts while rows come and go."""

import asyncio
import re
from contextlib import asynccontextmanager
from datetime import timedelta

import httpx
import pytest

import acemq
from acemq import StoreUnavailableError
from acemq.deck import Deck
from acemq.deck.acts import bulk
from acemq.jobs import JobState, Place
from acemq.ops.processes import control
from acemq.patterns.replay import run as replay_run
from tests.app.conftest import start as start
from tests.cli.conftest import run as run
from tests.cli.deck_link import link_of
from tests.control.ledger import PARTITION, Ledger
from tests.deck.confirming import confirm
from tests.deck.shop import OWN_PAGE, Shop, Visitor, by_header
from tests.support.waiting import until, until_async


async def dead_count(shop):
    return (await shop.jobs.read.count(Place.DEAD)).value


@pytest.mark.full
async def test_each_trouble_has_its_cause_and_next_step_one_click_away_and_then_disappears(shop, amy):
    shop.is_failing = False
    shop.ledger.closed.write_text("")

    halt = await amy.press(await amy.open(), "See the halt")
    assert "account a is closed" in halt.text
    assert "The partition is resumed" in (await amy.press(halt, "Resume partition 0")).text

    letters = await amy.press(await amy.open(), "See the causes")
    assert "the bank has said no" in letters.text
    assert "3 replayed" in (await confirm(amy, await amy.press(letters, "Replay 3"), "replay 3", rate=1000)).text
    await shop.until_handled(3)

    records = await amy.press(await amy.open(), "Review the records")
    assert "no such exchange" in records.text.partition("Release all")[0]
    assert "3 released" in (await confirm(amy, await amy.press(records, "Release all"), "release 3")).text

    fault = await amy.press(await amy.open(), "Review the jobs")
    assert "no such mailbox" in fault.text
    assert "3 requeued" in (await confirm(amy, await amy.press(fault, "Requeue 3"), "requeue 3")).text

    queue = await amy.press(await amy.open(), "See the queue")
    assert "no live worker. Start its service, or" in queue.text
    assert "acemq jobs work MODULE:NAME mail" in queue.text

    schedule = await amy.press(await amy.open(), "See the schedule")
    assert "no live worker has report and queue reports" in schedule.text
    assert "No worker checked this schedule within 1 m of that time. If late, it makes no job." in schedule.text
    for _ in range(2):
        schedule = await amy.press(schedule, "Run the oldest missed time")
        await shop.jobs.cancel(schedule.text.partition("Job ")[2].split()[0], by="ben")

    await until(lambda: shop.ledger.booked == [1, 2, 3])
    attention = (await amy.open()).text.partition("Queues")[0]
    assert not [each for each in ("stopped", "dead jobs", "missed") if each in attention], attention


async def test_a_replay_before_the_repair_says_that_its_messages_have_failed_again(shop, amy):
    letters = await amy.open("dead", source="orders.dlq")
    assert "failed again" not in letters.text
    result = await confirm(amy, await amy.press(letters, "Replay 3"), "replay 3")
    assert "One that fails again returns to the overview" in result.text

    async def are_back():
        return "3 failed again after a replay" in (await amy.press(result, "See what is left")).text

    await until_async(are_back)


@pytest.mark.usefixtures("one_process")
async def test_a_skip_that_the_process_would_refuse_is_not_offered(tmp_path, url):
    async with (ledger := Ledger(tmp_path, url, control="resume")).running():
        await ledger.halt(1)
        amy = Visitor(Deck(ledger.app, authorize=by_header))
        halt = await amy.press(await amy.open(), "See the halt")
    assert ("ACEMQ_CONTROL=all" in halt.text, "Skip the message" in halt.text) == (True, False)


@pytest.mark.parametrize("verb", ["purge", "requeue"])
async def test_of_40_previewed_jobs_5_are_gone_and_25_are_new_and_35_are_changed(calm_shop, amy, verb):
    ids = await calm_shop.kill_jobs(40)
    preview = await amy.open(f"acts/{verb}-jobs", queue="mail")
    await calm_shop.jobs.dead.purge(ids[:5], by="ben")
    new = await calm_shop.kill_jobs(25)
    result = await confirm(amy, preview, f"{verb} 40")
    assert f"35 of 40 {verb}d" in result.text
    assert "5 skipped: no longer there" in result.text
    assert {each.id for each in (await calm_shop.jobs.dead.page()).rows} == set(new)


@pytest.mark.parametrize(("verb", "done"), [("purge", "purged"), ("replay", "replayed")])
async def test_of_40_previewed_messages_5_are_gone_and_25_are_new_and_35_are_changed(calm_shop, amy, verb, done):
    await calm_shop.dead_letter(40)
    preview = await amy.open(f"acts/{verb}-messages", source="orders.dlq", all=1)
    for each in await calm_shop.app.mq.pull_many("orders.dlq", bytes, most=5):
        await each.accept()
    new = await calm_shop.dead_letter(25, "new")
    calm_shop.is_failing = False
    assert f"35 of 40 {done}" in (await confirm(amy, preview, f"{verb} 40")).text
    left = await calm_shop.app.mq.pull_many("orders.dlq", bytes, most=100)
    assert sorted(each.id for each in left) == sorted(new)


@pytest.mark.full
async def test_ticked_rows_change_alone_and_only_while_they_are_as_in_the_preview(shop, amy):
    preview = await amy.press(await amy.open("jobs", place="dead"), "Purge…", id=[*shop.dead[:2], shop.pending])
    await shop.jobs.dead.requeue(shop.dead[0], by="ben")
    await shop.kill_jobs(1)  # the requeued one dies again
    assert "1 of 2 purged" in (await confirm(amy, preview, "purge 2")).text
    assert [await shop.jobs.get(each) is not None for each in shop.dead] == [True, False, True]

    preview = await amy.open("acts/purge-messages", source="orders.dlq", id="m-1")
    assert "1 purged" in (await confirm(amy, preview, "purge 1")).text
    assert sorted(each.id for each in await shop.app.mq.pull_many("orders.dlq", bytes)) == ["m-0", "m-2"]

    preview = await amy.press(await amy.open("outbox"), "Discard…", id=["o-0", "o-1"])
    await shop.outbox.release("o-0")
    assert "The field “reason” is empty" in (await confirm(amy, preview, "discard 2")).text
    assert "1 of 2 discarded" in (await confirm(amy, preview, "discard 2", reason="too old")).text
    assert [each.id for each in await shop.outbox.retired(9)] == ["o-2"]


async def test_a_release_of_all_records_leaves_one_that_may_be_a_repeat_and_says_so(calm_shop, amy):
    outbox = calm_shop.outbox
    await calm_shop.retire(1)
    for at in (1, 2):
        await calm_shop.app.mq.outbox(outbox).bind(None).send("orders", {"at": at}, message_id="evt-1")
    assert "leaves each record that may be a repeat" in (await amy.open("outbox")).text
    preview = await amy.open("acts/release-records", all=1)
    assert "leaves 1 record that may repeat" in preview.text
    await confirm(amy, preview, "release 1")
    (kept,) = await outbox.retired(9)
    assert "leaves 1 record that may repeat" in (await amy.open("acts/release-records", all=1)).text
    assert "as new work" in (await amy.open(f"outbox/{kept.id}")).text
    await confirm(amy, await amy.open("acts/release-records", id=kept.id), "release 1")
    assert await outbox.retired(9) == []


async def test_a_ticked_record_that_retires_after_the_preview_does_not_take_the_place_of_another(calm_shop, amy):
    outbox = calm_shop.outbox
    await calm_shop.retire(2)
    await outbox.release("o-0")
    preview = await amy.open("acts/discard-records", id=["o-0", "o-1"])
    await outbox.failed("o-0", "again", (await outbox.claim(1)).token)
    await confirm(amy, preview, "discard 1", reason="too old")
    assert [each.id for each in await outbox.retired(9)] == ["o-0"]


@pytest.mark.parametrize(
    "act", ["purge-jobs", "cancel-jobs", "purge-messages?source=orders.dlq", "discard-records?all=1"]
)
async def test_no_ticked_row_does_not_mean_all(shop, amy, act):
    page = await amy.open(f"acts/{act}")
    assert (page.status, "tick at least one row" in page.text) == (400, True)


async def test_wrong_words_change_nothing_and_the_form_keeps_its_input(shop, amy):
    preview = await amy.open("acts/requeue-jobs", all=1)
    refused = await amy.press(preview, "Requeue 3", confirm="requeue 4", rate=7)
    inputs = {each["name"]: each for tag, each in refused.tags if tag == "input"}
    assert (refused.status, await dead_count(shop)) == (400, 3)
    assert (inputs["confirm"]["aria-invalid"], inputs["confirm"]["value"], inputs["rate"]["value"]) == (
        "true", "requeue 4", "7",
    )  # fmt: skip


async def test_an_act_that_is_refused_half_way_reports_its_numbers_and_continues(calm_shop, amy, monkeypatch):
    await calm_shop.kill_jobs(130)
    store, purge, calls = calm_shop.jobs.store, calm_shop.jobs.store.purge, []

    async def fail_once(*arguments):
        calls.append(arguments)
        if len(calls) == 2:
            raise StoreUnavailableError("the database is away", transient=True)
        return await purge(*arguments)

    monkeypatch.setattr(store, "purge", fail_once)
    half = await confirm(amy, await amy.open("acts/purge-jobs", all=1), "purge 130")
    for part in ("100 of 130 purged", "The database is away", "For 30 there was no answer", "30 left"):
        assert part in half.text
    assert "data-continue" not in half.html
    assert "130 purged" in (await amy.press(half, "Continue")).text
    assert await dead_count(calm_shop) == 0


@pytest.mark.full
async def test_a_replay_is_stopped_and_continued_by_another_deck(calm_shop, url, monkeypatch):
    count = 60
    monkeypatch.setattr(bulk, "SLICE", timedelta(seconds=0.25))
    ids = await calm_shop.dead_letter(count)
    calm_shop.is_failing = False
    async with acemq.connect(url) as other:
        visitors = [Visitor(calm_shop.deck()), Visitor(Deck(other, jobs=calm_shop.jobs, authorize=by_header))]
        preview = await visitors[0].open("acts/replay-messages", source="orders.dlq", all=1)
        page, slices = await confirm(visitors[0], preview, f"replay {count}", rate=count), 1
        while "Continue" in page.text:
            assert f"{await calm_shop.depth():,} left" in page.text
            page, slices = await visitors[slices % 2].press(page, "Continue"), slices + 1
    await calm_shop.until_handled(count)
    assert (f"{count:,} replayed" in page.text, slices > 1, sorted(calm_shop.handled)) == (True, True, sorted(ids))
    assert sum(each.affected for each in await calm_shop.audit()) == count


@pytest.mark.full
@pytest.mark.timeout(600)
async def test_a_replay_of_5_000_is_continued_by_another_process(tmp_path, redis_url, name, start):
    @asynccontextmanager
    async def signed_in(command):
        link = await link_of(command)
        visitor = Visitor(None)
        async with httpx.AsyncClient(
            base_url=link.partition("?")[0], headers=OWN_PAGE, follow_redirects=True, timeout=60, trust_env=False
        ) as visitor.client:
            await visitor.open(link)
            yield visitor
        assert (await command.ends_on())[0] == 0

    shop = Shop(tmp_path, redis_url, queue=f"orders-{name[-8:]}", ordered=f"ledger-{name[-8:]}")
    first, second = (start("--port=0", name="deck", url=redis_url) for _ in range(2))
    async with shop.running():
        ids = await shop.dead_letter(5_000)
        shop.is_failing = False
        async with signed_in(first) as amy:
            preview = await amy.open("acts/replay-messages", source=f"{shop.queue}.dlq", all=1)
            page = await confirm(amy, preview, "replay 5000", rate=400)  # which one slice cannot end
        assert f"{await shop.depth():,} left" in page.text
        async with signed_in(second) as ben:
            while "Continue" in page.text:
                page = await ben.post(page.control("Continue")["url"].raw_path.decode())
        await shop.until_handled(5_000)
        assert ("5,000 replayed" in page.text, await shop.depth(), sorted(shop.handled)) == (True, 0, sorted(ids))
    audited = [sum(map(int, re.findall(r"replay \S+: (\d+) affected", each.output))) for each in (first, second)]
    assert (sum(audited), all(audited)) == (5_000, True)


@pytest.mark.full
async def test_arguments_are_checked_and_redacted_ones_stay_secret(shop, amy):
    job = await amy.open(f"jobs/{shop.dead[0]}")
    form = await amy.press(job, "Edit")
    refused = await amy.press(form, "Save", arguments='{"to": "<b>", "colour": 1}')
    assert (refused.status, "colour" in refused.text, '"to": "<b>"' in refused.text) == (400, True, True)
    assert "are saved" in (await amy.press(form, "Save", arguments='{"to": "eve", "password": "•••"}')).text
    assert (await amy.press(form, "Save", arguments='{"to": "late"}')).status == 409
    assert '"to": "eve", "password": "s3same"' in (await amy.press(job, "Reveal")).text

    again = await amy.press(job, "Run again")
    assert '"to": "eve", "password": "•••"' in again.text
    refused = await amy.press(again, "Enqueue", task="mail.send", arguments='{"to": "eve", "password": "•••"}')
    assert "“password” is redacted" in refused.text
    made = await amy.press(again, "Enqueue", task="mail.send", arguments='{"to": "eve"}', delay=90)
    record = await shop.jobs.get(made.response.url.path.rpartition("/")[2])
    assert (record.created_by, record.state, "due in 1 m 30 s" in made.text) == ("amy", JobState.PENDING, True)


@pytest.fixture(
    params=[
        "memory",
        *(pytest.param(each, marks=pytest.mark.full) for each in ("rabbit", "redis", "postgres", "sqlite")),
    ]
)
def any_url(request, url, tmp_path):
    if request.param in ("memory", "sqlite"):
        return url if request.param == "memory" else f"sqlite:///{tmp_path}/broker.db"
    found = request.getfixturevalue(f"{request.param}_url")
    return f"{found}{'&' if '?' in found else '?'}create_schema=true" if request.param == "postgres" else found


@pytest.fixture
def acemq_url(any_url):
    return any_url


@pytest.mark.full
@pytest.mark.usefixtures("one_process")
async def test_a_halt_is_resumed_by_the_command_and_skipped_once_from_the_page(any_url, tmp_path, name, run):
    shop = Shop(tmp_path, any_url, queue=f"orders-{name[-8:]}", ordered=f"ledger-{name[-8:]}")
    async with shop.running(), acemq.connect(any_url) as mq:
        ledger, amy = shop.ledger, Visitor(Deck(mq, authorize=by_header))
        await ledger.halt(1, 2, 3)

        async def answers():
            return bool((await control.read_processes(mq)).answers)

        await until_async(answers)
        ledger.closed.write_text("a2 a3")
        assert (await run("ordered", "resume", ledger.name, str(PARTITION), "--by", "ben")).code == 0
        await until(lambda: ledger.halted_at == "m-2")

        page = await amy.press(await amy.open(), "See the halt")
        assert "(100% of the time)" in page.text
        form = await amy.press(page, "Skip the message")
        assert "The message is skipped" in (await confirm(amy, form, "skip 1")).text
        await until(lambda: ledger.halted_at == "m-3")
        repeated = await confirm(amy, form, "skip 1")
        assert (repeated.status, ledger.halted_at, ledger.booked) == (409, "m-3", [1])
        assert "account a is closed" in (await amy.open(f"dead/{ledger.name}.{PARTITION}.dlq/m-2")).text


@pytest.mark.full
@pytest.mark.usefixtures("one_process")
async def test_the_form_says_that_a_skip_parks_an_undecodable_message(tmp_path, name):
    url = f"memory://{name}"
    shop = Shop(tmp_path, url, queue=f"orders-{name[-8:]}", ordered=f"ledger-{name[-8:]}")
    async with shop.running(), acemq.connect(url) as mq:
        ledger, amy = shop.ledger, Visitor(Deck(mq, authorize=by_header))
        await mq.send(f"{ledger.name}.{PARTITION}", {"account": "a", "number": "one"}, message_id="m-1")
        await until(lambda: ledger.halted_at == "m-1")
        form = await amy.press(await amy.open(f"queues/ordered/{ledger.name}"), "Skip the message")
        assert f"It goes to {ledger.name}.{PARTITION}.parked" in form.text


@pytest.mark.full
async def test_operators_who_open_the_dead_letters_at_once_each_see_all(shop, amy, monkeypatch):
    pull = replay_run.pull_with_low_counts

    async def slowly(*arguments, **options):
        messages = await pull(*arguments, **options)
        await asyncio.sleep(0.3)  # longer than another operator's pull waits for a message
        return messages

    monkeypatch.setattr(replay_run, "pull_with_low_counts", slowly)
    pages = await asyncio.gather(*(amy.open("dead", source="orders.dlq") for _ in range(2)))
    assert ["3 messages. Repair" in each.text for each in pages] == [True, True]


@pytest.mark.parametrize(("verb", "done"), [("purge", "purged"), ("replay", "replayed")])
async def test_an_act_waits_for_the_messages_that_a_view_has_fetched(calm_shop, amy, monkeypatch, verb, done):
    await calm_shop.dead_letter(3)
    preview = await amy.open(f"acts/{verb}-messages", source="orders.dlq", all=1)
    pull, has_fetched = replay_run.pull_with_low_counts, asyncio.Event()

    async def slowly(*arguments, **options):
        messages = await pull(*arguments, **options)
        has_fetched.set()
        await asyncio.sleep(0.3)
        return messages

    monkeypatch.setattr(replay_run, "pull_with_low_counts", slowly)
    viewing = asyncio.create_task(amy.open("dead", source="orders.dlq"))
    await has_fetched.wait()
    result = await confirm(amy, preview, f"{verb} 3")
    await viewing
    assert (f"3 {done}" in result.text, "skipped" in result.text) == (True, False)
