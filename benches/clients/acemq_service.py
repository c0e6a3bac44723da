"""The service on acemq, written as `examples/payments` is.

It has the defaults, or with `Task.concurrency` the options that the manual recommends for production. If its broker
is its database, it sends in the writer's transaction, as the manual recommends.
With `batches` in `Task.promises`, it has a batch handler.
"""

from contextlib import AbstractAsyncContextManager

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession

import acemq
from benches.clients.ledger import Ledger, key_of, serve_with
from benches.order import Order

ADD_PUBLISHED = text(
    "INSERT INTO acemq_outbox (id, exchange_name, routing_key, body, headers, created_at, published_at) "
    "SELECT n, '', '', CAST(repeat('x', 500) AS bytea), '{}', ms, ms "
    "FROM generate_series(1, 25000) n, CAST(1000 * extract(epoch FROM now()) AS bigint) ms"
)


async def add_published(engine: AsyncEngine) -> None:
    """The outbox keeps published records for a day. An empty one is planned anew several times while it grows."""
    async with engine.begin() as database:
        await database.execute(ADD_PUBLISHED)
        await database.execute(text("ANALYZE acemq_outbox"))


class WithAcemq:
    def __init__(self, ledger: Ledger) -> None:
        self._task = task = ledger.task
        self._engine = ledger.engine
        self._app = app = acemq.App(task.url, name="ledger", database=ledger.engine)
        self._outbox = app.outbox() if task.url != task.database else None
        self._queue = app.ordered(task.queue, Order).partitions(task.partitions).keyed_by(key_of)

        @app.once(session=ledger.sessions)
        async def book(order: Order, unit: acemq.UnitOfWork) -> None:
            await ledger.book(unit.session, order)

        @app.once(session=ledger.sessions)
        async def book_each(orders: list[Order], unit: acemq.UnitOfWork) -> None:
            for order in orders:
                await ledger.book(unit.session, order)

        if task.concurrency:
            self._queue.sharing()
        if "batches" in task.promises:
            self._queue.consume_batches()(book_each)
        else:
            self._queue.consume(concurrency=task.concurrency)(book)

    async def create(self) -> None:
        await self._app.create_tables()
        if self._task.job == "serve" and self._outbox is not None:
            await add_published(self._engine)

    async def fill(self, orders: list[Order]) -> None:
        async with acemq.connect(self._task.url) as mq:
            ordered = mq.ordered(self._task.queue, Order).partitions(self._task.partitions)
            queue = await ordered.keyed_by(key_of).declare()
            await queue.send_many(orders)

    async def send(self, session: AsyncSession, order: Order) -> object:
        if self._outbox is None:
            return await self._queue.send(order, transaction=session)
        return await self._outbox.bind(session).send(self._queue, order)

    def running(self) -> AbstractAsyncContextManager[object]:
        return self._app.lifespan(None)


if __name__ == "__main__":
    serve_with(WithAcemq)
