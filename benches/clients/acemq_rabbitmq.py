"""acemq on RabbitMQ, used as its guide shows."""

import acemq
from acemq import Message
from benches.order import Order, orders
from benches.running import Figures, Meter, Task, serve


async def fill(task: Task) -> Figures:
    async with acemq.connect(task.url) as mq:
        receipts = await mq.send_many(task.queue, orders(task.count, task.size))
    return {"messages": len(receipts)}


async def consume(task: Task) -> Figures:
    meter = Meter(task.count, task.limit)

    async def handle(message: Message[Order]) -> None:
        assert message.id
        meter.hit(message.payload.t)

    async with acemq.connect(task.url) as mq:
        async with mq.consume(task.queue, Order, handle, prefetch=task.prefetch) as consumer:
            await meter.over.wait()
        assert consumer.counters.acked >= meter.messages
    return meter.figures()


if __name__ == "__main__":
    serve({"fill": fill, "consume": consume})
