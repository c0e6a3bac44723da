"""Operators in Chromium: ticks, two tabs with one form, a correction, a stopped replay, and the end of a session."""

from datetime import timedelta
from decimal import Decimal
from urllib.parse import urljoin

import pytest
from axe_playwright_python.async_playwright import Axe
from playwright.async_api import expect

from acemq.deck import Deck, Operator
from acemq.deck.acts import bulk
from acemq.deck.token_gate import TokenGate
from acemq.jobs import Jobs, Place
from tests.deck.browsing import browser as browser
from tests.deck.browsing import chromium as chromium
from tests.deck.browsing import new_page
from tests.deck.documents import document_of
from tests.deck.serving import FIND_PROBLEMS, serving
from tests.deck.shop import OWN_PAGE, Visitor
from tests.deck.twins import bodies_left, fail, until_dead
from tests.ops.explain.conftest import engine as engine
from tests.ops.explain.corrected import Bank

TOKEN = "a-token-with-thirty-two-characters"
PRESS_STOP = """addEventListener("load", () => setTimeout(() => {
    [...document.links].find((each) => each.textContent === "Stop here")?.click();
}))"""
"""These pages last for a moment only, which a click from outside could miss."""

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


def started_deck(shop):
    gate = TokenGate(TOKEN, Operator("amy", "purge"), asks=True)
    return gate.around(shop.deck(authorize=gate.operator_of))


@pytest.fixture
async def site(calm_shop):
    async with serving(started_deck(calm_shop)) as address:
        yield address


async def sign_in(page, name):
    await page.get_by_label("Your name").fill(name)
    await page.get_by_label("Token").fill(TOKEN)
    await page.get_by_role("button", name="Sign in").click()
    await expect(page.get_by_text(f"{name}, role purge")).to_be_visible()


async def open_as(browser, address, name="amy"):
    page = await new_page(browser, viewport={"width": 1280, "height": 900})
    await page.goto(address)
    await sign_in(page, name)
    return page


async def confirm(page, words):
    await page.get_by_label(f"Type {words} to confirm").fill(words)
    await page.keyboard.press("Enter")


async def test_one_of_two_is_purged_and_an_old_form_is_refused(calm_shop, site, browser, tmp_path):
    await fail(calm_shop, "original", "duplicate")
    page = await open_as(browser, f"{site}dead?source=orders.dlq&where=error~bank")
    await expect(page.get_by_role("columnheader", name="Error")).to_be_visible()
    await page.screenshot(path=tmp_path / "rows.png")
    await page.get_by_role("checkbox").nth(1).check()
    await page.get_by_role("button", name="Purge…").click()
    await page.get_by_role("link", name="Back").click()
    await expect(page.get_by_label("Where")).to_have_value("error~bank")
    await page.get_by_role("checkbox").nth(1).check()
    await page.get_by_role("button", name="Purge…").click()
    await confirm(page, "purge 1")
    await expect(page.locator(".verdict")).to_have_text("1 purged")
    assert await bodies_left(calm_shop) == ["original"]

    form = f"{site}acts/correct-message?source=orders.dlq&id=pay-1"
    await page.goto(form)
    colleague = await open_as(browser, form, "ben")
    for each, body in ((colleague, '"price 555"'), (page, '"new street"')):
        await until_dead(calm_shop, 1)
        await each.get_by_label("Body").fill(body)
        async with each.expect_navigation():
            await each.get_by_role("button", name="Correct and replay").click()
    await expect(page.get_by_role("group", name="Present value")).to_have_text('"price 555"')
    await page.screenshot(path=tmp_path / "conflict.png")
    await page.evaluate(Axe().axe_script)
    assert await page.evaluate(FIND_PROBLEMS) == []
    await page.get_by_label("Replace the present value").check()
    await page.get_by_role("button", name="Correct and replay").click()
    await expect(page.get_by_role("status")).to_contain_text("is corrected")
    await until_dead(calm_shop, 1)
    assert await bodies_left(calm_shop) == ["new street"]


async def test_each_form_that_is_reached_by_back_keeps_the_change_of_a_colleague(calm_shop, site, browser):
    (job,) = await calm_shop.kill_jobs(1)
    await calm_shop.report.enqueue()
    await fail(calm_shop, "original")
    page, ben = await open_as(browser, site), Visitor(calm_shop.deck())
    forms = [
        (f"edit-job?job={job}", "arguments", "Save", '{"to": "amy"}', '{"to": "ben"}', '"to": "ben"'),
        ("cap-queue?queue=reports", "cap", "Set the cap", "3", "7", "7"),
        ("cap-groups?queue=reports", "cap", "Set the group cap", "3", "7", "7"),
        ("correct-message?source=orders.dlq&id=pay-1", "body", "Correct and replay", '"amy"', '"ben"', '"ben"'),
    ]
    for act, field, button, mine, theirs, present in forms:
        await page.goto(f"{site}acts/{act}")
        await page.locator(f"#{field}").fill(mine)
        await page.get_by_role("link", name="Audit").click()
        await expect(page.get_by_role("heading", name="Audit", level=1)).to_be_visible()
        assert (await ben.press(await ben.open(f"acts/{act}"), button, **{field: theirs})).status == 200
        await until_dead(calm_shop, 1)
        await page.go_back()
        await expect(page.get_by_role("status")).to_contain_text("has changed since you opened the form")
        if field != "cap":
            await expect(page.locator(f"#{field}")).to_have_value(mine)
        await page.get_by_role("button", name=button).click()
        await expect(page.get_by_role("alert")).to_contain_text("Nothing was saved")
        await expect(page.get_by_role("group", name="Present value")).to_contain_text(present)
    queue = next(each for each in await calm_shop.jobs.queues.all() if each.name == "reports")
    assert ((await calm_shop.jobs.get(job)).arguments["to"], queue.cap, queue.group_cap) == ("ben", 7, 7)
    assert await bodies_left(calm_shop) == ["ben"]


async def test_a_typed_amount_keeps_its_digits_and_a_restart_ends_the_session(calm_shop, browser):
    @calm_shop.jobs.task("refund")
    async def refund(amount: Decimal) -> None: ...

    decks = [started_deck(calm_shop)]

    async def newest(scope, receive, send):
        await decks[-1](scope, receive, send)

    async def enqueue():
        await page.get_by_label("Task").select_option("refund")
        await page.get_by_label("Arguments").fill('{"amount": 12345678901234567.89}')
        await page.get_by_role("button", name="Enqueue").click()

    async with serving(newest) as site:
        page = await open_as(browser, f"{site}acts/enqueue")
        await enqueue()
        await expect(page.get_by_role("status")).to_contain_text("is enqueued")
        cookies = await page.context.cookies()
        await page.goto(f"{site}acts/enqueue")
        assert (await page.request.post(f"{site}sign-out", headers=OWN_PAGE, max_redirects=0)).status == 303
        decks.append(started_deck(calm_shop))
        await page.context.add_cookies(cookies)
        await enqueue()
        await expect(page.get_by_role("alert")).to_contain_text("Nothing was saved, as your session has ended")
        assert (await page.request.get(f"{site}jobs")).status == 403
        await sign_in(page, "amy")
        await expect(page.get_by_role("heading", name="Enqueue a job")).to_be_visible()
    (job,) = (await calm_shop.jobs.read.page(Place.ACTIVE)).rows
    assert job.arguments == {"amount": Decimal("12345678901234567.89")}


async def test_after_a_correction_each_page_has_the_amount_that_the_handler_has(browser, url, engine):
    page = await new_page(browser)
    body = page.get_by_role("group", name="Body", exact=True)
    async with Bank(url, engine).running() as bank:
        await bank.send(bank.ledger, {"n": -700}, "e-1")
        await bank.until_dead("ledger.0.dlq")
        async with serving(Deck(bank.app, authorize=lambda _: Operator("amy", "purge"))) as site:
            await page.goto(f"{site}acts/correct-message?source=ledger.0.dlq&id=e-1")
            await page.get_by_label("Body", exact=True).fill('{"n": 700}')
            await page.get_by_role("button", name="Correct and replay").click()
            await bank.until("e-1", "ledger: halted")
            await page.goto(f"{site}queues/ordered/ledger")
            await expect(body).to_have_text('{ "n": 700 }')
            await page.get_by_role("link", name="Skip the message").click()
            await expect(page.get_by_role("heading", name="Skip 1 message")).to_be_visible()
            await expect(body).to_have_text('{ "n": 700 }')
            await page.goto(f"{site}explain/e-1")
            await expect(body).to_have_text('{ "n": 700 }')

            bank.is_open = True
            await page.get_by_role("button", name="Resume partition 0").click()
            await bank.until("e-1", "ledger: handled")
            await page.get_by_role("link", name="Look again").click()
            await expect(page.locator(".verdict")).to_have_text("Handled after a correction in ledger")
            await expect(page.locator(".part code")).to_have_text('as it was sent: {"n": -700}')
    await page.close()


async def test_a_correction_that_no_service_can_check_needs_a_tick(calm_shop, browser):
    await fail(calm_shop, "original")
    async with serving(Deck(calm_shop.app.mq, authorize=lambda _: Operator("amy", "purge"))) as site:
        page = await new_page(browser)
        await page.goto(f"{site}acts/correct-message?source=orders.dlq&id=pay-1")
        await page.get_by_label("Body", exact=True).fill('"new"')
        await page.get_by_role("button", name="Correct and replay").click()
        await expect(page.get_by_role("alert")).to_contain_text("Nothing was changed")
        assert await bodies_left(calm_shop) == ["original"]
        await page.get_by_label("Delete the original").check()
        await page.get_by_role("button", name="Correct and replay").click()
        await expect(page.get_by_role("status")).to_contain_text("is corrected")


async def test_a_requeue_of_all_leaves_a_cancelled_job_and_has_the_name_of_the_next_operator(calm_shop, site, browser):
    jobs = calm_shop.jobs
    await (await calm_shop.send.enqueue("unwanted")).cancel()
    (failed,) = await calm_shop.kill_jobs(1)
    page = await open_as(browser, site)
    cookies = await page.context.cookies()
    await page.get_by_role("button", name="Sign out").click()
    await expect(page.get_by_role("heading", name="Sign in")).to_be_visible()
    await page.context.add_cookies(cookies)
    await page.goto(f"{site}jobs?place=dead")
    await sign_in(page, "ben")
    await page.get_by_role("link", name="Requeue all").click()
    await confirm(page, "requeue 2")
    await expect(page.get_by_role("status")).to_contain_text("1 skipped: it was cancelled")
    assert [(each.id, each.requeued_by) for each in (await jobs.read.page(Place.ACTIVE)).rows] == [(failed, "ben")]


@pytest.mark.parametrize("slice_seconds", [3600, 0.5], ids=["in the first slice", "between slices"])
async def test_a_stopped_replay_shows_its_final_count(calm_shop, site, browser, monkeypatch, slice_seconds):
    monkeypatch.setattr(bulk, "SLICE", timedelta(seconds=slice_seconds))
    await calm_shop.dead_letter(500)
    calm_shop.is_failing = False
    page = await open_as(browser, f"{site}acts/replay-messages?source=orders.dlq&all=1")
    await page.get_by_label("Messages per second").fill("1")
    await page.add_init_script(PRESS_STOP)
    await confirm(page, "replay 500")
    await expect(page.get_by_role("link", name="See what is left")).to_be_visible()
    replayed = 500 - await calm_shop.depth()
    await expect(page.locator(".verdict")).to_have_text(f"{replayed} of 500 replayed")


async def test_a_fan_out_is_cancelled_and_requeued_with_all_its_children(browser, tmp_path):
    jobs = Jobs("memory://")
    document = document_of(jobs, 120, 62)
    gate = TokenGate(TOKEN, Operator("amy", "purge"), asks=True)
    async with jobs, serving(gate.around(Deck(jobs=jobs, authorize=gate.operator_of))) as address:
        handle = await document.enqueue()
        await jobs.run("default", "pages", until_idle=True)
        page = await open_as(browser, address)
        await page.goto(urljoin(page.url, f"jobs/{handle.id}"))
        await page.get_by_role("link", name="Cancel with its children…").click()
        await confirm(page, "cancel 58")
        await expect(page.get_by_text("62 children succeeded, 58 children cancelled")).to_be_visible()
        await expect(
            page.get_by_text("It waits for a worker of queue default, which has no live worker")
        ).to_be_visible()
        await page.evaluate(Axe().axe_script)
        for width in (390, 1280):
            await page.set_viewport_size({"width": width, "height": 900})
            await page.screenshot(path=tmp_path / f"cancelled-{width}.png")
            assert await page.evaluate(FIND_PROBLEMS) == []
        await page.get_by_role("link", name="Requeue with its children…").click()
        await page.get_by_role("button", name="Requeue them").click()
        await expect(page.get_by_text("Requeued 59 jobs.")).to_be_visible()
        await jobs.run("default", "pages", until_idle=True)
        assert (await handle.get()).state == "succeeded"
