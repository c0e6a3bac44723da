"""Before a replay, the Deck says that the failures have had notices."""

import asyncio
from functools import partial

import pytest

from acemq import connect
from acemq.app import program_of
from acemq.deck import Deck
from acemq.ops.base.sources import Sources
from tests import announcing
from tests.deck.shop import Visitor, by_header


@pytest.mark.parametrize(("source", "is_announced"), [("charges.dlq", True), ("mails.dlq", False)])
async def test_each_page_on_the_way_to_a_replay_names_the_queue_of_the_notices(url, source, is_announced):
    async with connect(url) as mq:
        await announcing.fail(mq, source)
        sources = Sources(broker=partial(asyncio.sleep, 0, mq), program=program_of(announcing.app))
        amy = Visitor(Deck(sources, authorize=by_header))
        queue = await amy.open("dead", source=source)
        message = await amy.press(queue, "o-1")
        pages = [queue, message, await amy.press(queue, "Replay 1"), await amy.press(message, "Correct")]
        purge = await amy.press(queue, "Purge them")
    assert [each.status for each in pages] == [200] * 4
    assert ["These failures were announced to declines" in each.text for each in pages] == [is_announced] * 4
    assert "announced" not in purge.text
