"""The stop mark of a partition. An orderly stop would delete it here, so this program ends as in a crash."""

import asyncio
import logging
import os
import sys

import acemq
from tests.stored.programs import broker_at

HEAD = "journal.0.head"


def journal_on(mq):
    return mq.ordered("journal", int).partitions(1).declare()


async def abandon_the_first_message(url, times):
    """Each of these deliveries looks like a crash."""
    for _ in range(times):
        async with acemq.connect(url) as mq:
            assert await mq.pull("journal.0", int, wait=30)


async def fail_until_marked(url):
    async def fail(number: int) -> None:
        raise ConnectionError("the provider is down")

    async with acemq.connect(broker_at(url)) as mq, journal_on(mq) as journal:
        for number in (1, 2):
            await journal.send(number, key="ada")
        await abandon_the_first_message(url, times=6)
        async with journal.consume(fail):
            while not (await mq.exists(HEAD) and (await mq.depth(HEAD)).ready):
                await asyncio.sleep(0.01)
            os._exit(0)


async def leave_a_stop_mark(url):
    process = await asyncio.create_subprocess_exec(sys.executable, "-m", __name__, url)
    assert await process.wait() == 0


if __name__ == "__main__":
    logging.disable()
    asyncio.run(fail_until_marked(*sys.argv[1:]))
