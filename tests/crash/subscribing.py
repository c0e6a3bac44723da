"""A process that handles commands and events: `python -m tests.crash.subscribing PLAN`. SIGTERM drains and ends it."""

import asyncio
import signal
import sys
import threading
from datetime import timedelta
from typing import Any

import msgspec

import acemq
from acemq import Message, RetryPolicy, Routes
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin


class BookCourier(msgspec.Struct):
    id: str


class OrderPlaced(msgspec.Struct):
    id: str


class OrderLost(msgspec.Struct):
    id: str


class Plan(msgspec.Struct):
    url: str
    record: str
    exchange: str
    group: str | None
    """`None`: a private subscription."""
    knows_lost: bool = False
    """Whether it has a handler for `OrderLost`."""


def routes(exchange: str) -> Routes:
    return Routes(exchange).command(BookCourier, queue=f"{exchange}.orders").event(OrderPlaced).event(OrderLost)


async def work(plan: Plan) -> None:
    recorder = Recorder(plan.record)

    async def handle(message: Message[Any]) -> None:
        recorder.note(f"{type(message.payload).__name__}:{plan.group}", message.payload.id, message.attempt)

    terminated = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, terminated.set)
    recorder.note("started")
    async with acemq.connect(plan.url) as mq:
        if plan.group is None:
            await mq.subscribe(plan.exchange, "order.placed", OrderPlaced, handle, group=None)
        else:
            bus = mq.bus(routes(plan.exchange), group=plan.group).handle(OrderPlaced, handle)
            if plan.group == "shipping":
                bus = bus.handle(BookCourier, handle)
            if plan.knows_lost:
                bus = bus.handle(OrderLost, handle)
            await bus.start(retry=RetryPolicy.exponential(5, first=timedelta(seconds=1)))
        recorder.note("ready")
        await terminated.wait()


if __name__ == "__main__":
    threading.Thread(target=end_with_stdin, daemon=True).start()
    asyncio.run(work(msgspec.json.decode(sys.argv[1], type=Plan)))
