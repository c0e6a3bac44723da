"""The database of a job store: a server's pool or a SQLite file, with the store's isolation level and time limit.

A transaction is never interrupted: a cancelled caller only stops waiting for it.
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from pathlib import Path
from typing import Any

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.django_read_only import writable
from acemq._drivers.sql.borrowed_connection import borrow, connection_behind
from acemq._drivers.sql.database import CLOSE_SECONDS, Work, drop_idle, run_transaction
from acemq._drivers.sql.dialects import POSTGRESQL, SQLITE, find_dialect
from acemq._drivers.sql.engines import with_own_pool
from acemq._drivers.sql.errors import is_refused_login, is_server_full
from acemq._drivers.sql.idle_limit import begin_with_idle_limit, drop_kept_limit
from acemq._drivers.sql.isolation import begin_at, isolation_level
from acemq._drivers.sql.pool_gate import PoolGate, keep_one_idle
from acemq._drivers.sql.server import read_server_info
from acemq._drivers.sql.sqlite_file import Durability, FileThread, PooledFile, SqliteFile
from acemq._drivers.sql.statements import decode_text
from acemq._drivers.sql.watch.engines import watch_of
from acemq._util.aio import TaskSet
from acemq.core.transport import ServerTooOld
from acemq.errors import ConfigurationError, StoreUnavailableError
from acemq.jobs.stores.sql.frozen import OWN_SETTINGS
from acemq.jobs.stores.sql.tables import MYSQL

CALL_SECONDS = 30.0
"""Time limit of one transaction. It ends a wait for a lock, and a wait on a single silent connection."""
_ABORT_SECONDS = 0.1

MIN_PACKET_BYTES = 4 * 2**20
"""An edited job has two payloads, and a statement may send each byte as two."""


class JobDatabase:
    def __init__(self, engine: AsyncEngine | sa.Engine, durability: Durability, *, is_own: bool) -> None:
        """The constructor opens no connection."""
        if durability not in ("power", "process"):
            raise ConfigurationError(f"durability={durability!r} must be 'power' or 'process'")
        self.engine = self._given = engine
        self.sync_engine = engine.sync_engine if isinstance(engine, AsyncEngine) else engine
        self._of_test = connection_behind(self.sync_engine)
        """The connection of a test, in whose transaction all work runs."""
        is_file = find_dialect(engine.dialect.name) is SQLITE and self._of_test is None
        if is_file:
            check_file(engine.url)
        elif durability != "power":
            raise ConfigurationError(f"durability={durability!r} is for SQLite; a server has a setting of its own")
        self.dialect = self.sync_engine.dialect.name
        self._watch = watch_of(self.sync_engine)
        self._tasks = TaskSet(on_error=lambda name, error: None)  # the caller may be gone
        self._is_own = is_own
        self.give_backs: list[Callable[[], Awaitable[bool]]] = []
        """Each returns a kept connection to the pool, and says whether it had one."""
        self._gate: PoolGate | None = None
        if is_own and self.dialect in MYSQL:
            self.use_own_pool()  # Handlers with `once` use the given one, and must not get the idle limit.
        elif is_own:
            self.keep_pool_small()
        self._durability: Durability = durability
        self._callers_file = PooledFile(engine) if is_file and not is_own else None
        open_file = partial(_open_file, engine.url.set(drivername=SQLITE.driver), durability)
        self.writer = FileThread("acemq jobs", open_file) if is_file else None
        """The thread that writes to a SQLite file; `None` on a server."""
        self._reader = self.writer and FileThread("acemq jobs", open_file)
        """Reads have a thread of their own, so that they go on while a write waits for another process."""

    def use_own_pool(self) -> None:
        """Go on in an empty pool with the same settings. The caller disposes of the new `engine`."""
        self.engine = with_own_pool(self.engine)
        self.keep_pool_small()

    def keep_pool_small(self) -> None:
        """Let the calls take turns. This closes idle connections, so the pool must not be the program's."""
        self._gate = PoolGate(partial(keep_one_idle, self.engine))

    async def run[R](self, work: Work[R], *, read_only: bool = False) -> R:
        """Run `work` in a transaction and commit it."""
        return await self.to_end(self._run(work, read_only))

    async def look[R](self, work: Work[R]) -> R:
        """Run `work`, which only reads and makes no settings. On PostgreSQL, a transaction would give it nothing."""
        if self.dialect != "postgresql" or self._of_test is not None:
            return await self.run(work, read_only=True)
        return await self.to_end(self._run_on_server(work, partial(begin_at, "AUTOCOMMIT")))

    async def run_apart[R](self, work: Work[R]) -> R:
        """Run `work` in a transaction on a new connection, in any event loop."""
        apart = JobDatabase(with_own_pool(self.engine), self._durability, is_own=self._is_own)
        try:
            return await apart.run(work)
        finally:
            await apart.close()
            await drop_idle(apart.engine)

    async def in_turn[R](self, call: Callable[[], Awaitable[R]]) -> R:
        """Run a call that takes a connection from the pool."""
        return await (call() if self._gate is None else self._gate.run(partial(self._with_any_connection, call)))

    async def _with_any_connection[R](self, call: Callable[[], Awaitable[R]]) -> R:
        """While the server refuses new connections, the kept ones must serve the heartbeats, too."""
        try:
            return await call()
        except Exception as error:
            is_refused = is_server_full(error) or is_refused_login(error)
            if not (is_refused and any([await give_back() for give_back in self.give_backs])):
                raise
        return await call()

    async def to_end[R](self, call: Coroutine[Any, Any, R]) -> R:
        """Run the call in a task of its own, which a cancelled caller leaves to end."""
        task = self._tasks.start(call)
        await asyncio.wait((task,))
        if task.cancelled():
            raise StoreUnavailableError(
                "the job store was closed during the call, whose outcome is unknown", transient=False
            )
        return task.result()

    async def close(self) -> None:
        has_responded = await self._end_calls()
        if self._reader and self.writer:
            await self._reader.close(CLOSE_SECONDS)
            await self.writer.close(CLOSE_SECONDS)
        elif self._is_own:
            if not has_responded:
                self.end_idle()
            for engine in {self.engine, self._given}:
                await drop_idle(engine)

    async def run_without_limit[R](self, work: Work[R]) -> R:
        """Run work that may take minutes. On a server, it begins its own transactions."""
        if self._of_test is not None or self.writer is not None:
            return await self.run(work)
        return await run_transaction(self.engine, nullcontext, work)

    def end_idle(self) -> None:
        """End the idle connections without waiting for the server. Each could cost its next user a time limit."""
        if self._watch is not None:
            self._watch.inspector.end_idle()

    async def _end_calls(self) -> bool:
        """Wait for the calls under way. `False`: some were cancelled."""
        if not self._tasks:
            return True
        _, late = await asyncio.wait(set(self._tasks), timeout=CLOSE_SECONDS)
        give_up_at = asyncio.get_running_loop().time() + CLOSE_SECONDS
        left = late
        while left and asyncio.get_running_loop().time() < give_up_at:
            for task in left:
                task.cancel()  # again and again, as a driver answers the first by talking to the server
            _, left = await asyncio.wait(left, timeout=_ABORT_SECONDS)
        return not late

    async def _run[R](self, work: Work[R], read_only: bool) -> R:
        if self._of_test is not None:
            with writable(self._of_test):
                return work(borrow(self._of_test))
        if thread := self._reader if read_only else self.writer:
            return await thread.call(lambda file: file.run(work, read_only))
        return await self._run_on_server(work, partial(self._begin, read_only))

    async def _run_on_server[R](
        self, work: Work[R], begin: Callable[[sa.Connection], AbstractContextManager[object]]
    ) -> R:
        async with asyncio.timeout(CALL_SECONDS):
            return await self.in_turn(partial(run_transaction, self.engine, begin, work))

    @contextmanager
    def _begin(self, read_only: bool, connection: sa.Connection) -> Generator[None]:
        is_private = connection.engine is not self.sync_engine
        # A level for one transaction needs no round trips to undo it.
        by_statement = not self._is_own and _is_mysql_with_transactions(connection)
        with (
            isolation_level(connection, None if self._is_own or by_statement else "READ COMMITTED"),
            connection.begin() if read_only else begin_with_idle_limit(connection, None, is_private, **OWN_SETTINGS),
        ):
            if read_only:
                drop_kept_limit(connection)
            if by_statement:
                connection.exec_driver_sql("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
            yield


def _is_mysql_with_transactions(connection: sa.Connection) -> bool:
    driver: Any = connection.connection.dbapi_connection
    return connection.dialect.name != "postgresql" and not connection.dialect.detect_autocommit_setting(driver)


def _open_file(url: sa.URL, durability: Durability) -> SqliteFile:
    if not (folder := Path(url.database or "").parent).is_dir():
        raise ConfigurationError(f"there is no folder {str(folder)!r} for the SQLite file; make it first")
    return SqliteFile(url, durability)


# Checks that refuse a database in which a job could be stored and its end could not


def check_file(url: sa.URL) -> None:
    if not url.database or ":memory:" in url.database or url.query.get("mode") == "memory":
        raise ConfigurationError(
            "jobs in memory would be lost with the process: name a file, sqlite:///jobs.db, or use MemoryJobStore()"
        )


def check_server(connection: sa.Connection) -> None:
    if fault := _fault_of(connection):
        raise StoreUnavailableError(fault, transient=False)


def _fault_of(connection: sa.Connection) -> str | None:
    def ask(sql: str) -> str:
        return decode_text(connection.exec_driver_sql(sql).scalar())

    try:
        server = read_server_info(connection)
    except ServerTooOld as error:
        return str(error)
    lacks = "lacks characters that the error of a job may have"
    if server.dialect is POSTGRESQL and (encoding := ask("SHOW server_encoding")) not in ("UTF8", "SQL_ASCII"):
        return f"the database's encoding {encoding} {lacks}; keep jobs in a database with ENCODING 'UTF8'"
    if server.dialect.kind == "mysql" and (charset := ask("SELECT @@character_set_client")) != "utf8mb4":
        return f"the connection's character set {charset} {lacks}; connect with charset=utf8mb4"
    if server.max_packet is not None and server.max_packet < MIN_PACKET_BYTES:
        return f"max_allowed_packet={server.max_packet} is too small for large jobs; set {MIN_PACKET_BYTES} or more"
    return None
