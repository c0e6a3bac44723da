"""Tells whether a driver's connection is in a transaction, without the question that `may_be_busy` forbids."""

from __future__ import annotations

from typing import Any

from acemq._guards.drivers.busy_sqlite import has_write_lock
from acemq._guards.resources import is_aiosqlite_connection, is_sqlite_connection, may_be_busy, shows_transaction


def has_transaction(connection: object) -> bool:
    """This may wait for the statement of another thread. aiosqlite cannot be asked in this way."""
    if is_aiosqlite_connection(connection):
        return False
    if not is_sqlite_connection(connection):
        return shows_transaction(connection)
    return has_write_lock(connection) if may_be_busy(connection) else _has_sqlite_transaction(connection)


async def has_transaction_in_turn(connection: Any) -> bool:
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
