"""Runs one program again and again, and kills it one command later each time, until it reaches its end.

Run number N has the prefix N, and prints lines of the form "N event body".
"""

import asyncio
import itertools
import os
import signal
import sys

from acemq._drivers.redis import RedisConnection
from acemq.core.transport import Verb
from acemq.transports.redis import transport
from tests.support.waiting import LIMIT
from tests.transports.redis.client import SECOND, Client


async def work(url, run):
    client = Client(transport(url, prefix=str(run), lease=SECOND))
    await client.transport.open(within=LIMIT)
    await client.fan_out("q", "deleted", dead_letter=True)
    for body, fields in (
        ("plain", {}),
        ("delayed", {"delay": SECOND / 500}),
        ("expired", {"expires_in": SECOND / 999}),
    ):
        await client.send(body.encode(), exchange="x", **fields)
        print(run, "confirmed", body, flush=True)
    await asyncio.sleep(0.005)  # until it has expired
    await client.settle(await client.take(2), Verb.REQUEUE, headers={"attempt": 2})
    for delivery in await client.take(2):
        print(run, "handled", delivery.body.decode(), flush=True)
        await client.settle([delivery])
    await client.transport.delete("deleted")
    await client.transport.close()


def die_after(commands):
    send, sent = RedisConnection.send, itertools.count(1)

    def send_and_die(*arguments, **options):
        reply = send(*arguments, **options)
        if next(sent) == commands:
            os.kill(os.getpid(), signal.SIGKILL)
        return reply

    RedisConnection.send = send_and_die


if __name__ == "__main__":
    for run in itertools.count(1):
        if os.fork() == 0:
            die_after(run)
            asyncio.run(work(sys.argv[1], run))
            os._exit(0)
        if (code := os.waitstatus_to_exitcode(os.wait()[1])) != -signal.SIGKILL:
            sys.exit(code)
