"""Tells whether a caller's connection is in a transaction, without a round trip."""

import sqlite3
from collections.abc import Callable
from typing import Any

from sqlalchemy import Connection
from sqlalchemy.util import await_only

KEEPS_SAVEPOINTS = "acemq.keeps_savepoints"
"""Key in the `info` of a connection whose engine is from `with_savepoints`."""


def is_autocommit(connection: Connection) -> bool:
    """Whether the connection commits each statement by itself. Begins SQLAlchemy's transaction, as the next statement
    would."""
    if connection.get_execution_options().get("isolation_level") == "AUTOCOMMIT":
        return True
    if not connection.in_transaction():
        connection.begin()
    held = connection.connection
    dbapi: Any = held.dbapi_connection
    # In autocommit mode the caller may have begun a transaction by hand. In other modes the next statement begins one.
    autocommit = connection.dialect.name == "sqlite" or connection.dialect.detect_autocommit_setting(dbapi)
    return autocommit and is_outside_transaction(held.driver_connection)


def is_outside_transaction(connection: Any) -> bool:
    """Whether a driver's connection is in no transaction, and the next statement will not begin one. Call it in a
    greenlet if the driver is asynchronous."""
    package = driver_name(connection)
    return _IS_OUTSIDE_TRANSACTION[package](connection) if package in _IS_OUTSIDE_TRANSACTION else True


def driver_name(connection: object) -> str:
    return type(connection).__module__.partition(".")[0]


def _is_sqlite_outside_transaction(connection: Any) -> bool:
    return not sqlite_connection(connection).in_transaction and not _begins_by_itself(connection)


def begins_at_first_write(connection: Connection) -> bool:
    """Whether SQLite has not begun the transaction yet: by default Python's driver waits for the first write."""
    if connection.dialect.name != "sqlite":
        return False
    driver = connection.connection.driver_connection
    return not sqlite_connection(driver).in_transaction and _begins_by_itself(driver)


def may_lose_savepoint(connection: Connection) -> bool:
    """Whether a savepoint that begins now would be outside of the transaction, so that its release would commit."""
    return begins_at_first_write(connection) and KEEPS_SAVEPOINTS not in connection.info


def _begins_by_itself(connection: Any) -> bool:
    """Whether Python's driver begins a transaction before a write. For aiosqlite, call it in a greenlet."""
    driver = sqlite_connection(connection)
    if driver.isolation_level is None:
        return False
    try:
        mode = driver.autocommit  # If it is not a bool, the isolation level decides.
    except sqlite3.ProgrammingError:
        if driver is connection:
            raise
        # Only the connection's own thread may read it, and aiosqlite has no public way there.
        mode = await_only(connection._execute(getattr, driver, "autocommit"))
    return not isinstance(mode, bool)


_IS_OUTSIDE_TRANSACTION: dict[str, Callable[[Any], bool]] = {
    "asyncpg": lambda connection: not connection.is_in_transaction(),
    "psycopg": lambda connection: connection.autocommit and connection.info.transaction_status == 0,
    "aiosqlite": _is_sqlite_outside_transaction,
    "sqlite3": _is_sqlite_outside_transaction,
    "asyncmy": lambda connection: connection.get_autocommit() and not connection.get_transaction_status(),
    "pymysql": lambda connection: connection.get_autocommit() and not connection.server_status & 1,
    "MySQLdb": lambda connection: connection.get_autocommit(),  # it does not show a transaction begun by hand
}
"""Whether a connection is outside a transaction, by the package of its class."""


def sqlite_connection(connection: Any) -> Any:
    """Return the standard library's connection, which aiosqlite wraps."""
    return getattr(connection, "_conn", connection)
