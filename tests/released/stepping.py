"""A process of a pipeline, for the released version and for this one. Arguments: broker, database, steps.

It prints a line for each step that it runs, and ends with its standard input.
"""

import asyncio
import sys
from datetime import timedelta

from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import DbIdempotencyStore, RetryPolicy

RETRY = RetryPolicy.fixed(5, timedelta(milliseconds=50))


def described(mq, steps, **options):
    async def work(order: int) -> int:
        await asyncio.sleep(0.01)
        print(order, acemq.current_message().queue.removeprefix("orders."), flush=True)
        return order

    orders = mq.pipeline("orders", int)
    for step in steps:
        orders = orders.step(step, work, retry=RETRY, **options)
    return orders


async def main(url, database, *steps):
    engine = create_async_engine(database)
    claims = DbIdempotencyStore(engine)
    await claims.create()
    async with acemq.connect(url) as mq, described(mq, steps, idempotency=claims).start():
        print("ready", flush=True)
        await asyncio.to_thread(sys.stdin.read)
    await engine.dispose()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
