"""A program that both versions run: it puts messages into queues and says which of them its handlers were given.

Argument: URL of the database. Each line that it reads has `beside`, `once` or `step`, queues, and message ids. With
`step`, the queues are pipelines with a step of the same name.
"""

import asyncio
import sys

from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

import acemq
from acemq import DbIdempotencyStore, Topology


async def handled(store, how, queues, ids):
    seen = []

    async def handle(message, unit=None):
        seen.append(f"{message.queue} {message.id}")

    async with acemq.connect("memory://") as mq:
        options, handler = {"idempotency": store}, handle
        if how == "once":
            options, handler = {}, mq.once(handle, session=async_sessionmaker(store.engine_given), inbox=store)
        consumers = []
        for queue in queues:
            await mq.declare(Topology().queue(queue))
            consumers.append(await mq.consume(queue, int, handler, **options))
        for id in ids:
            for queue in queues:
                await mq.send(queue, 1, message_id=id)
        while any(consumer.counters.acked < len(ids) for consumer in consumers):
            await asyncio.sleep(0.01)
    return sorted(seen)


async def stepped(store, pipelines, ids):
    seen = []

    async def check(number: int) -> None:
        message = acemq.current_message()
        seen.append(f"{message.queue} {message.id}")

    async with acemq.connect("memory://") as mq:
        for name in pipelines:
            async with mq.pipeline(name, int).step("check", check, idempotency=store).start() as running:
                for id in ids:
                    await running.send(1, message_id=id)
                while (depth := await mq.depth(running.queue_for("check"))).ready or depth.held:
                    await asyncio.sleep(0.01)
    return sorted(seen)


async def main(url):
    engine = acemq.with_savepoints(create_async_engine(url))
    store = DbIdempotencyStore(engine)
    store.engine_given = engine
    await store.create()
    while line := await asyncio.to_thread(sys.stdin.readline):
        how, queues, ids = line.split()
        given = queues.split(","), ids.split(",")
        seen = await (stepped(store, *given) if how == "step" else handled(store, how, *given))
        print(",".join(seen) or "nothing", flush=True)
    await engine.dispose()


asyncio.run(main(sys.argv[1]))
