"""Base class of the stores that have one table, which is defined alike for every database."""

from collections.abc import Callable

from sqlalchemy import Connection, MetaData, Table

from acemq._drivers.sql.ddl import TableLocation, creating, script
from acemq._drivers.sql.upgrades import upgrade
from acemq._util.deferred import DeferrableStore
from acemq._util.guesses import advising
from acemq.stores.sql.store_engine import EngineSource, StoreEngine, check_identifier, store_metadata

_IS_READ_ONLY = {
    "postgresql": "SELECT current_setting('transaction_read_only') = 'on'",
    "mysql": "SELECT CAST(@@global.read_only AS CHAR) NOT IN ('0', 'OFF')",
    "sqlite": "SELECT 0",
}


class TableStore(DeferrableStore):
    """The engine and the table of a store."""

    _refuse = advising({("create_tables", "create_table"): "call `await store.create()`"})

    def __init__(
        self, source: EngineSource, name: str, define: Callable[[str, MetaData, str | None], Table], *, part: str
    ) -> None:
        """`define`: adds the table to a `MetaData`. `part`: the store's name in `acemq tables create --only`."""
        self._source = source
        self._define = define
        self._part = part
        self.name = check_identifier("table", name)
        self._metadata = store_metadata(source.options["schema"])
        self._table = define(name, self._metadata, None)
        self._set_up_or_defer(is_engine_deferred=source.is_deferred)

    def _set_up(self) -> None:
        engine = self._source.engine
        self._engine = StoreEngine(engine, self._part)
        self.location = TableLocation(engine.url, self._metadata.schema, self.name, engine)

    async def close(self) -> None:
        """Close the connections of a store that was made from a URL. An engine stays the caller's."""
        await self._source.close()

    def create_table_sql(self, dialect: str | None = None) -> str:
        """Return the SQL that creates the table and its indexes. `dialect`: postgresql, mysql, mariadb or sqlite.
        Default: that of the engine."""
        return script(creating([self._table], dialect or self._engine.dialect.name, if_not_exists=True))

    def table(self, metadata: MetaData) -> Table:
        """Return the table, for Alembic and for queries."""
        return self._define(self.name, metadata, self._metadata.schema)

    async def create(self) -> bool:
        """Create or upgrade the table. Safe when many processes do it at once, and while others use it. Raises
        `TopologyError` if a table of that name has other columns. Returns whether a table was upgraded."""
        await self._engine.create_tables(self._metadata, self._table.fullname)
        is_upgraded = await self._engine.run_unbegun(self.upgrade_on)
        await self.check()
        return is_upgraded

    def upgrade_on(self, connection: Connection, /) -> bool:
        """Called by `create`, and by Django's `migrate`. It returns whether the table has lacked something."""
        return upgrade(connection, [self._table])

    async def check(self) -> None:
        """Raise `TopologyError` if the table is missing or needs an upgrade."""
        await self._engine.check_table(self._table)

    async def is_read_only(self) -> bool:
        """Whether the server refuses writes. It is asked on a new connection, and the table need not exist."""

        def ask(connection: Connection) -> bool:
            return bool(connection.exec_driver_sql(_IS_READ_ONLY[self._engine.kind]).scalar())

        return await self._engine.run_apart(ask)
