"""Views with bad input, with few sources and with silent ones."""

import asyncio
import re
import warnings
from datetime import UTC, datetime, timedelta
from importlib.resources import files

import pytest

from acemq import App, Envelope, MemoryOutboxStore, MovableClock, OutboxRecord, RetryPolicy
from acemq.deck import Deck, readings
from acemq.jobs import Breaker, Jobs, Rate
from acemq.ops.messages import dead_letters
from tests.deck.shop import Shop, Visitor, by_header
from tests.support.proxy import Proxy
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until_async

ODD = '/../%2F?a#"><script>\u202e\x1b[2J' + "W" * 20_000
REFRESH = {"Acemq-Refresh": "1"}


async def each_page(visitor):
    """Follow links from the overview, one of each form."""
    waiting, seen = [visitor.client.base_url], set()
    for url in waiting:
        parts = url.path.split("/")
        if (form := (*parts[: 3 if parts[1] in ("acts", "queues") else 2], len(parts) > 2, *url.params)) not in seen:
            seen.add(form)
            yield (page := await visitor.open(url))
            waiting += [each["url"] for each in page.links]


@pytest.mark.full
@pytest.mark.usefixtures("one_process")
async def test_script_control_characters_and_long_text_are_text_on_each_page(tmp_path, url):
    async with Shop(tmp_path, url, text=ODD, queue="or/ders<i>%41").running() as shop:
        await shop.get_into_trouble(55)
        await shop.jobs.queues.pause("mail", by="<script>", note=ODD[:30])
        quoting = set()
        async for page in each_page(amy := Visitor(shop.deck(title=ODD[:30]))):
            assert page.status == 200, (page.response.url, page.text)
            assert [each for tag, each in page.tags if tag in ("script", "i")] == [page.tags[7][1]]
            assert not re.search("[\u202e\x1b]|style=|https?://", page.html)
            assert len(page.response.content) < 120_000
            quoting |= {page.response.url.path.split("/")[1]} if "<script>" in page.text else set()
        assert quoting >= {"", "dead", "jobs", "outbox", "queues", "explain", "acts", "audit"}

        message = await amy.press(await amy.open("dead", source=f"{shop.queue}.dlq"), "m-0/")
        assert "1 purged" in (await amy.press(await amy.press(message, "Purge it"), "Purge 1", confirm="purge 1")).text


@pytest.mark.full
@pytest.mark.usefixtures("one_process")
async def test_a_password_in_a_stored_error_is_on_no_page(tmp_path, url):
    async with Shop(tmp_path, url, cause="at postgresql://shop:hunter2@db/shop").running() as shop:
        await shop.get_into_trouble(1)
        amy = Visitor(shop.deck())
        pages = [page async for page in each_page(amy)]
        pages.append(await amy.open("explain/m-0"))
    quoting = {page.response.url.path.split("/")[1] for page in pages if "postgresql://db/shop" in page.text}
    assert quoting >= {"", "dead", "jobs", "outbox", "explain", "acts"}
    assert [page.response.url.path for page in pages if "hunter2" in page.html] == []


def test_the_static_files_are_small():
    sizes = {each.name: len(each.read_bytes()) for each in files("acemq.deck").joinpath("static").iterdir()}
    assert sizes["deck.js"] <= 10_000
    assert sum(sizes.values()) < 30_000


@pytest.mark.full
@pytest.mark.parametrize(
    "value",
    ["%00", "%ff", "-1", "9" * 5_000, "0001-01-01T00:00%2B23:00~x", "2027-01-01~%00", "%3Cb%3E"],
    ids=lambda value: value[:20],
)
async def test_a_broken_field_or_id_is_refused_with_its_reason(shop, amy, value, caplog):
    for address in (
        *("jobs/", "schedules/", "outbox/", "explain/", "queues/jobs/", "queues/broker/", "dead/orders.dlq/", "x/"),
        *(f"jobs?{name}=" for name in ("after", "place", "since", "queue", "tag", "reason", "state")),
        *("?from=", "audit?after=", "schedules?name=", "schedules?after=", "outbox?from=", "explain?id="),
        *("dead?source=", "dead?fault=", "acts/purge-jobs?id=", "acts/purge-jobs/result?before=", "acts/edit-job?job="),
    ):
        page = await amy.open(address + value)
        assert page.status in (200, 400, 404), (address, page.text)
    for act, field in (("cap-queue?queue=mail", "cap"), ("run-now", "job"), ("enqueue?task=report", "arguments")):
        assert (await amy.client.post(f"acts/{act}", content=f"{field}={value}")).status_code == 400
    assert not [each for each in caplog.records if each.name == "acemq.deck"]


@pytest.mark.parametrize("time", ["1970-01-01T00:00+01:00", "9998-12-31T23:59-01:00"])
async def test_a_time_is_refused_if_the_next_link_could_not_carry_it_in_utc(amy, time):
    assert (await amy.open("audit", after=f"{time}~a")).status == 400


async def test_a_wrong_filter_names_its_field_and_keeps_the_input(amy):
    page = await amy.open("jobs", queue="mail", since="yesterday")
    inputs = {each.get("name"): each for _, each in page.tags}
    assert (page.status, inputs["queue"]["value"], inputs["since"]["aria-invalid"]) == (400, "mail", "true")
    assert "“since” must be a time" in page.text


async def test_a_queue_of_live_messages_is_not_fetched(shop, amy):
    assert [(await amy.open(each)).status for each in ("dead?source=ledger.0", "dead/ledger.0/m-2")] == [400, 404]


async def test_pages_of_jobs_and_schedules_follow_each_other(calm_shop, amy):
    ids = await calm_shop.kill_jobs(55)
    first = await amy.open("jobs", place="dead", queue="mail")
    pages = first, await amy.press(first, "Older")
    assert sorted(each["value"] for page in pages for _, each in page.tags if each.get("type") == "checkbox") == ids

    for name in ("a", "b", *(f"b{number:02}" for number in range(52)), "c"):
        await calm_shop.jobs.schedules.save(name, "@daily", calm_shop.report.call(), by="ben")
    first = await amy.open("schedules", name="b")
    links = [each for page in (first, await amy.press(first, "Next page")) for each in page.links]
    names = [each["label"] for each in links if each["url"].path.startswith("/schedules/")]
    assert names == ["b", *(f"b{number:02}" for number in range(52))]


@pytest.mark.parametrize(
    ("source", "views"),
    full_after(
        1,
        [
            ("broker", {"dead", "workers", "queues"}),
            ("jobs", {"dead", "jobs", "schedules", "workers", "audit", "queues"}),
            ("outbox", {"outbox"}),
        ],
    ),
)
async def test_with_one_source_its_views_work_and_the_others_are_left_out(shop, source, views):
    given = {"jobs": shop.jobs} if source == "jobs" else {"outbox": shop.outbox} if source == "outbox" else {}
    amy = Visitor(Deck(shop.app.mq if source == "broker" else None, authorize=by_header, **given))
    found = {(page.response.url.path.split("/")[1], page.status) async for page in each_page(amy)}
    assert {each for each in found if each[0] not in ("", "acts", "explain")} == {(each, 200) for each in views}
    assert {status for _, status in found} == {200}
    assert " --" not in (await amy.open("explain/x")).text
    for missing in {"dead", "jobs", "schedules", "outbox", "workers", "audit"} - views:
        assert (await amy.open(missing)).status == 404


async def test_an_app_gives_its_jobs_and_one_that_is_not_started_says_so(calm_shop):
    workers = App("none://")
    deck = Deck(workers, authorize=by_header)
    workers.work(calm_shop.jobs, "mail")
    assert "Nothing needs an operator" in (await Visitor(deck).open()).text
    assert (await Visitor(deck).open("jobs")).status == 200
    assert "App is not started" in (await Visitor(Deck(App("memory://"), authorize=by_header)).open()).text


async def test_browsers_share_a_reading_schedules_are_kept_and_a_refresh_fetches_no_message(shop, amy, monkeypatch):
    calls = []

    def counted(module, name):
        async def call(*arguments, function=getattr(module, name), **options):  # noqa: B008
            calls.append(name)
            return await function(*arguments, **options)

        monkeypatch.setattr(module, name, call)

    for each in ((readings, "read_overview"), (readings, "schedule_findings"), (dead_letters, "peek")):
        counted(*each)
    counted(dead_letters, "scan")
    monkeypatch.setattr(readings, "SHARED_SECONDS", 600)
    await asyncio.gather(*(amy.client.get("", headers=REFRESH) for _ in range(5)))
    await amy.open()
    assert calls == ["read_overview", "schedule_findings"]

    monkeypatch.setattr(readings, "SHARED_SECONDS", 0)
    await amy.client.get("", headers=REFRESH)
    assert calls[2:] == ["read_overview"]
    for address in ("dead", "dead?source=orders.dlq", "dead/orders.dlq/m-0", "explain/m-0"):
        await amy.client.get(address, headers=REFRESH)
    assert not {"peek", "scan"} & set(calls)


async def test_a_store_that_fails_is_named_without_its_password_and_the_broker_is_shown(shop, amy, monkeypatch):
    async def fail(*_):
        raise ConnectionResetError("lost postgresql://shop:hunter2@db/shop")

    for call in ("now", "queues", "faults", "page", "audit", "pause", "check"):
        monkeypatch.setattr(shop.jobs.store, call, fail)
    pages = {each: await amy.open(each) for each in ("", "dead", "workers", "explain/m-0", "jobs", "audit")}
    pages["act"] = await amy.post("acts/pause-queue", queue="mail")
    assert [each.status for each in pages.values()] == [200] * 4 + [503] * 3
    assert all("ost postgresql://" in each.text and "hunter2" not in each.html for each in pages.values())
    assert "orders.dlq" in pages[""].text
    assert "CardDeclined" in pages["dead"].text
    assert "may or may not be done" in pages["act"].text


@pytest.mark.full
@pytest.mark.timeout(180)
async def test_sources_that_stop_for_30_seconds_cause_no_500_and_come_back(tmp_path, redis_url, name):
    port = int(re.search(r":(\d+)", redis_url.rpartition("@")[2])[1])
    async with Proxy("127.0.0.1", port) as proxy:
        url = redis_url.replace(f":{port}", f":{proxy.port}")
        shop = Shop(tmp_path, url, queue=f"orders-{name[-8:]}", ordered=f"ledger-{name[-8:]}")
        async with shop.running(), Jobs(url) as jobs:
            await shop.dead_letter(3)
            amy, loop = Visitor(shop.deck(jobs=jobs)), asyncio.get_running_loop()
            views = ("", "dead", f"dead?source={shop.queue}.dlq", "jobs", "schedules", "workers", "audit", "explain/x")

            async def statuses():
                return {each.status for each in await asyncio.gather(*map(amy.open, (*views, "outbox")))}

            assert await statuses() == {200}
            proxy.swallow("to_client")
            end = loop.time() + 30
            while loop.time() < end:
                began = loop.time()
                assert await statuses() == {200, 503}
                assert loop.time() - began < LIMIT_SECONDS
            overview = (await amy.open()).text
            assert "no answer broker" in overview
            assert "no answer job store" in overview
            proxy.cut()
            proxy.release()
            async with asyncio.timeout(60):
                while await statuses() != {200} or "no answer" in (await amy.open()).text:
                    await asyncio.sleep(0.2)


async def test_jobs_that_wait_say_for_what(calm_shop, amy):
    jobs, clock, report = calm_shop.jobs, calm_shop.clock, calm_shop.report

    @jobs.task("flaky", queue="flaky", retry=RetryPolicy.fixed(5, timedelta(seconds=12)))
    async def flaky():
        raise OSError("busy")

    @jobs.task("broken", queue="flaky", breaker=Breaker(failures=1))
    async def broken():
        raise OSError("down")

    async def have_failed():
        await clock.advance(timedelta(milliseconds=10))
        return (await jobs.get(retried.id)).view == "retrying" and [
            each.state for each in await jobs.breakers.all()
        ] == ["open"]

    retried, _ = await flaky.enqueue(), await broken.enqueue()
    async with jobs.work("flaky"):
        await until_async(have_failed)
        assert "0 of 10" in (await amy.open("queues/jobs/flaky")).text
    assert re.search(r"attempt 2 in [\d.]+ s", (await amy.open(f"jobs/{retried.id}")).text)
    assert "it closes by itself, next probe in" in (await amy.open("workers")).text
    assert "held for" in (await amy.open(f"jobs/{(await broken.enqueue()).id}")).text

    first = await report.enqueue()
    second = await report.options(after=[first]).enqueue()
    await jobs.queues.limit("reports", Rate(5, timedelta(seconds=1)))
    assert "rate limit 5 per 1 s 1 behind other jobs" in (await Visitor(calm_shop.deck()).open()).text
    assert "Behind other jobs" in (await amy.open("queues/jobs/reports")).text
    links = [each["url"].path for each in (await amy.open(f"jobs/{second.id}", queue="flaky")).links]
    assert f"/jobs/{first.id}" in links


async def test_an_outbox_that_is_late_shows_its_failing_record():
    clock = MovableClock(datetime.now(UTC))
    with warnings.catch_warnings(action="ignore"):
        store = MemoryOutboxStore(clock=clock)
    await store.add(OutboxRecord.of("shop", "placed", {}, envelope=Envelope.of("placed", id="o-1")))
    await store.failed("o-1", "no such exchange", (await store.claim(1)).token)
    await clock.advance(timedelta(minutes=5))
    amy = Visitor(Deck(outbox=store, authorize=by_header))
    outbox = await amy.press(await amy.open(), "See the outbox")
    assert ("late by" in outbox.text, "no such exchange" in outbox.text) == (True, True)
    assert "Tried again after 1 attempt" in (await amy.press(outbox, "o-1")).text
