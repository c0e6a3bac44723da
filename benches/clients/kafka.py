"""Fills a topic with acemq, and reads it with acemq or with FastStream."""

import acemq
from acemq import Message, Topology
from benches.order import Order, orders
from benches.running import Figures, Meter, Task, serve


def _address(task: Task) -> str:
    return task.url.removeprefix("kafka://")


async def fill(task: Task) -> Figures:
    async with acemq.connect(task.url) as mq:
        await mq.declare(Topology().queue(task.queue))
        await mq.send_many(task.queue, orders(task.count))
    return {}


async def delete(task: Task) -> Figures:
    async with acemq.connect(task.url) as mq:
        for suffix in ("", ".dlq", ".parked"):
            await mq.delete(task.queue + suffix)
    return {}


async def consume(task: Task) -> Figures:
    meter = Meter(task.count, task.limit)

    async def handle(message: Message[Order]) -> None:
        meter.hit()

    async with acemq.connect(task.url) as mq, mq.consume(task.queue, Order, handle):
        await meter.over.wait()
    return meter.figures()


async def faststream(task: Task) -> Figures:
    from faststream import AckPolicy
    from faststream.kafka import KafkaBroker

    meter = Meter(task.count, task.limit)
    broker = KafkaBroker(_address(task), logger=None)

    async def handle(body: dict[str, object]) -> None:
        meter.hit()

    broker.subscriber(task.queue, group_id=task.queue, auto_offset_reset="earliest", ack_policy=AckPolicy.ACK_FIRST)(
        handle
    )
    async with broker:
        await broker.start()
        await meter.over.wait()
    return meter.figures()


if __name__ == "__main__":
    serve({job.__name__: job for job in (fill, delete, consume, faststream)})
