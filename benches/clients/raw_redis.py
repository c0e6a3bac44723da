"""The scripts of the Redis transport, sent by redis-py alone. It encodes and decodes only the payloads."""

import msgspec
from redis.asyncio import Redis

from acemq.core.topology import Queue
from acemq.transports.redis import scripts
from acemq.transports.redis.keys import RedisQueue
from benches.clients.acemq_redis import fill
from benches.order import Order, orders
from benches.running import Figures, Meter, Task, pump, serve

LEASE_MILLISECONDS = 30_000


async def _queue_of(redis: Redis, task: Task) -> RedisQueue:
    queue = Queue(task.queue)
    queue_id = await redis.hget(RedisQueue("acemq", queue, "").key("m"), "id")
    return RedisQueue("acemq", queue, queue_id.decode())


async def publish(task: Task) -> Figures:
    """Send `task.window` messages with each script, as acemq does for that many concurrent publishes."""
    await fill(msgspec.structs.replace(task, count=1))
    async with Redis.from_url(task.url, protocol=2) as redis:
        queue, script = await _queue_of(redis, task), redis.register_script(scripts.PUBLISH.source)
        ((_, sample),) = await redis.xrange(queue.key("s0"))

        async def send() -> None:
            arguments = [*queue.arguments, 0, 0]
            for order in orders(task.window, task.size):
                arguments += (b"", b"", sample[b"h"], sample[b"p"], msgspec.json.encode(order))
            await script(queue.publish_keys, arguments)

        figures = await pump(send, msgspec.structs.replace(task, batch=task.window, window=1))
        assert await redis.xlen(queue.key("s0")) == figures["messages"] + 1
    return figures


async def consume(task: Task) -> Figures:
    await fill(task)
    meter, decode = Meter(task.count, task.limit), msgspec.json.Decoder(Order).decode
    async with Redis.from_url(task.url, protocol=2) as redis:
        queue = await _queue_of(redis, task)
        fetch, settle = (redis.register_script(each.source) for each in (scripts.FETCH, scripts.SETTLE))
        while not meter.over.is_set():
            fetch_id, changes = b"raw:%d" % meter.messages, [*queue.arguments]
            *_, entries, _ = await fetch(
                queue.keys, (*queue.arguments, "consume", task.prefetch, LEASE_MILLISECONDS, fetch_id, 0)
            )
            for member, _, _, _, body in entries:
                meter.hit(decode(body).t)
                changes += (member, fetch_id, b"")
            await settle(queue.keys, changes)
        assert await redis.xlen(queue.key("s0")) <= task.count - meter.messages
    return meter.figures()


if __name__ == "__main__":
    serve({"publish": publish, "consume": consume})
