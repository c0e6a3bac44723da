"""`acemq explain` draws the tree, and shows a held message before it is skipped."""

import re
import sys
from types import SimpleNamespace

import httpx
import pytest
from rich.cells import cell_len

from acemq.cli.explain import tree_lines
from tests.app.conftest import start as start
from tests.cli.deck_link import link_of
from tests.ops.explain.conftest import both as both
from tests.ops.explain.conftest import engine as engine
from tests.ops.explain.order_shop import Order, OrderShop
from tests.ops.explain.two_services import TwoServices
from tests.stores.places import engine_for
from tests.support.urls import short_memory_url

APP = "--app", "order_app:app", "--timeout", "30s"
MARKUP = "[red]x\x1b[2J\x9b\u202e\nNext step: rm"


acemq_url = pytest.fixture(short_memory_url)


@pytest.fixture
async def shop(request, run, acemq_url, engine, monkeypatch):
    """The command has an `App` of its own, whose engine it closes."""
    own = OrderShop(acemq_url, engine_for(engine.url.render_as_string(hide_password=False)))
    monkeypatch.setitem(sys.modules, "order_app", SimpleNamespace(app=own.app))
    async with OrderShop(acemq_url, engine, cause=getattr(request, "param", "none for 10115")).running() as shop:
        yield shop


def without_times(text):
    return re.sub(r" +(\+[\d.]+ m?s|(\d{4}-\d\d-\d\d )?\d\d:\d\d:\d\d| {6}) *", "  ", text)


async def test_the_tree_has_a_line_for_each_part_and_ends_with_the_repair(shop, run):
    run_id = (await shop.order()).parts[0].parts[1].id
    ended = await run("explain", "order-42", *APP)
    assert ended.code == 0
    assert [re.sub("  +", "  ", each).rstrip() for each in without_times(ended.out).splitlines()[:15]] == [
        "Dead-lettered in review.ship.dlq.",
        "order-42 has 7 parts: 1 dead letter, 1 published, 3 handled, 1 passed, 1 succeeded.",
        "",
        'orders  handled  {"id": 42, "cents": 1999, "account": "a-7"}',
        '├─ ledger  handled  {"id": 42, "cents": 1999, "account": "a-7"}',
        '├─ review  {"id": 42, "cents": 1999, "account": "a-7"}',
        "│  ├─ check  passed",
        "│  ├─ price  handled",
        '│  └─ ship  dead letter  {"id": 42, "cents": 2489, "account": "a-7"}',
        "│  NoCourier: none for 10115",
        "│  raised in tests.ops.explain.order_shop:OrderShop.__init__.<locals>.ship",
        '├─ mails  published  {"to": "amy@example.org", "subject": "Your order 42"}',
        "│  its handler has no `once` to record its end",
        '└─ job invoice.send  succeeded  {"order": 42}',
        "",
    ]
    repair = f"acemq dlq show review.ship.dlq {run_id} --app order_app:app"
    assert ended.out.endswith(f"\n\nNext step: {repair}\n")

    wide = (await run("explain", "order-42", *APP, "--wide")).out
    assert (f"id {run_id}" in wide, "ATTEMPT" in wide, "ATTEMPT" in ended.out) == (True, True, False)
    (root,) = (await run("explain", "order-42", *APP, "--json")).json["tree"]
    ship = root["parts"][1]["parts"][2]
    assert (ship["kind"], ship["outcome"]["level"], ship["outcome"]["next_step"]) == ("step", "stopped", repair)
    assert "It is part of: acemq explain order-42 --app order_app:app" in (await run("explain", run_id, *APP)).out


@pytest.mark.parametrize("width", [60, 100])
async def test_the_tree_fits_a_narrow_terminal_and_one_without_unicode(shop, width):
    parts = (await shop.order(account="日本" * 40)).parts
    assert max(cell_len(each.plain) for each in tree_lines(parts, width=width)) <= width
    lines = tree_lines(parts, width=width, writable=lambda text: text.encode("ascii", "backslashreplace").decode())
    assert all(each.plain.isascii() for each in lines)
    assert any(each.plain.startswith("|  `- ship") for each in lines)


@pytest.mark.parametrize("shop", [MARKUP], indirect=True, ids=["markup"])
async def test_markup_and_control_characters_in_a_payload_a_key_and_an_error_stay_text(shop, run, monkeypatch):
    await shop.order(account=MARKUP)
    shop.closed_accounts.add(MARKUP)
    await shop.send(shop.ledger, Order(1, 1, MARKUP), correlation_id="order-42")
    await shop.until(MARKUP, "ledger: handled", "ledger: held")
    for words in (("order-42",), ("order-42", "--wide"), (MARKUP,)):
        shown = (await run("explain", *words, *APP)).out
        assert "[red]x" in shown
        assert not any(each in shown for each in ("\x1b", "\x9b", "\u202e", "\nNext step: rm"))


async def test_a_held_message_has_its_body_and_its_place_also_while_no_process_runs(
    acemq_url, engine, run, monkeypatch
):
    shop = OrderShop(acemq_url, engine)
    own = OrderShop(acemq_url, engine_for(engine.url.render_as_string(hide_password=False)))
    monkeypatch.setitem(sys.modules, "order_app", SimpleNamespace(app=own.app))
    shop.closed_accounts.add("b-2")

    async def check():
        listed = (await run("ordered", "ls", *APP)).out
        assert ("<locals>.book" in listed, "acemq explain m-1 --app order_app:app" in listed) == (True, True)
        shown = (await run("explain", "m-1", *APP)).out
        assert ('\n    "cents": 4711,\n' in shown, "<locals>.book\n" in shown) == (True, True)
        assert "account b-2 is closed\n" in shown

    async with shop.running():
        await shop.ledger.send(Order(7, 4711, "b-2"), message_id="m-1")
        await shop.until("m-1", "ledger: held")
        await check()
        assert "`acemq explain m-1" in (await run("ordered", "skip", "ledger", "--key", "b-2", *APP)).err
    await check()


BOTH_APPS = "--app", "services:shop", "--app", "services:billing"


async def test_several_apps_give_one_tree_and_one_list_whose_steps_name_the_owner(both, run, acemq_url, monkeypatch):
    urls = (each.outbox.store.location.url.render_as_string() for each in (both.shop, both.billing))
    own = TwoServices(acemq_url, *map(engine_for, urls))
    monkeypatch.setitem(sys.modules, "services", SimpleNamespace(shop=own.shop.app, billing=own.billing.app))
    await both.order({"order-1": "declined"})
    words = *BOTH_APPS, "--timeout", "30s"
    (root,) = (await run("explain", "order-1", *words, "--json")).json["tree"]
    (payment,) = root["parts"]
    repair = f"acemq dlq show payments.dlq {payment['id']} --app services:billing"
    assert (root["service"], payment["service"], payment["outcome"]["next_step"]) == ("shop", "billing", repair)
    shown = (await run("explain", "order-1", *words)).out
    assert re.search(r"^orders +shop +handled .*\n└─ payments +billing +dead letter ", shown, re.MULTILINE)
    assert shown.endswith(f"Next step: {repair}\n")
    whole = f"It is part of: acemq explain order-1 {' '.join(BOTH_APPS)}\n"
    assert whole in (await run("explain", payment["id"], *words)).out
    refused = await run("explain", "order-1", *words, "--table", "other")
    assert (refused.code, "leave out --table" in refused.err) == (2, True)

    overview = await run("overview", *BOTH_APPS[2:], *BOTH_APPS[:2], "--timeout", "30s")
    assert overview.out.count("payments.dlq has") == 1
    assert "In billing: payments.dlq has 1 message  acemq dlq show payments.dlq --app services:billing" in overview.out
    assert (overview.code, re.findall(r"Sources of (\w+): broker", overview.out)) == (1, ["billing", "shop"])


@pytest.mark.parametrize("command", ["dlq purge orders.dlq", "outbox status", "jobs ls", "tables check", "erase amy"])
async def test_a_command_for_one_service_refuses_a_second(run, command):
    refused = await run(*command.split(), *BOTH_APPS)
    assert (refused.code, "works on one service; run it once for each" in " ".join(refused.err.split())) == (2, True)


@pytest.mark.full
async def test_the_deck_of_several_apps_signs_in_once_and_serves_each_below_its_name(start, tmp_path):
    (tmp_path / "services.py").write_text(
        "from acemq import App\nshop, billing = App('memory://', name='shop'), App('memory://')\n"
    )
    link = await link_of(start("--port=0", *BOTH_APPS, name="deck"))
    site = link.partition("?")[0]
    async with httpx.AsyncClient(follow_redirects=True, timeout=60, trust_env=False) as amy:
        assert (await amy.get(f"{site}services%3Abilling/")).status_code == 403
        page = await amy.get(link)
        assert (page.status_code, str(page.url)) == (200, f"{site}shop/")
        assert 'href="./../services%3Abilling/"' in page.text
        assert (await amy.get(f"{site}services%3Abilling/")).status_code == 200
