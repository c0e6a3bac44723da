"""FastStream, used as its documentation shows. Its handler takes a dict, which is its fastest type."""

import asyncio
import logging
from itertools import batched
from typing import Any

import msgspec
from faststream.rabbit import Channel, RabbitBroker, RabbitQueue

from benches.order import orders
from benches.running import Figures, Meter, Task, serve


async def fill(task: Task) -> Figures:
    async with RabbitBroker(task.url, logger=None) as broker:
        for batch in batched(map(msgspec.to_builtins, orders(task.count)), 256, strict=False):
            await asyncio.gather(*(broker.publish(document, task.queue, persist=True) for document in batch))
    return {}


async def consume(task: Task) -> Figures:
    """FastStream does not handle the waiting messages that arrive before its start has returned."""
    meter = Meter(task.count - task.prefetch, task.limit)
    broker = RabbitBroker(task.url, logger=None)

    async def handle(document: dict[str, Any]) -> None:
        meter.hit(document["t"])

    broker.subscriber(RabbitQueue(task.queue, durable=True), channel=Channel(prefetch_count=task.prefetch))(handle)
    await broker.start()
    try:
        await meter.over.wait()
    finally:
        await broker.stop()
    return meter.figures()


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    serve({"fill": fill, "consume": consume})
