"""sqlite3 is written in C, and shows only a count of its changes. Its trace callback can deadlock two threads.

While a transaction has writes, no other can commit. So if a second connection sees no new data, it has not committed.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Any, TypeAlias

from acemq._util.resources import is_in_transaction
from acemq.core.dependencies.session_search import SessionSearch
from acemq.jobs.worker.driver_writes.connection_writes import ConnectionWrites
from acemq.jobs.worker.driver_writes.transactions import DriverTransaction

if TYPE_CHECKING:
    from acemq.jobs.worker.workflow.steps import Step

IsShared: TypeAlias = Callable[[object, "Step | None"], bool]
"""Whether other code than this step may be using the connection. Any question to it could then block."""


class Sqlite3Writes(ConnectionWrites):
    def __init__(self, connection: Any, is_shared: IsShared) -> None:
        super().__init__(connection)
        self._is_shared = is_shared
        self._changes_before: dict[Step, int] = {}
        self._transaction: _FileTransaction | None = None

    def note_start(self, step: Step) -> None:
        if (changes := self._changes_for(step)) is not None:
            self._changes_before[step] = changes

    def _transaction_of(self, step: Step) -> DriverTransaction | None:
        changes, before = self._changes_for(step), self._changes_before.pop(step, None)
        if None in (changes, before) or changes == before or not is_in_transaction(self._connection):
            return None
        self._transaction = self._transaction or _FileTransaction(self._connection)
        self._transaction.writers[step.started] = 0
        return self._transaction

    def _changes_for(self, step: Step) -> int | None:
        """Return the count if it belongs to this step alone. With `autocommit=False`, a transaction is always open."""
        if self._has_handler_ended or (step.has_siblings and not is_given_to(self._connection, step.call)):
            return None
        if self._is_shared(self._connection, step):
            self._changes_before.clear()
            return None
        if (earlier := self._transaction) and (earlier.has_new_data or not is_in_transaction(self._connection)):
            self._end(earlier, is_committed=True)
        with suppress(Exception):  # It is closed.
            return None if getattr(self._connection, "autocommit", None) is False else self._connection.total_changes
        return None

    def _before_cleanup(self, *, will_commit: bool) -> None:
        """A commit that changes no value looks like a rollback, so only a failure is taken for one."""
        if (transaction := self._transaction) and not will_commit:
            is_committed = transaction.has_new_data
            if is_committed is None:
                is_committed = self._is_shared(self._connection, None) or not is_in_transaction(self._connection)
            self._end(transaction, is_committed=is_committed)

    async def note_cleanup(self, result: object) -> None:
        if transaction := self._transaction:
            has_commit_failed = isinstance(result, BaseException) and transaction.has_new_data is False
            self._end(transaction, is_committed=not has_commit_failed)

    def _end(self, transaction: _FileTransaction, *, is_committed: bool) -> None:
        transaction.is_committed, self._transaction = is_committed, None
        transaction.close()


class _FileTransaction(DriverTransaction):
    def __init__(self, connection: object) -> None:
        super().__init__()
        self._observer = _second_connection(connection)
        self._first_version = self._version()

    @property
    def has_new_data(self) -> bool | None:
        version = self._version()
        return None if None in (version, self._first_version) else version != self._first_version

    def close(self) -> None:
        if self._observer is not None:
            self._observer.close()

    def _version(self) -> int | None:
        with suppress(Exception):  # There is no file, or it is locked.
            return int(self._observer.execute("PRAGMA data_version").fetchall()[0][0])
        return None


def is_given_to(connection: object, code: object) -> bool:
    return connection in SessionSearch([connection], only_direct=False).sessions_of(code)


def _second_connection(connection: Any) -> Any:
    """With attached or temporary tables, the writes may be in another file."""
    driver = sys.modules["sqlite3"]
    with suppress(Exception), closing(driver.Cursor(connection)) as cursor:
        ((_, _, path),) = cursor.execute("PRAGMA database_list").fetchall()
        return driver.connect(path, timeout=0, check_same_thread=False) if path else None
    return None
