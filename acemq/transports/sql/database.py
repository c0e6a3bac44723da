"""The database of the transport: a pool of connections to a server, or the one thread that has a file open.

A piece of work is never interrupted: a cancelled caller only stops waiting for it.
"""

import asyncio
import os
import sqlite3
import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

import sqlalchemy as sa
from sqlalchemy import event, exc
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from acemq._drivers.sql.address import Address
from acemq._drivers.sql.database import Work, drop_idle, run_transaction
from acemq._drivers.sql.dialects import Dialect, ErrorKind
from acemq._drivers.sql.driver_connection import is_closed, is_ended_by_server, terminate
from acemq._drivers.sql.engines import Login, connecting, with_own_pool
from acemq._drivers.sql.errors import advice_for, error_text
from acemq._drivers.sql.home_schema import visible_schema
from acemq._drivers.sql.isolation import begin_at, isolation_level
from acemq._drivers.sql.looks import STATEMENT_SECONDS, find_writers, table_version
from acemq._drivers.sql.notifying import notify_if_alone
from acemq._drivers.sql.pool_gate import PoolGate, keep_one_idle
from acemq._drivers.sql.server import ServerInfo, read_server_info
from acemq._drivers.sql.sqlite_file import FileThread, SqliteFile
from acemq._drivers.sql.statements import Statements, TableNames
from acemq._drivers.sql.watch.engines import watch_of
from acemq._util.aio import shielded
from acemq.core.clock import SYSTEM
from acemq.core.security.tls import handshake_error
from acemq.core.transport import AccessDenied, MessageRefused, NotConnected, SchemaMissing, TransportError
from acemq.errors import AcemqError, ConfigurationError

from . import schema
from .options import DatabaseOptions

CONNECT_TIMEOUT_SECONDS = 10.0
"""Time limit of one attempt to connect."""
CLOSE_TIMEOUT_SECONDS = 1.0
QUIET_CONNECTIONS = 2
"""Size of the pool at light load."""


class UnstorableValue(MessageRefused):
    """The database cannot store one of the values. Nothing was written."""


class ReadOnlyServer(NotConnected):
    """The server is read-only. Nothing was written."""


class Database(ABC):
    can_hang = True
    """Whether the database can stop answering without an error."""

    def __init__(self, address: Address, options: DatabaseOptions) -> None:
        self.address = address
        self.options = options
        self.dialect: Dialect = address.dialect
        self.tables = TableNames.of(self.dialect.name, options.prefix, options.schema)
        self.statements = _statements(address.dialect, self.tables)
        self.server_info: ServerInfo | None = None
        self.gate: PoolGate | None = None
        self._home_schema: str | None = None
        """The schema in which the transport's own connections find the tables, if the URL names none."""
        self._statements_by_schema: dict[str, Statements] = {}

    def statements_for(self, caller: sa.Connection) -> Statements:
        """Return statements that name their schema, as a caller's transaction may have switched to a tenant's."""
        home = self._home_schema
        is_other_database = self.dialect.kind == "mysql" and caller.engine.url.database != home
        if home is None or is_other_database:
            return self.statements
        if home not in self._statements_by_schema:
            tables = TableNames(self.tables.prefix, home)
            self._statements_by_schema[home] = _statements(self.dialect, tables)
        return self._statements_by_schema[home]

    def now(self) -> int:
        """Return the host's time in microseconds. Only SQLite uses it; servers use their own clock."""
        clock = self.options.clock
        if clock is SYSTEM:
            return time.time_ns() // 1_000
        return int(clock.now().timestamp() * 1_000_000)

    @abstractmethod
    async def connect(self) -> None:
        """Connect anew, and check the server and the tables. Raises a `TransportError`."""

    @abstractmethod
    async def run[T](self, work: Work[T], *, autocommit: bool = False, read_only: bool = False) -> T:
        """Run `work` in a transaction and commit it.

        `autocommit`: each statement may be committed by itself, which saves round trips where a transaction costs some.

        `read_only`: nothing is written, so that on a file no other program has to wait.
        """

    @abstractmethod
    async def run_apart[T](self, work: Work[T]) -> T:
        """Run `work` in a transaction on a new connection, in the event loop of another thread."""

    def has_open_connection(self) -> bool:
        """Whether some work can still be done without a new login."""
        return True

    @abstractmethod
    def abort(self) -> None:
        """Terminate every connection, so that all work that waits for an answer ends."""

    @abstractmethod
    async def drop_idle(self) -> None:
        """Close the idle connections of the pool: they are lost like the one that failed."""

    @abstractmethod
    async def close(self) -> None: ...

    def _check_server(self, connection: sa.Connection) -> None:
        """Refuse an old server and missing tables. Create the tables if that is asked for."""
        self.server_info = read_server_info(connection)
        check_flavour(self.dialect, self.server_info)
        create = self.options.create_schema
        version = schema.found(connection, self.dialect, self.tables, self.statements)
        if create is None:
            create = self.dialect.name == "sqlite"
        if version < schema.VERSION and create:
            if self.dialect.name != "sqlite":
                connection.rollback()  # otherwise the new transaction would see the old snapshot
            version = schema.create(connection, self.dialect, self.tables, self.statements)
        schema.check(connection, version, self.dialect, self.tables, self.address.endpoint)
        if self.dialect.kind == "mysql":
            self._home_schema = connection.engine.url.database
        elif self.dialect.kind == "postgresql" and not self.tables.schema:
            self._home_schema = visible_schema(connection, f"{self.tables.prefix}message")
        try:
            # Checks for write access and removes nothing. After a failover the address may still lead to the old
            # server, which is read-only.
            connection.execute(self.statements["delete_meta"], {"name": ""})
        except exc.DBAPIError as error:
            # A user who may only read can still count messages.
            if self.dialect.error_kind(error) is not ErrorKind.DENIED:
                raise

    def translate(self, error: BaseException, *, within: float | None = None) -> TransportError:
        """Translate a driver's error into one of the port. Drivers' texts name users and hosts, but no secrets."""
        where = self.address.endpoint
        if isinstance(error, TransportError):
            return error
        text = error_text(error, within=within)
        step = advice_for(error)
        match self.dialect.error_kind(error):
            case ErrorKind.DENIED if self.dialect.name == "sqlite":
                return SchemaMissing(f"{where}: {text}. Name a file of SQLite, or a new one, where you may write")
            case ErrorKind.DENIED:
                return AccessDenied(f"{where} denies access: {text}{step}")
            case ErrorKind.SCHEMA:
                return SchemaMissing(
                    f"{where}: {text}. Are the tables in another schema or under another prefix? "
                    "To create them, run `acemq tables create`"
                )
            case ErrorKind.DATABASE:
                advice = "Name another file" if self.dialect.name == "sqlite" else "Create the database first"
                return SchemaMissing(f"{where}: {text}. {advice}")
            case ErrorKind.LOST:
                return NotConnected(f"{where}: {text}{step}", hosts=(where,), last=text)
            case ErrorKind.READ_ONLY:
                return ReadOnlyServer(f"{where} is read-only: {text}", hosts=(where,), last=text)
            case ErrorKind.FULL:
                return TransportError(f"{where} has no room: {text}. Free space on its disk")
            case ErrorKind.VALUE:
                return UnstorableValue(f"{where} cannot store this: {text}")
            case _:
                return TransportError(f"{where}: {text}{step}")


class ServerDatabase(Database):
    """PostgreSQL, MariaDB or MySQL."""

    def __init__(self, address: Address, options: DatabaseOptions) -> None:
        super().__init__(address, options)
        self._given: AsyncEngine | None = options.engine
        self._engine: AsyncEngine | None = None
        self._transactional: AsyncEngine
        self._autocommit: AsyncEngine
        self._spare: AsyncEngine
        self._driver_connections: set[Any] = set()
        """The driver's connections, so that they can be terminated."""
        self._idle: deque[AsyncConnection] = deque()
        """Idle connections in autocommit mode. Returning one to the pool and taking it again costs more than a
        statement does.

        The one that has been idle longest is used next, so that the loss of any is noticed.
        """
        self._checkouts: set[asyncio.Timeout] = set()
        """The limits of work that waits for a connection. A frozen server accepts a login, and never answers it."""
        self._login = Login(address, options.tls, options.credentials)
        self.gate = PoolGate(self._close_surplus, few=QUIET_CONNECTIONS)

    async def connect(self) -> None:
        await self._login.refresh()
        if self._engine is None:
            self._make_engine()
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_SECONDS):
                await self._close_idle()  # work that ends during an outage may have taken the whole pool there
                await run_transaction(self._transactional, self._read_committed, self._check_server)
        except AcemqError:
            raise
        except Exception as error:
            refusal = handshake_error(self.address.endpoint, error)
            translated = refusal or self.translate(error, within=CONNECT_TIMEOUT_SECONDS)
            if isinstance(translated, ReadOnlyServer) and self._engine is not None:
                await drop_idle(self._engine)  # the idle connections lead to the same server
            raise translated from error
        self._end_checkouts()  # Logins that began during the outage may have gone to the former server.

    async def run[T](self, work: Work[T], *, autocommit: bool = False, read_only: bool = False) -> T:
        if self._engine is None:  # the pool would open a connection that nothing closes
            raise NotConnected("the transport is closing")
        if autocommit and self.dialect.array_statements:
            if self.options.engine is None:
                return await self._run_autocommit(work)
            # The pool of a given engine may have no room to spare.
            return await self._run_pooled(self._transactional, partial(begin_at, "AUTOCOMMIT"), work)
        if self._idle:
            await self._idle.popleft().close()  # makes room in the pool for the next connection
        return await self._run_pooled(self._transactional, self._begin, work)

    async def run_apart[T](self, work: Work[T]) -> T:
        try:
            return await run_transaction(self._spare, self._begin, work)
        finally:
            await drop_idle(self._spare)

    @contextmanager
    def _begin(self, connection: sa.Connection) -> Generator[None]:
        with self._read_committed(connection):
            yield
            connection.commit()

    def _read_committed(self, connection: sa.Connection) -> AbstractContextManager[None]:
        return isolation_level(connection, None if self.options.engine is None else "READ COMMITTED")

    async def _run_pooled[T](
        self, engine: AsyncEngine, begin: Callable[[sa.Connection], AbstractContextManager[object]], work: Work[T]
    ) -> T:
        def transaction(connection: sa.Connection) -> T:
            with begin(connection):
                return work(connection)

        connection = await self._check_out(engine)
        try:
            return await connection.run_sync(transaction)
        finally:
            await shielded(connection.close(), expected=Exception)

    async def _run_autocommit[T](self, work: Work[T]) -> T:
        connection = await self._next_idle()
        try:
            done = await connection.run_sync(work)
        except BaseException:
            await shielded(connection.close(), expected=Exception)
            raise
        self._idle.append(connection)
        return done

    async def _next_idle(self) -> AsyncConnection:
        while self._idle:
            kept = self._idle.popleft()
            if not _has_ended(kept):
                return kept
            await kept.invalidate()
            await kept.close()
        return await self._check_out(self._autocommit)

    async def _check_out(self, engine: AsyncEngine) -> AsyncConnection:
        limit = asyncio.timeout(None)
        try:
            async with limit:
                self._checkouts.add(limit)
                with connecting():
                    return await engine.connect()
        except TimeoutError:
            if limit.expired():
                raise ConnectionError("the connection was lost during a login") from None
            raise
        finally:
            self._checkouts.discard(limit)

    def _end_checkouts(self) -> None:
        while self._checkouts:
            self._checkouts.pop().reschedule(0)

    async def _close_surplus(self) -> None:
        await self._close_idle()
        if self._engine is not None:
            await keep_one_idle(self._engine)

    async def _close_idle(self) -> None:
        while self._idle:
            with suppress(Exception):
                await self._idle.popleft().close()

    @property
    def can_listen(self) -> bool:
        if self.dialect.name != "postgresql" or not self.options.listen:
            return False
        return self.options.engine is None or self.options.engine.dialect.driver == "asyncpg"

    def listener_engine(self) -> AsyncEngine:
        """Return an engine with the settings for LISTEN."""
        return self._spare  # a new engine would ask the server about itself again

    def has_open_connection(self) -> bool:
        return not all(is_ended_by_server(raw) for raw in self._driver_connections)

    def abort(self) -> None:
        for raw in tuple(self._driver_connections):
            with suppress(Exception):
                terminate(raw)
        self._driver_connections.clear()
        self._end_checkouts()

    async def close(self) -> None:
        engine, self._engine = self._engine, None
        if engine is not None:
            with suppress(Exception):
                async with asyncio.timeout(CLOSE_TIMEOUT_SECONDS):
                    await self._close_idle()
                    await engine.dispose()
        self.abort()

    async def drop_idle(self) -> None:
        if self._engine is not None:
            await self._close_idle()
            await self._engine.dispose(close=False)

    def _make_engine(self) -> None:
        if self._given is None:
            # One connection more than work can use at once. It is reserved for probes.
            engine = self._login.engine(
                keeps_session=self.options.listen, pool_size=self.options.pool + 1, max_overflow=0
            )
        else:
            watch_of(self._given.sync_engine)
            # Handlers can use up the pool of the application, and leases, probes and settlements must not wait.
            engine = with_own_pool(self._given)
        self._spare = with_own_pool(engine)
        event.listen(engine.sync_engine, "connect", self._remember)
        self._engine = self._transactional = engine
        self._autocommit = engine.execution_options(isolation_level="AUTOCOMMIT")

    def _remember(self, connection: Any, record: object) -> None:
        self._driver_connections = {raw for raw in self._driver_connections if not is_closed(raw)}
        self._driver_connections.add(connection.driver_connection)


class FileDatabase(Database):
    """A SQLite file, which one thread keeps open as long as the transport is."""

    can_hang = False
    # While another process locks the file, the thread waits, and a probe would wait behind it.

    def __init__(self, address: Address, options: DatabaseOptions) -> None:
        super().__init__(address, options)
        self._thread: FileThread | None = None
        self._file_id: tuple[int, int] | None = None
        """Device and inode of the open file. A backup put in its place has others."""

    def is_replaced(self) -> bool:
        return self._file_id not in (None, _file_id_of(self.address.path))

    async def connect(self) -> None:
        if self._thread is None:
            self._thread = FileThread("acemq sqlite", self._open)
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_SECONDS):
                await self._thread.call(self._prepare, reopen=True)
        except AcemqError:
            raise
        except Exception as error:
            raise self.translate(error, within=CONNECT_TIMEOUT_SECONDS) from error

    async def run[T](self, work: Work[T], *, autocommit: bool = False, read_only: bool = False) -> T:
        return await self.call(lambda file: file.run(work, read_only))

    async def run_apart[T](self, work: Work[T]) -> T:
        return await self.run(work)  # the thread of the file needs no event loop, and takes calls from any

    async def call[T](self, work: Callable[[SqliteFile], T]) -> T:
        if self._thread is None:
            raise sqlite3.InterfaceError("the file is closed")
        return await self._thread.call(work)

    def abort(self) -> None:
        """Do nothing: work on a file ends by itself, at the latest when its wait for the lock does."""

    async def drop_idle(self) -> None:
        """Forget which file is open. The next `connect` opens it anew."""
        self._file_id = None

    async def close(self) -> None:
        thread, self._thread = self._thread, None
        await self.drop_idle()
        if thread is not None:
            await thread.close(CLOSE_TIMEOUT_SECONDS)

    # In the thread

    def _open(self) -> SqliteFile:
        path = Path(self.address.path)
        if not path.parent.is_dir():
            raise SchemaMissing(f"{self.address.endpoint}: there is no folder {str(path.parent)!r}; make it first")
        if self.options.create_schema is False and not path.exists():  # opening it would create it
            raise SchemaMissing(
                f"{self.address.endpoint}: there is no file {str(path)!r}. The program that uses it creates it, or "
                "`acemq tables create`"
            )
        # The path is absolute: the file is opened again after a fork, when the program may be in another folder.
        return SqliteFile(self.address.url.set(database=str(path)), self.options.durability)

    def _prepare(self, file: SqliteFile) -> None:
        file.run(self._check_server)
        # This follows the check of the tables, because it changes the file, which may belong to another program.
        file.use_write_ahead_log()
        self._file_id = _file_id_of(self.address.path)


def database_of(address: Address, options: DatabaseOptions) -> Database:
    return (FileDatabase if address.path else ServerDatabase)(address, options)


def _statements(dialect: Dialect, tables: TableNames) -> Statements:
    return Statements(
        "acemq.transports.sql",
        dialect,
        tables,
        notify_if_alone=notify_if_alone("channel", "payload"),
        statement_seconds=STATEMENT_SECONDS,
        table_version=table_version("{t}message"),
        writers_of_messages=find_writers("{t}message"),
    )


def _file_id_of(path: str) -> tuple[int, int] | None:
    try:
        found = os.stat(path)
    except OSError:
        return None
    return found.st_dev, found.st_ino


def check_flavour(dialect: Dialect, info: ServerInfo) -> None:
    """Refuse MySQL under mariadb:// and MariaDB under mysql://, whose statements differ."""
    if info.dialect is not dialect:
        raise ConfigurationError(f"the server reports version {info.version}; write {info.dialect.name}:// in its URL")


def _has_ended(connection: AsyncConnection) -> bool:
    assert connection.sync_connection is not None
    return is_ended_by_server(connection.sync_connection.connection.driver_connection)
