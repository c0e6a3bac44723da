"""Runs statements in a transaction of the caller, which stays the caller's to end."""

from __future__ import annotations

import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeAlias, TypeVar, cast

from sqlalchemy import Connection, Engine
from sqlalchemy.exc import UnboundExecutionError
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession, async_scoped_session
from sqlalchemy.orm import Session, scoped_session

from acemq.errors import ConfigurationError

from .caller_transaction import is_autocommit, may_lose_savepoint
from .dialects import DIALECTS

R = TypeVar("R")
AsyncTransaction: TypeAlias = AsyncSession | AsyncConnection | async_scoped_session[Any]
SyncTransaction: TypeAlias = Session | Connection | scoped_session[Any]

_TRANSACTION_ADVICE = "give the session or connection that your transaction runs in"


class CallerTransactions:
    """Joins transactions that are given as `within=`."""

    def __init__(self, check_engine: Callable[[Engine], None] = lambda engine: None) -> None:
        """`check_engine` raises if a transaction on that engine cannot be joined."""
        self._check_engine = check_engine
        self._has_warned_of_savepoints = False

    async def join(self, within: object, work: Callable[[Connection, Session | None], R]) -> R:
        """Run `work` in the caller's transaction, and begin that if necessary. It is never committed or rolled back
        here."""
        given = cast("object", within()) if isinstance(within, async_scoped_session) else within
        if isinstance(given, AsyncSession):
            return await given.run_sync(lambda session: self.join_sync(session, work))
        if isinstance(given, AsyncConnection):
            return await given.run_sync(lambda connection: self.join_sync(connection, work))
        synchronous = isinstance(given, Session | Connection | scoped_session)
        advice = "use the method whose name ends in _sync" if synchronous else _TRANSACTION_ADVICE
        raise ConfigurationError(
            f"within={type(given).__name__} is neither an AsyncSession nor an AsyncConnection; {advice}"
        )

    def join_sync(self, within: object, work: Callable[[Connection, Session | None], R]) -> R:
        kind = type(within).__name__
        given = cast("object", within()) if isinstance(within, scoped_session) else within
        if not isinstance(given, Session | Connection):
            raise ConfigurationError(f"within={kind} is neither a Session nor a Connection; {_TRANSACTION_ADVICE}")
        session = given if isinstance(given, Session) else None
        connection = self._connection_of(given)
        self._check_transaction(connection)
        return work(connection, session)

    def _connection_of(self, given: Session | Connection) -> Connection:
        if isinstance(given, Connection):
            if given.closed:
                raise ConfigurationError("within= is a connection that is closed; give the one your transaction is on")
            bind: Engine | Connection = given
        else:
            try:
                bind = given.get_bind()
            except UnboundExecutionError as error:
                raise ConfigurationError(
                    f"within= is a session without one engine for all its objects: {error}"
                ) from error
        self._check_engine(bind.engine)
        # `Session.execute` could flush objects that the caller has not finished.
        return given if isinstance(given, Connection) else given.connection()

    def _check_transaction(self, connection: Connection) -> None:
        if is_autocommit(connection):
            advice = "; make the engine with acemq.with_savepoints(engine)"
            raise ConfigurationError(
                "within= is in autocommit mode: it has no transaction that a record could join"
                + (advice if connection.dialect.name == "sqlite" else "")
            )
        if not self._has_warned_of_savepoints and may_lose_savepoint(connection):
            self._has_warned_of_savepoints = True
            warnings.warn(
                "this SQLite driver begins transactions by itself, and late: a savepoint that is rolled back may leave "
                "its records. acemq.with_savepoints(engine) prevents that",
                stacklevel=2,
            )


def check_same_database(engine: Engine, own: Engine, what: str) -> None:
    """Refuse an engine of another database than that of a store, by their addresses."""
    if engine.pool is not own.pool and database_identity(engine) != database_identity(own):
        raise ConfigurationError(
            f"{what} {_name_of(engine)}, and the store on {_name_of(own)}: one transaction cannot be on both. Create "
            "the store with the engine of the session"
        )


def database_identity(engine: Engine) -> object:
    """Return what two engines of one database have in common, whatever their drivers."""
    url, dialect = engine.url, DIALECTS.get(engine.dialect.name)
    kind = None if dialect is None else dialect.kind
    if kind == "sqlite":
        return kind, Path(url.database or "").resolve()
    host = "localhost" if url.host in (None, "127.0.0.1", "::1") else url.host
    return kind, host, url.port or {"postgresql": 5432, "mysql": 3306}.get(kind or ""), url.database


def _name_of(engine: Engine) -> str:
    return f"{engine.dialect.name} {engine.url.host or ''}/{engine.url.database or ''}"
