"""Each page names the cause that its jobs or messages really have."""

import pytest

from acemq import FatalError, MemoryJobStore
from acemq.deck import Deck
from acemq.jobs import Jobs, Place
from tests.deck.confirming import confirm
from tests.deck.shop import Visitor, by_header


@pytest.fixture
async def jobs():
    """Three are dead of each status code, with one fault."""
    async with Jobs(MemoryJobStore()) as jobs:

        @jobs.task("call")
        async def call(status: int) -> None:
            raise FatalError(f"provider answered HTTP {status}" if status else "no provider is set")

        await jobs.enqueue_many(call.call(each) for each in (503, 401) * 3)
        await jobs.run("default", until_idle=True)
        yield jobs


async def statuses(jobs, place):
    return sorted(each.arguments["status"] for each in (await jobs.read.page(place)).rows)


@pytest.mark.parametrize(("link", "verb", "active"), [("Requeue 3", "requeue", 3), ("Purge them", "purge", 0)])
async def test_a_fault_masks_what_differs_and_an_act_takes_only_the_filtered_jobs(jobs, link, verb, active):
    amy = Visitor(Deck(jobs=jobs, authorize=by_header))
    assert "provider answered HTTP #" in (await amy.open("dead")).text
    job = (await jobs.dead.page()).rows[0]
    fault = await amy.press(await amy.open(f"jobs/{job.id}"), "See all jobs with this fault")
    assert "HTTP # The jobs differ at each #" in fault.text
    wrong = await amy.open("dead", fault=job.fault, where="503")
    assert (wrong.status, "error~TEXT" in wrong.text) == (400, True)
    some = await amy.open("dead", fault=job.fault, where="error~http 503")
    assert ("3 dead jobs" in some.text, "HTTP 401" in some.text) == (True, False)
    await confirm(amy, await amy.press(some, link), f"{verb} 3")
    assert (await statuses(jobs, Place.DEAD), await statuses(jobs, Place.ACTIVE)) == ([401] * 3, [503] * active)


async def test_errors_that_differ_after_their_first_line_are_not_shown_as_equal():
    async with Jobs(MemoryJobStore()) as jobs:

        @jobs.task("call")
        async def call(status: int) -> None:
            raise FatalError(f"provider answered:\nHTTP {status}")

        await jobs.enqueue_many(call.call(each) for each in (503, 401))
        await jobs.run("default", until_idle=True)
        (fault,) = await jobs.dead.faults()
        page = await Visitor(Deck(jobs=jobs, authorize=by_header)).open("dead", fault=fault.fault)
    assert "provider answered: # The jobs differ at each #" in page.text


async def test_the_role_view_neither_reads_nor_searches_the_errors(jobs):
    (fault,) = await jobs.dead.faults()
    await jobs.task("other")(lambda: 1 / 0).enqueue()
    eve = Visitor(Deck(jobs=jobs, authorize=by_header), "view")
    for address in ("dead?reason=fatal", f"dead?fault={fault.fault}", "jobs?place=dead", f"jobs/{fault.sample}?"):
        page = await eve.open(address)
        assert (page.status, "provider" in page.html) == (200, False)
        assert (await eve.open(f"{address}&where=error~503")).status == 403


async def test_two_faults_of_one_task_and_class_have_different_rows(jobs):
    amy = Visitor(Deck(jobs=jobs, authorize=by_header))
    await amy.post("acts/enqueue", task="call", arguments='{"status": 0}')
    await amy.post("acts/enqueue", task="call", arguments='{"status": 0}')
    await jobs.dead.purge([each.id for each in (await jobs.dead.page()).rows[:4]], by="amy")
    await jobs.run("default", until_idle=True)
    eve = Visitor(Deck(jobs=jobs, authorize=by_header), "view")
    for address in ("", "dead?reason=fatal"):
        shown, hidden = (await amy.open(address)).text, (await eve.open(address)).html
        assert ("no provider is set" in shown, "provider answered" in shown, "provider" in hidden) == (
            True,
            True,
            False,
        )


async def test_the_overview_leads_only_to_the_causes_that_are_left_and_a_preview_has_the_body(calm_shop, amy):
    await calm_shop.dead_letter(1, "old")
    calm_shop.raises = "the bank is down"
    (id,) = await calm_shop.dead_letter(1, "new")
    assert "the bank is down" in (await amy.press(await amy.open(), "See the causes")).text
    preview = await amy.open("acts/purge-messages", source="orders.dlq", id=id)
    assert ("card 4111" in preview.text, "Failed" in preview.text) == (True, True)
    await confirm(amy, preview, "purge 1")
    overview = await amy.open()
    assert ("orders.dlq has 1 message" in overview.text, "the bank is down" in overview.text) == (True, False)
    causes = (await amy.press(overview, "See the causes")).text
    assert ("has said no" in causes, "the bank is down" in causes) == (True, False)


async def test_the_health_of_a_process_leads_to_its_halt(calm_shop, amy):
    await calm_shop.ledger.halt(1)
    page = await amy.open("workers")
    assert "`" not in page.text
    assert "Resume partition 0" in (await amy.press(page, "Repair ledger")).text
