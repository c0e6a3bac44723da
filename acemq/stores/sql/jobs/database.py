"""Runs transactions for a job store: on the pool of a server, or on a thread that has a file open.

A piece of work is a function of a SQLAlchemy `Connection`. It is never interrupted: a cancelled caller only stops
waiting for it.
"""

from __future__ import annotations

import asyncio
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, TypeAlias, TypeVar

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._aio import SingleThreadExecutor
from acemq._sql.dialects import SQLITE, find_dialect
from acemq._sql.engines import connecting, connection_of
from acemq._sql.isolation import isolation_level
from acemq._sql.sqlite_file import Durability, SqliteFile
from acemq.errors import ConfigurationError, StoreUnavailableError
from acemq.stores.sql.jobs.connecting import check_file, engine_of
from acemq.stores.sql.jobs.frozen import begin_with_idle_limit

R = TypeVar("R")
Work: TypeAlias = Callable[[sa.Connection], R]

CALL_SECONDS = 30.0
"""Time limit of one transaction. A server that is cut off sends no error."""
CLOSE_SECONDS = 2.0


class JobDatabase(ABC):
    def __init__(self, engine: AsyncEngine | sa.Engine) -> None:
        self.engine = engine
        self.sync_engine = engine.sync_engine if isinstance(engine, AsyncEngine) else engine
        self.dialect = self.sync_engine.dialect.name
        self._tasks: set[asyncio.Task[Any]] = set()

    async def run(self, work: Work[R], *, read_only: bool = False) -> R:
        """Run `work` in a transaction and commit it."""
        return await self.to_end(self._run(work, read_only))

    async def to_end(self, call: Coroutine[Any, Any, R]) -> R:
        """Run the call in a task of its own, which a cancelled caller leaves to end."""
        task = asyncio.create_task(call)
        self._tasks.add(task)
        task.add_done_callback(self._forget)
        await asyncio.wait((task,))
        if task.cancelled():
            raise StoreUnavailableError(
                "the job store was closed during the call, whose outcome is unknown", transient=False
            )
        return task.result()

    def _forget(self, task: asyncio.Task[Any]) -> None:
        self._tasks.discard(task)
        if not task.cancelled():
            task.exception()  # marks it as read, in case its caller is gone

    async def close(self) -> None:
        if self._tasks:
            _, late = await asyncio.wait(set(self._tasks), timeout=CLOSE_SECONDS)
            for task in late:
                task.cancel()
            if late:
                await asyncio.wait(late, timeout=CLOSE_SECONDS)
        await self._close()

    @abstractmethod
    async def _run(self, work: Work[R], read_only: bool) -> R: ...

    @abstractmethod
    async def _close(self) -> None: ...


class ServerJobDatabase(JobDatabase):
    """PostgreSQL, MariaDB or MySQL."""

    def __init__(self, engine: AsyncEngine | sa.Engine, *, is_own: bool) -> None:
        super().__init__(engine)
        self._is_own = is_own

    async def _run(self, work: Work[R], read_only: bool) -> R:
        def transaction(connection: sa.Connection) -> R:
            # A level for one transaction needs no round trips to undo it.
            by_statement = not self._is_own and _is_mysql_with_transactions(connection)
            with (
                isolation_level(connection, None if self._is_own or by_statement else "READ COMMITTED"),
                connection.begin() if read_only else begin_with_idle_limit(connection),
            ):
                if by_statement:
                    connection.exec_driver_sql("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
                return work(connection)

        def in_thread() -> R:
            with connecting():
                connection = self.sync_engine.connect()
            with connection:
                return transaction(connection)

        async with asyncio.timeout(CALL_SECONDS):
            if not isinstance(self.engine, AsyncEngine):
                return await asyncio.to_thread(in_thread)
            async with connection_of(self.engine) as connected:
                return await connected.run_sync(transaction)

    async def drop_idle(self) -> None:
        """Close the idle connections of the pool."""
        engine = self.engine
        with suppress(Exception):
            async with asyncio.timeout(CLOSE_SECONDS):
                await (engine.dispose() if isinstance(engine, AsyncEngine) else asyncio.to_thread(engine.dispose))

    async def _close(self) -> None:
        if self._is_own:
            await self.drop_idle()


def _is_mysql_with_transactions(connection: sa.Connection) -> bool:
    driver: Any = connection.connection.dbapi_connection
    return connection.dialect.name != "postgresql" and not connection.dialect.detect_autocommit_setting(driver)


class FileJobDatabase(JobDatabase):
    """A SQLite file. Reads have a thread of their own, so that they go on while a write waits for another process.

    One change of thread for each transaction is faster than one for each statement, as an asynchronous driver does it.
    """

    def __init__(self, engine: AsyncEngine | sa.Engine, durability: Durability) -> None:
        super().__init__(engine)
        url = engine.url.set(drivername=SQLITE.driver)
        self.writer, self._reader = FileThread(url, durability), FileThread(url, durability)

    async def _run(self, work: Work[R], read_only: bool) -> R:
        return await (self._reader if read_only else self.writer).call(lambda file: file.run(work, read_only))

    async def _close(self) -> None:
        await self._reader.close()
        await self.writer.close()


class FileThread:
    """A thread that keeps a SQLite file open, from the first call until `close`."""

    def __init__(self, url: sa.URL, durability: Durability) -> None:
        self._open = partial(SqliteFile, url, durability)
        self._folder = Path(url.database or "").parent
        self._thread: SingleThreadExecutor | None = None
        self._local = threading.local()
        """Has the file. A thread that waits for a lock may outlast `close`, and meet its successor."""

    async def call(self, work: Callable[[SqliteFile], R]) -> R:
        if self._thread is None:
            self._thread = SingleThreadExecutor("acemq jobs")
        return await asyncio.get_running_loop().run_in_executor(self._thread, self._call, work)

    async def close(self) -> None:
        thread, self._thread = self._thread, None
        if thread is not None:
            # The last process that closes the file moves the write-ahead log into it.
            closed = asyncio.wrap_future(thread.submit(self._close_file))
            thread.shutdown()
            await asyncio.wait({closed}, timeout=CLOSE_SECONDS)

    def _call(self, work: Callable[[SqliteFile], R]) -> R:
        if not hasattr(self._local, "file"):
            if not self._folder.is_dir():
                raise ConfigurationError(f"there is no folder {str(self._folder)!r} for the SQLite file; make it first")
            self._local.file = self._open()
        return work(self._local.file)

    def _close_file(self) -> None:
        if hasattr(self._local, "file"):
            self._local.file.close()


def open_database(engine: AsyncEngine | sa.Engine | str, durability: Durability, *, listen: bool) -> JobDatabase:
    """Return the database of an engine or URL. Connects nowhere."""
    if durability not in ("power", "process"):
        raise ConfigurationError(f"durability={durability!r} must be 'power' or 'process'")
    made = engine_of(engine, listen=listen) if isinstance(engine, str) else engine
    if not isinstance(made, AsyncEngine | sa.Engine):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"engine={type(engine).__name__} must be a SQLAlchemy engine or the URL of a database")
    if find_dialect(made.dialect.name) is SQLITE:
        check_file(made.url)
        return FileJobDatabase(made, durability)
    if durability != "power":
        raise ConfigurationError(f"durability={durability!r} is for SQLite; a server has a setting of its own")
    return ServerJobDatabase(made, is_own=made is not engine)
