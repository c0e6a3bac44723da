"""The schema of acemq's tables, which their statements must name in a caller's transaction.

The caller may have switched to a tenant's schema, by `search_path` on PostgreSQL or by `USE` on MySQL. If a migration
has run for each tenant, that schema has copies of the tables, which no relay, worker or consumer reads.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from contextvars import Context
from functools import partial
from typing import Any, NamedTuple

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine
from sqlalchemy.util import await_only

from acemq._util.aio import run_in_driver_loop
from acemq.errors import WrongDatabaseError

from .borrowed_connection import is_borrowed
from .database import drop_idle, run_transaction
from .dialects import DatabaseKind
from .engines import with_own_pool

type Query = Callable[[sa.TextClause, dict[str, Any]], Sequence[Any]]
"""Runs a statement, and returns its rows."""

_COPIES = sa.text("""
SELECT nspname, pg_table_is_visible(t.oid), (SELECT setting = reset_val FROM pg_settings WHERE name = 'search_path')
FROM pg_class t JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = :name""")
_VISIBLE = sa.text("""
SELECT nspname FROM pg_class t JOIN pg_namespace n ON n.oid = relnamespace
WHERE t.oid = to_regclass(quote_ident(:name))""")


class _Copy(NamedTuple):
    schema: str
    is_visible: bool
    has_default_path: bool

    @property
    def is_default(self) -> bool:
        """Whether the connection has used this copy since its login."""
        return self.is_visible and self.has_default_path


class HomeSchema:
    """The schema that a store was given, or else the one in which a new connection of its engine finds the table."""

    def __init__(self, table: sa.Table, kind: DatabaseKind, engine: AsyncEngine | sa.Engine | None) -> None:
        """`engine` is `None` for a store that has only the connections of its callers."""
        self._table = table.name
        self._engine = None if isinstance(engine, sa.Engine) and is_borrowed(engine) else engine
        self.name: str | None = table.schema
        """`None`: it is not known, and statements name no schema."""
        if self.name is None and kind == "mysql" and engine is not None:
            self.name = engine.url.database
        self.has_copies = False
        """Whether the search has found the table in other schemas, too."""
        self._is_searched = kind != "postgresql"

    @property
    def is_known(self) -> bool:
        return self.name is not None or self._is_searched

    def find(self, connection: sa.Connection) -> str | None:
        """Return the name. The first call on PostgreSQL asks the server."""
        if self.is_known:
            return self.name
        return self.find_through(partial(_rows, connection), is_async=connection.dialect.is_async)

    def find_through(self, query: Query, *, is_async: bool = False) -> str | None:
        """Like `find`, on any connection. `is_async`: the caller runs in a greenlet of SQLAlchemy."""
        if not self.is_known and (copies := [_Copy(*row) for row in query(_COPIES, {"name": self._table})]):
            self.name = self._choose(copies, is_async=is_async)
            self.has_copies = self.name is not None and len(copies) > 1
            self._is_searched = True
        return self.name

    def search_again(self, connection: sa.Connection) -> str | None:
        """Like `find`, but forget a search that has found only copies. The table may have been created since."""
        self._is_searched = connection.dialect.name != "postgresql"
        return self.find(connection)

    def _choose(self, copies: Sequence[_Copy], *, is_async: bool) -> str | None:
        if self._engine is None:
            return self._choose_without_engine(copies)
        if len(copies) == 1 and copies[0].is_default:
            return copies[0].schema
        # Neither the task nor the thread has the caller's context, from which a listener could take the tenant.
        asking = _ask_new_connection(self._engine, self._table)
        if is_async:
            return await_only(asyncio.create_task(asking, context=Context()))
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(Context().run, run_in_driver_loop, asking).result()

    def _choose_without_engine(self, copies: Sequence[_Copy]) -> str:
        for copy in copies:
            if copy.is_default or len(copies) == 1:
                return copy.schema
        raise WrongDatabaseError(
            f"several schemas have a table {self._table!r}, and the search_path of this transaction does not show "
            "which one the workers use; give the store a schema, or open it first"
        )


def visible_schema(connection: sa.Connection, table: str) -> str | None:
    """Return the schema in which a connection to PostgreSQL finds the table now."""
    found: str | None = connection.execute(_VISIBLE, {"name": table}).scalar()
    return found


async def _ask_new_connection(engine: AsyncEngine | sa.Engine, table: str) -> str | None:
    """The engine's pool will not do: it may be used up, and its connections may have kept a tenant's path."""
    apart = with_own_pool(engine)
    try:
        return await run_transaction(apart, nullcontext, partial(visible_schema, table=table))
    finally:
        await drop_idle(apart)


def _rows(connection: sa.Connection, statement: sa.TextClause, given: Mapping[str, Any]) -> Sequence[Any]:
    return connection.execute(statement, given).all()
