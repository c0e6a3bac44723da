"""Copies of the table of claims, which a migration has made in the schema of each tenant.

A claim in a caller's transaction goes to the copy that the caller sees. So two tenants may use the same message id.
"""

from sqlalchemy import Connection, Table, inspect

from acemq.stores.sql.claims.legacy import LegacyClaims
from acemq.stores.sql.claims.statements import IdempotencyStatements
from acemq.stores.sql.store_engine import StoreEngine


class TenantClaims:
    """The copies that the callers of one store have used."""

    def __init__(self, table: Table, engine: StoreEngine) -> None:
        self._table = table
        self._engine = engine
        self._copies: dict[str, LegacyClaims] = {}
        self.to_purge: set[str] = set()
        """Schemas with a claim since the last purge."""

    def use(self, connection: Connection, schema: str) -> LegacyClaims | None:
        """Return the statements and the age of the copy in this schema, or `None` if it has none."""
        if schema not in self._copies:
            if not self._exists(connection, schema):
                return None
            self._copies[schema] = LegacyClaims(IdempotencyStatements(self._table, self._engine, schema))
        self.to_purge.add(schema)
        return self._copies[schema]

    def take_used(self, connection: Connection) -> dict[str, IdempotencyStatements]:
        """Return the statements of the copies that have had a claim since the last call."""
        used, self.to_purge = self.to_purge, set()
        # The tenant may have been removed.
        return {each: self._copies[each].statements for each in tuple(used) if self._exists(connection, each)}

    def _exists(self, connection: Connection, schema: str) -> bool:
        return self._table.name in inspect(connection).get_table_names(schema)
