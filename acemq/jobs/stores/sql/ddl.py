"""The statements that create the tables, as text for an administrator."""

import sqlalchemy as sa

from acemq._drivers.sql.ddl import compiled, creating, creating_schema, script
from acemq._drivers.sql.dialects import DIALECTS
from acemq.errors import ConfigurationError
from acemq.jobs.stores.sql.schema import VERSION_ROW
from acemq.jobs.stores.sql.tables import shared_tables


def job_tables_sql(database: str, *, prefix: str = "acemq_", schema: str | None = None) -> str:
    """Return the statements for `postgresql`, `mariadb`, `mysql` or `sqlite`."""
    if database not in DIALECTS:
        raise ConfigurationError(f"{database!r} is no database of jobs; name one of {', '.join(DIALECTS)}")
    tables = shared_tables(database, prefix, schema)
    # Without an id of the installation, which `open` makes: the text may set up several databases.
    version = compiled(sa.insert(tables.meta).values(VERSION_ROW), database)
    return script([*creating_schema(schema, database), *creating(tables.all, database, if_not_exists=False), version])
