"""The work of a service with aio-pika and SQLAlchemy alone."""

import asyncio
from uuid import uuid4

import aio_pika
import msgspec
from sqlalchemy import text

from tests.benches.cost.meter import LAPS, Order, book, measure

CLAIM = text("INSERT INTO inbox VALUES (:id) ON CONFLICT DO NOTHING RETURNING 1")
ADD = text(
    "WITH held AS MATERIALIZED (SELECT pg_advisory_xact_lock(hashtextextended(:key, 0))) "
    "INSERT INTO outbox (id, key, body) SELECT :id, :key, :body FROM held RETURNING pg_notify('outbox', '')"
)
FETCH = text("SELECT * FROM outbox ORDER BY seq LIMIT 100")
DELETE = text("DELETE FROM outbox WHERE seq = ANY (:seqs)")


async def handlers(meter, queue, publish):
    async def plain(_):
        pass

    async def commits(_):
        async with meter.sessions() as session:
            await book(session)
            await session.commit()

    async def once(message):
        async with meter.sessions.begin() as session:
            if (await (await session.connection()).execute(CLAIM, {"id": message.message_id})).first():
                await book(session)

    await meter.repeat("commit", commits)
    for name, handler in {"plain handler": plain, "handler that commits": commits, "once": once}.items():
        await meter.repeat("ordered send", lambda order: publish(str(uuid4()), msgspec.json.encode(order)))
        deliveries = asyncio.Queue()
        consumer = await queue.consume(deliveries.put)
        async with meter.row(name):
            for _ in range(LAPS):
                message = await deliveries.get()
                msgspec.json.decode(message.body, type=Order)
                await handler(message)
                await message.ack()
                meter.lap()
        await queue.cancel(consumer)


async def outbox(meter, publish):
    is_woken = asyncio.Event()

    async def add(order):
        async with meter.sessions.begin() as session:
            record = {"id": str(uuid4()), "key": order.account, "body": msgspec.json.encode(order)}
            await (await session.connection()).execute(ADD, record)

    async def add_and_relay(order):
        is_woken.clear()
        await add(order)
        await is_woken.wait()
        rows = (await relay.execute(FETCH)).all()
        await asyncio.gather(*(publish(row.id, row.body) for row in rows))
        await relay.execute(DELETE, {"seqs": [row.seq for row in rows]})

    await meter.repeat("outbox add", add)
    async with meter.engine.execution_options(isolation_level="AUTOCOMMIT").connect() as relay:
        await (await relay.get_raw_connection()).driver_connection.add_listener("outbox", lambda *_: is_woken.set())
        await meter.repeat("add and relay", add_and_relay)


async def program(meter, url, name):
    def publish(message_id, body):
        message = aio_pika.Message(body, message_id=message_id, delivery_mode=2, content_type="application/json")
        return channel.default_exchange.publish(message, name)

    async with meter.engine.begin() as connection:
        await connection.execute(text("CREATE TABLE inbox (id text PRIMARY KEY)"))
        await connection.execute(text("CREATE TABLE outbox (seq bigserial PRIMARY KEY, id text, key text, body bytea)"))
    await meter.own_transaction("own transaction", meter.sessions)
    async with await aio_pika.connect_robust(url) as broker:
        channel = await broker.channel()
        await channel.set_qos(1)
        queue = await channel.declare_queue(name, durable=True, arguments={"x-queue-type": "quorum"})
        await handlers(meter, queue, publish)
        await outbox(meter, publish)


if __name__ == "__main__":
    measure(program)
