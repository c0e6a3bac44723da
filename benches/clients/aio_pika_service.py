"""The service on SQLAlchemy and aio-pika, written by hand with the same guarantees as on acemq.

It has no retries, no dead-letter queue and no purge of its inbox. A run without failures needs none.
"""

import asyncio
import uuid
import zlib
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager, suppress
from typing import Any

import aio_pika
import msgspec
from aio_pika.abc import AbstractChannel, AbstractExchange, AbstractIncomingMessage
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncSession

from benches.clients.ledger import Ledger, in_background, key_of, serve_with
from benches.order import Order
from benches.running import Task

BATCH_SIZE = 100
POLL_SECONDS = 1.0
JSON = "application/json"
OUTBOX = "CREATE TABLE outbox (seq bigserial PRIMARY KEY, id text NOT NULL, key text NOT NULL, body bytea NOT NULL)"
INBOX = (
    "CREATE TABLE inbox (id text PRIMARY KEY, handled_at timestamptz NOT NULL DEFAULT now())",
    "CREATE INDEX ON inbox (handled_at)",
)
# The lock comes before the number, so that the numbers of one key grow in the order of commits.
ADD = text(
    "WITH held AS MATERIALIZED (SELECT pg_advisory_xact_lock(hashtextextended(:key, 0))) "
    "INSERT INTO outbox (id, key, body) SELECT :id, :key, :body FROM held RETURNING pg_notify('outbox', '')"
)
BECOME_THE_RELAY = text("SELECT pg_advisory_lock(0, 0)")
FETCH = text(f"SELECT seq, id, key, body FROM outbox ORDER BY seq LIMIT {BATCH_SIZE}")
DELETE = text("DELETE FROM outbox WHERE seq = ANY (:seqs)")
CLAIM = text("INSERT INTO inbox (id) VALUES (:id) ON CONFLICT DO NOTHING RETURNING 1")


def partition_of(key: str, task: Task) -> int:
    return zlib.crc32(key.encode()) % task.partitions


async def book_once(ledger: Ledger, message_id: str | None, order: Order) -> None:
    async with ledger.sessions.begin() as session:
        if (await (await session.connection()).execute(CLAIM, {"id": message_id})).first():
            await ledger.book(session, order)


class ByHand:
    def __init__(self, ledger: Ledger) -> None:
        self._ledger, self._task = ledger, ledger.task
        self._queues = [f"{ledger.task.queue}.{number}" for number in range(ledger.task.partitions)]
        self._encoder, self._decoder = msgspec.json.Encoder(), msgspec.json.Decoder(Order)

    async def create(self) -> None:
        async with self._ledger.engine.begin() as database:
            for statement in (OUTBOX, *INBOX):
                await database.execute(text(statement))
        async with await aio_pika.connect(self._task.url) as connection:
            channel = await connection.channel()
            for queue in self._queues:
                arguments: dict[str, Any] = {"x-queue-type": "quorum", "x-single-active-consumer": True}
                await channel.declare_queue(queue, durable=True, arguments=arguments)

    async def send(self, session: AsyncSession, order: Order) -> object:
        record = {"id": str(uuid.uuid4()), "key": key_of(order), "body": self._encoder.encode(order)}
        return await (await session.connection()).execute(ADD, record)

    @asynccontextmanager
    async def running(self) -> AsyncGenerator[None]:
        # The broker blocks a connection that publishes during an alarm, so the consumers have their own.
        url = self._task.url
        async with await aio_pika.connect_robust(url) as out, await aio_pika.connect_robust(url) as into:
            relay = self._relay((await out.channel(on_return_raises=True)).default_exchange)
            async with in_background(relay, *[self._consume(await into.channel(), queue) for queue in self._queues]):
                yield

    async def _relay(self, exchange: AbstractExchange) -> None:
        woken = asyncio.Event()

        def wake(*_: object) -> None:
            woken.set()

        async with self._ledger.engine.execution_options(isolation_level="AUTOCOMMIT").connect() as database:
            await database.execute(BECOME_THE_RELAY)
            driver: Any = (await database.get_raw_connection()).driver_connection
            await driver.add_listener("outbox", wake)
            while True:
                woken.clear()
                if rows := (await database.execute(FETCH)).all():
                    await self._publish(exchange, rows)
                    await database.execute(DELETE, {"seqs": [row.seq for row in rows]})
                if len(rows) < BATCH_SIZE:
                    with suppress(TimeoutError):
                        async with asyncio.timeout(POLL_SECONDS):
                            await woken.wait()

    async def _publish(self, exchange: AbstractExchange, rows: Sequence[Row[Any]]) -> None:
        """Publish all keys at once. Within a key each message awaits its confirm, or it could pass one that fails."""
        by_key: dict[str, list[Row[Any]]] = {}
        for row in rows:
            by_key.setdefault(row.key, []).append(row)

        async def publish(key: str) -> None:
            for row in by_key[key]:
                mode, queue = aio_pika.DeliveryMode.PERSISTENT, self._queues[partition_of(key, self._task)]
                message = aio_pika.Message(row.body, message_id=row.id, delivery_mode=mode, content_type=JSON)
                await exchange.publish(message, queue)

        await asyncio.gather(*map(publish, by_key))

    async def _consume(self, channel: AbstractChannel, queue: str) -> None:
        fetched = asyncio.Queue[AbstractIncomingMessage]()  # aio-pika runs its callbacks side by side
        await channel.set_qos(self._task.prefetch)
        await (await channel.get_queue(queue, ensure=False)).consume(fetched.put)
        while True:
            message = await fetched.get()
            await book_once(self._ledger, message.message_id, self._decoder.decode(message.body))
            await message.ack()


if __name__ == "__main__":
    serve_with(ByHand)
