"""A program whose messages can kill it. It also runs on the last release.

Its arguments are a URL, the name of an ordered queue, the file of its record, and a `PartitionFailure`.
"""

import asyncio
import os
import signal
import sys
from pathlib import Path

import acemq
from acemq.transports.redis import fetch
from acemq.transports.sql import exclusive

fetch.EXCLUSIVE_LEASE_SECONDS = exclusive.EXCLUSIVE_LEASE_SECONDS = 1.0
exclusive.EXCLUSIVE_RENEW_SECONDS = 0.25


async def main(url, name, record, failure):
    is_done = asyncio.Event()

    def note(line):
        with Path(record).open("a") as file:
            print(line, file=file)

    def is_new(line):
        return line not in Path(record).read_text().split()

    async def apply(entry: str):
        if entry == "bomb" or (entry.startswith("once") and is_new(f"killed:{entry}")):
            note(f"killed:{entry}")
            os.kill(os.getpid(), signal.SIGKILL)
        note(entry)
        if entry == "last":
            is_done.set()

    async with acemq.connect(url) as mq:
        ledger = await mq.ordered(name, str).partitions(1).on_failure(acemq.PartitionFailure[failure]).declare()
        async with ledger.consume(apply):
            while not (is_done.is_set() or ledger.halted_partitions):
                await asyncio.sleep(0.02)
            for halt in ledger.halted_partitions.values():
                note(f"halted:{halt.message_id}")
                os.kill(os.getpid(), signal.SIGKILL)


asyncio.run(main(*sys.argv[1:]))
