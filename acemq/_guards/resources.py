"""Recognises the connections and clients of an application, without importing their libraries."""

import sys
from collections.abc import Callable
from typing import Any, cast

from acemq._util.aio.threads import run_in_own_thread
from acemq._util.inspection import class_names_of, is_async

_IS_IN_TRANSACTION: dict[str, Callable[[Any], bool]] = {
    "aiosqlite.Connection": lambda each: each.in_transaction,
    "asyncpg.Connection": lambda each: each.is_in_transaction(),
    "asyncpg.PoolConnectionProxy": lambda each: each.is_in_transaction(),
    "psycopg.BaseConnection": lambda each: each.info.transaction_status != 0,
    "psycopg2.connection": lambda each: each.info.transaction_status != 0,
    "sqlalchemy.AsyncConnection": lambda each: each.in_transaction(),
    "sqlalchemy.AsyncSession": lambda each: each.in_transaction(),
    "sqlalchemy.Connection": lambda each: each.in_transaction(),
    "sqlalchemy.Session": lambda each: each.in_transaction(),
    "sqlite3.Connection": lambda each: each.in_transaction,
}
"""MySQL's drivers are missing, as their status is out of date after an error or a result."""
_MYSQL_CONNECTIONS = {"aiomysql.Connection", "asyncmy.Connection", "pymysql.Connection"}
_MYSQL_IN_TRANSACTION = 1
_IN_STATEMENT = 1
"""This is `PQTRANS_ACTIVE` of libpq."""
_FIRST_SQLITE_THAT_WAITS = (3, 52)
_STATELESS_CLIENTS = {
    "aiohttp.ClientSession",
    "asyncpg.Pool",
    "botocore.BaseClient",
    "httpx.BaseClient",
    "psycopg_pool.BasePool",
    "requests.Session",
    "sqlalchemy.AsyncEngine",
    "sqlalchemy.Engine",
}


def is_connection(value: object) -> bool:
    """Whether it is a known kind of connection or session."""
    return bool(_kind_of(value))


def is_driver_connection(value: object) -> bool:
    return is_connection(value) and not _kind_of(value).startswith("sqlalchemy.")


def is_sqlite_connection(value: object) -> bool:
    return _kind_of(value) in ("aiosqlite.Connection", "sqlite3.Connection")


def is_aiosqlite_connection(value: object) -> bool:
    return _kind_of(value) == "aiosqlite.Connection"


def is_in_transaction(connection: object) -> bool | None:
    """Returns `None` if the connection cannot tell. SQLite's drivers block while another thread runs a statement."""
    try:
        return _IS_IN_TRANSACTION[_kind_of(connection)](connection)
    except Exception:  # Each driver has its own error for a closed connection.
        return None


def is_mysql_connection(value: object) -> bool:
    return not _MYSQL_CONNECTIONS.isdisjoint(class_names_of(value))


def shows_mysql_transaction(value: object) -> bool:
    """Whether it is a connection to MySQL whose last known status has an open transaction."""
    return is_mysql_connection(value) and bool(getattr(value, "server_status", 0) & _MYSQL_IN_TRANSACTION)


def shows_transaction(connection: object) -> bool:
    """A read begins no transaction on SQLite, and leaves the status of PyMySQL as it was."""
    return is_in_transaction(connection) or shows_mysql_transaction(connection)


def is_connection_of_driver(session: object) -> bool:
    return is_dbapi_connection(session) or "asyncpg.Connection" in class_names_of(session)


def is_dbapi_connection(session: object) -> bool:
    """Such a connection stays usable after its return to a pool. asyncpg's does not, and has no `rollback`."""
    return hasattr(type(session), "cursor") and hasattr(type(session), "rollback")


def serves_threads(connection: Any) -> bool:
    """Whether it is a driver's connection that a thread can use. By default, sqlite3 and Django refuse threads."""
    names = class_names_of(cast("object", connection))
    if "sqlite3.Connection" in names:
        return run_in_own_thread(connection.cursor, "acemq checks a connection").exception() is None
    if "django.BaseDatabaseWrapper" in names:
        return bool(connection.allow_thread_sharing)
    return is_dbapi_connection(connection) and not is_async(connection.rollback)


def is_postgresql(connection: object) -> bool:
    return bool(class_names_of(connection) & {"psycopg.Connection", "psycopg2.connection"})


def is_busy(connection: Any) -> bool:
    return bool(not connection.closed and connection.info.transaction_status == _IN_STATEMENT)


def may_be_busy(connection: object) -> bool:
    """Whether it is a connection of sqlite3 that must not be asked for `in_transaction`.

    In newer SQLite, that question waits for the statement of another thread while it holds the GIL. If the statement
    calls a function in Python, the process stands still for ever.
    """
    waits = is_sqlite_connection(connection) and sys.modules["sqlite3"].sqlite_version_info >= _FIRST_SQLITE_THAT_WAITS
    return waits and serves_threads(connection)


def is_empty_session(value: Any) -> bool:
    """Whether a retry can safely use this session again: it has no transaction, objects, `info` or fixed connection.

    Loaded objects may be stale or expired in a retry. A fixed connection may be lost, and does not reconnect.
    """
    if not _kind_of(value).endswith("Session") or is_connection(getattr(value, "bind", None)):
        return False
    return not (value.in_transaction() or value.identity_map or value.info)


def is_closed_client(value: object) -> bool:
    return is_stateless_client(value) and any(getattr(value, name, None) is True for name in ("is_closed", "closed"))


def is_stateless_client(value: object) -> bool:
    """Whether it keeps no work from one call for a later one."""
    return not _STATELESS_CLIENTS.isdisjoint(class_names_of(value))


def _kind_of(value: object) -> str:
    return min(class_names_of(value) & _IS_IN_TRANSACTION.keys(), default="")
