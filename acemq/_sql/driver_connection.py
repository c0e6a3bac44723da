"""Uses a driver's own connection: runs SQLAlchemy's statements in a transaction that the caller has begun there, and
tells whether it has ended."""

from __future__ import annotations

import inspect
import selectors
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from importlib import import_module
from typing import Any

import msgspec
import sqlalchemy as sa
from sqlalchemy import exc
from sqlalchemy.engine import Dialect
from sqlalchemy.util import await_only

from .statements import Row


class Driver(msgspec.Struct, frozen=True):
    """The calls of one driver. Their results may have to be awaited."""

    url: str
    """SQLAlchemy's name of the dialect whose SQL and placeholders it takes."""
    attribute: str
    """An attribute that its connections have, and its pools and cursors have not."""
    fetch: Callable[[Any, str, Any], Any]
    """Run a statement and return its rows."""
    execute_many: Callable[[Any, str, Sequence[Row]], Any] | None = None
    """Run a statement once for each row of values. `None`: it takes arrays instead."""


def find_driver(connection: object) -> Driver | None:
    """Return the driver of a connection; `None` if that is unknown."""
    driver = _DRIVERS.get(type(connection).__module__.partition(".")[0])
    # Looked up in the class, because the property of a closed connection raises.
    return driver if driver is not None and hasattr(type(connection), driver.attribute) else None


class DriverConnection:
    """The part of `sqlalchemy.Connection` that writes in a caller's transaction use. Called in a greenlet, where it may
    await."""

    def __init__(self, driver: Driver, connection: Any) -> None:
        self.dialect = _dialect(driver.url)
        self._driver, self._connection = driver, connection

    def execute(self, statement: sa.TextClause, parameters: Mapping[str, Any] | None = None) -> DriverRows:
        made: Any = statement.compile(dialect=self.dialect)
        given = parameters or {}
        values: Any = (
            tuple(given[name] for name in made.positiontup)
            if made.positional
            else {name: given[name] for name in made.params}
        )
        return DriverRows(self._run(self._driver.fetch, str(made), values))

    def exec_driver_sql(self, text: str, rows: Sequence[Row]) -> None:
        assert self._driver.execute_many is not None
        self._run(self._driver.execute_many, text, rows)

    def _run(self, call: Callable[[Any, str, Any], Any], text: str, values: Any) -> Any:
        try:
            done = call(self._connection, text, values)
            return await_only(done) if inspect.isawaitable(done) else done
        except Exception as error:
            raise exc.DBAPIError(text, None, error) from error


class DriverRows:
    def __init__(self, rows: Sequence[Row]) -> None:
        self._rows = rows

    def __iter__(self) -> Iterator[Row]:
        return iter(self._rows)

    def first(self) -> Row | None:
        return self._rows[0] if self._rows else None

    def one(self) -> Row:
        (row,) = self._rows
        return row


@cache
def _dialect(url: str) -> Dialect:
    return sa.make_url(f"{url}://").get_dialect()()


# The calls of each driver. Rows are tuples, whatever row type the user has configured.


async def _fetch_asyncmy(connection: Any, text: str, values: Any) -> Any:
    async with connection.cursor(import_module("asyncmy.cursors").Cursor) as cursor:
        await cursor.execute(text, values)
        return await cursor.fetchall()


async def _execute_many_asyncmy(connection: Any, text: str, rows: Sequence[Row]) -> None:
    async with connection.cursor(import_module("asyncmy.cursors").Cursor) as cursor:
        await cursor.executemany(text, rows)


def _fetch_psycopg(connection: Any, text: str, values: Any) -> Any:
    cursor = connection.cursor(row_factory=import_module("psycopg.rows").tuple_row)
    done = cursor.execute(text, values)
    return _execute_and_fetch(done, cursor) if inspect.isawaitable(done) else cursor.fetchall()


async def _execute_and_fetch(executing: Any, cursor: Any) -> Any:
    await executing
    return await cursor.fetchall()


_DRIVERS: dict[str, Driver] = {
    "asyncpg": Driver(
        "postgresql+asyncpg",
        "is_in_transaction",
        lambda connection, text, values: connection.fetch(text, *values),
    ),
    "psycopg": Driver("postgresql+psycopg", "autocommit", _fetch_psycopg),
    "aiosqlite": Driver(
        "sqlite",
        "in_transaction",
        lambda connection, text, values: connection.execute_fetchall(text, values),
        lambda connection, text, rows: connection.executemany(text, rows),
    ),
    "sqlite3": Driver(
        "sqlite",
        "in_transaction",
        lambda connection, text, values: connection.execute(text, values).fetchall(),
        lambda connection, text, rows: connection.executemany(text, rows),
    ),
    "asyncmy": Driver(
        "mariadb+asyncmy",
        "get_transaction_status",
        _fetch_asyncmy,
        _execute_many_asyncmy,
    ),
}
"""By the package of the connection's class."""


_COMMAND_IN_PROGRESS = 1
"""`PQTRANS_ACTIVE` of libpq."""


def is_ended_by_server(raw: Any) -> bool:
    """Whether the server has ended a connection, as far as that is known without a round trip."""
    if is_closed(raw):
        return True
    if hasattr(raw, "pgconn"):
        # An idle connection is readable only at its end.
        return raw.pgconn.transaction_status != _COMMAND_IN_PROGRESS and _is_readable(raw)
    transport, reader = (
        getattr(raw, "_transport", None),
        getattr(raw, "_reader", None),
    )  # of asyncmy, depending on its version
    return bool(transport.is_closing() if transport is not None else reader is not None and reader.at_eof())


# `select` refuses sockets with numbers above 1,023, except on Windows, which has no `poll`. `epoll` would need a file.
_Selector: type[selectors.BaseSelector] = getattr(selectors, "PollSelector", selectors.SelectSelector)


def _is_readable(raw: Any) -> bool:
    with _Selector() as selector:
        selector.register(raw, selectors.EVENT_READ)
        return bool(selector.select(0))


def is_closed(raw: Any) -> bool:
    match getattr(raw, "is_closed", None), getattr(raw, "connected", None):
        case (None, None):
            return bool(raw.closed)  # psycopg
        case (None, connected):
            return not connected  # asyncmy
        case (closed, _):
            return bool(closed())


def terminate(raw: Any) -> None:
    """End a connection without waiting for the server. Each driver has its own way."""
    if hasattr(raw, "terminate"):
        raw.terminate()
    elif hasattr(raw, "pgconn"):
        raw.pgconn.finish()
    else:
        raw.close()
