"""acemq with a stream."""

import acemq
from acemq import From, MemoryOffsetStore, Message, Topology
from benches.order import Order, orders
from benches.running import Figures, Task, meter_of, serve


async def fill(task: Task) -> Figures:
    async with acemq.connect(task.url) as mq:
        await mq.delete(task.queue)
        await mq.declare(Topology().stream(task.queue))
        return {"messages": len(await mq.stream(task.queue, Order).publish_many(orders(task.count)))}


async def read(task: Task) -> Figures:
    meter = meter_of(task)

    async def handle(message: Message[Order]) -> None:
        meter.hit(message.payload.t)

    async with acemq.connect(task.url) as mq:
        stream = mq.stream(task.queue, Order)
        async with stream.read(handle, start=From.first(), prefetch=task.prefetch, offsets=MemoryOffsetStore()):
            await meter.over.wait()
    return meter.figures()


if __name__ == "__main__":
    serve({"fill": fill, "read": read})
