"""Keeps writes to memory until a transaction of SQLAlchemy is committed, and drops them at a rollback."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from sqlalchemy import Connection

from acemq._drivers.sql.hooks import add_hook

_STAGED = "acemq.staged_writes"
"""Key in the `info` of a connection."""


class StagedWrites:
    """The writes of one transaction, each with the function that carries it out after the commit."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._transaction = connection.get_transaction() or connection.begin()
        self.writes: list[tuple[Callable[[Any], None], object]] = []
        self._savepoints: list[int] = []
        """Number of writes before each open savepoint. One that is older than this object has none before it."""
        add_hook(connection, "after_savepoint", self._begin_savepoint)
        add_hook(connection, "after_release", self._end_savepoint)
        add_hook(connection, "before_rollback_to_savepoint", self._roll_back_savepoint)
        add_hook(connection, "after_commit", self._carry_out)

    @classmethod
    def of(cls, connection: Connection) -> StagedWrites:
        staged: StagedWrites | None = connection.info.get(_STAGED)
        if staged is None or not staged._is_current:
            staged = connection.info[_STAGED] = cls(connection)
        return staged

    @staticmethod
    def _carry_out(connection: Connection) -> None:
        staged: StagedWrites | None = connection.info.pop(_STAGED, None)
        if staged is not None and staged._is_current:
            for write, value in staged.writes:
                write(value)

    @property
    def _is_current(self) -> bool:
        return self._connection.get_transaction() is self._transaction

    def _begin_savepoint(self, *_: object) -> None:
        self._savepoints.append(len(self.writes))

    def _end_savepoint(self, *_: object) -> int:
        return self._savepoints.pop() if self._savepoints else 0

    def _roll_back_savepoint(self, *_: object) -> None:
        del self.writes[self._end_savepoint() :]
