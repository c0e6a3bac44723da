"""Creates, upgrades and checks the tables. An upgrade adds tables, indexes and nullable columns, and changes no row."""

from __future__ import annotations

from uuid import uuid4

import msgspec
import sqlalchemy as sa
from sqlalchemy.schema import CreateColumn

from acemq._sql.ddl import create_schema
from acemq._sql.install_lock import install_lock, lock_of
from acemq._sql.statements import decode_text
from acemq.errors import SchemaMissingError
from acemq.stores.sql.jobs.tables import MYSQL, Column, JobTables

VERSION = 2
"""A program that knows only version 1 refuses these tables: it would end jobs without passing their locks on."""
_VERSION, _INSTALLATION = "version", "installation"
"""Names in the table `job_meta`."""


class Found(msgspec.Struct, frozen=True):
    """What a database has of the tables."""

    missing: list[sa.Table]
    missing_columns: list[Column]
    version: int
    installation: str | None
    """Id that tells these tables from those of every other database. Tables from a migration have none at first."""

    @property
    def is_complete(self) -> bool:
        return not (self.missing or self.missing_columns) and self.installation is not None and self.version == VERSION

    def check(self, dialect: str) -> None:
        """Raise `SchemaMissingError` if a table or column is missing."""
        if self.missing_columns:
            column = self.missing_columns[0]
            raise SchemaMissingError(
                f"the table {column.table.fullname!r} is from an older acemq, and has no column {column.name!r}. "
                "Upgrade the tables: run `acemq tables create`, or generate a migration from `store.tables()`"
            )
        if self.missing:
            names = ", ".join(repr(table.fullname) for table in self.missing[:3])
            more = f" and {len(self.missing) - 3} more" if len(self.missing) > 3 else ""
            raise SchemaMissingError(f"there is no table {names}{more} in this database. {create_advice(dialect)}")


def create_advice(dialect: str) -> str:
    return (
        "Create the tables: run `acemq tables create`, or call `await store.create()` once. "
        f"`acemq jobs schema {dialect}` prints their SQL"
    )


def new_meta_rows() -> list[dict[str, str]]:
    return [{"name": _INSTALLATION, "value": str(uuid4())}, {"name": _VERSION, "value": str(VERSION)}]


def find(connection: sa.Connection, tables: JobTables) -> Found:
    """Look for the tables. Raises `SchemaMissingError` if they belong to a newer acemq."""
    columns = _columns(connection, tables)
    there = {table for table, _ in columns}
    rows = connection.execute(sa.select(tables.meta)) if tables.meta.name in there else ()
    meta: dict[str, str] = {row.name: row.value for row in rows}
    if (version := int(meta.get(_VERSION, VERSION))) > VERSION:
        raise SchemaMissingError(
            f"the tables of {tables.jobs.fullname!r} have version {version}, and this acemq knows {VERSION}; upgrade it"
        )
    missing = [table for table in tables.all if table.name not in there]
    lacked = [c for table in tables.all if table.name in there for c in table.c if (table.name, c.name) not in columns]
    return Found(missing, lacked, version, meta.get(_INSTALLATION))


def _columns(connection: sa.Connection, tables: JobTables) -> set[tuple[str, str]]:
    """Return pairs of table and column. SQLAlchemy's reflection would take several statements for each table."""
    if connection.dialect.name == "sqlite":
        text = "SELECT t.name, c.name FROM sqlite_master t, pragma_table_info(t.name) c WHERE t.name IN :names"
    elif connection.dialect.name in MYSQL:
        text = """SELECT table_name, column_name FROM information_schema.columns
            WHERE table_name IN :names AND table_schema = COALESCE(:schema, DATABASE())"""
    else:
        text = """SELECT relname, attname FROM pg_class t JOIN pg_attribute ON attrelid = t.oid
            JOIN pg_namespace n ON n.oid = relnamespace
            WHERE relname IN :names AND COALESCE(nspname = :schema, pg_table_is_visible(t.oid))"""
    names: sa.BindParameter[list[str]] = sa.bindparam("names", [table.name for table in tables.all], expanding=True)
    rows = connection.execute(sa.text(text).bindparams(names), {"schema": tables.meta.schema})
    return {(decode_text(row[0]), decode_text(row[1])) for row in rows}


def create(connection: sa.Connection, tables: JobTables) -> bool:
    """Create what is missing, while other processes wait. Returns whether anything was."""
    with install_lock(connection, *lock_of(tables.meta.fullname)):
        found = find(connection, tables)
        if found.is_complete:
            return False
        _create_tables(connection, tables, found)
        if found.installation is None:
            connection.execute(sa.delete(tables.meta))
            connection.execute(sa.insert(tables.meta), new_meta_rows())
        else:  # last, so that the next process completes an upgrade that was interrupted
            connection.execute(sa.update(tables.meta).where(tables.meta.c.name == _VERSION).values(value=str(VERSION)))
        if connection.dialect.name in MYSQL:
            connection.exec_driver_sql("COMMIT")  # its lock does not last until the end of the transaction
        return True


def _create_tables(connection: sa.Connection, tables: JobTables, found: Found) -> None:
    create_schema(connection, schema := tables.meta.schema)
    for column in found.missing_columns:
        name = connection.dialect.identifier_preparer.format_table(column.table)
        connection.exec_driver_sql(f"ALTER TABLE {name} ADD COLUMN {CreateColumn(column).compile(connection)}")
    if tables.jobs not in found.missing:  # version 1 has an index that nothing reads
        jobs = sa.Table(tables.jobs.name, sa.MetaData(), sa.Column("id", sa.Text), schema=schema)
        sa.Index(f"{jobs.name}_locked", jobs.c.id).drop(connection, checkfirst=True)
    for table in tables.all:
        if table in found.missing:
            table.create(connection)
        else:  # MySQL commits each statement, and a process may have died between two
            for index in table.indexes:
                index.create(connection, checkfirst=True)
