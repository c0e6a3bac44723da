"""Runs the statements of a store: in short transactions of its own, or in a transaction of the caller, which it never
ends.
"""

import re
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import Any, NamedTuple

import msgspec
import sqlalchemy as sa
from sqlalchemy import Connection, Engine, MetaData, Table
from sqlalchemy.engine.interfaces import IsolationLevel
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, create_async_engine
from sqlalchemy.pool import QueuePool, SingletonThreadPool, StaticPool

from acemq._drivers.sql.address import making_engine, parse
from acemq._drivers.sql.borrowed_connection import borrow, connection_behind, is_borrowed
from acemq._drivers.sql.caller_transaction import sqlite_connection
from acemq._drivers.sql.database import Work, drop_idle, retry_transaction, run_transaction
from acemq._drivers.sql.ddl import OTHER_SCHEMA_ADVICE, create_schema, creating
from acemq._drivers.sql.dialects import MYSQL, POSTGRESQL, SQLITE, DatabaseKind, ErrorKind, find_dialect
from acemq._drivers.sql.driver_connection import is_ended_by_server
from acemq._drivers.sql.engines import Login, check_login, connecting, for_pooler, with_own_pool
from acemq._drivers.sql.errors import error_code, is_rolled_back
from acemq._drivers.sql.home_schema import HomeSchema
from acemq._drivers.sql.install_lock import install_lock, lock_of
from acemq._drivers.sql.isolation import begin_at, can_autocommit
from acemq._drivers.sql.joining import GIVEN, CallerTransactions, check_same_database, database_identity
from acemq._drivers.sql.pool_gate import PoolGate, keep_one_idle
from acemq._drivers.sql.sqlite_file import PooledFile
from acemq._drivers.sql.upgrades import NEEDS_UPGRADE, find_parts, is_added
from acemq._drivers.sql.watch.engines import watch_of
from acemq._util.aio import shielded
from acemq._util.deferred import Deferred
from acemq._util.urls import parse_bool
from acemq.core.security import CredentialsSource, Tls
from acemq.errors import ConfigurationError, TopologyError

_IDENTIFIER = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,47}")
"""PostgreSQL cuts names at 63 characters, and the names of indexes are longer than those of their table."""

NOW_MILLISECONDS: dict[DatabaseKind, str] = {
    "postgresql": f"({POSTGRESQL.statement_now} / 1000)",
    "mysql": f"({MYSQL.statement_now} DIV 1000)",
    "sqlite": f"({SQLITE.statement_now} / 1000)",
}
"""SQL for the milliseconds since 1970. By the clock of the database, so that relays and consumers on many machines
agree."""

_OWN_ISOLATION_LEVEL: dict[DatabaseKind, IsolationLevel | None] = {
    "postgresql": "AUTOCOMMIT",
    "mysql": "READ COMMITTED",  # its default locks gaps, and would keep callers from inserting
    "sqlite": None,
}
"""Isolation level of the store's own transactions. The application's level does not apply to them."""

KEEP_SECONDS = 5.0
"""After this time, the next call goes through the pool again, so that `pool_pre_ping` and `pool_recycle` apply."""

_DEFAULTS = {"prefix": "acemq_", "schema": None, "create_schema": None, "listen": True, "durability": "power"}
"""Options of a URL that stores read. Its other options for acemq concern only messages."""


class StoreEngine:
    """Runs the statements of a store on a SQLAlchemy engine, asynchronous or not."""

    def __init__(self, engine: AsyncEngine | Engine, part: str, *, takes_turns: bool = False) -> None:
        """`part`: the store's name in `acemq tables create --only`.

        `takes_turns`: its own transactions share one connection while they are few, also in the engine's pool.
        """
        ways = (
            f"`acemq tables create --only {part} --app module:app` (or --database URL), table(metadata) for Alembic, "
            "or await create()"
        )
        self._upgrade_advice = f"Upgrade it: {ways}"
        self._create_advice = (
            f"Create or upgrade it: {ways}. For a new table, there is also create_table_sql(). {OTHER_SCHEMA_ADVICE}"
        )
        self.sync_engine = engine.sync_engine if isinstance(engine, AsyncEngine) else engine
        self.dialect = self.sync_engine.dialect
        self._database = find_dialect(self.dialect.name)
        self.kind: DatabaseKind = self._database.kind
        if isinstance(self.sync_engine.pool, StaticPool | SingletonThreadPool):
            raise ConfigurationError(
                "an in-memory SQLite database has one connection: a store's commit on it would commit its callers' "
                "work. Use a file: sqlite+aiosqlite:///orders.db"
            )
        watch_of(self.sync_engine)
        self.identity = database_identity(self.sync_engine)
        self.callers = CallerTransactions(partial(check_same_database, own=self.sync_engine, what=f"{GIVEN} is on"))
        self.engine = self._given = engine
        self._file = PooledFile(engine) if self.kind == "sqlite" else None
        self._own_file: PooledFile | None = None
        has_pool = not self._file and not is_borrowed(self.sync_engine)
        self._gate = self._gate_of_given = PoolGate() if takes_turns and has_pool else None
        self._kept: KeptConnection | None = None
        self._spare = engine
        self._spare_users = 0

    def use_own_pool(self) -> None:
        """Run the store's own transactions in a pool apart from the engine's, until `close_own_pool`."""
        if self.engine is self._given:
            self.engine = with_own_pool(self._given)
            self._own_file = self._file and PooledFile(self.engine)
            self._gate = None if self._file else PoolGate(partial(self._close_surplus, self.engine))
            # Behind a pooler, a program relies on `NullPool` to forget the prepared statements after each transaction.
            may_keep = isinstance(self.sync_engine.pool, QueuePool)
            if may_keep and isinstance(self.engine, AsyncEngine) and self.dialect.driver in ("asyncpg", "psycopg"):
                self._kept = KeptConnection(self.engine)

    async def _close_surplus(self, own: AsyncEngine | Engine) -> None:
        if self._kept is not None:
            await self._kept.give_back()
        await keep_one_idle(own)

    async def close_own_pool(self) -> None:
        if (own := self.engine) is not self._given:
            self.engine = self._given
            self._gate = self._gate_of_given
            if (kept := self._kept) is not None:
                self._kept = None
                await kept.close()
            await drop_idle(own)

    async def run[R](self, work: Work[R], isolation: IsolationLevel | None = None) -> R:
        """Run `work` in a short transaction of the store's own, and again after a deadlock or a conflict.

        By default each statement is a transaction on PostgreSQL, which saves two round trips.
        """
        if self._gate is None:
            return await self._run_on(self.engine, work, isolation)
        return await self._gate.run(lambda: self._run_on(self.engine, work, isolation))

    async def run_urgently[R](self, work: Work[R], isolation: IsolationLevel | None = None) -> R:
        """Run the work, in a spare pool if the engine's has no idle connection. Handlers may be holding them all."""
        pool = self.sync_engine.pool
        if not isinstance(pool, QueuePool) or pool.checkedin() or not pool.checkedout():
            return await self.run(work, isolation)
        if not self._spare_users:
            self._spare = with_own_pool(self.engine)
        self._spare_users += 1
        try:
            return await self._run_on(self._spare, work, isolation)
        finally:
            self._spare_users -= 1
            if not self._spare_users:
                await drop_idle(self._spare)

    async def run_beside[R](self, work: Work[R]) -> R:
        """Run frequent work for a handler that has a connection. The pool keeps a second one, if it has room for it."""
        pool = self.sync_engine.pool
        has_room = self.engine is not self._given or (isinstance(pool, QueuePool) and pool.checkedout() < pool.size())
        return await (self.run(work) if has_room else self.run_urgently(work))

    async def run_apart[R](self, work: Work[R]) -> R:
        """Run the work on a new connection, in any event loop."""
        apart = with_own_pool(self.engine)
        try:
            return await self._run_on(apart, work)
        finally:
            await drop_idle(apart)

    async def _run_on[R](
        self, engine: AsyncEngine | Engine, work: Work[R], isolation: IsolationLevel | None = None
    ) -> R:
        if (of_test := connection_behind(self.sync_engine)) is not None:
            return work(borrow(of_test))
        if self._kept is not None and engine is self.engine:
            if isolation is None:
                return await retry_transaction(partial(self._kept.run, work), is_rolled_back, engine)
            await self._kept.give_back()
        begin = partial(begin_at, isolation or _OWN_ISOLATION_LEVEL[self.kind])
        try:
            return await retry_transaction(partial(run_transaction, engine, begin, work), is_rolled_back, engine)
        except DBAPIError as error:
            if error_code(error.orig) == "1665":
                raise ConfigurationError(
                    "the server writes its binary log with binlog_format=STATEMENT, under which SKIP LOCKED is unsafe; "
                    "set binlog_format=ROW or MIXED"
                ) from error
            raise

    def check_same(self, engine: AsyncEngine | Engine, what: str) -> None:
        """Refuse an engine of another database: one transaction cannot be on both."""
        check_same_database(engine.sync_engine if isinstance(engine, AsyncEngine) else engine, self.sync_engine, what)

    # Tables

    async def create_tables(
        self, metadata: MetaData, name: str, fill: Callable[[Connection], object] | None = None
    ) -> None:
        """Create the missing tables, then call `fill`. Safe when many processes do it at once.

        Raises `TopologyError` if a table of that name has other columns.
        """

        def find_missing(connection: Connection) -> list[Table]:
            found = {table: _parts_of(connection, table) for table in metadata.sorted_tables}
            for table, parts in found.items():
                _check_is_ours(table, parts)
            return [table for table, parts in found.items() if not parts]

        def work(connection: Connection) -> None:
            if self.kind == "sqlite":
                # Write from the beginning, so that SQLite waits for its turn. A transaction that has only read is
                # refused at once when another has written meanwhile.
                if sqlite_connection(connection.connection.driver_connection).in_transaction:
                    connection.exec_driver_sql("ROLLBACK")
                connection.exec_driver_sql("BEGIN IMMEDIATE")
            with install_lock(connection, *lock_of(name)):
                missing = find_missing(connection)
                create_schema(connection, metadata.schema if self.kind == "postgresql" else None)
                if self.kind == "mysql":
                    metadata.create_all(connection)
                    if fill is not None:
                        fill(connection)
                else:
                    for statement in creating(missing, self.kind, if_not_exists=True):
                        connection.exec_driver_sql(statement)

        # PostgreSQL needs one transaction, too: otherwise the lock would end with the statement that takes it.
        await self.run(work, "READ COMMITTED" if self.kind == "postgresql" else None)

    async def run_unbegun[R](self, work: Work[R]) -> R:
        """Run work that begins its own transactions."""
        if (of_test := connection_behind(self.sync_engine)) is not None:
            return work(borrow(of_test))
        if self._kept is not None:
            await self._kept.give_back()
        return await run_transaction(self.engine, nullcontext, work)

    async def check_table(self, table: Table, home: HomeSchema | None = None) -> None:
        """Raise `TopologyError` if the table is missing, lacks a newer column, or belongs to another program."""

        def read(connection: Connection) -> set[str]:
            return _parts_of(connection, table, None if home is None else home.search_again(connection))

        if not (parts := await self.run(read)):
            advice = f"Is the name right, and is this its database? {self._create_advice}"
            raise TopologyError(f"there is no table {table.fullname!r}", advice=advice)
        _check_is_ours(table, parts)
        if lacking := [each.name for each in table.columns if each.name not in parts]:
            text = f"table {table.fullname!r} {NEEDS_UPGRADE}, as it has no {', '.join(lacking)}"
            raise TopologyError(text, advice=self._upgrade_advice)

    def translate_errors(self, table: Table) -> AbstractContextManager[None, None]:
        """Raise `TopologyError` for a driver's error about a missing table or column."""
        return _Translating(self, table)

    def check_fit(self, table: Table, error: DBAPIError) -> None:
        if self._database.error_kind(error) is ErrorKind.SCHEMA:
            text = f"table {table.fullname!r} does not fit: {error.orig}"
            raise TopologyError(text, advice=self._create_advice) from error


class _Translating(msgspec.Struct):
    """Turns an error about a missing or outdated table into `TopologyError`.

    It is a class, because it surrounds each claim and fetch, and `contextmanager` would take three times as long.
    """

    engine: StoreEngine
    table: Table

    def __enter__(self) -> None: ...

    def __exit__(self, kind: object, error: BaseException | None, trace: object, /) -> None:
        if isinstance(error, DBAPIError):
            self.engine.check_fit(self.table, error)


def check_identifier(what: str, name: str) -> str:
    if not isinstance(name, str) or not _IDENTIFIER.fullmatch(name):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(
            f"{what}={name!r} is not a plain identifier: up to 48 letters, digits and underscores, no digit first"
        )
    return name


def quoted_name(table: Table, dialect: Any, schema: str | None = None) -> str:
    """`schema`: applies if the table has none."""
    if schema and ":" in schema:
        raise ConfigurationError(
            "the name of the database or schema has a colon, which SQLAlchemy would read as a parameter; "
            "use a name without one"
        )
    preparer = dialect.identifier_preparer
    name: str = preparer.format_table(table)
    return f"{preparer.quote_schema(schema)}.{name}" if schema and not table.schema else name


def store_metadata(schema: str | None) -> MetaData:
    return MetaData(schema=None if schema is None else check_identifier("schema", schema))


def _parts_of(connection: Connection, table: Table, schema: str | None = None) -> set[str]:
    """Return the names of its columns and indexes. There are none if the table is missing."""
    return {each.name for each in find_parts(connection, [table.name], table.schema or schema)}


def _check_is_ours(table: Table, parts: set[str]) -> None:
    missing = [each.name for each in table.columns if each.name not in parts and not is_added(each)]
    if parts and missing:
        raise TopologyError(
            f"table {table.fullname!r} belongs to another program: it has no {', '.join(missing)}",
            advice="Give the store a table= of its own",
        )


class _Taken(NamedTuple):
    connection: AsyncConnection
    until: float


class KeptConnection:
    """Keeps a connection to PostgreSQL between the calls of a store. Taking one from a pool costs as much as a fetch.

    It serves only a pool of acemq's own. Concurrent calls take further connections, and the last one keeps its.
    """

    def __init__(self, engine: AsyncEngine) -> None:
        self._engine = engine
        self._idle: _Taken | None = None
        self._calls = 0
        self._is_closed = False

    async def run[R](self, work: Work[R]) -> R:
        """Run the work once, in autocommit if that is possible."""
        self._calls += 1
        taken = None
        try:
            taken = await self._take()
            result = await taken.connection.run_sync(_run, work)
            if self._calls == 1 and not self._is_closed:
                self._idle = taken
                taken = None
            return result
        finally:
            self._calls -= 1
            if taken is not None:
                await shielded(taken.connection.close(), expected=Exception)

    async def give_back(self) -> None:
        """Return the idle connection to the pool, for a caller that needs room there."""
        if (idle := self._idle) is not None:
            self._idle = None
            if _has_ended(idle.connection):
                await idle.connection.invalidate()
            await idle.connection.close()

    async def close(self) -> None:
        self._is_closed = True
        await self.give_back()

    async def _take(self) -> _Taken:
        idle = self._idle
        if idle is not None and time.monotonic() < idle.until and not _has_ended(idle.connection):
            self._idle = None
            return idle
        await self.give_back()
        with connecting():
            return _Taken(await self._engine.connect(), time.monotonic() + KEEP_SECONDS)


def _run[R](connection: Connection, work: Work[R]) -> R:
    """In autocommit, the transaction of SQLAlchemy stays open between calls. The server knows nothing of it."""
    if not connection.in_transaction():
        if not can_autocommit(connection):
            with begin_at("READ COMMITTED", connection):
                return work(connection)
        connection.execution_options(isolation_level="AUTOCOMMIT")
    return work(connection)


def _has_ended(connection: AsyncConnection) -> bool:
    plain = connection.sync_connection
    return plain is None or plain.invalidated or is_ended_by_server(plain.connection.driver_connection)


class EngineSource:
    """The engine of a store, with its options: that of the application, or its own for a URL. Connects nowhere."""

    def __init__(
        self,
        given: AsyncEngine | sa.Engine | Deferred[AsyncEngine | sa.Engine] | str,
        tls: Tls | None,
        credentials: CredentialsSource | None,
        *,
        lenient: bool = False,
        **arguments: object,
    ) -> None:
        """`arguments`: those of the store. One that differs from its default replaces the option of the URL.

        An `App` gives a `Deferred` if its `database=` is a function. `lenient`: see `parse`.
        """
        if not isinstance(given, AsyncEngine | sa.Engine | Deferred | str):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(
                f"engine={type(given).__name__} must be a SQLAlchemy engine or the URL of a database"
            )
        self.is_own = isinstance(given, str)
        self.is_deferred = isinstance(given, Deferred)
        self._engine: AsyncEngine | sa.Engine | Deferred[AsyncEngine | sa.Engine]
        changed = {key: value for key, value in arguments.items() if value != _DEFAULTS[key]}
        self.options: dict[str, Any] = _DEFAULTS | changed
        if not isinstance(given, str):
            check_login(None, tls, credentials)
            self._engine = given
            return
        address, query = parse(given, lenient=lenient)
        tls = check_login(address, tls, credentials)
        for key in query.keys() & (_DEFAULTS.keys() - changed):
            self.options[key] = parse_bool(key, query[key]) if key in ("create_schema", "listen") else query[key]
        if address.path or address.url.get_driver_name() not in ("asyncpg", "psycopg", "asyncmy"):
            url = address.url.set(database=address.path or None)
            with making_engine(url):
                self._engine = create_async_engine(url) if url.get_dialect().is_async else sa.create_engine(url)
        else:
            listen = bool(self.options["listen"])
            login = Login(address if listen else for_pooler(address, tls), tls, credentials)
            self._engine = login.engine(keeps_session=listen)

    @property
    def engine(self) -> AsyncEngine | sa.Engine:
        return self._engine.get() if isinstance(self._engine, Deferred) else self._engine

    def table_name(self, given: str, ending: str) -> str:
        """Return the name of a store's table. The prefix of the URL changes only its default."""
        return f"{self.options['prefix']}{ending}" if given == f"acemq_{ending}" else given

    async def close(self) -> None:
        """Close the connections of an own engine. Its next use opens new ones."""
        if self.is_own:
            await drop_idle(self.engine)
