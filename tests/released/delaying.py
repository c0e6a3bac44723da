"""For each line of its input, it sends a delayed message to the queue `due`, or opens a scheduler."""

import asyncio
import sys
from datetime import timedelta

import acemq


async def main():
    async with acemq.connect(sys.argv[1]) as mq:
        print("ready", flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            if line.strip() == "send":
                await mq.send("due", "old", delay=timedelta(seconds=3))
            else:
                await mq.scheduler()
            print("done", flush=True)


if __name__ == "__main__":
    asyncio.run(main())
