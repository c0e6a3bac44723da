"""The tables of the transport as SQLAlchemy metadata, for Alembic."""

from typing import Any

import sqlalchemy as sa
from sqlalchemy.dialects import mysql

from acemq._drivers.sql.ddl import leave_unique_unnamed
from acemq._drivers.sql.dialects import DIALECTS
from acemq._drivers.sql.statements import TableNames
from acemq.errors import ConfigurationError


def tables(metadata: sa.MetaData, database: str, *, prefix: str = "acemq_", schema: str = "") -> list[sa.Table]:
    """Add the tables of the transport to `metadata`, so that Alembic's autogenerate leaves them alone.

    After a generated migration, `acemq tables create` inserts the first two rows of `acemq_meta`. Raises
    `ConfigurationError` for an unknown database.
    """
    if database not in DIALECTS:
        raise ConfigurationError(f"database={database!r} must be one of {', '.join(DIALECTS)}")
    named = TableNames.of(database, prefix, schema)
    return _TableBuilder(metadata, database, named.prefix, named.schema).build()


class _TableBuilder:
    def __init__(self, metadata: sa.MetaData, database: str, prefix: str, schema: str) -> None:
        self._metadata = metadata
        self._database = database
        self._prefix = prefix
        self._schema = schema
        self._is_mysql = database in ("mariadb", "mysql")
        self._name: sa.types.TypeEngine[Any]
        self._text: sa.types.TypeEngine[Any]
        self._long: sa.types.TypeEngine[Any]
        self._bytes: sa.types.TypeEngine[Any]
        self._short: sa.types.TypeEngine[Any] = sa.SmallInteger()
        self._big: sa.types.TypeEngine[Any] = sa.BigInteger()
        self._int: sa.types.TypeEngine[Any] = sa.Integer()
        if self._is_mysql:
            # In the default collation, names that differ only in case, accents or trailing blanks are equal.
            self._name = self._text = mysql.VARBINARY(255)
            self._long = mysql.LONGTEXT(charset="utf8mb4")
            self._bytes = mysql.LONGBLOB()
        elif database == "postgresql":
            self._name = sa.Text(collation="C")
            self._text = sa.Text()
            self._long = sa.Text()
            self._bytes = sa.LargeBinary()
        else:
            self._name = self._text = self._long = sa.Text()
            self._bytes = sa.LargeBinary()
            self._short = self._big = self._int = sa.Integer()

    def build(self) -> list[sa.Table]:
        name = self._name
        kind = mysql.VARBINARY(16) if self._is_mysql else self._text
        return [
            self._table("meta", self._key("name", name), self._column("value", self._text), keyed=True),
            self._table("exchange", self._key("name", name), self._column("kind", kind), keyed=True),
            self._table("queue", self._number("id", self._int), self._unique("name"), self._column("spec", self._long)),
            self._table(
                "binding",
                self._key("exchange", name),
                self._key("queue_id", self._int),
                self._key("pattern", name),
                keyed=True,
            ),
            self._table(
                "owner",
                self._key("queue_id", self._int),
                self._key("holder", self._text),
                self._column("until_at", self._big),
                keyed=True,
            ),
            self._table(
                "exclusive",
                self._row("queue_id", self._int),
                self._column("holder", self._text),
                self._column("token", self._big),
                self._column("until_at", self._big),
            ),
            self._message(),
        ]

    def _message(self) -> sa.Table:
        place = mysql.VARBINARY(255) if self._is_mysql else self._text
        table = self._table(
            "message",
            self._number("seq", self._big),
            self._column("queue_id", self._int),
            self._column("state", self._short),
            self._column("rank_key", self._short),
            self._column("visible_at", self._big),
            self._column("token", self._big, server_default=sa.text("0")),
            self._column("expires_at", self._big, nullable=True),
            self._column("enqueued_at", self._big),
            self._column("holder", place, nullable=True),
            self._column("exchange", place),
            self._column("routing_key", place),
            self._column("headers", self._long),
            self._column("properties", self._long),
            self._column("body", self._bytes),
            postgresql_with={"fillfactor": 85, "autovacuum_vacuum_scale_factor": 0.02},
        )
        c = table.c
        name = f"{self._prefix}message"
        if self._is_mysql:
            sa.Index(f"{name}_ready", c.queue_id, c.state, c.rank_key, c.seq)
            sa.Index(f"{name}_waiting", c.queue_id, c.state, c.visible_at, c.seq)
            sa.Index(f"{name}_expiry", c.expires_at)
        else:
            sa.Index(f"{name}_ready", c.queue_id, c.rank_key, c.seq, **_where(c.state == 0))
            sa.Index(f"{name}_waiting", c.queue_id, c.visible_at, c.seq, **_where(c.state != 0))
            sa.Index(f"{name}_expiry", c.expires_at, **_where(c.expires_at.is_not(None)))
        return table

    def _table(self, name: str, *columns: sa.Column[Any], keyed: bool = False, **options: Any) -> sa.Table:
        """`keyed`: looked up only by its key, so that SQLite stores the rows under it."""
        own: dict[str, Any] = {"mysql_engine": "InnoDB", "mariadb_engine": "InnoDB"} if self._is_mysql else {}
        if self._database == "sqlite":
            own["sqlite_with_rowid"] = not keyed
            own["sqlite_autoincrement"] = name in ("queue", "message")
        if self._database == "postgresql":
            own |= options
        table = sa.Table(self._prefix + name, self._metadata, *columns, schema=self._schema or None, **own)
        leave_unique_unnamed(table)
        return table

    def _number(self, name: str, type: sa.types.TypeEngine[Any]) -> sa.Column[Any]:
        """A number that the database assigns, each only once."""
        given = (sa.Identity(always=True),) if self._database == "postgresql" else ()
        return self._row(name, type, *given, autoincrement="auto")

    def _row(
        self, name: str, type: sa.types.TypeEngine[Any], *given: sa.Identity, autoincrement: Any = False
    ) -> sa.Column[Any]:
        """The primary key. SQLite reports that it may be NULL, and then assigns it."""
        may_be_null = self._database == "sqlite"
        return sa.Column(name, type, *given, primary_key=True, autoincrement=autoincrement, nullable=may_be_null)

    def _key(self, name: str, type: sa.types.TypeEngine[Any]) -> sa.Column[Any]:
        return sa.Column(name, type, primary_key=True, autoincrement=False)

    def _unique(self, name: str) -> sa.Column[Any]:
        return sa.Column(name, self._name, nullable=False, unique=True)

    def _column(
        self, name: str, type: sa.types.TypeEngine[Any], *, nullable: bool = False, server_default: Any = None
    ) -> sa.Column[Any]:
        return sa.Column(name, type, nullable=nullable, server_default=server_default)


def _where(part: sa.ColumnElement[bool]) -> dict[str, Any]:
    return {"postgresql_where": part, "sqlite_where": part}
