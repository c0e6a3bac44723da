"""Storage parameters of a table on PostgreSQL, such as `fillfactor`.

SQLAlchemy 2.1 writes them into CREATE TABLE. SQLAlchemy 2.0 cannot, so there an ALTER TABLE follows.
"""

from typing import Any

import sqlalchemy as sa
from sqlalchemy import event
from sqlalchemy.schema import CreateTable, ExecutableDDLElement

_IS_BUILT_IN = not sa.__version__.startswith("2.0.")
_INFO_KEY = "acemq_storage_parameters"


def storage_parameters(**values: float) -> dict[str, Any]:
    """Return the keyword arguments of `Table` that set these parameters. Other databases ignore them."""
    return {"postgresql_with": values} if _IS_BUILT_IN else {"info": {_INFO_KEY: values}}


def table_statements(table: sa.Table, dialect: str, *, if_not_exists: bool = False) -> list[ExecutableDDLElement]:
    """Return the statements that create a table with its storage parameters, without its indexes."""
    return [CreateTable(table, if_not_exists=if_not_exists), *_alterations(table, dialect)]


def _alterations(table: sa.Table, dialect: str) -> list[ExecutableDDLElement]:
    if dialect != "postgresql" or _INFO_KEY not in table.info:
        return []
    values = ", ".join(f"{name} = {value}" for name, value in table.info[_INFO_KEY].items())
    return [sa.DDL(f"ALTER TABLE %(fullname)s SET ({values})").against(table)]  # type: ignore[no-untyped-call]


def _alter(table: sa.Table, connection: sa.Connection, **_: object) -> None:
    for statement in _alterations(table, connection.dialect.name):
        connection.execute(statement)


if not _IS_BUILT_IN:
    # This listens to all tables: a migration of Alembic makes a table of its own, and copies `info` into it.
    event.listen(sa.Table, "after_create", _alter)
