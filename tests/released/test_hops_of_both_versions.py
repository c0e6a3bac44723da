"""The record of a hop has an id of its own. The relay of the last release still publishes the same message."""

import asyncio
import subprocess
import sys

import pytest

from tests.stores.shop import shop as shop
from tests.support.waiting import LIMIT_SECONDS

RELAY = """
import asyncio, sys, acemq

async def main(broker, database):
    store = acemq.DbOutboxStore(database)
    async with acemq.connect(broker) as mq:
        while not (await mq.outbox(store).sweep()).published:
            await asyncio.sleep(0.05)
    await store.close()

asyncio.run(main(*sys.argv[1:]))
"""


@pytest.mark.full
async def test_a_hop_keeps_its_id_through_the_relay_of_the_last_release(shop, released, tmp_path):
    broker = f"sqlite:///{tmp_path}/broker.db"
    app = shop.app(url=broker)
    app.outbox(relay=False)

    @app.once()
    async def double(number: int, unit) -> int:
        return 2 * number

    pipeline = app.pipeline("orders", int).step("a", double).elsewhere("b", int)
    await app.create_tables()
    async with app.lifespan():
        await pipeline.send(4, message_id="o-1")
        command = [sys.executable, "-c", RELAY, broker, str(shop.url)]
        await asyncio.to_thread(subprocess.run, command, cwd=released, check=True, timeout=LIMIT_SECONDS)
        hop = await app.mq.pull("orders.b", int)
        assert (hop.id, hop.payload) == ("o-1", 8)
