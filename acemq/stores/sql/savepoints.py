"""Begins SQLite's transactions so that savepoints are part of them, and so that a reader can become the writer.

SQLite refuses a write at once, without waiting, if its transaction has read and another has written since, to whichever
table. A relay or a worker nearly always has. So at its first write, a transaction that has only read begins anew as the
writer, and goes on if its reads still give the same rows.
"""

import re
import sqlite3
from collections.abc import Sequence
from contextlib import closing
from hashlib import sha256
from typing import Any

from sqlalchemy import Connection, Engine, event
from sqlalchemy.exc import OperationalError
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.caller_transaction import KEEPS_SAVEPOINTS, begins_at_first_write
from acemq._drivers.sql.hooks import announce_statement

_KIND = re.compile(
    r"""(?: \s | --[^\n]* | /\*.*?\*/ )*+
    (?: (?P<read> (?: SELECT | VALUES ) \b | WITH \b (?! .* \b (?: INSERT | UPDATE | DELETE | INTO ) \b ) )
      | (?P<control> (?: BEGIN | COMMIT | END | VACUUM ) \b | ROLLBACK \b (?! .* \b TO \b ) )
      | (?P<other> (?: EXPLAIN | PRAGMA ) \b ) )""",
    re.IGNORECASE | re.DOTALL | re.VERBOSE,
)
_READS = "acemq.reads"
"""Key in the `info` of a connection whose transaction has read, and not written yet."""
_MAX_READS = 1_000
"""Reads that are repeated. After more, SQLite's own rule applies."""


def with_savepoints[E: (Engine, AsyncEngine)](engine: E) -> E:
    """Return the engine, and make savepoints part of their transaction on it. `App(database=…)` does this.

    Python's SQLite driver begins a transaction at the first write, which may be within a savepoint. On this engine, a
    transaction begins at its first statement, and waits for the lock of the file at its first savepoint, write or
    `with_for_update()`. That fails with "database is locked" if rows that it has read have changed meanwhile. Engines
    of other databases need no change and get none.

    Writes of a relay or a worker do not disturb a transaction, unless it has made over 1,000 reads. To wait instead of
    failing, take the lock first: read with `with_for_update()`, or begin with a write. Without
    `PRAGMA journal_mode = WAL`, an open transaction that has read holds up the commits of others.
    """
    synchronous = engine.sync_engine if isinstance(engine, AsyncEngine) else engine
    if engine.dialect.name == "sqlite" and _begin not in synchronous.dispatch.begin:
        event.listen(synchronous, "begin", _begin)
        event.listen(synchronous, "before_cursor_execute", _before_statement)
    return engine


def _begin(connection: Connection) -> None:
    connection.info[KEEPS_SAVEPOINTS] = True
    connection.info.pop(_READS, None)


def _before_statement(
    connection: Connection, cursor: object, statement: str, parameters: Any, context: Any, _: bool
) -> None:
    found = _KIND.match(statement)
    reads = connection.info.get(_READS)
    kind = "write" if found is None or _is_for_update(context) else found.lastgroup
    if kind == "control":
        connection.info.pop(_READS, None)
    elif kind == "read":
        if begins_at_first_write(connection):
            _execute(connection, "BEGIN")
            reads = connection.info.setdefault(_READS, _Reads())
        if reads is not None:
            reads.add(statement, parameters)
    elif kind == "write":
        announce_statement(connection, cursor, statement)
        if reads is not None:
            reads.become_writer(connection, statement)
            del connection.info[_READS]
        elif begins_at_first_write(connection):
            _execute(connection, "BEGIN IMMEDIATE")


class _Reads:
    """The reads of a transaction before its first write."""

    def __init__(self) -> None:
        self._unchecked: list[tuple[str, Any]] = []
        self._results: list[tuple[str, Any, bytes]] = []
        """Kept if the write fails, as the program may try it again."""

    def add(self, statement: str, parameters: Any) -> None:
        if len(self._unchecked) <= _MAX_READS:
            self._unchecked.append((statement, parameters))

    def become_writer(self, connection: Connection, write: str) -> None:
        if len(self._unchecked) > _MAX_READS and not self._results:
            return
        is_first_try = not self._results
        version = _result(connection, "PRAGMA data_version")
        self._results += [(*read, _result(connection, *read)) for read in self._unchecked]
        self._unchecked.clear()
        if not begins_at_first_write(connection):
            _execute(connection, "COMMIT")
        _execute(connection, "BEGIN IMMEDIATE")
        if is_first_try and _result(connection, "PRAGMA data_version") == version:
            return
        if any(_result(connection, statement, given) != rows for statement, given, rows in self._results):
            _execute(connection, "COMMIT")
            raise OperationalError(write, None, _changed_error())


def _execute(connection: Connection, statement: str) -> None:
    """Run a statement past SQLAlchemy's events."""
    try:
        with closing(connection.connection.cursor()) as cursor:
            cursor.execute(statement)
    except sqlite3.OperationalError as error:
        raise OperationalError(statement, None, error) from error


def _result(connection: Connection, statement: str, parameters: Sequence[object] = ()) -> bytes:
    """Return a hash of the rows of a read, or of its error: the program may have caught that."""
    result = sha256()
    try:
        with closing(connection.connection.cursor()) as cursor:
            cursor.execute(statement, parameters)
            while (row := cursor.fetchone()) is not None:
                result.update(repr(tuple(row)).encode())
    except sqlite3.Error as error:
        result.update(repr(error).encode())
    return result.digest()


def _changed_error() -> sqlite3.OperationalError:
    error = sqlite3.OperationalError(
        "database is locked: another transaction has changed rows that this one has read; "
        "roll back and try again, or read them with with_for_update(), which waits"
    )
    error.sqlite_errorcode = sqlite3.SQLITE_BUSY_SNAPSHOT
    error.sqlite_errorname = "SQLITE_BUSY_SNAPSHOT"
    return error


def _is_for_update(context: Any) -> bool:
    """SQLAlchemy leaves `FOR UPDATE` out of the text for SQLite, and has no public way to ask for it."""
    return getattr(getattr(context, "invoked_statement", None), "_for_update_arg", None) is not None
