"""Dead letters of the shop that share an id."""

import asyncio

from acemq.ops.messages import dead_letters
from tests.support.waiting import until_async

DEAD = "orders.dlq"


async def until_dead(shop, count):
    async def have_failed():
        return await shop.depth() == count

    await until_async(have_failed)
    await asyncio.sleep(0.002)


async def fail(shop, *bodies):
    for body in bodies:
        depth = await shop.depth()
        await shop.app.mq.send("orders", body, message_id="pay-1")
        await until_dead(shop, depth + 1)


async def bodies_left(shop):
    return [each.excerpt.strip('"') for each in await dead_letters.peek(shop.app.mq, DEAD)]
