"""A program that both versions run: it writes to an outbox beside its relay, and prints the count of the relay.

Argument: URL of the database. It begins when it has read its name. The table `turns` gets the order of the commits.
"""

import asyncio
import os
import sys

from sqlalchemy import column, table
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.types import Text

import acemq

TURNS = table("turns", column("name"), column("taken", Text))


async def write(engine, outbox, key, name):
    for number in range(15):
        entries = [f"{key}-{name}-{number}-{part}" for part in range(2)]
        async with engine.begin() as connection:
            bound = outbox.bind(connection)
            if number % 2:
                await bound.send_many("entries", entries, key=key)
            else:
                for entry in entries:
                    await bound.send("entries", entry, key=key)
            await asyncio.sleep(0.02 * (number % 3))  # Without the lock of the key, the other version would overtake.
            taken = TURNS.c.taken + f" {' '.join(entries)}"
            await connection.execute(TURNS.update().where(TURNS.c.name == key).values(taken=taken))


async def main(url):
    engine = create_async_engine(url, connect_args={"timeout": 30} if "sqlite" in url else {})
    store = acemq.DbOutboxStore(engine)
    await store.create()
    async with acemq.connect(os.environ["ACEMQ_URL"]) as mq, mq.outbox(store).relay(interval=0.02, batch=1) as relay:
        print("ready", flush=True)
        name = (await asyncio.to_thread(sys.stdin.readline)).strip()
        await asyncio.gather(*(write(engine, mq.outbox(store), key, name) for key in "abc"))
        while await store.pending_count():
            await asyncio.sleep(0.1)
    print(relay.counters.published, flush=True)
    await engine.dispose()


asyncio.run(main(sys.argv[1]))
