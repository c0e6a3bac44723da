"""acemq consuming from a quorum queue, to which a retry queue returns all messages at once."""

import asyncio
import time
from datetime import timedelta

import acemq
from acemq import Message, RetryPolicy, Topology
from acemq.core.topology import RETRY_EXCHANGE, classic_retry_queue_of
from benches.order import Order, orders
from benches.running import Figures, RunFailed, Task, serve

WAIT = timedelta(hours=1)
"""Delay of the retry queue. The messages have a shorter expiry, so that all are due at the same time."""
AT_ONCE = 200


async def safe(task: Task) -> Figures:
    return await _due_to_handled(task, f"{classic_retry_queue_of(task.queue, WAIT)}.quorum")


async def classic(task: Task) -> Figures:
    return await _due_to_handled(task, classic_retry_queue_of(task.queue, WAIT))


async def _due_to_handled(task: Task, retry_queue: str) -> Figures:
    back = {"x-dead-letter-exchange": RETRY_EXCHANGE, "x-dead-letter-routing-key": task.queue}
    policy = RetryPolicy.fixed(2, WAIT)
    handled_all = asyncio.Event()
    handled = 0

    async def handle(message: Message[Order]) -> None:
        nonlocal handled
        handled += 1
        if handled == task.count:
            handled_all.set()

    async with acemq.connect(task.url) as mq:
        both = Topology().queue(task.queue, retry=policy)
        both = both.queue(classic_retry_queue_of(task.queue, WAIT), type="classic", ttl=WAIT, native={"rabbitmq": back})
        for queue in both.spelled_out().queues:
            await mq.delete(queue.name)
        await mq.declare(both)
        given = list(orders(task.count))
        due = time.monotonic() + 5 + task.count / 1_000
        for begin in range(0, task.count, AT_ONCE):
            left = timedelta(seconds=due - time.monotonic())
            await mq.send_many(retry_queue, given[begin : begin + AT_ONCE], expires_in=left)
        if time.monotonic() > due:
            raise RunFailed("the first messages were due before the last was sent")
        async with mq.consume(task.queue, Order, handle, retry=policy):
            await handled_all.wait()
            return {"ms": round((time.monotonic() - due) * 1_000), "messages": handled}


if __name__ == "__main__":
    serve({job.__name__: job for job in (safe, classic)})
