"""Begins SQLite's transactions before their first savepoint or write."""

from __future__ import annotations

import re
from typing import Any, TypeVar

from sqlalchemy import Connection, Engine, event
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._sql.caller_transaction import KEEPS_SAVEPOINTS, begins_at_first_write

E = TypeVar("E", Engine, AsyncEngine)

_NEEDS_NO_LOCK = re.compile(
    r"""(?: \s | --[^\n]* | /\*.*?\*/ )*+
    (?: (?: SELECT | VALUES | EXPLAIN | PRAGMA | BEGIN | COMMIT | END | ROLLBACK | VACUUM ) \b
      | WITH \b (?! .* \b (?: INSERT | UPDATE | DELETE | INTO ) \b ) )""",
    re.IGNORECASE | re.DOTALL | re.VERBOSE,
)


def with_savepoints(engine: E) -> E:
    """Return the engine, and make savepoints part of their transaction on it.

    Python's SQLite driver begins a transaction at the first write, which may be within a savepoint. On this engine, a
    transaction waits for the lock of the file before its first savepoint, write or `with_for_update()`. Earlier reads
    take no lock, and each sees the latest commit. Engines of other databases need no change and get none.
    """
    if engine.dialect.name == "sqlite":
        synchronous = engine.sync_engine if isinstance(engine, AsyncEngine) else engine
        event.listen(synchronous, "begin", _mark)
        event.listen(synchronous, "before_cursor_execute", _begin_before_write)
    return engine


def _mark(connection: Connection) -> None:
    connection.info[KEEPS_SAVEPOINTS] = True


def _begin_before_write(connection: Connection, _: object, statement: str, __: object, context: Any, ___: bool) -> None:
    # Not earlier: SQLite refuses a write at once, without waiting, if its transaction has read before another's write.
    if (not _NEEDS_NO_LOCK.match(statement) or _is_for_update(context)) and begins_at_first_write(connection):
        connection.exec_driver_sql("BEGIN IMMEDIATE")


def _is_for_update(context: Any) -> bool:
    """SQLAlchemy leaves `FOR UPDATE` out of the text for SQLite, and has no public way to ask for it."""
    return getattr(getattr(context, "invoked_statement", None), "_for_update_arg", None) is not None
