"""sqlite3 is written in C, and shows only a count of its changes. Its trace callback can deadlock two threads.

While a transaction has writes, no other can commit. So if a second connection sees no new data, it has not committed.
"""

from __future__ import annotations

import sys
import threading
import weakref
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from typing import TYPE_CHECKING, Any, TypeAlias

from acemq._util.resources import is_in_transaction
from acemq.core.dependencies.session_search import SessionSearch
from acemq.jobs.worker.driver_writes.connection_writes import ConnectionWrites
from acemq.jobs.worker.driver_writes.transactions import DriverTransaction

if TYPE_CHECKING:
    from acemq.jobs.worker.workflow.steps import Step

IsShared: TypeAlias = Callable[[object, "Step"], bool]
"""Whether other code than this step may be using the connection. Any question to it could then block."""
_OBSERVED: dict[int, _FileTransaction] = {}
"""The latest transaction of each open connection, by the connection's id."""


class Sqlite3Writes(ConnectionWrites):
    def __init__(self, connection: Any, is_shared: IsShared) -> None:
        super().__init__(connection)
        self._is_shared = is_shared
        self._changes_before: dict[Step, int] = {}
        self._transaction: _FileTransaction | None = None
        self._will_commit = False

    def note_start(self, step: Step) -> None:
        if (changes := self._changes_for(step)) is not None:
            self._changes_before[step] = changes

    def _transaction_of(self, step: Step) -> DriverTransaction | None:
        changes, before = self._changes_for(step), self._changes_before.pop(step, None)
        if None in (changes, before) or changes == before or not is_in_transaction(self._connection):
            return None
        self._transaction = self._transaction or _observe(self._connection)
        if self._transaction:
            self._transaction.writers[step.started] = 0
        return self._transaction

    def _changes_for(self, step: Step) -> int | None:
        """Return the count if it belongs to this step alone. With `autocommit=False`, a transaction is always open."""
        if self._has_handler_ended or not is_given_to(self._connection, step.call):
            return None
        if self._is_shared(self._connection, step):
            self._changes_before.clear()
            return None
        if (earlier := self._transaction) and (earlier.has_new_data() or not is_in_transaction(self._connection)):
            earlier.is_committed, self._transaction = True, None
            earlier.close()
        with suppress(Exception):  # It is closed.
            return None if getattr(self._connection, "autocommit", None) is False else self._connection.total_changes
        return None

    def _before_cleanup(self, *, will_commit: bool) -> None:
        self._will_commit = will_commit
        if transaction := self._transaction:
            transaction.is_committed = transaction.has_new_data()

    async def note_cleanup(self, result: object) -> None:
        """A commit that changes no value looks like a rollback, so only a failure is taken for one."""
        if transaction := self._transaction:
            transaction.close()
            has_failed = isinstance(result, BaseException) or not self._will_commit
            transaction.is_committed = transaction.has_new_data() or not has_failed


class _FileTransaction(DriverTransaction):
    def __init__(self, observer: Any) -> None:
        super().__init__()
        self._observer, self._lock = observer, threading.RLock()
        self._first_version = self._last_version = self._version()

    def has_new_data(self) -> bool:
        """A lock counts too, as it may hide a commit."""
        with self._lock, suppress(self._observer.Error):  # After the close, its last answer stands.
            try:
                self._last_version = self._version()
            except self._observer.OperationalError:
                self._last_version = None
        return self._last_version != self._first_version

    def close(self) -> None:
        with self._lock:
            self.has_new_data()
            self._observer.close()

    def _version(self) -> object:
        return self._observer.execute("PRAGMA data_version").fetchall()


def is_given_to(connection: object, code: object) -> bool:
    return connection in SessionSearch([connection], only_direct=False).sessions_of(code)


def _observe(connection: Any) -> _FileTransaction | None:
    """With attached or temporary tables, the writes may be in another file."""
    driver = sys.modules["sqlite3"]
    with suppress(Exception), closing(driver.Cursor(connection)) as cursor, ExitStack() as unless_kept:
        ((_, _, path),) = cursor.execute("PRAGMA database_list").fetchall()
        observer = unless_kept.enter_context(closing(driver.connect(path, timeout=0, check_same_thread=False)))
        if _has_writer(observer):
            _close_with(connection, transaction := _FileTransaction(observer))
            unless_kept.pop_all()
            return transaction
    return None


def _has_writer(observer: Any) -> bool:
    """The step may have committed, and then begun an empty transaction."""
    with suppress(observer.OperationalError):
        observer.executescript("BEGIN IMMEDIATE; ROLLBACK")
        return False
    return True


def _close_with(connection: Any, transaction: _FileTransaction) -> None:
    """Only the last connection to close moves a write-ahead log into the file, which the program may then copy."""

    def released_at_close() -> None: ...

    if (key := id(connection)) not in _OBSERVED:
        connection.create_function("acemq_released_at_close", 0, released_at_close)
        weakref.finalize(released_at_close, lambda: _OBSERVED.pop(key).close())
    _OBSERVED[key] = transaction
