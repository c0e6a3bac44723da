"""Knows the schema of a store's tables, which their statements name."""

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.dialects import find_dialect
from acemq._drivers.sql.home_schema import HomeSchema
from acemq._drivers.sql.upgrades import upgrade
from acemq.jobs.stores.sql import schema
from acemq.jobs.stores.sql.tables import JobTables


class TableLayout:
    def __init__(self, given: JobTables, engine: AsyncEngine | sa.Engine | None = None) -> None:
        self.given = given
        """The tables by the names that the program has given."""
        self._home = HomeSchema(given.jobs, find_dialect(given.dialect).kind, engine)

    def note(self, found: schema.Found) -> None:
        """Remember the schema in which a connection of the store has found the tables."""
        self._home.name = found.schema or self._home.name

    def find(self, connection: sa.Connection) -> schema.Found:
        """Look for the tables, through a connection of the store."""
        self._home.search_again(connection)
        return schema.find(connection, self.known())

    def create(self, connection: sa.Connection) -> bool:
        return schema.create(connection, self.given, self._home.name)

    def upgrade(self, connection: sa.Connection) -> bool:
        return upgrade(connection, self.known().all)

    def tables(self, connection: sa.Connection) -> JobTables:
        """Return the tables as `known` does. The first call may search for their schema."""
        self._home.find(connection)
        return self.known()

    def known(self) -> JobTables:
        """The tables name their schema, as a caller may switch to a tenant's, and leave a pool's connection there."""
        return self.given.in_schema(self._home.name)
