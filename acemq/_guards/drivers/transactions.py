"""Tells from the statements on a connection who has written in its transaction, and whether that was committed."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from weakref import WeakKeyDictionary

from acemq._guards.drivers.busy_sqlite import has_write_lock
from acemq._guards.resources import is_aiosqlite_connection, may_be_busy, shows_transaction
from acemq._guards.started_work import STARTED_WORK, StartedWork
from acemq._guards.write_statements import is_write, writes_only_to

_MAX_TEXT = 4000
_MAX_TEMPORARY_TABLES = 100
_TEMPORARY_TABLE = re.compile(r"CREATE\s+TEMP(?:ORARY)?\s+TABLE\s+(?:IF NOT EXISTS\s+)?([^\s(]+)")
_SAVEPOINT = re.compile(r"(SAVEPOINT|RELEASE|ROLLBACK\s+(?:\w+\s+)?TO)\s+(?:SAVEPOINT\s+)?\W?(\w+)")


class DriverTransaction:
    def __init__(self) -> None:
        self.is_committed = self.has_ended = False
        self.writers: WeakKeyDictionary[StartedWork, int] = WeakKeyDictionary()
        """The handlers and steps that have written, each with the number of savepoints before its first write."""
        self._savepoints: dict[str, list[int]] = {}
        """The numbers of the savepoints with each name, as nested ones may share it."""
        self._savepoint_count = 0

    def note_write(self) -> None:
        if work := STARTED_WORK.get():
            for each in work.with_outer():
                self.writers.setdefault(each, self._savepoint_count)

    def note_savepoint(self, verb: str, name: str) -> None:
        numbers = self._savepoints.setdefault(name, [])
        if verb == "SAVEPOINT":
            self._savepoint_count += 1
            numbers.append(self._savepoint_count)
        elif verb == "RELEASE":
            del numbers[-1:]
        else:
            savepoint = numbers[-1] if numbers else 0
            self.writers = WeakKeyDictionary({work: count for work, count in self.writers.items() if count < savepoint})


TRANSACTIONS: WeakKeyDictionary[object, DriverTransaction] = WeakKeyDictionary()
"""The open transaction of each connection that acemq listens to."""
_TEMPORARY_TABLES: WeakKeyDictionary[object, deque[str]] = WeakKeyDictionary()


@dataclass
class DriverStatement:
    text: object
    has_changed_rows: bool | None = None
    """`None` if the driver does not tell."""


@contextmanager
def noting(connection: object, text: object = "") -> Generator[DriverStatement]:
    """Surround one statement. The block may correct it from the result."""
    try:
        yield (statement := DriverStatement(text))
    except Exception:
        if shows_transaction(connection):
            _transaction_of(connection)  # A write that fails keeps its lock.
        else:
            _end_transaction(connection, is_committed=False)
        raise
    text = normalized(statement.text)
    if table := _TEMPORARY_TABLE.match(text):
        _TEMPORARY_TABLES.setdefault(connection, deque(maxlen=_MAX_TEMPORARY_TABLES)).append(table[1])
    savepoint = _SAVEPOINT.match(text)
    if text.startswith(("ROLLBACK", "ABORT")) and not savepoint:
        _end_transaction(connection, is_committed=False)
    elif text.startswith(("COMMIT", "END")) or not shows_transaction(connection):
        _end_transaction(connection, is_committed=True)
    elif savepoint:
        _transaction_of(connection).note_savepoint(*savepoint.groups())
    elif _has_written(connection, text, has_changed_rows=statement.has_changed_rows):
        _transaction_of(connection).note_write()
    else:
        _transaction_of(connection)


def note_begin(connection: object, text: object) -> None:
    """A statement of aiosqlite goes on after a timeout, so its step may fail before its end is noted."""
    if shows_transaction(connection) or (text := normalized(text)).startswith("BEGIN") or is_write(text):
        _transaction_of(connection)


def is_seen_open(connection: object) -> bool:
    """Only its own thread may ask aiosqlite. During a statement, the question would stop all threads."""
    if is_aiosqlite_connection(connection):
        return connection in TRANSACTIONS
    if may_be_busy(connection):  # With `autocommit=False`, it is always in a transaction.
        return getattr(connection, "autocommit", None) is False or has_write_lock(connection)
    return shows_transaction(connection)


def _has_written(connection: object, text: str, *, has_changed_rows: bool | None) -> bool:
    """A function or procedure may only have read."""
    if text.startswith("COPY") and "STDIN" in text:
        text = text.replace("COPY", "INSERT INTO", 1)
    if has_changed_rows is None:
        has_changed_rows = text.startswith("INSERT INTO") and not ("CONFLICT" in text or "SELECT" in text)
    may_write = has_changed_rows and not text.startswith(("SELECT", "CALL")) and is_write(text)
    return may_write and not writes_only_to(set(_TEMPORARY_TABLES.get(connection, ())), text)


def normalized(text: object) -> str:
    if isinstance(text, bytes | bytearray):
        text = text[:_MAX_TEXT].decode(errors="replace")
    return text[:_MAX_TEXT].lstrip().upper().replace('"', "") if isinstance(text, str) else ""


def _transaction_of(connection: object) -> DriverTransaction:
    return TRANSACTIONS.get(connection) or TRANSACTIONS.setdefault(connection, DriverTransaction())


def _end_transaction(connection: object, *, is_committed: bool) -> None:
    if transaction := TRANSACTIONS.pop(connection, None):
        transaction.is_committed, transaction.has_ended = is_committed, True
