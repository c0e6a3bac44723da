"""`asyncio.Queue` and acemq on `memory://`, with producer and consumer in one process."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable

import acemq
from acemq import Depends, Message, Topology
from benches.order import Order, new_order, orders
from benches.running import Figures, Meter, Task, rss_mb, serve

AHEAD = 200
"""Most messages by which the producer may be ahead of the consumer. Neither a put nor a publish in memory waits."""

QUEUE = "bench"


async def queue(task: Task) -> Figures:
    """Put objects into an `asyncio.Queue` and get them."""
    between: asyncio.Queue[Order] = asyncio.Queue()
    meter = Meter(task.count, task.limit)
    order = new_order()

    async def consume() -> None:
        while True:
            await between.get()
            meter.hit()

    consumer = asyncio.create_task(consume())
    meter.start()
    await _produce(lambda: between.put(order.stamped()), meter, task)
    consumer.cancel()
    return meter.figures()


async def engine(task: Task) -> Figures:
    """Publish and consume with acemq."""
    meter = Meter(task.count, task.limit)
    order = new_order()

    async def handle(message: Message[Order]) -> None:
        assert message.id
        meter.hit()

    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue(QUEUE))
        async with mq.consume(QUEUE, Order, handle, prefetch=task.prefetch) as consumer:
            meter.start()
            await _produce(lambda: mq.send(QUEUE, order.stamped()), meter, task)
        assert consumer.counters.acked >= meter.messages
    return meter.figures()


async def handling(task: Task) -> Figures:
    """Consume waiting messages with the kind of handler that `task.promises` names."""
    meter = Meter(task.count, task.limit)

    async def get_value() -> Meter:
        return meter

    async def get_resource() -> AsyncIterator[Meter]:
        yield meter

    async def of_message(message: Message[Order]) -> None:
        meter.hit()

    async def of_payload(order: Order) -> None:
        meter.hit()

    async def with_function(order: Order, given: Meter = Depends(get_value)) -> None:
        given.hit()

    async def with_generator(order: Order, given: Meter = Depends(get_resource)) -> None:
        given.hit()

    handlers = {each.__name__: each for each in (of_message, of_payload, with_function, with_generator)}
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue(QUEUE))
        await mq.send_many(QUEUE, orders(task.count))
        meter.start()
        async with mq.consume(QUEUE, Order, handlers[task.promises[0]], prefetch=task.prefetch):
            await meter.over.wait()
    return meter.figures()


async def _produce(put: Callable[[], Awaitable[object]], meter: Meter, task: Task) -> None:
    """Put messages until the consumer has received enough."""
    sent = 0
    while sent < task.count and not meter.over.is_set():
        if sent - meter.messages < AHEAD:
            await put()
            sent += 1
        else:
            await asyncio.sleep(0)
    await meter.over.wait()


async def standing(task: Task) -> Figures:
    """Consume while `task.waiting` messages stay in the queue: each handler sends the next one."""
    meter = Meter(task.count, task.limit)
    order = new_order()

    async with acemq.connect("memory://") as mq:

        async def handle(message: Message[Order]) -> None:
            if not meter.over.is_set():
                await mq.send(QUEUE, order.stamped())
                meter.hit()

        await mq.declare(Topology().queue(QUEUE))
        await mq.send_many(QUEUE, orders(task.waiting))
        async with mq.consume(QUEUE, Order, handle, prefetch=task.prefetch):
            await meter.over.wait()
            await mq.purge(QUEUE)
    return meter.figures()


async def growth(task: Task) -> Figures:
    """Measure how much memory the process gains between the first thousand and `task.count` more messages."""
    handled = asyncio.Semaphore(0)

    async def handle(message: Message[Order]) -> None:
        handled.release()

    async with acemq.connect("memory://") as mq:

        async def pass_on(count: int) -> None:
            await mq.send_many(QUEUE, orders(count))
            for _ in range(count):
                await handled.acquire()

        await mq.declare(Topology().queue(QUEUE))
        async with mq.consume(QUEUE, Order, handle, prefetch=task.prefetch):
            await pass_on(1_000)
            before = rss_mb()
            for _ in range(task.count // 1_000):
                await pass_on(1_000)
            return {"grown_mb": round(rss_mb() - before, 2), "rss_mb": round(rss_mb(), 1)}


if __name__ == "__main__":
    serve({job.__name__: job for job in (queue, engine, handling, standing, growth)})
