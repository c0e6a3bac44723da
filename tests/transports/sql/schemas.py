"""Compares the tables of a database with their description."""

from typing import Any

import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext

from acemq.transports.sql.schema import sql
from tests.transports.sql.engines import engine_for


async def differences(url: str, metadata: sa.MetaData, *statements: str, schema: str | None = None) -> list[Any]:
    """Between the database, once these statements have run, and `metadata`."""
    engine = engine_for(url)

    def compare(connection: sa.Connection) -> list[Any]:
        options: dict[str, Any] = {"compare_type": True, "compare_server_default": True}
        if schema is not None:
            options["include_schemas"] = True
            options["include_name"] = lambda name, kind, parents: kind != "schema" or name == schema
        found: list[Any] = compare_metadata(MigrationContext.configure(connection, opts=options), metadata)
        return found

    async with engine.begin() as connection:
        for statement in statements:
            await connection.exec_driver_sql(statement)
        found = await connection.run_sync(compare)
    await engine.dispose()
    return found


def statements_of(database: str, **named: Any) -> list[str]:
    return [each for each in sql(database, **named).split(";\n") if each.strip()]
