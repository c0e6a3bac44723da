"""Publishes, consumes and logs until it is killed: `python -m tests.transports.sql.client_process URL LOG NAME`.

One line for each step: `routed ID` after the confirm, `settling ID` before the settlement, `settled ID` after it.
"""

import asyncio
import itertools
import os
import sys
from typing import Any

import acemq
from acemq import Message
from acemq.core.transport import Settled
from acemq.transports.sql.port import SqlTransport


async def main(url: str, log: str, name: str) -> None:
    file = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT)

    def say(word: str, *ids: str | None) -> None:
        os.write(file, "".join(f"{word} {id}\n" for id in ids).encode())

    settle: Any = SqlTransport.settle

    async def told(self: SqlTransport, batch: Any) -> Any:
        ids = [each.delivery.message_id for each in batch]
        say("settling", *ids)
        answers = await settle(self, batch)
        say("settled", *(id for id, answer in zip(ids, answers, strict=True) if answer is Settled.DONE))
        return answers

    SqlTransport.settle = told

    async def handle(message: Message[int]) -> None:
        await asyncio.sleep(0)

    async with acemq.connect(url) as mq, mq.consume("q", int, handle):
        for number in itertools.count():
            ids = [f"{name}-{number}-{place}" for place in range(10)]
            await mq.publish_batch(acemq.Draft("", "q", place, message_id=id) for place, id in enumerate(ids))
            say("routed", *ids)
            if number == 0:
                print("ready", flush=True)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
