"""The same few calls on acemq, procrastinate and pgqueuer, each as its documentation shows them.

`Task.backend` names the way to the database. Each library is imported only by its own client.
"""

import asyncio
import logging
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager, suppress
from datetime import timedelta
from functools import partial
from typing import Any, Protocol

import msgspec

from benches.order import Order, new_order, orders
from benches.running import Task

ASYNCPG, PSYCOPG, PGBOUNCER = "asyncpg", "psycopg", "PgBouncer"
type Call = Callable[[], Awaitable[object]]


class Library(Protocol):
    is_stop_timed: bool
    """Whether the time of a backlog includes the stop of the worker, which records the last ends."""

    def __init__(self, task: Task, on_run: Callable[[int], None]) -> None:
        """Each handler calls `on_run` with the time at which its order was stamped."""

    async def open(self, stack: AsyncExitStack) -> None: ...

    async def enqueue(self, kind: str = "plain", key: str = "") -> object:
        """`kind`: `plain`; `dedupe` or `lock`, with this key; on acemq also `result` or `failure`."""

    async def enqueue_many(self, count: int) -> None: ...

    def transaction(self) -> AbstractAsyncContextManager[Call]:
        """Begin a transaction of the application, and give the call that enqueues a job in it."""

    async def analyze(self) -> None: ...

    def working(self, concurrency: int) -> AbstractAsyncContextManager[object]: ...


class Acemq:
    """The store gets a URL. The engine is that of the application, for its own transactions."""

    is_stop_timed = True

    def __init__(self, task: Task, on_run: Callable[[int], None]) -> None:
        from sqlalchemy.ext.asyncio import create_async_engine

        from acemq import DbJobStore, RetryPolicy
        from acemq.jobs import Jobs

        driver = {ASYNCPG: "asyncpg", PSYCOPG: "psycopg", PGBOUNCER: "psycopg"}.get(task.backend, "asyncmy")
        url, is_pooled = task.url.replace(":", f"+{driver}:", 1), task.backend == PGBOUNCER
        self._engine = create_async_engine(url, connect_args={"prepare_threshold": None} if is_pooled else {})
        self._jobs = jobs = Jobs(DbJobStore(url, create_schema=True, listen=not is_pooled))
        self._order = new_order()

        @jobs.task("plain")
        async def plain(order: Order) -> None:
            on_run(order.t)

        @jobs.task("result", keep_result=3_600)
        async def result(order: Order) -> int:
            on_run(order.t)
            return order.id

        @jobs.task("failure", retry=RetryPolicy.fixed(2, timedelta(hours=1)))
        async def failure(order: Order) -> None:
            on_run(order.t)
            raise ConnectionError("the mail server is away")

        self._plain = plain
        self._tasks = {"plain": plain, "result": result, "failure": failure}

    async def open(self, stack: AsyncExitStack) -> None:
        logging.disable(logging.CRITICAL)
        stack.push_async_callback(self._engine.dispose)
        await stack.enter_async_context(self._jobs)

    async def enqueue(self, kind: str = "plain", key: str = "") -> object:
        from acemq.jobs import Dedupe

        if kind == "dedupe":
            return await self._plain.options(dedupe=Dedupe(key, until=3_600)).enqueue(self._order.stamped())
        task = self._plain.options(lock=key) if kind == "lock" else self._tasks[kind]
        return await task.enqueue(self._order.stamped())

    async def enqueue_many(self, count: int) -> None:
        await self._jobs.enqueue_many(self._plain.call(order) for order in orders(count))

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Call]:
        from sqlalchemy import text
        from sqlalchemy.ext.asyncio import AsyncSession

        async with AsyncSession(self._engine) as session, session.begin():
            await session.execute(text("SELECT 1"))
            yield partial(self._plain.enqueue_in, session, self._order.stamped())

    async def analyze(self) -> None:
        statement = "VACUUM ANALYZE" if self._engine.name == "postgresql" else "ANALYZE TABLE acemq_jobs"
        async with self._engine.connect() as connection:
            await (await connection.execution_options(isolation_level="AUTOCOMMIT")).exec_driver_sql(statement)

    def working(self, concurrency: int) -> AbstractAsyncContextManager[object]:
        return self._jobs.work("default", concurrency=concurrency)


class Procrastinate:
    is_stop_timed = False

    def __init__(self, task: Task, on_run: Callable[[int], None]) -> None:
        from procrastinate import App, PsycopgConnector

        self._url, self._is_pooled = task.url, task.backend == PGBOUNCER
        self._options = {"prepare_threshold": None} if self._is_pooled else {}
        self._app = App(connector=PsycopgConnector(conninfo=task.url, kwargs=self._options))
        self._order = new_order()

        async def handle(order: dict[str, Any]) -> None:
            on_run(order["t"])

        self._job = self._app.task(name="job")(handle)

    async def open(self, stack: AsyncExitStack) -> None:
        from psycopg import AsyncConnection

        logging.disable(logging.CRITICAL)
        await stack.enter_async_context(self._app.open_async())
        await self._app.schema_manager.apply_schema_async()
        connection = await AsyncConnection.connect(self._url, autocommit=True, **self._options)
        self._connection = await stack.enter_async_context(connection)

    async def enqueue(self, kind: str = "plain", key: str = "") -> object:
        options = {"plain": {}, "dedupe": {"queueing_lock": key}, "lock": {"lock": key}}[kind]
        return await self._job.configure(**options).defer_async(**self._arguments())

    async def enqueue_many(self, count: int) -> None:
        await self._job.batch_defer_async(*(self._arguments() for _ in range(count)))

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Call]:
        async with self._connection.transaction():
            await self._connection.execute("SELECT 1")
            yield lambda: self._job.configure(connection=self._connection).defer_async(**self._arguments())

    async def analyze(self) -> None:
        await self._connection.execute("VACUUM ANALYZE")

    @asynccontextmanager
    async def working(self, concurrency: int) -> AsyncIterator[None]:
        options = {"concurrency": concurrency, "listen_notify": not self._is_pooled, "install_signal_handlers": False}
        worker = asyncio.create_task(self._app.run_worker_async(**options))
        try:
            yield
        finally:
            worker.cancel()
            with suppress(asyncio.CancelledError):
                await worker

    def _arguments(self) -> dict[str, Any]:
        return {"order": msgspec.to_builtins(self._order.stamped())}


class Pgqueuer:
    """The worker has a connection of its own, because on psycopg its wait for notifications would block an enqueue."""

    is_stop_timed = False

    def __init__(self, task: Task, on_run: Callable[[int], None]) -> None:
        self._task, self._on_run = task, on_run
        self._order = new_order()

    async def open(self, stack: AsyncExitStack) -> None:
        logging.disable(logging.CRITICAL)
        self._connection, self._queries = await self._connect(stack)
        await self._queries.install()

    async def _connect(self, stack: AsyncExitStack) -> tuple[Any, Any]:
        import asyncpg
        import psycopg
        from pgqueuer.db import AsyncpgDriver, PsycopgDriver
        from pgqueuer.queries import Queries

        if self._task.backend == ASYNCPG:
            driver = AsyncpgDriver(connection := await asyncpg.connect(self._task.url))
        else:
            driver = PsycopgDriver(connection := await psycopg.AsyncConnection.connect(self._task.url, autocommit=True))
        stack.push_async_callback(connection.close)
        return connection, Queries(driver)

    async def enqueue(self, kind: str = "plain", key: str = "") -> object:
        options = {"plain": {}, "dedupe": {"dedupe_key": key}}[kind]
        return await self._queries.enqueue("job", msgspec.json.encode(self._order.stamped()), **options)

    async def enqueue_many(self, count: int) -> None:
        await self._queries.enqueue(["job"] * count, list(map(msgspec.json.encode, orders(count))), [0] * count)

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Call]:
        async with self._connection.transaction():
            await self._connection.execute("SELECT 1")
            yield self.enqueue

    async def analyze(self) -> None:
        await self._connection.execute("VACUUM ANALYZE")

    @asynccontextmanager
    async def working(self, concurrency: int) -> AsyncIterator[None]:
        from pgqueuer.qm import QueueManager

        async def handle(job: Any) -> None:
            self._on_run(msgspec.json.decode(job.payload, type=Order).t)

        async with AsyncExitStack() as stack:
            manager = QueueManager((await self._connect(stack))[1])
            manager.entrypoint("job")(handle)
            running = asyncio.create_task(manager.run(batch_size=concurrency))
            try:
                yield
            finally:
                manager.shutdown.set()
                await running
