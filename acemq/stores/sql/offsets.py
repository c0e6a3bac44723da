"""Offsets of stream readers in a table."""

import secrets

from sqlalchemy import Connection, Engine, TextClause, text
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq.core.security import CredentialsSource, Tls
from acemq.core.topology import check_name
from acemq.stores import check_offset
from acemq.stores.sql.store_engine import NOW_MILLISECONDS, EngineSource, quoted_name
from acemq.stores.sql.table_store import TableStore
from acemq.stores.sql.tables import offsets_table

type _Key = dict[str, str | bytes]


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
        """`reader`: the name under which its offsets are kept, such as `audit-view`.
        Of the readers with one name in one table, one is active and the others stand by.

        `tls` and `credentials`: those of `connect()`, if `engine` is the URL of a database.
        """
        self.reader = check_name("reader", reader)
        source = EngineSource(engine, tls, credentials, schema=schema)
        super().__init__(source, source.table_name(table, "stream_offsets"), offsets_table, part="offsets")
        self.reader_key = (source.engine.url, self._metadata.schema, self.name, reader)
        """Equal for two stores that overwrite each other's offsets."""
        name = quoted_name(self._table, self._engine.dialect)
        now = NOW_MILLISECONDS[self._engine.kind]
        is_mysql = self._engine.kind == "mysql"
        insert = (
            f"INSERT INTO {name} (reader, stream, last_offset, saved_at) VALUES (:reader, :stream, :offset, {now}) "
            + ("ON DUPLICATE KEY UPDATE" if is_mysql else "ON CONFLICT (reader, stream) DO UPDATE SET")
        )
        saved = f"{name}.last_offset"
        greatest = "MAX" if self._engine.kind == "sqlite" else "GREATEST"
        self._load = text(f"SELECT last_offset FROM {name} WHERE reader = :reader AND stream = :stream")
        self._save = text(f"{insert} last_offset = :offset, saved_at = {now}")
        self._advance = text(f"{insert} last_offset = {greatest}({saved}, :offset), saved_at = {now}")
        self._add = text(f"{insert} last_offset = {saved}")

    async def load(self, stream: str, /) -> int | None:
        """Return the offset that was saved last. Raises `TopologyError` if the table is missing."""
        return await self._read(self._key(stream))

    async def save(self, stream: str, offset: int, /) -> None:
        """Replace the saved offset, in a transaction of its own. The reader continues behind it."""
        await self._write(self._save, self._key(stream), offset)

    async def advance(self, stream: str, offset: int, /) -> None:
        """Save the offset unless a higher one is saved."""
        await self._write(self._advance, self._key(stream), offset)

    async def identity(self) -> str:
        """Return the name of the reader, and a random number of the table, which its row with empty names keeps.

        A URL would not do: processes may reach one database by several, and each machine may have a file of one path.
        """
        key = self._encoded("", "")
        while (number := await self._read(key)) is None:
            await self._write(self._add, key, secrets.randbits(63))
        return f"{self.reader}.{number:016x}"

    async def _read(self, key: _Key) -> int | None:
        def read(connection: Connection) -> int | None:
            with self._engine.translate_errors(self._table):
                return connection.execute(self._load, key).scalar_one_or_none()

        return await self._engine.run(read)

    async def _write(self, statement: TextClause, key: _Key, offset: int) -> None:
        row = {**key, "offset": check_offset(offset, least=-1)}

        def write(connection: Connection) -> None:
            with self._engine.translate_errors(self._table):
                connection.execute(statement, row)

        await self._engine.run(write)

    def _key(self, stream: str) -> _Key:
        return self._encoded(self.reader, check_name("stream", stream))

    def _encoded(self, reader: str, stream: str) -> _Key:
        names = {"reader": reader, "stream": stream}
        return {column: name.encode() if self._engine.kind == "mysql" else name for column, name in names.items()}
