"""Fills a database or Redis as a program does: `python storing.py URL FOLDER`, run with a released version.

`stored/` beside this file holds what `fcf3eb7` left behind, and `test_stored.py` says how it was packed.
"""

import asyncio
import sys
from datetime import timedelta

from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import (
    Ack,
    ClaimCheckCodec,
    DbIdempotencyStore,
    DbOutboxStore,
    Envelope,
    FileClaimStore,
    JsonCodec,
    Message,
    RetryPolicy,
    Topology,
)
from acemq.stores import OutboxRecord

YEARS = timedelta(days=36_500)
DRIVERS = {
    "sqlite": "sqlite+aiosqlite",
    "postgresql": "postgresql+asyncpg",
    "mariadb": "mariadb+asyncmy",
    "mysql": "mysql+asyncmy",
}


async def messages(url: str, folder: str) -> None:
    codec = ClaimCheckCodec(JsonCodec(), FileClaimStore(folder), threshold=1_000)
    async with acemq.connect(url, codec=codec) as mq:
        await mq.declare(
            Topology()
            .queue("orders", dead_letter=True)
            .queue("urgent", priorities="lanes")
            .queue("failing", dead_letter=True)
            .exchange("events", "topic")
            .bind("orders", "events", "order.*")
        )
        for number in range(3):
            headers = {"client": "Zoë €", "number": number}
            await mq.publish("events", "order.placed", f"order {number}", message_id=f"o-{number}", headers=headers)
        await mq.send("orders", "later", message_id="o-later", delay=timedelta(seconds=1))
        await mq.send("orders", "x" * 5_000, message_id="o-large")
        await mq.send("urgent", "normal", message_id="u-normal")
        await mq.send("urgent", "high", message_id="u-high", priority=2)

        async def fail(message: Message[str]) -> Ack:
            match message.payload:
                case "retried":
                    return Ack.retry("once more", delay=timedelta(seconds=1))
                case "rejected":
                    return Ack.reject("no such customer")
                case _:
                    return Ack.park("look at it")

        for payload in ("retried", "rejected", "parked"):
            await mq.send("failing", payload, message_id=f"f-{payload}")
        async with mq.consume("failing", str, fail, retry=RetryPolicy.fixed(9, timedelta(seconds=1))) as consumer:
            while consumer.counters.retried + consumer.counters.rejected + consumer.counters.parked < 3:
                await asyncio.sleep(0.01)


async def claim(claims) -> None:
    confirmed = await claims.claim("o-0", lease=YEARS)
    await claims.confirm("o-0", confirmed.token, retention=YEARS)
    await claims.claim("o-1", lease=YEARS)


async def stores(url: str) -> None:
    if url.startswith("redis"):
        async with acemq.RedisIdempotencyStore(url) as claims:
            await claim(claims)
        return
    scheme, _, rest = url.partition("?")[0].partition("://")
    engine = create_async_engine(f"{DRIVERS[scheme]}://{rest}")
    outbox, claims = DbOutboxStore(engine), DbIdempotencyStore(engine)
    await outbox.create()
    await claims.create()
    async with engine.begin() as connection:
        for number in range(3):
            envelope = Envelope.of("order.placed", id=f"r-{number}")
            record = OutboxRecord.of("events", "order.placed", f"record {number}", envelope=envelope, key="customer-1")
            await outbox.add(record, connection)
    batch = await outbox.claim(1)
    await outbox.published([record.id for record in batch.records], batch.token)
    await claim(claims)
    await engine.dispose()


if __name__ == "__main__":
    asyncio.run(messages(*sys.argv[1:]))
    asyncio.run(stores(sys.argv[1]))
