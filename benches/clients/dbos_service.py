"""The service on DBOS, without a broker: a workflow for each order, on a queue with a partition for each customer.

The writer enqueues the workflow in its transaction. A transaction of a datasource books the order once.
"""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from dbos import DBOS, AsyncSQLAlchemyDatasource, DBOSClient, EnqueueOptions
from sqlalchemy.ext.asyncio import AsyncSession

from benches.clients.ledger import Ledger, key_of, serve_with
from benches.order import Order

POLL_SECONDS = 0.01
"""The default is 1 s. Each commit of a writer also wakes the queue, which works only within one process."""


class WithDbos:
    def __init__(self, ledger: Ledger) -> None:
        self._ledger, self._task = ledger, ledger.task
        DBOS(config={"name": "ledger", "system_database_url": self._task.database, "log_level": "ERROR"})
        self._client = DBOSClient(system_database_url=self._task.database)
        ledger.after_placing = lambda order: DBOS.wake_queue(self._task.queue)

    async def create(self) -> None:
        ledger = self._ledger
        database = await AsyncSQLAlchemyDatasource.create(
            self._task.database, engine=ledger.engine, sessionmaker=ledger.sessions
        )

        @database.transaction(isolation_level="READ COMMITTED")  # as the others have it; the default is stricter
        async def book(order: Order) -> None:
            await ledger.book(database.sql_session(), order)

        @DBOS.workflow(name="handle")
        async def handle(order: Order) -> None:
            await book(order)

    async def send(self, session: AsyncSession, order: Order) -> object:
        options = EnqueueOptions(queue_name=self._task.queue, workflow_name="handle", queue_partition_key=key_of(order))
        return await (await session.connection()).run_sync(self._client.enqueue_in_transaction, options, order)

    @asynccontextmanager
    async def running(self) -> AsyncGenerator[None]:
        DBOS.launch()
        try:
            await DBOS.register_queue_async(
                self._task.queue,
                partition_concurrency=1,
                worker_concurrency=self._task.concurrency,
                polling_interval_sec=POLL_SECONDS,
            )
            yield
        finally:
            self._client.destroy()
            await asyncio.to_thread(DBOS.destroy, workflow_completion_timeout_sec=5)


if __name__ == "__main__":
    serve_with(WithDbos)
