"""The service on acemq, written as `examples/payments` is, with the defaults."""

from __future__ import annotations

from contextlib import AbstractAsyncContextManager

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession

import acemq
from benches.clients.ledger import PARTITIONS, Ledger, key_of, serve_with
from benches.order import Order

ADD_PUBLISHED = text(
    "INSERT INTO acemq_outbox (id, exchange_name, routing_key, body, headers, created_at, published_at) "
    "SELECT n, '', '', CAST(repeat('x', 500) AS bytea), '{}', ms, ms "
    "FROM generate_series(1, 25000) n, CAST(1000 * extract(epoch FROM now()) AS bigint) ms"
)
"""The outbox keeps published records for a day. An empty one is planned anew several times while it grows."""


class WithAcemq:
    def __init__(self, ledger: Ledger) -> None:
        self._task = task = ledger.task
        self._engine = ledger.engine
        self._stores = records, inbox = acemq.DbOutboxStore(ledger.engine), acemq.DbIdempotencyStore(ledger.engine)
        self._app = app = acemq.App(task.url, name="ledger")
        self._outbox = app.outbox(records)
        self._queue = app.ordered(task.queue, Order).partitions(PARTITIONS).keyed_by(key_of)

        @app.once(session=ledger.sessions, inbox=inbox)
        async def book(order: Order, unit: acemq.UnitOfWork) -> None:
            await ledger.book(unit.session, order)

        async def note(order: Order) -> None:
            ledger.note(order)

        self._queue.consume(prefetch=task.prefetch)(note if task.job == "backlog" else book)

    async def create(self) -> None:
        for store in self._stores:
            await store.create()
        async with self._engine.begin() as database:
            await database.execute(ADD_PUBLISHED)
            await database.execute(text("ANALYZE acemq_outbox"))
        async with acemq.connect(self._task.url) as mq:
            for number in range(PARTITIONS):
                await mq.delete(f"{self._task.queue}.{number}")

    async def send(self, session: AsyncSession, order: Order) -> object:
        return await self._outbox.bind(session).send(self._queue, order)

    def running(self) -> AbstractAsyncContextManager[object]:
        return self._app.lifespan(None)


if __name__ == "__main__":
    serve_with(WithAcemq)
