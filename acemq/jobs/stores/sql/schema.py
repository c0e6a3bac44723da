"""The tables of a job store as a database has them: how they are found, checked and created."""

from uuid import uuid4

import msgspec
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.ddl import OTHER_SCHEMA_ADVICE, compiled, create_schema, creating, creating_schema, script
from acemq._drivers.sql.dialects import DIALECTS, find_dialect
from acemq._drivers.sql.home_schema import HomeSchema
from acemq._drivers.sql.install_lock import install_lock, lock_of
from acemq._drivers.sql.upgrades import NEEDS_UPGRADE, find_parts, is_added, upgrade
from acemq.errors import ConfigurationError, SchemaMissingError
from acemq.jobs.stores.sql.tables import MYSQL, JobTables, shared_tables

VERSION = 2
"""Version 2.1 has added groups. Its row still says 2, because workers refuse a higher number than their own."""

# The table `job_meta` has rows with these names.
_VERSION = "version"
_INSTALLATION = "installation"

VERSION_ROW = {"name": _VERSION, "value": str(VERSION)}


class Found(msgspec.Struct, frozen=True):
    """The parts of the tables that a database has."""

    missing: list[sa.Table]
    installation: str | None
    """Random id, made when the tables are first opened."""
    place: str
    """Database and schema of the tables, in the server's words."""
    schema: str
    outdated: list[sa.Table]
    """The tables that lack the columns or indexes of an upgrade."""

    @property
    def is_complete(self) -> bool:
        return not self.missing and self.installation is not None

    @property
    def identity(self) -> tuple[str, str] | None:
        """Tells these tables from all others. A copy has the same id, and another server may have the same names."""
        return None if self.installation is None else (self.installation, self.place)

    def check(self, dialect: str) -> None:
        """Raise `SchemaMissingError` if a table is missing or outdated."""
        if self.missing:
            names = ", ".join(repr(table.fullname) for table in self.missing[:3])
            more = f" and {len(self.missing) - 3} more" if len(self.missing) > 3 else ""
            raise SchemaMissingError(f"there is no table {names}{more} in this database. {create_advice(dialect)}")
        if self.outdated:
            raise self.outdated_error()

    def outdated_error(self, failure: Exception | None = None) -> SchemaMissingError:
        """`failure` says why the store's own upgrade has failed."""
        reason = f"the table {self.outdated[0].fullname!r} is from an older release, and {NEEDS_UPGRADE}"
        if failure is not None:
            reason += f", which has failed: {failure}"
        return SchemaMissingError(
            f"{reason}. Upgrade the tables: run `acemq tables create --only jobs --app module:app` "
            "(or --database URL), `manage.py migrate` in Django, or a new migration from `store.tables()`"
        )


def create_advice(dialect: str) -> str:
    return (
        "Create the tables: run `acemq tables create --only jobs --app module:app` (or --database URL), "
        "or call `await store.create()` once. "
        f"`acemq jobs schema {dialect}` prints their SQL. {OTHER_SCHEMA_ADVICE}"
    )


def find(connection: sa.Connection, tables: JobTables) -> Found:
    """Look for the tables. Raises `SchemaMissingError` if they belong to another version of acemq."""
    parts = _parts(connection, tables)
    there = {table: place for (table, _), place in parts.items()}
    rows = connection.execute(sa.select(tables.meta)) if tables.meta.name in there else ()
    meta: dict[str, str] = {row.name: row.value for row in rows}
    if (version := int(meta.get(_VERSION, VERSION))) > VERSION:
        raise SchemaMissingError(
            f"the tables of {tables.jobs.fullname!r} have version {version}, and this acemq knows {VERSION}; upgrade it"
        )
    present = (column for table in tables.all if table.name in there for column in table.c)
    for column in present:
        if (column.table.name, column.name) not in parts and not is_added(column):
            raise SchemaMissingError(
                f"the table {column.table.fullname!r} has no column {column.name!r}, so no release of acemq has made "
                "it. Generate a migration from `store.tables()`, or create new tables under another prefix"
            )
    missing = [table for table in tables.all if table.name not in there]
    place, schema = there.get(tables.jobs.name) or next(iter(there.values()), ("", ""))
    lacking = {table for table, _ in tables.added_parts - parts.keys()}
    outdated = [table for table in tables.all if table.name in there and table.name in lacking]
    return Found(missing, meta.get(_INSTALLATION), place, schema, outdated)


def is_upgraded(connection: sa.Connection, tables: JobTables) -> bool:
    """Whether the database has all that an upgrade adds. Unlike `find`, it reads no row of the tables."""
    return _parts(connection, tables).keys() >= tables.added_parts


def _parts(connection: sa.Connection, tables: JobTables) -> dict[tuple[str, str], tuple[str, str]]:
    """Return the place and the schema of each column and index."""
    parts = find_parts(connection, [table.name for table in tables.all], tables.meta.schema)
    return {(each.table, each.name): (each.place, each.schema) for each in parts}


def create(connection: sa.Connection, tables: JobTables, home: str | None = None) -> bool:
    """Create the missing tables, while other processes wait. Returns whether one was. It upgrades none.

    `home` is their schema, if it is known. The lock keeps the name that a process has before it knows the schema.
    """
    with install_lock(connection, *lock_of(tables.meta.fullname)):
        tables = tables.in_schema(home)
        found = find(connection, tables)
        if found.is_complete:
            return False
        _create_tables(connection, tables, found)
        if found.installation is None:  # last, so that the next process completes a creation that was interrupted
            connection.execute(sa.delete(tables.meta))
            connection.execute(sa.insert(tables.meta), [{"name": _INSTALLATION, "value": str(uuid4())}, VERSION_ROW])
        if connection.dialect.name in MYSQL:
            connection.exec_driver_sql("COMMIT")  # its lock does not last until the end of the transaction
        return bool(found.missing)


def _create_tables(connection: sa.Connection, tables: JobTables, found: Found) -> None:
    create_schema(connection, tables.meta.schema)
    for table in tables.all:
        if any(table.name == each.name for each in found.missing):
            table.create(connection)


# Statements as text for an administrator


def job_tables_sql(database: str, *, prefix: str = "acemq_", schema: str | None = None) -> str:
    """Return the statements for `postgresql`, `mariadb`, `mysql` or `sqlite`."""
    if database not in DIALECTS:
        raise ConfigurationError(f"{database!r} is no database of jobs; name one of {', '.join(DIALECTS)}")
    tables = shared_tables(database, prefix, schema)
    # Without an id of the installation, which `open` makes: the text may set up several databases.
    version = compiled(sa.insert(tables.meta).values(VERSION_ROW), database)
    return script([*creating_schema(schema, database), *creating(tables.all, database, if_not_exists=False), version])


class TableLayout:
    """Knows the schema of a store's tables, which their statements name."""

    def __init__(self, given: JobTables, engine: AsyncEngine | sa.Engine | None = None) -> None:
        self.given = given
        """The tables by the names that the program has given."""
        self._home = HomeSchema(given.jobs, find_dialect(given.dialect).kind, engine)

    def note(self, found: Found) -> None:
        """Remember the schema in which a connection of the store has found the tables."""
        self._home.name = found.schema or self._home.name

    def find(self, connection: sa.Connection) -> Found:
        """Look for the tables, through a connection of the store."""
        self._home.search_again(connection)
        return find(connection, self.known())

    def create(self, connection: sa.Connection) -> bool:
        return create(connection, self.given, self._home.name)

    def upgrade(self, connection: sa.Connection) -> bool:
        return upgrade(connection, self.known().all)

    def tables(self, connection: sa.Connection) -> JobTables:
        """Return the tables as `known` does. The first call may search for their schema."""
        self._home.find(connection)
        return self.known()

    def known(self) -> JobTables:
        """The tables name their schema, as a caller may switch to a tenant's, and leave a pool's connection there."""
        return self.given.in_schema(self._home.name)
