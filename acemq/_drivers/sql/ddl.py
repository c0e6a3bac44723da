"""The statements that create tables, also as text for an administrator."""

from collections.abc import Iterable
from typing import NamedTuple

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine
from sqlalchemy.schema import CreateIndex, CreateSchema, CreateTable, ExecutableDDLElement

from acemq._util.extras import check_extra

from .dialects import find_dialect

# Each store and the transport import this module. The guards do not, as a program may use any SQLAlchemy by itself.
check_extra("sql", "SQL storage")

OTHER_SCHEMA_ADVICE = "If Alembic has used the schema of your MetaData(schema=…), give acemq the same schema="


class TableLocation(NamedTuple):
    """The place of the tables of a transport or store."""

    url: sa.URL
    schema: str | None
    table: str
    """Name of the main table."""
    engine: AsyncEngine | sa.Engine | None
    """The engine of the table, which may be the application's."""


def leave_unique_unnamed(table: sa.Table) -> None:
    """Remove the names that a `naming_convention` has given to unique constraints.

    Alembic then finds each by its columns, whether the database or a migration has named it.
    """
    for constraint in table.constraints:
        if isinstance(constraint, sa.UniqueConstraint):
            constraint.name = None


def creating(tables: Iterable[sa.Table], database: str, *, if_not_exists: bool) -> list[str]:
    """Return the statements that create tables and their indexes. On MySQL they work once, as it has no IF NOT EXISTS
    for an index."""
    may_repeat_index = if_not_exists and find_dialect(database).kind != "mysql"
    made: list[ExecutableDDLElement] = []
    for table in tables:
        indexes = sorted(table.indexes, key=lambda each: str(each.name))
        made.append(CreateTable(table, if_not_exists=if_not_exists))
        made += [CreateIndex(index, if_not_exists=may_repeat_index) for index in indexes]
    return [compiled(each, database) for each in made]


def compiled(statement: sa.ClauseElement, database: str) -> str:
    dialect = sa.make_url(f"{find_dialect(database).name}://").get_dialect()()
    return str(statement.compile(dialect=dialect, compile_kwargs={"literal_binds": True})).strip()


def creating_schema(schema: str | None, database: str) -> list[str]:
    return [compiled(CreateSchema(schema, if_not_exists=True), database)] if schema else []


def script(statements: Iterable[str]) -> str:
    return "\n\n".join(f"{statement};" for statement in statements) + "\n"


def create_schema(connection: sa.Connection, schema: str | None) -> None:
    """Create a missing schema. It looks first, because IF NOT EXISTS needs the right to create one."""
    if schema and not sa.inspect(connection).has_schema(schema):
        connection.execute(CreateSchema(schema))
