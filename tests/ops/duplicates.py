"""Acts on dead letters that share one id. The tests of each transport call this."""

import asyncio
from datetime import timedelta

import pytest

from acemq import ConfigurationError, Topology
from acemq.ops.corrections import Correction, correct_dead_letter
from acemq.ops.messages import bulk_messages, dead_letters
from acemq.ops.messages.bulk_messages import MessageSelection
from tests.ops.looking import AMY

WAIT = timedelta(seconds=60)


async def reject_next(mq, queue):
    message = await mq.pull(queue, str, wait=WAIT)
    await message.reject("no credit")
    await asyncio.sleep(0.002)  # An act leaves what has failed in the millisecond of its preview.
    return message.payload


async def act_on_one_of_several(mq, queue):
    source = f"{queue}.dlq"
    await mq.declare(Topology().queue(queue, dead_letter=True))
    for body in ("kept", "purged", "replayed", "corrected"):
        await mq.send(queue, body, message_id="pay-1")
        await reject_next(mq, queue)
    rows = {each.excerpt.strip('"'): each for each in (await dead_letters.scan(mq, source)).messages}

    async def act(verb, body):
        chosen = MessageSelection(source, ids=(rows[body].reference,))
        preview = await bulk_messages.preview(mq, verb, chosen)
        assert preview.words == f"{verb} 1"
        assert (await getattr(bulk_messages, verb)(mq, chosen, preview.scope, by=AMY)).affected == 1

    await act("purge", "purged")
    await act("replay", "replayed")
    assert await reject_next(mq, queue) == "replayed"

    with pytest.raises(ConfigurationError, match=rows["corrected"].reference):
        await correct_dead_letter(mq, source, "pay-1", "new", by=AMY)
    stale = await Correction.find(mq, source, rows["corrected"].reference, None)
    await correct_dead_letter(mq, source, rows["corrected"].reference, "new", by=AMY)
    assert await reject_next(mq, queue) == "new"
    with pytest.raises(ConfigurationError, match="has changed or gone"):
        await stale.replay(await stale.body.with_payload("stale"), by=AMY, jobs=None)
    with pytest.raises(ConfigurationError, match="has failed again since"):
        await dead_letters.find(mq, source, rows["replayed"].reference)

    left = (await dead_letters.scan(mq, source)).messages
    assert sorted(each.excerpt.strip('"') for each in left) == ["kept", "new", "replayed"]
