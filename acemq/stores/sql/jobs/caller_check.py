"""Checks that a caller's transaction is on the tables of the store."""

from __future__ import annotations

from weakref import WeakSet

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from acemq._sql.dialects import SQLITE, ErrorKind
from acemq._sql.joining import GIVEN, is_same_database
from acemq.errors import WrongDatabaseError
from acemq.stores.sql.jobs import schema
from acemq.stores.sql.jobs.tables import JobTables


class CallerCheck:
    """Uses the caller's connection alone: a second one could wait for the caller's locks, or for room in the pool."""

    def __init__(self, engine: sa.Engine, tables: JobTables, *, creates: bool) -> None:
        self._engine, self._tables, self._creates = engine, tables, creates
        self._checked: WeakSet[sa.Pool] = WeakSet()
        """Pools that lead to the store's database."""
        self.identity: tuple[str, str] | None = None
        """Of the store's tables, once the store was open. Until then, the addresses of the engines are compared."""

    def prepare(self, connection: sa.Connection) -> None:
        """Raise `WrongDatabaseError` or `SchemaMissingError` if the store cannot write through this connection."""
        is_file = connection.dialect.name == "sqlite"
        if is_file:
            self._lock_file(connection)
        if connection.engine.pool in self._checked:
            return
        found = schema.find(connection, self._tables)
        if not self._is_same_database(connection.engine, found):
            raise WrongDatabaseError(
                f"{GIVEN} is on another database than that of the job store; one transaction cannot be on "
                "both. Create the store with the engine of the session"
            )
        if is_file and self._creates and self.identity is None:
            schema.create(connection, self._tables)  # not remembered, as the caller may roll back
        else:
            found.check(connection.dialect.name)
            self._checked.add(connection.engine.pool)

    def _is_same_database(self, engine: sa.Engine, found: schema.Found) -> bool:
        if self.identity is None or engine.dialect.name == "sqlite":  # the copy of a file has the same id
            return is_same_database(engine, self._engine)
        return engine.pool is self._engine.pool or found.identity == self.identity

    def _lock_file(self, connection: sa.Connection) -> None:
        """Begin with a write that changes nothing. After a read, SQLite would refuse at once instead of waiting."""
        try:
            connection.execute(sa.delete(self._tables.meta).where(sa.false()))
        except DBAPIError as error:
            if SQLITE.error_kind(error) is not ErrorKind.SCHEMA:
                raise
