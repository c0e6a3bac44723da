"""A program that halts a partition and resumes it, or only sends or forwards a message."""

import asyncio
import sys
from datetime import timedelta

import acemq


async def main(url, name, role):
    tries, is_mended = [], False

    async def apply(message):
        tries.append(message.payload)
        if not is_mended:
            raise LookupError("no such account")

    async with acemq.connect(url) as mq, mq.ordered(name, int).partitions(1).declare() as ledger:
        if role == "forward":
            message = await mq.pull(f"{name}.0", int, wait=timedelta(seconds=30))
            await ledger.send(message.payload, key="a", envelope=message.envelope)
            await message.accept()
            return
        await ledger.send(2, key="a")
        if role == "send":
            return
        async with ledger.consume(apply):
            while 2 not in tries:
                if ledger.halted_partitions:
                    is_mended = True
                    ledger.resume(0)
                await asyncio.sleep(0.01)
        print(tries, ledger.counters.halted, ledger.counters.resumed)


asyncio.run(main(*sys.argv[1:]))
