"""A service that runs on the released version and on this one alike. Each line of its input gets one line as answer.

`start EXCHANGE PATTERN` subscribes, `stop` ends that, and `handled` lists the events that its handler has got.
"""

import asyncio
import sys
from contextlib import AsyncExitStack

import acemq


async def main():
    handled = []

    async def ship(event: str) -> None:
        handled.append(event)

    async with AsyncExitStack() as running:
        print("ready", flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            command, *words = line.split()
            if command == "start":
                mq = await running.enter_async_context(acemq.connect(sys.argv[1]))
                await running.enter_async_context(mq.subscribe(*words, str, ship, group="shipping"))
            elif command == "stop":
                await running.aclose()
            print(*handled, flush=True)


if __name__ == "__main__":
    asyncio.run(main())
