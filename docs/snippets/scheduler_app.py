import asyncio
import os
from collections.abc import AsyncIterator
from datetime import timedelta

from acemq import AceMQ, App, Message, Topology

app = App(os.environ.get("ACEMQ_URL", "memory://"), name="reminders")
app.declare(Topology().queue("reminders"))
came = asyncio.Event()


@app.running
async def scheduler(mq: AceMQ) -> AsyncIterator[None]:
    async with mq.scheduler():
        yield


@app.consume("reminders", str)
async def remind(message: Message[str]) -> None:
    print(message.payload)
    came.set()


async def main() -> None:
    async with app.lifespan():
        delay = timedelta(seconds=1)
        await app.mq.send("reminders", "pay the invoice", delay=delay)
        await came.wait()


asyncio.run(main())
