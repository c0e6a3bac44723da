"""A program that serves a partition until it is killed."""

import asyncio
import sys

import acemq


async def main(url, name):
    async def hold(number: int):
        print(number, flush=True)
        await asyncio.Event().wait()

    async with acemq.connect(url) as mq, mq.ordered(name, int).partitions(1).declare() as ledger, ledger.consume(hold):
        await asyncio.to_thread(sys.stdin.read)


asyncio.run(main(*sys.argv[1:]))
