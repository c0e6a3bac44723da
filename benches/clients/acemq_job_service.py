"""The service on acemq's jobs, without a broker: a job for each order, with the lock of its customer and `once`."""

from contextlib import AbstractAsyncContextManager

from sqlalchemy.ext.asyncio import AsyncSession

import acemq
from benches.clients.ledger import Ledger, key_of, serve_with
from benches.order import Order


class WithJobs:
    def __init__(self, ledger: Ledger) -> None:
        self._app = app = acemq.App("memory://", name="ledger", database=ledger.engine)

        @app.jobs().task("book", retry_after_crash=True)
        @app.once(session=ledger.sessions)
        async def book(order: Order, unit: acemq.UnitOfWork) -> None:
            await ledger.book(unit.session, order)

        self._book = book

    async def create(self) -> None:
        await self._app.create_tables()

    async def send(self, session: AsyncSession, order: Order) -> object:
        return await self._book.options(lock=key_of(order)).enqueue_in(session, order)

    def running(self) -> AbstractAsyncContextManager[object]:
        return self._app.lifespan(None)


if __name__ == "__main__":
    serve_with(WithJobs)
