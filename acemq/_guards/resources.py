"""Recognises the connections and clients of an application, without importing their libraries."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from acemq._util.inspection import class_names_of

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


def is_empty_session(value: Any) -> bool:
    """Loaded objects may be stale or expired in a retry. A bare connection may be lost, and does not reconnect."""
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
