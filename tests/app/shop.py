"""The program that `test_run.py` starts as `acemq run tests.app.shop:app`."""

import asyncio
import os
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import timedelta

from acemq import AceMQ, App, Message, Topology
from tests.crash.recording import Recorder

QUEUE = os.environ["QUEUE"]
recorder = Recorder(os.environ["RECORD"])


@dataclass
class Work:
    do: str
    """`wait`; `leave` starts a task and does not await it."""
    seconds: float


app = App(name="shop", close_timeout=timedelta(seconds=5))
app.declare(Topology().queue(QUEUE).queue(f"{QUEUE}.blocking").queue(f"{QUEUE}.gone"))


async def work(message: Message[Work]) -> None:
    await asyncio.sleep(message.payload.seconds)
    recorder.note("ended", message.id)


@app.consume(QUEUE, Work, concurrency=5)
async def handle(message: Message[Work]) -> None:
    recorder.note("began", message.id, message.attempt)
    if message.payload.do == "leave":
        asyncio.create_task(work(message))  # noqa: RUF006  # as programs do
    else:
        await work(message)


@app.consume(f"{QUEUE}.blocking", Work)
def handle_in_thread(message: Message[Work]) -> None:
    recorder.note("began", message.id, message.attempt)
    time.sleep(message.payload.seconds)


@app.running
async def pool(mq: AceMQ) -> AsyncIterator[None]:
    yield
    await asyncio.sleep(0.3)  # the time that closing takes
    recorder.note("closed", "pool")


@app.on_stop
async def say_goodbye(mq: AceMQ) -> None:
    await mq.send(f"{QUEUE}.gone", "worker.gone")
