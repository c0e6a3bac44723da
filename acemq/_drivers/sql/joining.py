"""Runs statements in a transaction of the caller, which stays the caller's to end."""

import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Any, Protocol, cast

from sqlalchemy import URL, Connection, Engine, table, update
from sqlalchemy.exc import InvalidRequestError, UnboundExecutionError
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession, async_scoped_session
from sqlalchemy.orm import Session, scoped_session
from sqlalchemy.util import greenlet_spawn

from acemq._util.write_watches import note_write
from acemq.errors import ConfigurationError

from .borrowed_connection import borrow, is_async_driver, is_borrowed, is_driver_connection
from .caller_transaction import driver_name, is_autocommit, is_outside_transaction, may_lose_savepoint
from .commits import Committer
from .dialects import DIALECTS
from .errors import error_text
from .hooks import announce_join


class DriverConnection(Protocol):
    """A connection of a driver. The drivers are optional and share little more than this method."""

    def cursor(self, *args: Any, **options: Any) -> Any: ...


type AsyncTransaction = AsyncSession | AsyncConnection | async_scoped_session[Any] | DriverConnection
type SyncTransaction = Session | Connection | scoped_session[Any] | DriverConnection
type CallerWork[R] = Callable[[Connection, Committer], R]

_ASYNC_KINDS = "an AsyncSession, an AsyncConnection, nor an async connection of asyncpg, psycopg, aiosqlite or asyncmy"
_SYNC_KINDS = "a Session, a Connection, nor a connection of psycopg, sqlite3, PyMySQL or mysqlclient"
_ADVICE = "give the session or connection that your transaction runs in"
_DJANGO_ADVICE = "in Django, give connection.connection"
GIVEN = "the transaction given"
"""Names the transaction in the errors of calls that take it by position."""
_A_WRITE = update(table("acemq"))
"""Shown to `Session.get_bind`, and never run. A session that routes reads to a replica answers with its primary."""


def writing_engine(session: Session) -> Engine:
    """Return the engine to which a session sends its writes."""
    return session.get_bind(clause=_A_WRITE).engine


def writing_connection(session: Session) -> Connection:
    """Return the connection on which a session writes, and begin its transaction if necessary."""
    return session.connection(bind_arguments={"clause": _A_WRITE})


def autoflush(given: Committer) -> None:
    """Flush a session as a query would: if it has `autoflush`, and the caller is not a listener of a flush."""
    if not isinstance(given, Session) or not given.autoflush:
        return
    try:
        given.flush()
    except InvalidRequestError as error:
        # SQLAlchemy has neither a public flag nor a class of error for this.
        if "already flushing" not in str(error):
            raise


class CallerTransactions:
    """Runs work in a caller's transaction, and begins that if SQLAlchemy would. It never commits or rolls back.

    Raises `ConfigurationError` for an object that has no transaction to join.
    """

    def __init__(
        self,
        check_engine: Callable[[Engine], None] = lambda engine: None,
        *,
        argument: str = GIVEN,
        warn: Callable[[Connection], None] | None = None,
    ) -> None:
        """`check_engine` raises if the engine leads to a wrong database. `warn` warns of SQLite's savepoints."""
        self._check_engine = check_engine
        self._argument = argument
        self._warn = warn or self._warn_once
        self._has_warned = False

    async def join[R](self, within: object, work: CallerWork[R]) -> R:
        given = cast("object", within()) if isinstance(within, async_scoped_session) else within
        if isinstance(given, AsyncSession | AsyncConnection):
            return await given.run_sync(self._run, work)
        if not _is_async(given):
            is_sync = _is_sync(given) or issubclass(type(given), scoped_session)
            advice = "use the method whose name ends in _sync" if is_sync else _ADVICE
            raise self._wrong_type(given, _ASYNC_KINDS, advice)
        return await greenlet_spawn(self._run, given, work)

    def join_sync[R](self, within: object, work: CallerWork[R]) -> R:
        given = cast("object", within()) if isinstance(within, scoped_session) else within
        if not _is_sync(given):
            advice = "await the method without _sync" if _is_async(given) else f"{_ADVICE}; {_DJANGO_ADVICE}"
            raise self._wrong_type(given, _SYNC_KINDS, advice)
        return self._run(given, work)

    async def join_either[R](self, given: object, work: CallerWork[R]) -> R:
        """Take asynchronous and synchronous objects. No scoped session: this may not be the caller's thread."""
        if _is_async(given):
            return await self.join(given, work)
        if not _is_sync(given):
            raise self._wrong_type(given, f"{_ASYNC_KINDS}, nor {_SYNC_KINDS}", _ADVICE)
        return self._run(given, work)

    def _wrong_type(self, given: object, kinds: str, advice: str) -> ConfigurationError:
        return ConfigurationError(f"{self._argument} is of type {type(given).__name__}: neither {kinds}; {advice}")

    def _run[R](self, given: object, work: CallerWork[R]) -> R:
        if not isinstance(given, Session | Connection):
            note_write(given)
            return work(self._borrow(given), None)
        connection = self._connection_of(given)
        if is_autocommit(connection):
            advice = "make the engine with acemq.with_savepoints(engine)"
            raise ConfigurationError(
                f"{self._argument} is in autocommit mode, where each statement is committed at once; "
                + (advice if connection.dialect.name == "sqlite" else "give a session or connection with a transaction")
            )
        self._warn(connection)
        announce_join(connection)
        return work(connection, given)

    def _connection_of(self, given: Session | Connection) -> Connection:
        if isinstance(given, Connection) and given.closed:
            raise ConfigurationError(f"{self._argument} is a connection that is closed; {_ADVICE}")
        try:
            self._check_engine(given.engine if isinstance(given, Connection) else writing_engine(given))
        except UnboundExecutionError as error:
            text = (
                f"{self._argument} is a session without one engine for all its objects: it is not bound; give it bind="
            )
            raise ConfigurationError(text) from error
        # `Session.execute` could flush objects that the caller has not finished.
        return given if isinstance(given, Connection) else writing_connection(given)

    def _borrow(self, given: object) -> Connection:
        try:
            connection = None if is_outside_transaction(given) else borrow(given)
        except Exception as error:  # drivers have different errors for a closed connection
            raise ConfigurationError(f"{self._argument} cannot be used: {error_text(error)}") from error
        if connection is None:
            raise ConfigurationError(
                f"no transaction is in progress on the {driver_name(given)} connection; begin one first"
            )
        self._check_engine(connection.engine)
        return connection

    def _warn_once(self, connection: Connection) -> None:
        if not self._has_warned and may_lose_savepoint(connection):
            self._has_warned = True
            warnings.warn(
                "this SQLite driver begins transactions by itself, and late: the writes of a savepoint can survive "
                "the rollback of their transaction. acemq.with_savepoints(engine) prevents that",
                stacklevel=2,
            )


def _is_async(given: object) -> bool:
    return isinstance(given, AsyncSession | AsyncConnection) or (is_driver_connection(given) and is_async_driver(given))


def _is_sync(given: object) -> bool:
    return isinstance(given, Session | Connection) or (is_driver_connection(given) and not is_async_driver(given))


def check_same_database(engine: Engine, own: Engine, what: str) -> None:
    """Refuse an engine of another database than that of a store."""
    if not is_same_database(engine, own):
        raise ConfigurationError(
            f"{what} {_name_of(engine)}, and the store on {_name_of(own)}: one transaction cannot be on both. Create "
            "the store with the engine of the session"
        )


def is_same_database(engine: Engine, own: Engine) -> bool:
    """Compare the addresses. For a driver's connection, leave out the server: a URL may name that in other words."""
    if engine.pool is own.pool:
        return True
    parts = 2 if is_borrowed(engine) else None
    return database_identity(engine)[:parts] == database_identity(own)[:parts]


def database_identity(engine: Engine) -> tuple[object, ...]:
    """Return what two engines of one database have in common, whatever their drivers."""
    return url_identity(engine.url)


def url_identity(url: URL) -> tuple[object, ...]:
    dialect = DIALECTS.get(url.get_backend_name())
    kind = None if dialect is None else dialect.kind
    if kind == "sqlite":
        return kind, Path(url.database or "").resolve()
    host = "localhost" if url.host in (None, "127.0.0.1", "::1") else url.host
    return kind, url.database, host, url.port or {"postgresql": 5432, "mysql": 3306}.get(kind or "")


def _name_of(engine: Engine) -> str:
    return f"{engine.dialect.name} {engine.url.host or ''}/{engine.url.database or ''}"
