"""FastStream, used as its documentation shows. Its handler takes a dict, which is its fastest type."""

import logging
import math
from typing import Any

import msgspec
from faststream.rabbit import Channel, QueueType, RabbitBroker, RabbitQueue

from benches.clients.watching import watch
from benches.order import new_order
from benches.running import Figures, Task, meter_of, pump, serve


def _queue(task: Task) -> Any:
    kind: Any = QueueType(task.queue_type)  # its overloads accept only literals
    return RabbitQueue(task.queue, durable=True, queue_type=kind)


def _broker(task: Task) -> RabbitBroker:
    if not task.promises:
        return RabbitBroker(task.url, logger=None)
    from faststream.rabbit.opentelemetry import RabbitTelemetryMiddleware

    watch(task.promises)
    # It writes spans and metrics. The middleware for Prometheus would count each message a second time.
    return RabbitBroker(task.url, logger=None, middlewares=[RabbitTelemetryMiddleware(include_messages_counters=True)])


async def publish(task: Task) -> Figures:
    order = new_order(task.size)
    document = msgspec.to_builtins(order)
    broker = _broker(task)
    publisher = broker.publisher(_queue(task), persist=True)

    def send_one() -> Any:
        document["t"] = order.stamped().t
        return publisher.publish(document)

    await broker.start()
    try:
        return await pump(send_one, task)
    finally:
        await broker.stop()


async def fill(task: Task) -> Figures:
    return await publish(msgspec.structs.replace(task, window=256, limit=math.inf))


async def consume(task: Task) -> Figures:
    """FastStream does not handle the waiting messages that arrive before its start has returned."""
    return await receive(msgspec.structs.replace(task, count=task.count - task.prefetch))


async def receive(task: Task) -> Figures:
    meter = meter_of(task)
    broker = _broker(task)

    async def handle(document: dict[str, Any]) -> None:
        meter.hit(document["t"])

    broker.subscriber(_queue(task), channel=Channel(prefetch_count=task.prefetch))(handle)
    await broker.start()
    try:
        await meter.over.wait()
    finally:
        await broker.stop()
    return meter.figures()


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    serve({"publish": publish, "fill": fill, "consume": consume, "receive": receive})
