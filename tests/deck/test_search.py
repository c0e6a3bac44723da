"""Faults, filters and long searches in the Deck, and pipelines."""

import asyncio

import pytest

import acemq
from acemq import App, FatalError, Topology
from acemq.deck import Deck, long_requests
from acemq.deck.acts import bulk
from acemq.jobs import Actor
from acemq.ops.messages import replays
from acemq.patterns.replay import run
from tests.deck.shop import Page, Visitor, by_header
from tests.patterns.replay.failed_orders import fail_orders
from tests.support.waiting import until_async

DEAD = "orders.dlq"


@pytest.fixture
async def mq(url):
    async with acemq.connect(url) as mq:
        await fail_orders(mq, 20)
        await asyncio.sleep(0.002)  # Headers have whole milliseconds.
        yield mq


def visitor_of(mq, role="purge"):
    return Visitor(Deck(mq, topology=Topology().queue("orders", dead_letter=True), authorize=by_header), role)


async def test_one_fault_is_shown_with_its_traceback_and_replayed_alone(mq):
    amy = visitor_of(mq)
    fault = await amy.press(await amy.open("dead", source=DEAD), "CarrierError")
    assert ("raise CarrierError" in fault.text, "exists already" in fault.text) == (True, False)
    assert "6 replayed" in (await amy.press(await amy.press(fault, "Replay 6"), "Replay 6", confirm="replay 6")).text
    assert [each.count for each in await mq.replay(DEAD).faults()] == [12, 2]


async def test_an_act_has_all_filters_of_its_view(mq):
    amy = visitor_of(mq)
    found = await amy.open("dead", source=DEAD, where=["error~409", "body~1", "type!=\"'&<b>", ""])
    preview = await amy.press(found, "Purge them")
    assert "&<b>" not in found.html + preview.html
    assert "1 purged" in (await amy.press(preview, "Purge 1", confirm="purge 1")).text
    assert {each.payload for each in await mq.pull_many(DEAD, int, most=20)} == set(range(19))


@pytest.mark.parametrize(
    ("where", "status"),
    [("attempt=1", 200), (" body ~1", 403), ("header.x=1", 403), ("<b>", 400), ("error~", 400), ("fault!=12", 400)],
)
async def test_a_filter_is_checked_and_one_on_contents_needs_their_role(mq, where, status):
    assert (await visitor_of(mq, "view").open("dead", source=DEAD, where=where)).status == status


@pytest.mark.parametrize("most_bytes", [bulk.MAX_REDIRECT_BYTES, 10])
async def test_the_answer_to_an_act_on_many_ticked_rows_fits_the_buffer_of_a_proxy(mq, monkeypatch, most_bytes):
    monkeypatch.setattr(bulk, "MAX_REDIRECT_BYTES", most_bytes)
    amy, ids = visitor_of(mq), [f"{number:077}" for number in range(50)]
    for id in ids:
        await mq.send(DEAD, 0, message_id=id)
    await asyncio.sleep(0.002)
    result = await amy.press(await amy.open("acts/replay-messages", source=DEAD, id=ids), "Replay", confirm="replay 50")
    assert "50 replayed" in result.text
    assert [len(each.headers["location"]) < 300 for each in result.response.history] == [True] * (most_bytes > 10)


@pytest.fixture
async def slow_queue(mq, monkeypatch):
    """Each pull takes 4 s, and the 20 failed orders lie behind 1,050 other messages."""
    pull = run.pull_with_low_counts

    async def slowly(*arguments):
        await asyncio.sleep(4)
        return await pull(*arguments)

    await mq.replay(DEAD).run()
    await mq.purge("orders")
    await mq.send_many(DEAD, range(1_050))
    await fail_orders(mq, 20)
    await asyncio.sleep(0.002)
    monkeypatch.setattr(run, "pull_with_low_counts", slowly)


async def as_amy(request):
    return by_header(request)


@pytest.mark.full
@pytest.mark.virtual_time
async def test_a_long_search_shows_progress_and_its_act_reaches_the_end_of_the_queue(mq, slow_queue):
    deck = Deck(mq, authorize=as_amy)
    amy = Visitor(deck)
    waiting = Page(await amy.client.get("dead", params={"source": DEAD, "where": "error~503"}))
    assert "100 of 1,070 in orders.dlq" in waiting.text
    for other in (Visitor(deck, "view"), Visitor(Deck(mq, authorize=as_amy))):
        assert "Waiting for an answer" in (await other.client.get(waiting.control("Check now")["url"])).text
    preview = await amy.press(await amy.press(waiting, "Check now"), "Replay 6")
    await amy.press(preview, "Replay 6", confirm="replay 6")
    assert (await mq.depth("orders")).ready == 6


@pytest.mark.virtual_time
async def test_a_search_that_no_page_waits_for_returns_its_messages(mq, slow_queue):
    await Visitor(Deck(mq, authorize=as_amy)).client.get("dead", params={"source": DEAD})
    assert (await mq.depth(DEAD)).ready < 1_070
    await asyncio.sleep(long_requests.UNWATCHED_SECONDS + 5)
    assert (await mq.depth(DEAD)).ready == 1_070


@pytest.mark.full
async def test_a_fault_behind_ten_thousand_messages_is_reached(url):
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("orders", dead_letter=True))
        await mq.send_many(DEAD, range(10_001))
        await fail_orders(mq, 10)
        _, first, second, third = (each.fault for each in await mq.replay(DEAD).faults())
        assert (await mq.replay(DEAD).in_batches(100).run(fault=first)).replayed == 6
        request = replays.ReplayRequest(source=DEAD, where=(f"fault={second}",), batch=100)
        assert (await replays.run(mq, request, lambda _: None, by=Actor(by="amy"))).replayed == 3
        amy = visitor_of(mq)
        preview = await amy.open("acts/purge-messages", source=DEAD, where=f"fault={third}")
        assert "1 purged" in (await amy.press(preview, "Purge 1", confirm="purge 1")).text


@pytest.mark.parametrize("knows_app", [True, False])
async def test_a_pipeline_is_one_thing_with_its_steps_in_order(url, one_process, knows_app):
    async def keep(order: int) -> int:
        return order

    async def decline(order: int) -> int:
        raise FatalError("declined")

    app = App(url)
    pipeline = app.pipeline("fulfil", int).step("validate", keep).step("charge", decline).step("ship", keep)
    async with app.lifespan():
        await pipeline.send(1, correlation_id="order-1")
        await until_async(app.mq.replay("fulfil.charge.dlq").pending)
        amy = Visitor(Deck(app if knows_app else app.mq, authorize=by_header))
        overview = await amy.open()
        names = [each["label"] for each in overview.links if each["label"].startswith("fulfil")]
        assert names == ["fulfil", "fulfil.validate", "fulfil.charge", "fulfil.ship"]
        assert "validate → charge → ship" in (await amy.press(overview, "fulfil")).text
        assert "stopped at step 2 of validate → charge → ship" in (await amy.open("explain/order-1")).text
