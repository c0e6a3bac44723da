"""Each repair can be tried in the demo."""

from contextlib import AsyncExitStack

import pytest

from acemq.deck import Deck
from acemq.deck.demo import Airline
from tests.deck.shop import Visitor, by_header
from tests.support.waiting import until_async

pytestmark = [pytest.mark.full, pytest.mark.usefixtures("one_process")]


@pytest.fixture
async def visit():
    async with AsyncExitStack() as stack:

        async def visit(airline):
            await stack.enter_async_context(airline.running())
            return Visitor(Deck(airline.app, jobs=airline.jobs, authorize=by_header))

        yield visit


async def until_shown(amy, address, text):
    async def is_shown():
        return text in (await amy.open(address)).text

    await until_async(is_shown)


async def test_the_workflow_the_held_key_and_the_outbox_are_repaired(visit, tmp_path):
    amy = await visit(Airline(tmp_path))
    overview = await amy.open()

    failed = await amy.press(await amy.open("jobs", place="dead", task="passengers.rebook"), "passengers.rebook")
    assert "wait accepted ended 32 s" in failed.text
    assert sum(tag == "rect" and "%" in given.get("x", "") for tag, given in failed.tags) == 6
    form = await amy.press(failed, "Repeat a failed step")
    (tick,) = [given["name"] for _, given in form.tags if given.get("type") == "checkbox"]
    await amy.press(form, "Requeue", **{tick: "on"})

    held = await amy.press(overview, "See the held keys")
    assert "The key is resumed" in (await amy.press(held, "Resume the key")).text

    outbox = await amy.press(overview, "Review the records")
    assert (
        "2 released" in (await amy.press(await amy.press(outbox, "Release all"), "Release", confirm="release 2")).text
    )

    await until_shown(amy, failed.response.url, "send the ticket done")
    await until_shown(amy, "queues/ordered/logbook", "0 messages ready")
    await until_shown(amy, "queues/broker/spare-parts", "running 0 0 2 0 0")


async def test_without_a_database_it_has_the_other_troubles(visit):
    overview = await (await visit(Airline())).open()
    assert ("TicketingClosed" in overview.text, "logbook" in overview.text) == (True, False)
