"""acemq with a backlog and handlers that take 50 ms. One message in 20 fails, or none."""

import asyncio

import acemq
from acemq import Message, Topology
from benches.order import Order, orders
from benches.running import Figures, Task, serve

EVERY = 20
AT_ONCE = 500


async def well(task: Task) -> Figures:
    return await _handled(task, fails=False)


async def failing(task: Task) -> Figures:
    return await _handled(task, fails=True)


async def _handled(task: Task, *, fails: bool) -> Figures:
    begun = handled = 0

    async def handle(message: Message[Order]) -> None:
        nonlocal begun, handled
        begun += message.attempt == 1
        if fails and (message.attempt > 1 or begun % EVERY == 0):
            raise ConnectionError("this customer's system is down")
        await asyncio.sleep(0.05)
        handled += 1

    url = task.url if task.url.startswith("amqp:") else f"{task.url}?create_schema=true"
    async with acemq.connect(url) as mq:
        for suffix in ("", ".dlq", ".parked"):
            await mq.delete(f"{task.queue}{suffix}")
        await mq.declare(Topology().queue(task.queue))
        given = list(orders(task.count))
        for begin in range(0, task.count, AT_ONCE):
            await mq.send_many(task.queue, given[begin : begin + AT_ONCE])
        async with mq.consume(task.queue, Order, handle):
            await asyncio.sleep(task.limit)
            return {"rate": round(handled / task.limit, 1), "messages": handled}


if __name__ == "__main__":
    serve({job.__name__: job for job in (well, failing)})
