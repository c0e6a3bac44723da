"""The service on pgqueuer, without a broker: a job for each order, enqueued on the connection of the writer's session.

It has neither keys nor an inbox, so the partitions and the inbox are those of the service by hand. Each partition is an
entrypoint that runs one job at a time.
"""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

import asyncpg
import msgspec
from pgqueuer.db import AsyncpgDriver
from pgqueuer.models import Job
from pgqueuer.qm import QueueManager
from pgqueuer.queries import Queries
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession

from benches.clients.aio_pika_service import INBOX, book_once, partition_of
from benches.clients.ledger import Ledger, key_of, serve_with
from benches.order import Order


class WithPgqueuer:
    def __init__(self, ledger: Ledger) -> None:
        self._ledger, self._task = ledger, ledger.task
        self._entrypoints = [f"{self._task.queue}.{number}" for number in range(self._task.partitions)]
        self._writers: dict[object, Queries] = {}
        """The queries of each connection of the pool, which are costly to make."""

    async def create(self) -> None:
        async with self._ledger.engine.begin() as database:
            for statement in INBOX:
                await database.execute(text(statement))
        connection = await asyncpg.connect(self._task.database)
        await Queries(AsyncpgDriver(connection)).install()
        await connection.close()

    async def send(self, session: AsyncSession, order: Order) -> object:
        await session.flush()  # SQLAlchemy begins the driver's transaction only with its own first statement.
        connection: Any = (await (await session.connection()).get_raw_connection()).driver_connection
        if connection not in self._writers:
            self._writers[connection] = Queries(AsyncpgDriver(connection))
        entrypoint = self._entrypoints[partition_of(key_of(order), self._task)]
        return await self._writers[connection].enqueue(entrypoint, msgspec.json.encode(order))

    @asynccontextmanager
    async def running(self) -> AsyncGenerator[None]:
        connection = await asyncpg.connect(self._task.database)
        manager = QueueManager(Queries(AsyncpgDriver(connection)))

        async def book(job: Job) -> None:
            assert job.payload is not None
            await book_once(self._ledger, str(job.id), msgspec.json.decode(job.payload, type=Order))

        for entrypoint in self._entrypoints:
            manager.entrypoint(entrypoint, concurrency_limit=1)(book)
        running = asyncio.create_task(manager.run())
        yield
        manager.shutdown.set()
        await asyncio.wait([running], timeout=5)
        await connection.close()


if __name__ == "__main__":
    serve_with(WithPgqueuer)
