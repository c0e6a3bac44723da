"""Gives a connection of the application's pool another isolation level for a while."""

from collections.abc import Generator
from contextlib import contextmanager, suppress
from typing import Any
from weakref import WeakKeyDictionary

import sqlalchemy as sa
from sqlalchemy.engine.interfaces import IsolationLevel

from .driver_connection import session_id

_IS_POOLED: WeakKeyDictionary[sa.Dialect, bool] = WeakKeyDictionary()


def is_behind_pooler(connection: sa.Connection) -> bool:
    """Whether the engine leads to a pooler, which makes up the numbers of sessions. Call it outside of a transaction.

    Only the first call for an engine asks the server.
    """
    if (is_pooled := _IS_POOLED.get(connection.dialect)) is None:
        function = "pg_backend_pid" if connection.dialect.name == "postgresql" else "CONNECTION_ID"
        with begin_at("READ COMMITTED", connection):
            session = connection.exec_driver_sql(f"SELECT {function}()").scalar()
        is_pooled = session_id(connection.connection.driver_connection) not in (None, session)
        _IS_POOLED[connection.dialect] = is_pooled
    return is_pooled


def can_autocommit(connection: sa.Connection) -> bool:
    """Whether statements on PostgreSQL work without a transaction.

    Between preparing a statement and running it, asyncpg closes earlier ones. Outside of a transaction, a pooler then
    hands the session to another client.
    """
    return connection.dialect.driver != "asyncpg" or not is_behind_pooler(connection)


@contextmanager
def begin_at(level: IsolationLevel | None, connection: sa.Connection) -> Generator[None]:
    """Begin a transaction at this level, and commit it. Autocommit gives way where it does not work."""
    if level == "AUTOCOMMIT" and not can_autocommit(connection):
        level = "READ COMMITTED"
    with isolation_level(connection, level), connection.begin():
        yield


@contextmanager
def isolation_level(connection: sa.Connection, level: IsolationLevel | None) -> Generator[None]:
    """Use it around all that is done with the connection. `None` keeps the level.

    On MySQL, SQLAlchemy would undo its option with a statement as the connection returns to the pool. If that fails,
    the pool loses its room for that connection for ever.
    """
    if level is None:
        yield
    elif connection.dialect.name == "postgresql":
        connection.execution_options(isolation_level=level)
        yield
    else:
        driver: Any = connection.connection.dbapi_connection
        with _invalidate_on_error(connection):
            connection.dialect.set_isolation_level(driver, level)
        try:
            yield
        finally:
            if not connection.invalidated:
                with suppress(Exception), _invalidate_on_error(connection):
                    connection.rollback()  # the reset would commit
                    connection.dialect.reset_isolation_level(driver)


@contextmanager
def _invalidate_on_error(connection: sa.Connection) -> Generator[None]:
    try:
        yield
    except BaseException:
        connection.invalidate()
        raise
