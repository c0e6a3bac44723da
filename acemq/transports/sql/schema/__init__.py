"""Prints, creates and checks the tables of the transport.

Each version is a file of statements for each database, `NNN_*.sql`, and only adds. So code that is one version older
continues to work. MySQL uses the files of MariaDB.
"""

import re
from functools import cache
from importlib.resources import files
from typing import Any

import sqlalchemy as sa
from sqlalchemy import exc

from acemq._drivers.sql.ddl import OTHER_SCHEMA_ADVICE, create_schema, script
from acemq._drivers.sql.dialects import DIALECTS, Dialect, ErrorKind
from acemq._drivers.sql.install_lock import install_lock
from acemq._drivers.sql.statements import Statements, TableNames, decode_text
from acemq.core.transport import SchemaMissing
from acemq.errors import ConfigurationError

from .metadata import tables

__all__ = ["VERSION", "check", "create", "found", "sql", "tables"]

VERSION = 1
"""The version that this code needs. It also works with the next one."""

_LOCK = (0x61636D71, "acemq schema")
"""The same in all versions, which may start side by side."""


def sql(database: str, *, since: int = 0, prefix: str = "acemq_", schema: str = "") -> str:
    """Return the SQL that brings the tables from version `since` (0: none) to the newest.

    Raises `ConfigurationError` for an unknown database or version.
    """
    dialect = DIALECTS.get(database)
    if dialect is None:
        raise ConfigurationError(f"database={database!r} must be one of {', '.join(DIALECTS)}")
    if not 0 <= since <= VERSION:
        raise ConfigurationError(f"version {since} is not known; there are 0 (no tables) to {VERSION}")
    tables = TableNames.of(database, prefix, schema)
    return script(_statements_since(dialect, since, tables))


def _statements_since(dialect: Dialect, since: int, tables: TableNames) -> list[str]:
    texts = [text for version, text in _versions(dialect.name) if version > since]
    return [
        tables.fill(statement.strip(), dialect)
        for text in texts
        for statement in re.split(r";\s*(?:\n|$)", text)
        if statement.strip()
    ]


@cache
def _versions(database: str) -> list[tuple[int, str]]:
    folder = files(__name__) / ("mariadb" if database == "mysql" else database)
    found = [(int(file.name[:3]), file.read_text()) for file in folder.iterdir() if file.name.endswith(".sql")]
    return sorted(found)


def found(connection: sa.Connection, dialect: Dialect, tables: TableNames, statements: Statements) -> int:
    """Return the version of the tables, 0 for none. Raises `SchemaMissing` if a table of that name belongs to another
    program."""
    inspector: Any = sa.inspect(connection)
    if not inspector.has_table(f"{tables.prefix}meta", schema=tables.schema or None):
        return 0
    try:
        value = connection.execute(statements["schema_version"]).scalar()
        version = 0 if value is None else int(decode_text(value))
    except (exc.DBAPIError, ValueError) as error:
        if isinstance(error, exc.DBAPIError) and dialect.error_kind(error) in (ErrorKind.LOST, ErrorKind.DENIED):
            raise
        raise _foreign_table(f"{tables.prefix}meta") from error
    return version


def _foreign_table(table: str) -> SchemaMissing:
    return SchemaMissing(
        f"a table {table} is there already and belongs to another program; choose another prefix in the URL, "
        "such as ?prefix=mq_"
    )


def check(connection: sa.Connection, version: int, dialect: Dialect, tables: TableNames, where: str) -> None:
    """Refuse tables that are missing, older than this code, or more than a version newer."""
    if VERSION <= version <= VERSION + 1:
        return
    meta = tables.fill("{t}meta", dialect)
    if version > VERSION:
        raise SchemaMissing(
            f"the tables in {where} ({meta}) are of version {version}, and this acemq knows {VERSION} and "
            f"{VERSION + 1}: upgrade acemq"
        )
    if version == 0 and _has_all_tables(connection, dialect, tables):
        raise SchemaMissing(
            f"the tables of acemq in {where} exist, but {meta} lacks its first rows, as after a migration that Alembic "
            "has generated. Run `acemq tables create`, which adds only these rows"
        )
    what = f"are of version {version}, and {VERSION} is wanted" if version else "are missing"
    raise SchemaMissing(
        f"the tables of acemq in {where} ({meta} and others) {what}. Run `acemq tables create`, or connect with "
        f"create_schema=true in the URL. {OTHER_SCHEMA_ADVICE}"
    )


def create(connection: sa.Connection, dialect: Dialect, tables: TableNames, statements: Statements) -> int:
    """Create the missing tables and return their version. A lock makes sure that only one of many processes does it.

    Call it within a transaction, which it commits on a server. MariaDB and MySQL commit each statement by itself.
    """
    with install_lock(connection, *_LOCK):
        version = found(connection, dialect, tables, statements)
        create_schema(connection, tables.schema)
        try:
            upgrades = _statements_since(dialect, version, tables) if version < VERSION else []
            if version == 0 and _has_all_tables(connection, dialect, tables):
                # A migration that Alembic has generated makes the tables, but not their first rows.
                upgrades = [each for each in upgrades if each.startswith("INSERT")]
            for statement in upgrades:
                connection.exec_driver_sql(statement)
        except exc.DBAPIError as error:
            if "already exists" in str(error.orig):
                raise _foreign_table(f"that begins with {tables.prefix}") from error
            raise
        if dialect.name != "sqlite":
            connection.commit()
        return max(version, VERSION)


def _has_all_tables(connection: sa.Connection, dialect: Dialect, names: TableNames) -> bool:
    inspector = sa.inspect(connection)
    for table in tables(sa.MetaData(), dialect.name, prefix=names.prefix, schema=names.schema):
        if not inspector.has_table(table.name, schema=table.schema):
            return False
        if {each["name"] for each in inspector.get_columns(table.name, schema=table.schema)} != set(table.c.keys()):
            return False
    return True
