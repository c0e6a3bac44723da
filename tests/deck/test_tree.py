"""The tree of an id in the Deck, and the other pages that show a message before an operator decides on it."""

import re

import pytest
from axe_playwright_python.async_playwright import Axe
from msgspec.structs import replace
from playwright.async_api import expect

import acemq
from acemq import EncryptedCodec, Envelope, FatalError, JsonCodec, Keyring, OutboxRecord, RetryPolicy
from acemq.deck import Deck, Operator
from acemq.deck.deck import sources_of
from tests.deck.browsing import browser as browser
from tests.deck.browsing import chromium as chromium
from tests.deck.browsing import new_page
from tests.deck.serving import FIND_PROBLEMS, serving
from tests.deck.shop import Visitor, by_header
from tests.ops.explain.conftest import engine as engine
from tests.ops.explain.corrected import Bank
from tests.ops.explain.order_shop import Order, OrderShop, Service, part_named, tree_of_order

MARKUP = "<b id=x>\x1b[2J\u202e"


def visitor_of(service, role="purge"):
    return Visitor(Deck(service.app, authorize=by_header), role)


@pytest.fixture
async def orders(url, engine):
    async with OrderShop(url, engine).running() as shop:
        yield shop


@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("theme", ["light", "dark"])
@pytest.mark.parametrize("width", [1440, 360], ids=["desk", "phone"])
async def test_an_order_is_found_repaired_from_its_tree_and_then_shown_as_handled(
    browser, orders, width, theme, tmp_path
):
    await orders.order()
    page = await new_page(browser, viewport={"width": width, "height": 800}, color_scheme=theme)
    ship = page.locator(".part", has=page.get_by_text("ship", exact=True))

    async def problems(name):
        await page.screenshot(path=tmp_path / f"{name}-{width}-{theme}.png", full_page=True)
        await page.evaluate(Axe().axe_script)
        return await page.evaluate(FIND_PROBLEMS)

    async with serving(Deck(orders.app, authorize=lambda _: Operator("amy", "operate"))) as site:
        await page.goto(f"{site}queues/pipeline/review")
        await expect(page.locator(".flow li").last).to_contain_text("1 dead-lettered")
        assert await problems("pipeline") == []
        if width < 1024:
            await page.get_by_role("button", name="Menu").click()
        await page.get_by_role("searchbox").fill("order-42")
        await page.keyboard.press("Enter")
        await expect(ship).to_contain_text("dead letter")
        await expect(ship).to_contain_text("NoCourier: none for 10115")
        assert await problems("stopped") == []

        orders.has_courier = True
        await ship.get_by_role("link", name="Replay").click()
        await page.get_by_label("Type replay 1 to confirm").fill("replay 1")
        await page.get_by_role("button", name="Replay 1").click()
        await orders.until("order-42", *tree_of_order("handled"))
        await page.get_by_role("link", name="Back to the tree").click()
        await expect(ship.locator(".state")).to_have_text("handled")
        assert await problems("handled") == []
        await page.close()


async def test_a_dead_letter_and_a_job_lead_to_the_tree_of_their_order(orders):
    job = part_named(await orders.order(), "invoice.send").id
    amy = visitor_of(orders)
    listed = await amy.open("dead", source="review.ship.dlq")
    assert '{"id": 42, "cents": 2489' in listed.text
    letter = await amy.press(await amy.open("explain/order-42"), "See the message")
    for page in (letter, await amy.open(f"jobs/{job}")):
        assert "order-42 has 7 parts" in (await amy.press(page, "See its tree")).text


async def test_a_held_message_is_seen_before_its_skip_and_resumed_from_its_tree(orders):
    orders.closed_accounts.add("b-2")
    await orders.ledger.send(Order(7, 4711, "b-2"), message_id="m/1")
    await orders.until("b-2", "ledger: held")
    amy = visitor_of(orders)
    queue, tree = await amy.open("queues/ordered/ledger"), await amy.open("explain/b-2")
    for page in (queue, await amy.press(queue, "Skip the message"), tree):
        assert ('"cents": 4711' in page.text, "<locals>.book" in page.text) == (True, True)
    orders.closed_accounts.clear()
    resumed = await amy.press(tree, "Resume the key")
    assert (resumed.response.url.path, "The key is resumed" in resumed.text) == ("/explain/b-2", True)
    await orders.until("m/1", "ledger: handled")


@pytest.mark.parametrize(
    ("control", "has_record", "said"),
    [
        ("all", True, None),
        ("all", False, None),
        ("resume", True, "the body as it was sent"),
        ("resume", False, "The body was not read"),
    ],
)
async def test_a_halt_has_the_body_of_its_process_or_says_what_it_has_instead(url, engine, control, has_record, said):
    service = Service(url, engine, control=control)
    ledger = service.app.ordered("ledger", str).partitions(1)

    @ledger.consume(retry=RetryPolicy.none())
    async def book(entry: str) -> None:
        raise FatalError("closed")

    async with service.running():
        await (service.send(ledger, "rent", key="amy") if has_record else ledger.send("rent", key="amy"))
        (part,) = (await service.until("amy", "ledger: halted")).parts
        amy = visitor_of(service)
        skip = f"acts/skip-message?queue=ledger&partition=0&message={part.id}"
        for address in ("queues/ordered/ledger", skip, "explain/amy"):
            text = (await amy.open(address)).text
            labels = [each for each in ("the body as it was sent", "The body was not read") if each in text]
            assert ('"rent"' in text, labels) == (control == "all" or has_record, [said] if said else [])
            assert "<locals>.book" in text


async def test_a_page_that_refreshes_asks_a_process_once_for_a_body(calm_shop, amy, caplog):
    await calm_shop.ledger.halt(1)
    caplog.set_level("INFO", "acemq.audit")
    await Visitor(calm_shop.deck(), "view").open("queues/ordered/ledger")
    for _ in range(2):
        await amy.open("queues/ordered/ledger")
    assert caplog.text.count("amy (control): show_message") == 1


async def test_a_record_behind_a_retired_one_leads_to_it_and_their_ids_are_whole(calm_shop, amy):
    ids = [f"order-10{number}-payment-confirmation" for number in (41, 42)]
    for id in ids:
        await calm_shop.outbox.add(OutboxRecord.of("shop", "paid", 7, envelope=Envelope.of("paid", id=id), key="acme"))
    await calm_shop.outbox.failed(ids[0], "no such exchange", (await calm_shop.outbox.claim(1)).token)
    tree = await amy.open(f"explain/{ids[1]}")
    assert f"it waits behind the retired record {ids[0]}" in tree.text
    assert (await amy.press(tree, "See the retired record")).response.url.path == f"/outbox/{ids[0]}"
    for address in ("outbox", "acts/release-records?all=1"):
        assert ids[0] in (await amy.open(address)).text


async def test_each_page_about_other_work_under_a_known_id_names_its_new_id(url, engine):
    async with Bank(url, engine).running() as bank:
        await bank.app.mq.send("payments", {"n": 1}, message_id="p-1")
        await bank.until("p-1", "payments: handled")
        await bank.app.mq.send("payments", {"n": 2}, message_id="p-1")
        await bank.until_dead("payments.parked")
        amy = visitor_of(bank)
        letter = await amy.open("dead/payments.parked/p-1")
        new_id = re.search(r"the new id (\S+)\.", letter.text)[1]
        preview, form = await amy.press(letter, "Replay"), await amy.press(letter, "Correct")
        result = await amy.press(form, "Correct and replay", body='{"n": 3}', force="on")
        assert all(new_id in each.text for each in (preview, form, result))
        assert "with its headers and a new id" in form.text
        await bank.until(new_id, "payments: handled")


async def in_trouble(shop, account):
    """Return the addresses of all pages that could show a payload of this account."""
    shop.closed_accounts.add(account)
    await shop.send("orders", Order(42, 4711, account), "order-42")
    await shop.until(
        "order-42", *(each.replace("ledger: handled", "ledger: held") for each in tree_of_order("dead letter"))
    )
    return "explain/order-42", "queues/ordered/ledger", "dead?source=review.ship.dlq"


async def test_markup_and_control_characters_stay_text(url, engine):
    async with OrderShop(url, engine, cause=MARKUP).running() as shop:
        for address in await in_trouble(shop, MARKUP):
            page = await visitor_of(shop).open(address)
            assert "<b id=x>" in page.text
            assert not any(each in page.html for each in ("<b id=x>", "\x1b", "\u202e"))


async def test_the_role_view_sees_no_body_and_no_repair(orders):
    for address in await in_trouble(orders, "b-2"):
        assert '"cents"' in (await visitor_of(orders, "operate").open(address)).text
        page = await visitor_of(orders, "view").open(address)
        assert not any(
            each in page.html for each in ("cents", "amy@example.org", "acts/replay-messages?", "acts/resume")
        )


async def test_an_encrypted_body_is_not_decrypted(url, engine):
    codec = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))
    async with OrderShop(url, engine, codec=codec).running() as shop:
        for address in await in_trouble(shop, "b-2"):
            page = await visitor_of(shop).open(address)
            assert ("(encrypted)" in page.text, "cents" in page.html) == (True, False)


async def test_while_no_process_runs_the_overview_has_the_queues_of_the_app_and_no_question_marks(url, engine):
    shop = Service(url, engine)
    ledger = shop.app.ordered("ledger", int).partitions(8)

    @ledger.consume()
    async def book(number: int) -> None: ...

    async with acemq.connect(url) as mq:
        async with shop.running():
            pass
        sources = replace(sources_of(shop.app, None, None, None)(), broker=sources_of(mq, None, None, None)().broker)
        amy = Visitor(Deck(replace(sources, answer_wait=0.01), authorize=by_header))
        page = await amy.open()
        assert [each["label"] for each in page.links if "ledger" in each["label"]] == ["ledger"]
        assert ("ordered, 8 partitions" in page.text, "?" in page.text) == (True, False)
        assert (await amy.press(page, "ledger")).status == 200
