"""Keeps writes to memory until a transaction of SQLAlchemy is committed, and drops them at a rollback."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any
from weakref import WeakSet

from sqlalchemy import Connection, Dialect, event

_STAGED = "acemq.staged_writes"
"""Key in the `info` of a connection."""
_watched: WeakSet[Dialect] = WeakSet()


class StagedWrites:
    """The writes of one transaction, each with the function that carries it out after the commit."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._transaction = connection.get_transaction() or connection.begin()
        self.writes: list[tuple[Callable[[Any], None], object]] = []
        self._savepoints: list[int] = []
        """Number of writes before each open savepoint. One that is older than this object has none before it."""
        event.listen(connection, "savepoint", lambda *_: self._savepoints.append(len(self.writes)))
        event.listen(connection, "release_savepoint", self._end_savepoint)
        event.listen(connection, "rollback_savepoint", self._roll_back_savepoint)

    @classmethod
    def of(cls, connection: Connection) -> StagedWrites:
        if (dialect := connection.dialect) not in _watched:
            _watched.add(dialect)
            # The event "commit" comes before the commit, which may take time or fail.
            setattr(dialect, "do_commit", partial(cls._commit, dialect.do_commit))  # noqa: B010
        staged: StagedWrites | None = connection.info.get(_STAGED)
        if staged is None or not staged._is_current:
            staged = connection.info[_STAGED] = cls(connection)
        return staged

    @staticmethod
    def _commit(commit: Callable[[Any], None], pooled: Any) -> None:
        staged: StagedWrites | None = getattr(pooled, "info", {}).pop(_STAGED, None)
        commit(pooled)
        if staged is not None and staged._is_current:
            for write, value in staged.writes:
                write(value)

    @property
    def _is_current(self) -> bool:
        return self._connection.get_transaction() is self._transaction

    def _end_savepoint(self, *_: object) -> int:
        return self._savepoints.pop() if self._savepoints else 0

    def _roll_back_savepoint(self, *_: object) -> None:
        del self.writes[self._end_savepoint() :]
