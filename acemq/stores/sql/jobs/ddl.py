"""The statements that create the tables, as text for an administrator."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.schema import CreateIndex, CreateSchema, ExecutableDDLElement

from acemq._sql.dialects import DIALECTS
from acemq._sql.storage_parameters import table_statements
from acemq.errors import ConfigurationError
from acemq.stores.sql.jobs.schema import new_meta_rows
from acemq.stores.sql.jobs.tables import JobTables


def job_tables_sql(database: str, *, prefix: str = "acemq_", schema: str | None = None) -> str:
    """Return the statements for `postgresql`, `mariadb`, `mysql` or `sqlite`."""
    if database not in DIALECTS:
        raise ConfigurationError(f"{database!r} is no database of jobs; name one of {', '.join(DIALECTS)}")
    dialect = sa.make_url(f"{database}://").get_dialect()()
    tables = JobTables(database, prefix, schema, sa.MetaData())
    statements: list[object] = []
    if schema is not None:
        statements.append(CreateSchema(schema, if_not_exists=True).compile(dialect=dialect))
    statements += [made.compile(dialect=dialect) for table in tables.all for made in _creating(table, database)]
    statements += [
        sa.insert(tables.meta).values(row).compile(dialect=dialect, compile_kwargs={"literal_binds": True})
        for row in new_meta_rows()
    ]
    return "\n".join(f"{str(statement).strip()};" for statement in statements)


def _creating(table: sa.Table, database: str) -> list[ExecutableDDLElement]:
    indexes = sorted(table.indexes, key=lambda each: str(each.name))
    return [*table_statements(table, database), *map(CreateIndex, indexes)]
