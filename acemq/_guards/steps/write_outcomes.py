"""Follows a write through the flush, the savepoints and the commit of an application's transaction."""

from __future__ import annotations

from dataclasses import dataclass, field
from weakref import WeakKeyDictionary, ref

from sqlalchemy import Connection, RootTransaction

from acemq._drivers.sql.caller_transaction import is_outside_transaction
from acemq._drivers.sql.caught_errors import follow_commit, is_committed
from acemq._drivers.sql.hooks import add_hook


@dataclass(eq=False)
class Write:
    """A statement, or a change of an object in a session."""

    awaits_flush: bool = False
    is_certain: bool = True
    """Otherwise the statement may only have read."""
    has_session_committed: bool = False
    """Its session has committed into an outer transaction, such as that of a test."""
    _transaction: RootTransaction | None = None
    _is_dropped: bool = False

    @property
    def is_open(self) -> bool:
        is_active = self._transaction is not None and self._transaction.is_active
        return not self._is_dropped and (self.awaits_flush or is_active)

    @property
    def is_committed(self) -> bool:
        if self._is_dropped or self.awaits_flush:
            return False
        return self._transaction is None or is_committed(self._transaction)

    def drop(self) -> None:
        self._is_dropped = True

    def note_sent(self, connection: Connection) -> None:
        self.awaits_flush = False
        if is_outside_transaction(connection.connection.driver_connection):
            return
        self._transaction = connection.get_transaction()
        _savepoints_of(connection).writes.append(ref(self))
        follow_commit(connection)
        add_hook(connection, "after_savepoint", _begin_savepoint)
        add_hook(connection, "after_release", _release_savepoint)
        add_hook(connection, "before_rollback_to_savepoint", _roll_back_savepoint)


@dataclass
class _WritesBySavepoint:
    writes: list[ref[Write]] = field(default_factory=list[ref[Write]])
    """A strong reference would keep a forgotten transaction and its locks from the garbage collector."""
    starts: list[int] = field(default_factory=list[int])
    """The number of writes before each open savepoint. Those that began before the first write may be missing."""


_SAVEPOINTS: WeakKeyDictionary[RootTransaction, _WritesBySavepoint] = WeakKeyDictionary()


def note_commit_of_joined_session(connection: Connection) -> None:
    for each in _savepoints_of(connection).writes:
        if write := each():
            write.has_session_committed = True


def _savepoints_of(connection: Connection) -> _WritesBySavepoint:
    transaction = connection.get_transaction()
    return _WritesBySavepoint() if transaction is None else _SAVEPOINTS.setdefault(transaction, _WritesBySavepoint())


def _begin_savepoint(connection: Connection) -> None:
    savepoints = _savepoints_of(connection)
    savepoints.starts.append(len(savepoints.writes))


def _release_savepoint(connection: Connection) -> None:
    del _savepoints_of(connection).starts[-1:]


def _roll_back_savepoint(connection: Connection) -> None:
    savepoints = _savepoints_of(connection)
    start = savepoints.starts.pop() if savepoints.starts else 0
    for each in savepoints.writes[start:]:
        if write := each():
            write.drop()
    del savepoints.writes[start:]
