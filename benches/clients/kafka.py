"""Sends to a topic of eight partitions and reads it: with acemq, with bare aiokafka, and with FastStream.

All producers are idempotent, and write a new id and six further headers. All readers decode the records of acemq.
"""

import asyncio
import itertools
from collections.abc import Iterator
from uuid import uuid4

import msgspec

import acemq
from acemq import FatalError, Message, Topology
from benches.order import Order, new_order, orders
from benches.running import Figures, Meter, Task, peak_rss_mb, pump, serve

PARTITIONS = 8
HANDLER_SECONDS = 0.01
_HEADERS = [(f"x-bench-header-{number}", b"a short value") for number in range(6)]
_encode, _decode = msgspec.json.Encoder().encode, msgspec.json.Decoder(Order).decode


def _address(task: Task) -> str:
    return task.url.removeprefix("kafka://")


async def fill(task: Task) -> Figures:
    async with acemq.connect(task.url) as mq:
        keys: Iterator[str] = iter(())
        if task.keys:
            ledger = await mq.ordered(task.queue, Order).partitions(PARTITIONS).keyed_by(lambda _: next(keys)).declare()
            keys = itertools.cycle(_even_keys(ledger, task.keys))
            await ledger.send_many(orders(task.count))
        else:
            await mq.declare(Topology().queue(task.queue))
            await mq.send_many(task.queue, orders(task.count))
    return {}


def _even_keys(ledger: acemq.OrderedQueue[Order], count: int) -> Iterator[str]:
    """Each partition gets as many keys, which is the best case of one loop for each."""
    for partition in range(PARTITIONS):
        fitting = (key for key in map(str, itertools.count()) if ledger.partition_of(key) == partition)
        yield from itertools.islice(fitting, count // PARTITIONS)


async def delete(task: Task) -> Figures:
    async with acemq.connect(task.url) as mq:
        for suffix in ("", ".dlq", ".parked"):
            await mq.delete(task.queue + suffix)
    return {}


async def send(task: Task) -> Figures:
    order = new_order()
    async with acemq.connect(task.url) as mq:
        await mq.send(task.queue, order)
        if task.batch == 1:
            return await pump(lambda: mq.send(task.queue, order.stamped()), task)
        return await pump(lambda: mq.send_many(task.queue, orders(task.batch)), task)


async def send_bare(task: Task) -> Figures:
    from aiokafka import AIOKafkaProducer

    async def send_batch() -> None:
        confirms = [
            await producer.send(task.queue, _encode(order.stamped()), headers=[("id", uuid4().hex.encode()), *_HEADERS])
            for _ in range(task.batch)
        ]
        for confirm in confirms:
            await confirm

    order = new_order()
    async with AIOKafkaProducer(bootstrap_servers=_address(task), enable_idempotence=True) as producer:
        await send_batch()
        return await pump(send_batch, task)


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
    policy = AckPolicy.ACK if task.job == "faststream_committing" else AckPolicy.ACK_FIRST

    async def handle(body: dict[str, object]) -> None:
        meter.hit()

    broker.subscriber(task.queue, group_id=task.queue, auto_offset_reset="earliest", ack_policy=policy)(handle)
    async with broker:
        await broker.start()
        await meter.over.wait()
    return meter.figures()


async def keys(task: Task) -> Figures:
    meter = Meter(task.count, task.limit)

    async def handle(message: Message[Order]) -> None:
        await asyncio.sleep(HANDLER_SECONDS)
        meter.hit()

    async with acemq.connect(task.url) as mq:
        ledger = await mq.ordered(task.queue, Order).partitions(PARTITIONS).declare()
        async with ledger.consume(handle, concurrency=task.keys):
            await meter.over.wait()
    return meter.figures()


async def keys_bare(task: Task) -> Figures:
    from aiokafka import AIOKafkaConsumer, TopicPartition

    meter = Meter(task.count, task.limit)

    async def read(partition: int) -> None:
        for _ in range(task.count // PARTITIONS):
            _decode((await consumer.getone(TopicPartition(task.queue, partition))).value)
            await asyncio.sleep(HANDLER_SECONDS)
            meter.hit()

    options = {"bootstrap_servers": _address(task), "group_id": task.queue, "auto_offset_reset": "earliest"}
    async with AIOKafkaConsumer(task.queue, **options) as consumer, asyncio.TaskGroup() as group:
        loops = [group.create_task(read(partition)) for partition in range(PARTITIONS)]
        await meter.over.wait()
        for loop in loops:
            loop.cancel()
    return meter.figures()


async def halt(task: Task) -> Figures:
    async def handle(message: Message[Order]) -> None:
        raise FatalError("halted")

    async with acemq.connect(task.url) as mq:
        ledger = await mq.ordered(task.queue, Order).partitions(PARTITIONS).declare()
        async with ledger.consume(handle):
            await asyncio.sleep(task.limit)
            assert len(ledger.halted_partitions) == PARTITIONS
    return {"rss_mb": round(peak_rss_mb(), 1)}


if __name__ == "__main__":
    jobs = (fill, delete, send, send_bare, consume, faststream, keys, keys_bare, halt)
    serve({job.__name__: job for job in jobs} | {"faststream_committing": faststream})
