"""Knows the version of a store's tables, and the schema in which a caller's transaction must write them."""

from __future__ import annotations

import time

import sqlalchemy as sa

from acemq.errors import SchemaMissingError, WrongDatabaseError
from acemq.jobs.stores.sql import schema
from acemq.jobs.stores.sql.tables import MYSQL, JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction

UPGRADE_CHECK_SECONDS = 5.0

_COPIES = sa.text("""
SELECT nspname, pg_table_is_visible(t.oid) AND (SELECT setting = reset_val FROM pg_settings WHERE name = 'search_path')
FROM pg_class t JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = :name""")
"""Each schema with such a table, and whether a new connection would use that one."""


class TableLayout:
    def __init__(self, latest: JobTables, database: str | None = None) -> None:
        """`database`: the one in the store's URL."""
        self.latest = latest
        self.has_groups = False
        self._schema = latest.jobs.schema or (database if latest.dialect in MYSQL else None)
        self._next_look = 0.0

    @property
    def is_known(self) -> bool:
        return self.has_groups or time.monotonic() < self._next_look

    def note(self, found: schema.Found) -> None:
        """Remember what a connection of the store has found."""
        self.has_groups = found.has_groups
        self._schema = found.schema or self._schema
        self._next_look = time.monotonic() + UPGRADE_CHECK_SECONDS

    def tables(self, connection: sa.Connection, *, is_callers: bool) -> JobTables:
        """Return the tables as they are. For a caller they name their schema: it may have switched to a tenant's."""
        if is_callers and self._schema is None and self.latest.dialect == "postgresql":
            self._schema = _find_schema(connection, self.latest)
        if not self.is_known:
            self.has_groups = schema.has_groups(connection, self.known(is_callers=is_callers))
            self._next_look = time.monotonic() + UPGRADE_CHECK_SECONDS
        return self.known(is_callers=is_callers)

    def known(self, *, is_callers: bool) -> JobTables:
        return self.latest.variant(self._schema if is_callers else None, has_groups=self.has_groups)


def _find_schema(connection: sa.Connection, tables: JobTables) -> str | None:
    copies = connection.execute(_COPIES, {"name": tables.jobs.name}).all()
    found: str | None = next((name for name, is_default in copies if is_default or len(copies) == 1), None)
    if copies and found is None:
        raise WrongDatabaseError(
            f"several schemas have a table {tables.jobs.name!r}, and the search_path of this transaction does not show "
            "which one the workers use; give the job store a schema, or open it first"
        )
    return found


def find_groups(tx: JobTransaction) -> bool:
    """Return whether the tables have groups. They may have been upgraded since the last look."""
    if not tx.tables.has_groups and schema.has_groups(tx.connection, tx.tables):
        tx.tables = tx.tables.variant(None, has_groups=True)
    return tx.tables.has_groups


def require_groups(tx: JobTransaction) -> None:
    if not find_groups(tx):
        raise SchemaMissingError(
            f"the table {tx.tables.jobs.fullname!r} is from a version without groups. Upgrade it: run `acemq tables "
            "create --only jobs`, `manage.py migrate` in Django, or a new migration from `store.tables()`"
        )
