"""Tells whether a driver's connection has a transaction with a write or a lock, as far as its database can say."""

import sys
from contextlib import closing, suppress
from typing import Any

from acemq._guards.resources import (
    is_aiosqlite_connection,
    is_postgresql,
    is_sqlite_connection,
    may_be_busy,
    shows_transaction,
)
from acemq._util.inspection import class_names_of

_OWN_LOCKS = (
    "SELECT 1 FROM pg_locks WHERE pid = pg_backend_pid() AND locktype IN ('relation', 'advisory') "
    "AND mode NOT IN ('AccessShareLock', 'SIReadLock')"
)
"""On PostgreSQL, each write and each `FOR UPDATE` takes a stronger lock on its table than a read."""
_AWAITED_POSTGRESQL = {"asyncpg.Connection", "asyncpg.PoolConnectionProxy", "psycopg.AsyncConnection"}


def has_transaction(connection: object) -> bool:
    """Whether a transaction is open.

    This may wait for the statement of another thread. aiosqlite cannot be asked in this way.
    """
    if is_aiosqlite_connection(connection):
        return False
    if not is_sqlite_connection(connection):
        return shows_transaction(connection)
    return has_write_lock(connection) if may_be_busy(connection) else _has_sqlite_transaction(connection)


def has_open_work(connection: Any) -> bool:
    """Whether a transaction has work to lose. Only PostgreSQL says whether a transaction has done more than read."""
    if not (is_open := has_transaction(connection)) or not is_postgresql(connection):
        return is_open
    try:
        with closing(connection.cursor()) as cursor:
            cursor.execute(_OWN_LOCKS)
            return bool(cursor.fetchall())
    except connection.Error:  # The transaction has failed.
        return True


async def await_open_work(connection: Any) -> bool:
    """Like `has_open_work`, but also for the drivers of asyncio."""
    if is_aiosqlite_connection(connection):
        return await _has_transaction_in_turn(connection)
    if _AWAITED_POSTGRESQL.isdisjoint(class_names_of(connection)) or not has_transaction(connection):
        return has_open_work(connection)
    try:
        if hasattr(connection, "fetch"):
            return bool(await connection.fetch(_OWN_LOCKS))
        return bool(await (await connection.execute(_OWN_LOCKS)).fetchall())
    except Exception:  # Each driver has its own error for a failed transaction.
        return True


async def _has_transaction_in_turn(connection: Any) -> bool:
    """Ask aiosqlite in its own thread, after the statements that it has queued."""
    try:
        return bool(await connection._execute(_has_sqlite_transaction, connection._conn))
    except ValueError:  # It is closed.
        return False


def _has_sqlite_transaction(connection: Any) -> bool:
    """With `autocommit=False`, each commit begins the next transaction."""
    try:
        is_always_open = getattr(connection, "autocommit", None) is False
        return has_write_lock(connection) if is_always_open else bool(connection.in_transaction)
    except connection.ProgrammingError:  # It is closed, or belongs to another thread.
        return False


def has_write_lock(connection: Any) -> bool:
    """Whether a connection of sqlite3 writes, on which another thread may run a statement.

    A backup waits without the GIL, and is refused while its source writes. It does not see attached databases.
    `may_be_busy` in `resources.py` says why such a connection is never asked for `in_transaction`.

    It also waits for the exclusive lock of another connection, which then counts. So call this in a thread.
    """

    def stop(status: int, *_: int) -> None:
        statuses.append(status)
        raise InterruptedError

    driver = sys.modules["sqlite3"]
    statuses: list[int] = []
    with suppress(InterruptedError, driver.Error), closing(driver.connect(":memory:")) as target:
        driver.Connection.backup(connection, target, pages=1, progress=stop)  # A subclass may have its own `backup`.
    return driver.SQLITE_BUSY in statuses
