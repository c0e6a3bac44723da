"""The Deck in Chromium: accessibility, the keyboard, and what the script adds."""

from datetime import timedelta

import pytest
from axe_playwright_python.async_playwright import Axe
from playwright.async_api import expect

from acemq import RetryPolicy
from acemq.deck import Operator, long_requests
from acemq.deck.acts import bulk
from acemq.jobs import Place
from acemq.ops.jobs import bulk_jobs
from acemq.ops.messages import bulk_messages
from tests.deck.browsing import browser as browser
from tests.deck.browsing import chromium as chromium
from tests.deck.browsing import new_page
from tests.deck.serving import FIND_PROBLEMS, serving
from tests.support.waiting import until

SHOW_IN_PLACE = """async ([address, script]) => {
    const page = new DOMParser().parseFromString(await (await fetch(address)).text(), "text/html");
    history.replaceState(null, "", address);
    document.title = page.title;
    document.body.replaceWith(page.body);
    await import(script);
}"""
"""Unlike a navigation this keeps axe, which takes longer to load and compile than to run."""
NO_REFRESH = """{
    const fetchNow = fetch;
    fetch = (to, how) => how?.headers?.["Acemq-Refresh"] ? new Promise(() => {}) : fetchNow(to, how);
}"""
LOOKS = [(1440, "light"), (360, "dark"), (1440, "dark"), (360, "light")]

pytestmark = pytest.mark.timeout(600)


@pytest.fixture
async def site(shop):
    async with serving(shop.deck(authorize=lambda _: Operator("amy", "purge"))) as address:
        yield address


async def problems_of(browser, site, shop, looks_of, *, in_place=False):
    views = [
        *("", "dead", "dead?source=orders.dlq", "dead?reason=fatal", "dead/orders.dlq/m-0", "queues/jobs/reports"),
        *("queues/ordered/ledger", "jobs?since=x", "jobs?place=dead", f"jobs/{shop.dead[0]}", "schedules", "outbox"),
        *("schedules/hourly", "outbox/o-0", "workers", "audit", "explain/m-0", "acts/requeue-jobs?all=1"),
        *("acts/enqueue", "nowhere"),
    ]
    page, found, script = await new_page(browser), [], Axe().axe_script
    page.on("request", lambda request: request.url.startswith(site) or found.append(request.url))
    page.on("pageerror", lambda error: found.append(str(error)))
    page.on("console", lambda line: "Content Security Policy" in line.text and found.append(line.text))
    await page.add_init_script(NO_REFRESH)
    for number, address in enumerate(views):
        if number and in_place:
            await page.evaluate(SHOW_IN_PLACE, [site + address, f"{site}static/deck.js?{number}"])
        else:
            await page.goto(site + address)
            await page.evaluate(script)
        for width, theme in looks_of(number):
            await page.set_viewport_size({"width": width, "height": 900})
            await page.emulate_media(color_scheme=theme)
            found += [f"/{address}, {width}, {theme}: {each}" for each in await page.evaluate(FIND_PROBLEMS)]
    await page.close()
    return found


async def purge_a_fault_by_keyboard_without_script(browser, site, shop):
    page = await new_page(browser, java_script_enabled=False)

    async def tab_to(control):
        for _ in range(40):
            await page.keyboard.press("Tab")
            if await control.and_(page.locator(":focus")).count():
                return
        raise AssertionError(f"the keyboard does not reach {control}")

    await page.goto(site)
    for link in ("Skip to the content", "Review the jobs", "Purge them instead"):
        await tab_to(page.get_by_role("link", name=link))
        async with page.expect_navigation():
            await page.keyboard.press("Enter")
    await tab_to(page.get_by_label("Type purge 3 to confirm"))
    await page.keyboard.type("purge 3\n")
    await expect(page.get_by_role("status")).to_contain_text("3 purged")
    assert (await shop.jobs.read.count(Place.DEAD)).value == 0
    await page.close()


async def see_what_the_script_adds(browser, site, shop):
    page = await new_page(browser, timezone_id="Asia/Kolkata")
    await page.clock.install()
    await page.goto(f"{site}jobs?place=dead")
    live = page.locator(".live")
    await expect(live).to_contain_text("+05:30")

    async def after_refreshes(text, where=live):
        await page.clock.fast_forward(5_000)
        await expect(where).to_contain_text(text)

    await shop.kill_jobs(3)
    await after_refreshes("3 dead", page.locator("#count"))
    await page.get_by_role("checkbox").first.check()
    await shop.kill_jobs(1)
    await after_refreshes("4 dead", page.locator("#count"))
    await expect(page.get_by_role("checkbox")).to_have_count(3)

    await page.context.set_offline(True)
    await after_refreshes("not live since")
    await page.context.set_offline(False)
    await page.get_by_role("button", name="Stop").click()
    await expect(live).to_contain_text("stopped at")

    await page.get_by_role("link", name="Purge all").click()
    await page.get_by_label("Type purge 4 to confirm").fill("purge 4")
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="4 purged", exact=True)).to_be_visible()
    assert [each.affected for each in await shop.audit()][:2] == [2, 2]  # the script has pressed "Continue"


@pytest.mark.full
@pytest.mark.ci
async def test_in_one_browser(browser, site, shop, monkeypatch):
    """Each view in one of the four looks. The slow test has them all."""
    monkeypatch.setattr(bulk, "SLICE", timedelta.resolution)
    assert await problems_of(browser, site, shop, lambda number: [LOOKS[number % len(LOOKS)]], in_place=True) == []
    await purge_a_fault_by_keyboard_without_script(browser, site, shop)
    monkeypatch.setattr(bulk_jobs, "JOBS_PER_TRANSACTION", 2)
    await see_what_the_script_adds(browser, site, shop)


@pytest.mark.full
async def test_axe_finds_nothing_in_both_themes_at_both_widths(browser, site, shop):
    assert await problems_of(browser, site, shop, lambda _: LOOKS) == []


@pytest.mark.full
async def test_an_act_goes_on_by_itself_after_a_page_of_progress(shop, site, browser, monkeypatch):
    monkeypatch.setattr(bulk, "SLICE", timedelta.resolution)
    monkeypatch.setattr(bulk_messages, "MESSAGES_PER_CALL", 2)
    monkeypatch.setattr(long_requests, "ACT_WAIT_SECONDS", 0)
    page = await new_page(browser)
    await page.goto(f"{site}acts/purge-messages?source=orders.dlq&all=1")
    await page.fill("#confirm", "purge 3")
    await page.click("button.main-act")
    await expect(page.locator(".verdict")).to_have_text("3 purged")


@pytest.fixture(params=[1440, 360])
async def operator(request, browser, tmp_path):
    """A page at the width of a desk or phone, and a function that checks it and leaves a screenshot."""
    page = await new_page(browser, viewport={"width": request.param, "height": 900})
    await page.add_init_script(NO_REFRESH)

    async def look(name):
        await page.wait_for_load_state()
        await page.screenshot(path=tmp_path / f"{name}-{request.param}.png", full_page=True)
        await page.evaluate(Axe().axe_script)
        assert await page.evaluate(FIND_PROBLEMS) == []

    return page, look


@pytest.mark.full
async def test_the_overview_leads_to_a_failing_step_and_to_a_corrected_message(operator, site, shop):
    page, look = operator
    await shop.fail_workflows(6, retry=RetryPolicy.fixed(9, timedelta(hours=1)))
    await page.goto(site)
    await look("overview")
    await page.locator(".attention li", has_text="step 'ship' is retried").get_by_role("link").click()
    await page.get_by_role("link", name="fulfil").first.click()
    await page.locator("#timeline").get_by_text("Traceback", exact=True).click()
    await expect(page.get_by_label("Traceback of ship")).to_contain_text("the carrier is away")
    await look("step")

    await page.goto(f"{site}dead?source=orders.dlq")
    await page.get_by_role("link", name="m-1").click()
    await page.get_by_role("link", name="Correct…").click()
    shop.is_failing = False
    for body, role, text in (("4242", "alert", "does not fit"), ('"card 4242"', "status", "is corrected")):
        await page.get_by_label("Body").fill(body)
        await page.get_by_role("button", name="Correct and replay").click()
        await expect(page.get_by_role(role).filter(has_text=text)).to_be_visible()
        await look(f"correction-{role}")
    await until(lambda: shop.handled == ["m-1"])


@pytest.mark.full
async def test_a_workflow_of_1000_steps_is_read_and_repaired(operator, site, shop):
    page, look = operator
    (id,) = await shop.fail_workflows(1, items=995)
    await page.goto(f"{site}jobs/{id}")
    await expect(page.locator("#timeline li")).to_have_count(11)
    await look("long")
    await page.get_by_role("link", name="Repeat a failed step…").click()
    await expect(page.locator(".steps")).to_contain_text("refund")
    await look("repeat")
    await page.get_by_role("button", name="Requeue").click()
    await expect(page.get_by_text("The job is requeued, and repeats ship.")).to_be_visible()
