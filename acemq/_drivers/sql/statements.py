"""Reads SQL statements from files, and fills in the names of the tables."""

import re
from collections.abc import Mapping, Sequence
from functools import cache
from importlib.resources import files
from typing import Any

import msgspec
import sqlalchemy as sa

from .dialects import Dialect
from .plans import TableSize

_NAMED_PLACEHOLDER = re.compile(r"%\(\w+\)s")
_MARK = re.compile(r"\{(\w+)\}")
_LIST_PARAMETER = re.compile(r"\bIN :(\w+)")


class TableNames(msgspec.Struct, frozen=True):
    """Names of the tables: `{schema}.{prefix}message` and so on."""

    prefix: str = "acemq_"
    schema: str = ""

    @classmethod
    def of(cls, database: str, prefix: str, schema: str) -> TableNames:
        """Make the names for a database. PostgreSQL reads names without quotes in lower case."""
        return cls(prefix.lower(), schema.lower()) if database == "postgresql" else cls(prefix, schema)

    def fill(self, text: str, dialect: Dialect) -> str:
        # The schema needs quotes, as its name may be a reserved word. A table has its prefix.
        quote = "`" if dialect.kind == "mysql" else '"'
        schema = self.schema.replace(quote, 2 * quote)
        qualified = f"{quote}{schema}{quote}.{self.prefix}" if self.schema else self.prefix
        for mark, value in (
            ("{t}", qualified),
            ("{prefix}", qualified),
            ("{index}", self.prefix),
            ("{now}", dialect.now),
        ):
            text = text.replace(mark, value)
        return text


type Row = Sequence[Any]
"""Values in the order of the statement's columns."""


class Statements:
    """SQL statements of one dialect with these table names, each compiled once: `statements["fetch"]`.

    They are in the folder `statements` of a package: `common.sql`, and a file for each dialect, whose statements
    replace common ones. MySQL uses `mariadb.sql`. Each statement stands below a line `-- name`, and `{name}` in another
    one is replaced by it.
    """

    def __init__(self, package: str, dialect: Dialect, tables: TableNames, **expressions: str) -> None:
        """Each of the `expressions` replaces its name in braces, too."""
        own = "mariadb" if dialect.name == "mysql" else dialect.name
        texts = {**_read_statements(package, "common"), **_read_statements(package, own)}
        texts = {name: _MARK.sub(lambda mark: texts.get(mark[1], mark[0]), text) for name, text in texts.items()}
        texts = {name: _MARK.sub(lambda mark: expressions.get(mark[1], mark[0]), text) for name, text in texts.items()}
        self._texts = {name: tables.fill(text, dialect) for name, text in texts.items()}
        self._clauses = {name: _clause(text) for name, text in self._texts.items()}
        self._size = TableSize()
        self._driver_texts: dict[tuple[str, str], str] = {}
        self._names_are_bytes = own == "mariadb"

    def __getitem__(self, name: str) -> sa.TextClause:
        return self._clauses[name]

    def union(self, name: str, parameter: str, numbers: Sequence[int]) -> sa.TextClause:
        """Return a query that runs the statement once for each value of a parameter."""
        parts = (self._texts[name].replace(f":{parameter}", f"{number:d}") for number in numbers)
        return sa.text("\nUNION ALL\n".join(parts))

    def text_parameter(self, text: str) -> str | bytes:
        """Return a parameter for a column of names, which are bytes on MariaDB and MySQL.

        A text would be stored in the encoding of the connection, and a caller's may have another one than UTF-8.
        """
        return text.encode() if self._names_are_bytes and not text.isascii() else text

    def note_size(self, size_bytes: int) -> None:
        """Have PostgreSQL plan the statements anew if their main table has grown or shrunk much."""
        if (size := self._size.updated(size_bytes)) is not self._size:
            self._size = size
            self._clauses = {name: _clause(text + size.comment) for name, text in self._texts.items()}

    def use_indexes(self, connection: sa.Connection) -> None:
        """Make PostgreSQL use indexes for the rest of this transaction.

        Otherwise it would read the whole table for a queue with few messages: its statistics do not show that most
        delayed messages are in another queue.
        """
        if "use_indexes" in self._clauses:
            connection.execute(self._clauses["use_indexes"])

    def execute_many(self, connection: sa.Connection, name: str, rows: Sequence[tuple[object, ...]]) -> None:
        """Run the statement once for each row of values.

        Through the driver: SQLAlchemy would look up every value of every row by its name.
        """
        sql = self._driver_texts.get((name, connection.dialect.paramstyle))
        if sql is None:
            sql = str(self._clauses[name].compile(dialect=connection.dialect))
            if connection.dialect.paramstyle == "pyformat":
                sql = _NAMED_PLACEHOLDER.sub("%s", sql)  # such drivers accept values by position, too
            self._driver_texts[name, connection.dialect.paramstyle] = sql
        connection.exec_driver_sql(sql, list(rows))

    def fetch_all(self, connection: sa.Connection, name: str, given: Mapping[str, object]) -> list[Row]:
        """Return all rows of a statement on a SQLite file.

        Through the driver: SQLAlchemy would make an object of each row.
        """
        done = connection.exec_driver_sql(self._clauses[name].text, given)
        assert done.cursor is not None
        rows = done.cursor.fetchall()
        done.close()
        return list(rows)


def _clause(sql: str) -> sa.TextClause:
    lists: set[str] = set(_LIST_PARAMETER.findall(sql))
    made: list[sa.BindParameter[Any]] = [sa.bindparam(name, expanding=True) for name in sorted(lists)]
    return sa.text(sql).bindparams(*made)


@cache
def _read_statements(package: str, file: str) -> Mapping[str, str]:
    text = (files(package) / "statements" / f"{file}.sql").read_text()
    parts = re.split(r"^-- (\w+)\n", text, flags=re.MULTILINE)[1:]
    return {name: text.strip() for name, text in zip(parts[::2], parts[1::2], strict=True)}


def decode_text(value: Any) -> str:
    """Return the text of a column of names, which is binary on MariaDB and MySQL.

    Bytes that are not UTF-8 become escapes, so that one such name does not keep the others from being read.
    """
    return value.decode(errors="backslashreplace") if isinstance(value, bytes) else str(value)
