"""The Deck leaves a message whose failure has had a final notice, unless the operator ticks a box."""

import asyncio
from functools import partial

import pytest

from acemq import connect
from acemq.deck import Deck
from acemq.ops.base.sources import Sources
from tests.deck.shop import Visitor, by_header
from tests.support.announcing import REASON, depths, fail

BOX = "I have checked that this work is still wanted"


@pytest.fixture
async def mq(url):
    async with connect(url) as mq:
        await fail(mq)
        yield mq


@pytest.fixture
def amy(mq):
    return Visitor(Deck(Sources(broker=partial(asyncio.sleep, 0, mq)), authorize=by_header))


@pytest.mark.parametrize(("id", "is_announced"), [("o-1", True), ("o-2", False)])
async def test_each_page_on_the_way_to_a_replay_names_the_reason(amy, id, is_announced):
    queue = await amy.open("dead", source="charges.dlq")
    message = await amy.press(queue, id)
    forms = [await amy.press(message, "Replay"), await amy.press(message, "Correct")]
    assert REASON in queue.text
    assert [REASON in each.text for each in (message, *forms)] == [is_announced] * 3
    assert [BOX in each.text for each in forms] == [is_announced] * 2
    assert REASON not in (await amy.press(queue, "Purge them")).text


@pytest.mark.parametrize(("box", "left"), [({}, [1, 1]), ({"force": "on"}, [0, 2])], ids=["plain", "forced"])
async def test_a_replay_moves_it_only_with_the_box(amy, mq, box, left):
    preview = await amy.press(await amy.open("dead", source="charges.dlq"), "Replay 2")
    result = await amy.press(preview, "Replay 2", confirm="replay 2", **box)
    assert await depths(mq) == left
    assert ("1 skipped: the work may be done or cancelled" in result.text) == (not box)


async def test_a_correction_needs_the_box_too(amy, mq):
    form = await amy.press(await amy.press(await amy.open("dead", source="charges.dlq"), "o-1"), "Correct")
    assert ((await amy.press(form, "Correct and replay", body='"new"', unchecked="on")).status, await depths(mq)) == (
        400,
        [2, 0],
    )
    await amy.press(form, "Correct and replay", body='"new"', force="on", unchecked="on")
    assert await depths(mq) == [1, 1]
