"""A worker that both versions run: it books payments under `once`, and purges old claims all the time.

Arguments: URLs of the broker and of the database, and the worker's name. It ends with its standard input.
"""

import asyncio
import sys

from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine

import acemq

broker, url, name = sys.argv[1:]
engine = create_async_engine(url)
app = acemq.App(broker, database=engine)
app.declare(acemq.Topology().queue("pay"))


@app.consume("pay", str, concurrency=2, prefetch=2)
@app.once()
async def book(id: str, unit):
    await unit.session.execute(text("INSERT INTO bookings VALUES (:id, :name)"), {"id": id, "name": name})


async def purge():
    while True:
        await app.inbox().purge(batch=5)
        await asyncio.sleep(0.05)


async def main():
    async with app.lifespan():
        purging = asyncio.create_task(purge())
        print("ready", flush=True)
        await asyncio.to_thread(sys.stdin.read)
        assert purging.cancel(), purging.exception()
        await asyncio.wait([purging])
    await engine.dispose()


asyncio.run(main())
