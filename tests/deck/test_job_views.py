"""The search among jobs, and the history of a job queue."""

import pytest

from acemq.deck import Deck
from acemq.jobs import Place
from acemq.ops.jobs import job_search
from tests.deck.shop import Visitor, by_header
from tests.jobs.schedules.conftest import fleet as fleet
from tests.jobs.schedules.fleet import HOUR, on
from tests.ops.attention.job_runs import retry, run, succeed
from tests.ops.jobs.paying import Order, pay_task

pytestmark = on("memory")


@pytest.fixture
def amy(fleet):
    return Visitor(Deck(jobs=fleet.jobs, authorize=by_header))


async def test_the_list_shows_and_finds_arguments_and_offers_no_act_on_all(fleet, amy):
    pay = pay_task(fleet.jobs)
    await fleet.jobs.enqueue_many([pay.call(Order(n, []), {"pin": "s3cret"}, "<b>") for n in range(3)])
    whole, found = await amy.open("jobs"), await amy.open("jobs", arg="order.id=2", task="pay")
    assert "Cancel all" in whole.text
    assert "1 found" in found.text
    assert "Looked at all 3 active jobs of this filter" in found.text
    assert '{"order":{"id":2,"skus":[]},"card":"•••","note":"<b>"}' in found.text
    assert "Cancel all" not in found.text
    assert "0 found" in (await amy.open("jobs", arg="s3cret")).text
    for search in ({"arg": "order.id=2"}, {"retrying": 1}):
        assert (await amy.open("acts/cancel-jobs", task="pay", **search)).status == 400


async def test_a_search_goes_on_where_it_has_ended(fleet, amy, monkeypatch):
    monkeypatch.setattr(job_search, "PAGE_LIMIT", 2)
    monkeypatch.setattr(job_search, "MAX_CHARACTERS", 1)
    await run(fleet, "sms", retry(), 1)
    await run(fleet, "mail", None, 2, delay=HOUR)
    first = await amy.open("jobs", retrying=1)
    assert "Looked at the newest 2 active jobs" in first.text
    assert "1 found" in (await amy.press(first, "Search older jobs")).text


async def test_a_queue_shows_its_retries_its_day_and_its_tasks(fleet, amy):
    await run(fleet, "mail", succeed, 7)
    await fleet.clock.advance(5 * HOUR)
    await run(fleet, "sms", retry(), 6)
    text = (await amy.open("queues/jobs/default")).text
    for part in ("Retrying 6", "sms: ConnectionError", "last hour peak 6", "last day peak 7", "mail 7 0", "sms 6 6"):
        assert part.replace(" ", "") in text.replace(" ", "")
    for wait, row in ((0, "mail81"), (1, "mail92")):  # the hours that the Deck keeps hide no later run
        await fleet.clock.advance(wait * HOUR)
        await run(fleet, "mail", retry(), 1)
        assert row in (await amy.open("queues/jobs/default")).text.replace(" ", "")


async def test_run_again_keeps_the_lock_and_the_tags(fleet, amy):
    old = await pay_task(fleet.jobs).options(lock="l", tags=["t"]).enqueue(Order(1, []), {})
    await old.cancel(by="amy")
    form = await amy.press(await amy.open(f"jobs/{old.id}"), "Run again…")
    await amy.press(form, "Enqueue", task="pay", arguments='{"order": {"id": 1, "skus": []}, "card": {}}')
    (job,) = (await fleet.jobs.read.page(Place.ACTIVE)).rows
    assert (job.lock, job.tags) == ("l", ("t",))


async def test_a_viewer_sees_the_names_of_arguments_and_no_value(fleet, amy):
    @fleet.jobs.task("reset")
    async def reset(token: str) -> None: ...

    handle = await reset.enqueue("t0ken")
    await fleet.jobs.schedules.save("nightly", "0 2 * * *", reset.call("t0ken"), by="amy")
    viewer = Visitor(Deck(jobs=fleet.jobs, authorize=by_header), "view")
    for address in ("jobs", f"jobs/{handle.id}", "schedules/nightly"):
        assert "t0ken" in (await amy.open(address)).text
        html = (await viewer.client.get(address)).text
        assert "token" in html
        assert "t0ken" not in html
    assert "t0ken" not in (await viewer.client.get(f"explain/{handle.id}")).text
    assert (await viewer.open("jobs", arg="t0k")).status == 403
