"""FastStream on a Redis stream with a consumer group. Its handler takes a dict, which is its fastest type."""

import logging
from typing import Any

import msgspec
from faststream.redis import RedisBroker, StreamSub

from benches.order import new_order
from benches.running import Figures, Task, meter_of, pump, serve

GROUP = "bench"


async def publish(task: Task) -> Figures:
    order = new_order(task.size)
    document = msgspec.to_builtins(order)
    broker = RedisBroker(task.url, logger=None)

    def send_one() -> Any:
        document["t"] = order.stamped().t
        return broker.publish(document, stream=task.queue)

    redis: Any = await broker.connect()
    try:
        if not task.rate:  # its pool needs a connection for each concurrent publish
            await pump(redis.ping, Task(job="", count=task.window, window=task.window))
        return await pump(send_one, task)
    finally:
        await broker.stop()


async def consume(task: Task) -> Figures:
    meter = meter_of(task)
    broker = RedisBroker(task.url, logger=None)

    async def handle(document: dict[str, Any]) -> None:
        meter.hit(document["t"])

    redis: Any = await broker.connect()
    await redis.xgroup_create(task.queue, GROUP, id="0", mkstream=True)
    if task.job == "consume":
        await publish(msgspec.structs.replace(task, window=16, limit=60))
    broker.subscriber(stream=StreamSub(task.queue, group=GROUP, consumer="one", max_records=task.prefetch))(handle)
    await broker.start()
    try:
        await meter.over.wait()
    finally:
        await broker.stop()
    return meter.figures()


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    serve({"publish": publish, "consume": consume, "receive": consume})
