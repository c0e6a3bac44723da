"""Offsets of stream readers in a table."""

from __future__ import annotations

from sqlalchemy import Connection, Engine, text
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq.core.security import CredentialsSource, Tls
from acemq.core.topology import check_name
from acemq.stores import check_offset
from acemq.stores.sql.source import EngineSource
from acemq.stores.sql.store_engine import NOW_MILLISECONDS, quoted_name
from acemq.stores.sql.table_store import TableStore
from acemq.stores.sql.tables import offsets_table


class DbOffsetStore(TableStore):
    """The offsets of one reader in a table of PostgreSQL, MySQL 8, MariaDB or SQLite. Readers can share the table."""

    def __init__(
        self,
        engine: AsyncEngine | Engine | str,
        reader: str,
        table: str = "acemq_stream_offsets",
        *,
        schema: str | None = None,
        tls: Tls | None = None,
        credentials: CredentialsSource | None = None,
    ) -> None:
        """`reader`: the name under which its offsets are kept, such as `audit-view`. One process uses it at a time.

        `tls` and `credentials`: those of `connect()`, if `engine` is the URL of a database.
        """
        self.reader = check_name("reader", reader)
        source = EngineSource(engine, tls, credentials, schema=schema)
        super().__init__(source, source.table_name(table, "stream_offsets"), offsets_table, part="offsets")
        self.reader_key = (source.engine.url, self._metadata.schema, self.name, reader)
        """Equal for two stores that overwrite each other's offsets."""
        name, now = quoted_name(self._table, self._engine.dialect), NOW_MILLISECONDS[self._engine.kind]
        is_mysql = self._engine.kind == "mysql"
        or_update = "ON DUPLICATE KEY UPDATE" if is_mysql else "ON CONFLICT (reader, stream) DO UPDATE SET"
        self._load = text(f"SELECT last_offset FROM {name} WHERE reader = :reader AND stream = :stream")
        self._save = text(
            f"INSERT INTO {name} (reader, stream, last_offset, saved_at) VALUES (:reader, :stream, :offset, {now}) "
            f"{or_update} last_offset = :offset, saved_at = {now}"
        )

    async def load(self, stream: str, /) -> int | None:
        """Return the offset that was saved last. Raises `TopologyError` if the table is missing."""
        key = self._key(stream)

        def read(connection: Connection) -> int | None:
            with self._engine.translate_errors(self._table):
                return connection.execute(self._load, key).scalar_one_or_none()

        return await self._engine.run(read)

    async def save(self, stream: str, offset: int, /) -> None:
        """Replace the saved offset, in a transaction of its own. The reader continues behind it."""
        row = {**self._key(stream), "offset": check_offset(offset, least=-1)}

        def write(connection: Connection) -> None:
            with self._engine.translate_errors(self._table):
                connection.execute(self._save, row)

        await self._engine.run(write)

    def _key(self, stream: str) -> dict[str, str | bytes]:
        names = {"reader": self.reader, "stream": check_name("stream", stream)}
        return {column: name.encode() if self._engine.kind == "mysql" else name for column, name in names.items()}
