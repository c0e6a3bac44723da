"""The service on FastStream and faststream-outbox, with the options that their documentation names for speed.

Neither has keys or an inbox, so the partitions and the inbox are those of the service by hand. Each partition has an
outbox queue with one worker, because more workers would change the order.
"""

import asyncio
import logging
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

import msgspec
from faststream.rabbit import Channel, QueueType, RabbitBroker, RabbitQueue
from faststream.rabbit.annotations import RabbitMessage
from faststream_outbox import OutboxBroker, make_outbox_table, outbox_autovacuum_ddl
from faststream_outbox.annotations import OutboxMessage
from sqlalchemy import MetaData, text
from sqlalchemy.ext.asyncio import AsyncSession

from benches.clients.aio_pika_service import BATCH_SIZE, INBOX, book_once, partition_of
from benches.clients.ledger import Ledger, key_of, serve_with
from benches.order import Order


class WithFastStream:
    def __init__(self, ledger: Ledger) -> None:
        self._ledger, self._task = ledger, ledger.task
        ledger.keeps_order = False  # faststream-outbox swaps two orders of a customer now and then.
        self._tables = MetaData()
        table = make_outbox_table(self._tables, table_name="outbox")
        self._outbox = OutboxBroker(ledger.engine, outbox_table=table, logger=None)
        # The broker blocks a connection that publishes during an alarm, so the consumers have their own.
        self._out = RabbitBroker(self._task.url, logger=None)
        self._into = RabbitBroker(self._task.url, logger=None)
        self._queues = [f"{self._task.queue}.{number}" for number in range(self._task.partitions)]
        for queue in self._queues:
            self._relay(queue)
            self._consume(queue)

    def _relay(self, queue: str) -> None:
        @self._outbox.subscriber(queue, fetch_batch_size=BATCH_SIZE, terminal_flush_batch_size=BATCH_SIZE)
        async def relay(document: dict[str, Any], record: OutboxMessage) -> None:
            await self._out.publish(document, queue, message_id=record.message_id, persist=True)

    def _consume(self, name: str) -> None:
        queue = RabbitQueue(
            name, queue_type=QueueType.QUORUM, durable=True, arguments={"x-single-active-consumer": True}
        )
        # FastStream runs all prefetched messages at once, so only a prefetch of 1 promises an order. With more, this
        # lock keeps the order as long as the handlers start in it.
        turn = asyncio.Lock()

        @self._into.subscriber(queue, channel=Channel(prefetch_count=self._task.prefetch))
        async def book(document: dict[str, Any], message: RabbitMessage) -> None:
            async with turn:
                await book_once(self._ledger, message.message_id, msgspec.convert(document, Order))

    async def create(self) -> None:
        async with self._ledger.engine.begin() as database:
            await database.run_sync(self._tables.create_all)
            for statement in (outbox_autovacuum_ddl("outbox"), *INBOX):
                await database.execute(text(statement))

    async def send(self, session: AsyncSession, order: Order) -> object:
        queue = self._queues[partition_of(key_of(order), self._task)]
        return await self._outbox.publish(msgspec.to_builtins(order), queue=queue, session=session)

    @asynccontextmanager
    async def running(self) -> AsyncGenerator[None]:
        async with self._out, self._into, self._outbox:
            await self._into.start()
            await self._outbox.start()
            yield
            logging.disable(logging.ERROR)  # The pool reports each connection whose relay is cancelled.


if __name__ == "__main__":
    serve_with(WithFastStream)
