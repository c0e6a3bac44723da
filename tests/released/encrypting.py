"""Sends the given numbers under one key, encrypted. Without any, it handles four, and prints each start and end."""

import asyncio
import sys

import acemq


async def main(url, name, *numbers):
    codec = acemq.EncryptedCodec(acemq.JsonCodec(), acemq.Keyring({"k": bytes(32)}, current="k"))
    steps = asyncio.Queue()

    async def apply(number: int):
        steps.put_nowait(number)
        await asyncio.sleep(0.05)
        steps.put_nowait(number)

    async with acemq.connect(url, codec=codec) as mq, mq.ordered(name, int).partitions(1).declare() as ledger:
        for number in numbers:
            await ledger.send(int(number), key="a")
        if not numbers:
            async with ledger.consume(apply, concurrency=8):
                print([await steps.get() for _ in range(8)])


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
