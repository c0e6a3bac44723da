"""The tables of the transport, with the methods that the stores have for theirs."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from msgspec.structs import replace
from sqlalchemy import MetaData, Table

from acemq._drivers.sql.address import Address
from acemq._drivers.sql.database import Work
from acemq._drivers.sql.ddl import TableLocation
from acemq._drivers.sql.statements import TableNames

from . import schema
from .database import Database, database_of
from .options import DatabaseOptions


class MessageTables:
    def __init__(self, address: Address, options: DatabaseOptions) -> None:
        self._address = address
        self._options = options
        names = TableNames.of(address.dialect.name, options.prefix, options.schema)
        self.location = TableLocation(address.url, names.schema or None, f"{names.prefix}message", options.engine)

    def create_table_sql(self) -> str:
        return schema.sql(self._address.dialect.name, prefix=self._options.prefix, schema=self._options.schema)

    def tables(self, metadata: MetaData) -> list[Table]:
        options = self._options
        return schema.tables(metadata, self._address.dialect.name, prefix=options.prefix, schema=options.schema)

    async def create(self) -> None:
        async with self._connected(creates=True):
            pass

    async def check(self) -> None:
        async with self._connected(creates=False):
            pass

    async def read[T](self, work: Work[T]) -> T:
        """Run `work` on a connection with the login and the TLS settings of the transport."""
        async with self._connected(creates=False) as database:
            return await database.run(work, read_only=True)

    async def close(self) -> None:
        """Do nothing: each call closes its connection."""

    @asynccontextmanager
    async def _connected(self, *, creates: bool) -> AsyncGenerator[Database]:
        database = database_of(self._address, replace(self._options, create_schema=creates))
        try:
            await database.connect()
            yield database
        finally:
            await database.close()
