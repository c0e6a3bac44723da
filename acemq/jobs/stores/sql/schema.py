"""Creates, upgrades and checks the tables."""

from __future__ import annotations

from collections.abc import Container, Generator
from contextlib import contextmanager
from uuid import uuid4

import msgspec
import sqlalchemy as sa
from sqlalchemy.schema import CreateColumn

from acemq._drivers.sql.ddl import OTHER_SCHEMA_ADVICE, create_schema
from acemq._drivers.sql.install_lock import install_lock, lock_of
from acemq._drivers.sql.statements import decode_text
from acemq.errors import SchemaMissingError
from acemq.jobs.stores.sql.tables import MYSQL, Column, JobTables

VERSION = 2
"""Version 2.1 adds groups. Its row still says 2, and workers refuse a higher number than their own."""
_LOCK_SECONDS = 2
"""How long an upgrade waits for open transactions. Meanwhile all other statements on its table wait behind it."""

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
    parts: Container[tuple[str, str]]
    """Its columns and indexes, each with the name of its table."""
    has_groups: bool
    """Whether an upgrade would add nothing."""

    @property
    def is_complete(self) -> bool:
        return not self.missing and self.installation is not None

    @property
    def identity(self) -> tuple[str, str] | None:
        """Tells these tables from all others. A copy has the same id, and another server may have the same names."""
        return None if self.installation is None else (self.installation, self.place)

    def check(self, dialect: str) -> None:
        """Raise `SchemaMissingError` if a table is missing."""
        if self.missing:
            names = ", ".join(repr(table.fullname) for table in self.missing[:3])
            more = f" and {len(self.missing) - 3} more" if len(self.missing) > 3 else ""
            raise SchemaMissingError(f"there is no table {names}{more} in this database. {create_advice(dialect)}")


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
        if (column.table.name, column.name) not in parts and not any(column is each for each in tables.added):
            raise SchemaMissingError(
                f"the table {column.table.fullname!r} has no column {column.name!r}, so no release of acemq has made "
                "it. Generate a migration from `store.tables()`, or create new tables under another prefix"
            )
    missing = [table for table in tables.all if table.name not in there]
    place, schema = there.get(tables.jobs.name) or next(iter(there.values()), ("", ""))
    has_groups = all(part in parts for part in tables.added_parts if part[0] in there)
    return Found(missing, meta.get(_INSTALLATION), place, schema, parts, has_groups)


def has_groups(connection: sa.Connection, tables: JobTables) -> bool:
    return _parts(connection, tables).keys() >= tables.variant(None, has_groups=True).added_parts


def _parts(connection: sa.Connection, tables: JobTables) -> dict[tuple[str, str], tuple[str, str]]:
    """Return the place of each column and index. SQLAlchemy's reflection would take several statements for each."""
    if connection.dialect.name == "sqlite":
        texts = [
            """SELECT tbl_name, coalesce(c.name, t.name), '', ''
            FROM sqlite_master t LEFT JOIN pragma_table_info(t.name) c WHERE tbl_name IN :names"""
        ]
    elif connection.dialect.name in MYSQL:
        text = """SELECT table_name, {}, table_schema, table_schema FROM information_schema.{}
            WHERE table_name IN :names AND table_schema = COALESCE(:schema, DATABASE())"""
        texts = [text.format("column_name", "columns"), text.format("index_name", "statistics")]
    else:
        texts = [
            """SELECT relname, attname, current_database() || '.' || nspname, nspname
            FROM pg_class t JOIN pg_namespace n ON n.oid = relnamespace, LATERAL (
              SELECT attname FROM pg_attribute WHERE attrelid = t.oid UNION ALL
              SELECT i.relname FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = t.oid) part
            WHERE relname IN :names AND COALESCE(nspname = :schema, pg_table_is_visible(t.oid))"""
        ]
    names: sa.BindParameter[list[str]] = sa.bindparam("names", [table.name for table in tables.all], expanding=True)
    values = {"schema": tables.meta.schema}
    rows = (row for text in texts for row in connection.execute(sa.text(text).bindparams(names), values).all())
    return {(decode_text(row[0]), decode_text(row[1])): (decode_text(row[2]), decode_text(row[3])) for row in rows}


def upgrade(connection: sa.Connection, tables: JobTables, column: Column, home: str | None = None) -> bool:
    """Add one of `tables.added`, and the indexes of its table. Returns whether the upgrade was incomplete.

    On a server each needs its own transaction: one that locks two tables would deadlock with the workers.
    """
    with install_lock(connection, *lock_of(tables.meta.fullname)):
        tables = tables.variant(home, has_groups=True)
        column = next(each for each in tables.added if each.name == column.name)
        found = find(connection, tables)
        if found.has_groups or column.table in found.missing:
            return False
        with _short_lock_waits(connection):
            if (column.table.name, column.name) not in found.parts:
                table = connection.dialect.identifier_preparer.format_table(column.table)
                connection.exec_driver_sql(f"ALTER TABLE {table} ADD {CreateColumn(column).compile(connection)}")
            _create_indexes(connection, column.table, found)
        return True


@contextmanager
def _short_lock_waits(connection: sa.Connection) -> Generator[None]:
    if connection.dialect.name == "postgresql":
        connection.exec_driver_sql(f"SET LOCAL lock_timeout = '{_LOCK_SECONDS}s'")
    if is_mysql := connection.dialect.name in MYSQL:
        connection.exec_driver_sql(f"SET @acemq_lock_wait = @@lock_wait_timeout, lock_wait_timeout = {_LOCK_SECONDS}")
    try:
        yield
    finally:
        if is_mysql and not connection.invalidated:
            connection.exec_driver_sql("SET lock_wait_timeout = @acemq_lock_wait")


def create(connection: sa.Connection, tables: JobTables, home: str | None = None) -> bool:
    """Create the missing tables, while other processes wait. Returns whether one was. It upgrades none.

    `home` is their schema, if it is known. The lock keeps the name that a process has before it knows the schema.
    """
    with install_lock(connection, *lock_of(tables.meta.fullname)):
        tables = tables.variant(home, has_groups=True)
        found = find(connection, tables)
        if found.is_complete:
            return False
        _create_tables(connection, tables.variant(None, has_groups=found.has_groups), found)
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
        else:
            _create_indexes(connection, table, found)


def _create_indexes(connection: sa.Connection, table: sa.Table, found: Found) -> None:
    """Create those that are missing: MySQL commits each statement, and a process may have died between two."""
    for index in table.indexes:
        if (table.name, str(index.name)) not in found.parts:
            index.create(connection)
