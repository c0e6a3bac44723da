"""Version 0.1 and this one keep their markers in other keys, and still know whether the other is running."""

import asyncio
import sys

import pytest

import acemq
from acemq import Topology

OLD = """
import asyncio, sys, acemq

async def main():
    async with acemq.connect(sys.argv[1]) as mq:
        await mq.declare(acemq.Topology().queue("old", exclusive=True))
        try:
            await mq.pull_many("new", bytes, most=1)
            print("allowed", flush=True)
        except acemq.AcemqError as error:
            print(error, flush=True)
        await asyncio.to_thread(sys.stdin.read)

asyncio.run(main())
"""


async def test_each_version_respects_the_private_queues_of_the_other(releases, redis_url):
    async with acemq.connect(redis_url) as mq:
        await mq.declare(Topology().queue("new", exclusive=True))
        pipes = {"stdin": asyncio.subprocess.PIPE, "stdout": asyncio.subprocess.PIPE}
        old = await asyncio.create_subprocess_exec(
            sys.executable, "-c", OLD, redis_url, cwd=releases["f29e087"], **pipes
        )
        try:
            assert b"exclusive to another connection" in await old.stdout.readline()
            with pytest.raises(acemq.AcemqError, match="exclusive to another connection"):
                await mq.pull_many("old", bytes, most=1)
        finally:
            old.stdin.close()
            assert await old.wait() == 0
