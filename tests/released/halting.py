"""A program of the first release that halts a partition and resumes it, or only sends. It prints its tries."""

import asyncio
import sys

import acemq


async def main(url, name, role):
    tries, is_mended = [], False

    async def apply(message):
        tries.append(message.payload)
        if not is_mended:
            raise LookupError("no such account")

    async with acemq.connect(url) as mq, mq.ordered(name, int).partitions(1).declare() as ledger:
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
