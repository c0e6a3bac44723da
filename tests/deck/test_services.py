"""The Decks of two services have one attention list and one tree. A repair goes to the service that owns the part."""

import re
from contextlib import AsyncExitStack

import pytest
from axe_playwright_python.async_playwright import Axe
from msgspec.structs import replace
from playwright.async_api import expect

from acemq import App, FatalError, Topology
from acemq.deck import Deck, Operator
from acemq.deck.deck import sources_of
from acemq.deck.services import side_by_side
from tests.deck.browsing import browser as browser
from tests.deck.browsing import chromium as chromium
from tests.deck.browsing import new_page
from tests.deck.serving import FIND_PROBLEMS, serving
from tests.deck.shop import Visitor, by_header
from tests.ops.explain.conftest import both as both
from tests.ops.explain.conftest import engine as engine
from tests.ops.explain.conftest import service as service
from tests.ops.explain.order_shop import part_named
from tests.ops.explain.two_services import ALL_HANDLERS, FATES
from tests.support.waiting import until_async

TICK = '<h2 class="verdict"><span class="state done">'


def deck_for(role):
    return lambda sources, title: Deck(sources, authorize=lambda _: Operator("amy", role), title=title)


def site_of(both, role="operate"):
    return side_by_side(both.sources(), "production", deck_for(role))


async def test_a_repair_in_the_tree_of_the_shop_goes_to_billing(both):
    await both.order({"order-1": "held", "order-2": "declined"})
    amy = Visitor(site_of(both))
    assert (await amy.open()).response.url.path == "/shop/"
    assert (await amy.press(await amy.open(), "Service billing")).response.url.path == "/billing/"
    letter = await amy.press(await amy.open("shop/explain/order-2"), "See the message")
    assert (letter.status, letter.response.url.path.startswith("/billing/dead/payments.dlq/")) == (200, True)

    both.is_repaired = True
    resumed = await amy.press(await amy.open("shop/explain/order-1"), "Resume the key")
    assert (resumed.response.url.path, "orders in shop" in resumed.text) == ("/billing/explain/order-1", True)
    await both.until_recorded("order-1", ALL_HANDLERS)


async def test_a_correction_from_the_overview_of_the_shop_is_checked_by_billing(both):
    await both.order({"order-1": "declined"})
    amy = Visitor(site_of(both, "purge"))
    letters = await amy.press(await amy.open("shop/"), "See the causes")
    assert letters.response.url.path == "/billing/dead"
    assert (await amy.open("shop/queues/ordered/ledger")).response.url.path == "/billing/queues/ordered/ledger"
    assert (await amy.open("shop/queues/broker/orders")).response.url.path == "/shop/queues/broker/orders"
    id = part_named(await both.explain("order-1"), "payments").id
    form = await amy.press(await amy.open(f"shop/dead/payments.dlq/{id}"), "Correct")
    misspelt = '{"ordr": "order-1", "fate": "paid"}'
    refused = await amy.press(form, "Correct and replay", body=misspelt)
    assert (refused.status, "does not fit its handler" in refused.text) == (400, True)

    alone = Visitor(Deck(both.shop.app, authorize=by_header))
    form = await alone.open("acts/correct-message", source="payments.dlq", id=id)
    refused = await alone.press(form, "Correct and replay", body=misspelt)
    assert (refused.status, "Delete the original, although the new body is not checked" in refused.text) == (400, True)
    assert (await both.shop.app.mq.depth("payments.dlq")).ready == 1
    await alone.press(refused, "Correct and replay", body=misspelt.replace("ordr", "order"), unchecked="on")
    await both.until_recorded("order-1", ALL_HANDLERS)


@pytest.mark.full
async def test_the_troubles_of_billing_are_listed_once_and_stay_when_it_stops(both):
    await both.order({"order-1": "held", "order-2": "declined"})
    running = (await Visitor(site_of(both)).open("shop/")).text
    held = part_named(await both.explain("order-1"), "ledger").id
    await both.stop_billing()
    amy = Visitor(site_of(both))
    stopped = await amy.open("shop/")
    for text in (running, stopped.text):
        assert [
            text.count(each) for each in ("payments.dlq has 1", "In billing: payments.dlq", "In billing: ledger,")
        ] == [1] * 3
    assert "Service billing: Only processes of other programs have answered" in stopped.text
    assert "may be halted" in (await amy.press(stopped, "See the held keys in billing")).text

    tree = await amy.open("shop/explain/order-1")
    assert ("no process has answered for its partition" in tree.text, "Resume the key" in tree.text) == (True, False)
    refused = await amy.post(f"billing/acts/resume-key?queue=ledger&partition=0&message={held}")
    assert (refused.status, "or its worker is stopped" in refused.text) == (409, True)


@pytest.mark.full
@pytest.mark.timeout(600)
async def test_the_start_page_keeps_a_dead_letter_that_only_a_stopped_service_knows(browser, service, url):
    billing = App(url, name="billing")

    @billing.consume("refunds", int)
    async def refund(cents: int) -> None:
        raise FatalError("the card has expired")

    billing.declare(Topology().queue("refunds", dead_letter=True))
    page = await new_page(browser, viewport={"width": 1280, "height": 800})
    entries = page.locator(".attention li")
    async with service.running(), AsyncExitStack() as worker:
        await worker.enter_async_context(billing.lifespan())
        await billing.mq.send("refunds", 7)
        await until_async(lambda: service.app.mq.replay("refunds.dlq").pending())
        shop = replace(service.sources(), service="shop", answer_wait=None)
        other = replace(sources_of(billing, None, None, None)(), service="billing", broker=shop.broker)
        async with serving(side_by_side([shop, other], "", deck_for("operate"))) as site:
            await page.goto(site)
            await expect(entries).to_have_text([re.compile(r"In billing: refunds.dlq has 1 message")])
            await worker.aclose()
            await expect(page.locator("#attention")).to_contain_text("halts")  # The refresh has noticed the stop.
            await expect(entries).to_have_count(1)
            await expect(page.get_by_role("link", name="Service billing needs attention")).to_be_visible()
            await page.evaluate(Axe().axe_script)
            assert await page.evaluate(FIND_PROBLEMS) == []
            await page.get_by_role("link", name="Dead letters").click()
            await expect(page.locator(".verdict")).to_have_text("None in shop")
            await page.get_by_role("link", name="See the causes in billing").click()
            await expect(page.get_by_role("group", name="Error")).to_contain_text("the card has expired")
            assert page.url.startswith(f"{site}billing/dead")
    await page.close()


async def test_only_a_whole_tree_has_a_tick_and_the_id_for_another_service_is_whole(both):
    await both.order({"order-1": "paid"})
    alone = await Visitor(Deck(both.shop.app, authorize=lambda _: Operator("amy", "view"))).open("explain/order-1")
    assert TICK not in alone.html
    assert f"ask that service for {part_named(await both.explain('order-1'), 'payments').id}" in alone.text
    amy = Visitor(site_of(both))
    assert TICK in (await amy.open("shop/explain/order-1")).html
    await both.shop.execute("DELETE FROM acemq_outbox")
    page = await amy.open("shop/explain/order-1")
    assert (TICK in page.html, "No outbox record is known to begin this tree" in page.text) == (False, True)


@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("width", [1440, 360], ids=["desk", "phone"])
async def test_the_tree_of_two_services_fits_the_screen(browser, both, width, tmp_path):
    await both.order({f"order-{each}": each for each in FATES} | {"order-old": "paid"})
    await both.shop.execute("""DELETE FROM acemq_outbox WHERE headers LIKE '%"order-old"%'""")
    page = await new_page(browser, viewport={"width": width, "height": 800})
    async with serving(site_of(both)) as site:
        for name in (*FATES, "old"):
            await page.goto(f"{site}shop/explain/order-{name}")
            await expect(page.locator(".part", has_text="payments")).to_contain_text("in billing")
            await page.screenshot(path=tmp_path / f"{name}-{width}.png", full_page=True)
            await page.evaluate(Axe().axe_script)
            assert await page.evaluate(FIND_PROBLEMS) == []
        await page.close()
