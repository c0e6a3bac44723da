"""Gives a connection of the application's pool another isolation level for a while."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager, suppress
from typing import Any

import sqlalchemy as sa
from sqlalchemy.engine.interfaces import IsolationLevel


@contextmanager
def begin_at(level: IsolationLevel | None, connection: sa.Connection) -> Generator[None]:
    """Begin a transaction at this level, and commit it."""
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
