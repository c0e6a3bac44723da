"""Messages of one key on their way to a quorum queue: from the outbox, or published directly and each awaited."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

import acemq
from benches.bursts import Burst, RunBurst, Stopwatch, serve_bursts
from benches.clients.acemq_service import add_published
from benches.clients.ledger import engine_of
from benches.order import orders
from benches.running import Task

POLL_SECONDS = 0.005


@asynccontextmanager
async def relay(task: Task) -> AsyncGenerator[RunBurst]:
    engine = engine_of(task)
    store = acemq.DbOutboxStore(engine)
    await store.create()
    await add_published(engine)

    async def run(burst: Task) -> Burst:
        expected = relaying.counters.published + burst.count
        async with engine.begin() as connection:
            await mq.outbox(store).bind(connection).send_many(task.queue, orders(burst.count), key="busy")
        stopwatch = Stopwatch(task)
        while relaying.counters.published < expected:
            await asyncio.sleep(POLL_SECONDS)
        return await _checked(mq, task.queue, stopwatch.stop(burst.count))

    async with _connected(task) as mq, mq.outbox(store).relay() as relaying:
        yield run
    await engine.dispose()


@asynccontextmanager
async def publish(task: Task) -> AsyncGenerator[RunBurst]:
    async def run(burst: Task) -> Burst:
        stopwatch = Stopwatch(task)
        for order in orders(burst.count):
            await mq.send(task.queue, order)
        return await _checked(mq, task.queue, stopwatch.stop(burst.count))

    async with _connected(task) as mq:
        yield run


@asynccontextmanager
async def _connected(task: Task) -> AsyncGenerator[acemq.AceMQ]:
    async with acemq.connect(task.url) as mq:
        await mq.declare(acemq.Topology().queue(task.queue, type="quorum"))
        yield mq


async def _checked(mq: acemq.AceMQ, queue: str, burst: Burst) -> Burst:
    if (found := await mq.purge(queue)) != burst.messages:
        raise SystemExit(f"the queue has {found} of {burst.messages} messages")
    return burst


if __name__ == "__main__":
    serve_bursts({"relay": relay, "publish": publish})
