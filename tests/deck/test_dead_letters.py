"""Dead letters in queues that are longer than a view reads."""

import asyncio
from datetime import timedelta

import pytest

from acemq import App, ConnectionFailedError, FatalError, Topology
from acemq.deck import Deck, kept_looks
from acemq.deck.views import dead
from acemq.ops.messages import dead_letters, looks
from tests.deck.shop import Visitor, by_header
from tests.ops.looking import holding
from tests.support.waiting import until_async


class NoSuchStreet(FatalError):
    pass


class CarrierDown(FatalError):
    pass


@pytest.fixture
async def app(url, one_process):
    """`orders.dlq` has 205 messages of an old fault, then 15 of a new one. `returns.dlq` has one."""
    app = App(url)
    app.declare(Topology().queue("orders", dead_letter=True).queue("returns", dead_letter=True))

    @app.consume("orders", int, concurrency=1)
    async def ship(message):
        raise NoSuchStreet("no such street") if message.payload < 205 else CarrierDown("the carrier is down")

    async def have_failed():
        return await app.mq.replay("orders.dlq").pending() == 220

    async with app.lifespan():
        for number in range(220):
            await app.mq.send("orders", number, message_id=f"m-{number}")
        await app.mq.send("returns.dlq", 0)
        await until_async(have_failed)
        yield app


@pytest.fixture
def amy(app):
    return Visitor(Deck(app, authorize=by_header))


async def test_a_new_fault_behind_old_ones_is_listed_and_its_messages_are_reached(amy):
    faults = await amy.open("dead")
    assert "221 dead, 3 causes" in faults.text
    fault = await amy.press(faults, "CarrierDown")
    assert "This covers the matches of the filter in the queue" in fault.text
    assert "Replay 15 messages" in (await amy.press(fault, "Replay 15")).text
    assert "220 in orders.dlq" in (await amy.press(fault, "m-219")).text
    assert "among the first 220 of" in (await amy.open("dead/orders.dlq/x")).text


async def test_a_message_that_an_empty_queue_lacks_has_a_next_step(amy):
    assert "No message 'x' is in orders.parked; acemq explain looks" in (await amy.open("dead/orders.parked/x")).text


async def test_the_page_of_a_queue_names_the_broker_that_does_not_answer(app, amy, monkeypatch):
    monkeypatch.setattr(dead, "SOURCE_LIMIT", timedelta())
    monkeypatch.setattr(type(app.mq), "exists", lambda *_: asyncio.Event().wait())
    page = await amy.open("dead", source="orders.dlq", where="id=m-1")
    assert (page.status, "The broker has not answered in time, so orders.dlq was not read" in page.text) == (503, True)


async def test_the_unread_rest_has_a_row_and_acts_say_what_they_cover(amy, monkeypatch):
    monkeypatch.setattr(looks, "MAX_SEARCHED_MESSAGES", 200)
    faults = await amy.open("dead")
    assert "221 dead, at least 2 causes, 20 not read" in faults.text
    queue = await amy.press(faults, "orders.dlq")
    assert "At least 1 cause 200 messages read, 20 not read" in queue.text
    assert all("20 not read They can have other faults" in each.text for each in (faults, queue))
    assert "This covers every fault among the messages that a preview reads" in queue.text
    preview = (await amy.press(queue, "Purge them")).text
    assert ("regardless of their fault" in preview, "Those behind them stay" in preview) == (True, True)
    unseen = await amy.open("dead", source="orders.dlq", where=f"error-type={__name__}.CarrierDown")
    assert "None among the first 200, 20 not read" in unseen.text


async def test_messages_for_which_the_time_is_over_are_not_read(amy, monkeypatch):
    monkeypatch.setattr(dead, "LIST_TIME", timedelta())
    assert "221 dead, 221 not read" in (await amy.open("dead")).text


async def test_a_queue_that_fails_leaves_the_faults_of_the_others(amy, monkeypatch):
    async def fail_once(mq, source, scan=dead_letters.scan, **options):
        if source == "returns.dlq":
            raise ConnectionFailedError("its node is down")
        return await scan(mq, source, **options)

    monkeypatch.setattr(dead_letters, "scan", fail_once)
    text = (await amy.open("dead")).text
    assert all(each in text for each in ("CarrierDown", "1 not read", "for returns.dlq: its node is down"))


async def test_a_queue_that_another_process_holds_is_not_called_empty(app, amy):
    async with holding(app.mq, 1, "returns.dlq"):
        text = (await amy.open("dead", source="returns.dlq")).text
    assert ("1 not read" in text, "Another process is reading" in text, "empty" in text) == (True, True, False)
    assert "1 message." in (await amy.open("dead", source="returns.dlq")).text


async def test_pages_share_a_look_until_the_depth_changes_or_it_is_old(app, amy, monkeypatch):
    scanned = []

    async def counted(mq, source, scan=dead_letters.scan, **options):
        scanned.append(source)
        return await scan(mq, source, **options)

    async def looks_after_a_page():
        await amy.open("dead", source="orders.dlq")
        return scanned.count("orders.dlq")

    monkeypatch.setattr(dead_letters, "scan", counted)
    monkeypatch.setattr(kept_looks, "KEPT_SECONDS", 600)
    await amy.open("dead")
    assert [await looks_after_a_page() for _ in range(2)] == [1, 1]
    await app.mq.send("orders.dlq", 0)
    assert await looks_after_a_page() == 2
    monkeypatch.setattr(kept_looks, "KEPT_SECONDS", 0)
    assert await looks_after_a_page() == 3


async def test_only_the_deck_that_has_previewed_a_part_purges_it(app, amy):
    async with holding(app.mq, 20):
        preview = await amy.open("acts/purge-messages", source="orders.dlq", all=1)
    other = Visitor(Deck(app, authorize=by_header))
    assert "does not know which" in (await other.press(preview, "Purge 200", confirm="purge 200")).text
    assert "200 purged" in (await amy.press(preview, "Purge 200", confirm="purge 200")).text
    left = await dead_letters.peek(app.mq, "orders.dlq", limit=100)
    assert [each.id for each in left] == [f"m-{number}" for number in range(20)]
