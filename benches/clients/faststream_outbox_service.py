"""The service on faststream-outbox, without a broker: its subscribers call the handler instead of publishing.

It has neither keys nor an inbox, so the partitions and the inbox are those of the service by hand. Each partition has
an outbox queue with one worker, and the options that its documentation names for speed.
"""

import logging
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

import msgspec
from faststream_outbox import OutboxBroker, make_outbox_table, outbox_autovacuum_ddl
from faststream_outbox.annotations import OutboxMessage
from sqlalchemy import MetaData, text
from sqlalchemy.ext.asyncio import AsyncSession

from benches.clients.aio_pika_service import BATCH_SIZE, INBOX, book_once, partition_of
from benches.clients.ledger import Ledger, key_of, serve_with
from benches.order import Order


class WithFastStreamOutbox:
    def __init__(self, ledger: Ledger) -> None:
        self._ledger, self._task = ledger, ledger.task
        ledger.keeps_order = False  # It has swapped two orders of a customer about once in a thousand.
        self._tables = MetaData()
        table = make_outbox_table(self._tables, table_name="outbox")
        self._outbox = OutboxBroker(ledger.engine, outbox_table=table, logger=None)
        self._queues = [f"{self._task.queue}.{number}" for number in range(self._task.partitions)]
        for queue in self._queues:
            self._consume(queue)

    def _consume(self, queue: str) -> None:
        @self._outbox.subscriber(queue, fetch_batch_size=BATCH_SIZE, terminal_flush_batch_size=BATCH_SIZE)
        async def book(document: dict[str, Any], record: OutboxMessage) -> None:
            await book_once(self._ledger, record.message_id, msgspec.convert(document, Order))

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
        async with self._outbox:
            await self._outbox.start()
            yield
            logging.disable(logging.ERROR)  # The pool reports each connection whose subscriber is cancelled.


if __name__ == "__main__":
    serve_with(WithFastStreamOutbox)
