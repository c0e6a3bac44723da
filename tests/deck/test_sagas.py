"""A half done saga in the Deck."""

from datetime import timedelta

from acemq import FatalError, MemoryJobStore
from acemq.deck import Deck
from acemq.jobs import Jobs
from tests.deck.shop import Visitor, by_header
from tests.jobs.shop_saga import Shop
from tests.support.payloads import Order


async def test_the_overview_leads_to_the_steps_of_an_unresolved_saga():
    shop = Shop()
    shop.troubles = {"c": [FatalError("no courier")], "-b": [ConnectionError("away")]}
    async with Jobs(MemoryJobStore()) as jobs:
        handle = await jobs.saga(shop.saga(attempts=1)).enqueue(Order("o-1"))
        async with jobs.work("default"):
            await handle.wait(timedelta(minutes=1))
        amy = Visitor(Deck(jobs=jobs, authorize=by_header))
        page = await amy.press(await amy.open(), "See the saga")
    assert "a undone, b unresolved, c failed" in page.text
    assert "the saga is half done" in page.text
