"""Knows the version of a store's tables, and the schema that their statements name."""

import time

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.dialects import find_dialect
from acemq._drivers.sql.home_schema import HomeSchema
from acemq._drivers.sql.upgrades import MAX_TRIES, upgrade
from acemq.errors import SchemaMissingError
from acemq.jobs.stores.sql import schema
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction

UPGRADE_CHECK_SECONDS = 5.0


class TableLayout:
    def __init__(self, latest: JobTables, engine: AsyncEngine | sa.Engine | None = None) -> None:
        self.latest = latest
        self.has_groups = False
        self._home = HomeSchema(latest.jobs, find_dialect(latest.dialect).kind, engine)
        self._next_look = 0.0

    @property
    def is_known(self) -> bool:
        return self.has_groups or time.monotonic() < self._next_look

    def note(self, found: schema.Found) -> None:
        """Remember what a connection of the store has found."""
        self.has_groups = found.has_groups
        self._home.name = found.schema or self._home.name
        self._next_look = time.monotonic() + UPGRADE_CHECK_SECONDS

    def find(self, connection: sa.Connection) -> schema.Found:
        """Look for the tables, through a connection of the store."""
        return schema.find(connection, self.latest.variant(self._home.search_again(connection), has_groups=True))

    def create(self, connection: sa.Connection) -> bool:
        return schema.create(connection, self.latest, self._home.name)

    def upgrade(self, connection: sa.Connection, tries: int = MAX_TRIES) -> bool:
        return upgrade(connection, self.latest.variant(self._home.name, has_groups=True).all, tries=tries)

    def tables(self, connection: sa.Connection) -> JobTables:
        """Return the tables as they are."""
        self._home.find(connection)
        if not self.is_known:
            self.has_groups = schema.has_groups(connection, self.known())
            self._next_look = time.monotonic() + UPGRADE_CHECK_SECONDS
        return self.known()

    def known(self) -> JobTables:
        """The tables name their schema, as a caller may switch to a tenant's, and leave a pool's connection there."""
        return self.latest.variant(self._home.name, has_groups=self.has_groups)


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
