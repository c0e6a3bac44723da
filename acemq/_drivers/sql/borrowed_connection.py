"""Presents a caller's connection of a driver as a SQLAlchemy `Connection`, so that the same statements run on both.

Nothing here begins, ends, closes or configures that connection. SQLAlchemy's own adapters and pools would.
"""

from collections.abc import Callable, Sequence
from functools import lru_cache, partial
from importlib import import_module
from inspect import isawaitable
from operator import attrgetter
from typing import Any, cast

import msgspec
import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError
from sqlalchemy.util import LRUCache, await_only

from .caller_transaction import driver_name, sqlite_connection
from .statements import decode_text

type _Result = tuple[Any, int, Sequence[Any]]
"""The description of the columns (`None` without a result set), the number of changed rows, and the rows."""
type _Run = Callable[[Any, str, Any, bool], _Result]
"""Runs a statement on a connection, once or for many rows. Rows are tuples, whatever the caller has configured."""
_CONNECTION = "acemq_connection"


class _Driver(msgspec.Struct, frozen=True):
    dialect: str
    attribute: str
    """An attribute that its connections have, and its pools and cursors have not."""
    address: Callable[[Any], tuple[Any, ...]]
    """Returns the name of the database, followed by values that tell its server from others."""
    run: _Run


def is_driver_connection(given: object) -> bool:
    driver = _DRIVERS.get(driver_name(given))
    # Looked up in the class, because the property of a closed connection raises.
    return driver is not None and hasattr(type(given), driver.attribute)


def is_async_driver(connection: object) -> bool:
    return driver_name(connection) == "asyncpg" or hasattr(type(connection), "__aenter__")


def borrow(connection: Any, info: dict[str, object] | None = None) -> sa.Connection:
    """Wrap a connection. If its driver is asynchronous, call this and use the result in a greenlet.

    `info` becomes `Connection.info`, for a caller that keeps it between its calls.
    """
    driver = _DRIVERS[driver_name(connection)]
    engine = _engine(driver.dialect, *driver.address(connection))
    # Events are off: the application's listeners for all engines may begin transactions or change settings.
    borrowed = _Borrowed(partial(driver.run, connection), {} if info is None else info)
    return sa.Connection(engine, cast("Any", borrowed), _has_events=False)


def engine_on(connection: Any) -> sa.Engine:
    """Return an engine that stands for one synchronous connection. `connection_behind` gives that back."""
    return borrow(connection).engine.execution_options(**{_CONNECTION: connection})


def connection_behind(engine: sa.Engine) -> object | None:
    return engine.get_execution_options().get(_CONNECTION)


def is_borrowed(engine: sa.Engine) -> bool:
    return isinstance(engine.pool, _NoPool)


def isolation_of(connection: sa.Connection) -> str:
    """Return the isolation level on a server, such as `READ COMMITTED`. SQLAlchemy can ask only its own connections."""
    if not is_borrowed(connection.engine):
        return connection.get_isolation_level()
    text = "SHOW VARIABLES WHERE Variable_name IN ('transaction_isolation', 'tx_isolation')"
    rows = connection.exec_driver_sql(text if connection.dialect.name == "mysql" else "SHOW transaction_isolation")
    return decode_text(rows.all()[0][-1]).upper().replace("-", " ")


class _NoPool(sa.NullPool):
    """Marks the engines of borrowed connections."""


@lru_cache(maxsize=64)
def _engine(dialect: str, database: str | bytes | None, *server: object) -> sa.Engine:
    """Return an engine that never connects. It names the database, and keeps the compiled statements."""
    url = sa.URL.create(dialect, database=decode_text(database or ""))
    return sa.create_engine(url, poolclass=_NoPool)


class _Borrowed:
    """The parts of a pool's connection and of a cursor (PEP 249) that SQLAlchemy uses. It reads all rows at once."""

    is_valid = True
    lastrowid = None

    def __init__(self, run: Callable[[str, Any, bool], _Result], info: dict[str, object]) -> None:
        self._run = run
        self.info = info

    def cursor(self) -> _Borrowed:
        return _Borrowed(self._run, self.info)

    def execute(self, text: str, values: Any = (), *, many: bool = False) -> None:
        try:
            self.description, self.rowcount, rows = self._run(text, values, many)
        except Exception as error:
            # Wrapped here: SQLAlchemy does not know asyncpg's errors, and would add the values to the text.
            raise DBAPIError.instance(text, None, error, Exception) from error
        self._rows = iter(rows)

    def executemany(self, text: str, rows: Any) -> None:
        self.execute(text, rows, many=True)

    def fetchone(self) -> Any:
        return next(self._rows, None)

    def fetchall(self) -> list[Any]:
        return list(self._rows)

    def close(self) -> None: ...
    def rollback(self) -> None: ...
    def invalidate(self, error: BaseException | None = None) -> None: ...


# The calls of each driver


def _awaited(result: Any) -> Any:
    return await_only(result) if isawaitable(result) else result


def _run_on(cursor: Any, text: str, values: Any, many: bool) -> _Result:
    _awaited((cursor.executemany if many else cursor.execute)(text, values))
    columns = cursor.description  # psycopg builds it anew at each read.
    return columns, cursor.rowcount, () if columns is None else _awaited(cursor.fetchall())


def _run_psycopg(connection: Any, *statement: Any) -> _Result:
    return _run_on(connection.cursor(row_factory=import_module("psycopg.rows").tuple_row), *statement)


def _run_mysql(connection: Any, *statement: Any) -> _Result:
    return _run_on(connection.cursor(import_module(f"{driver_name(connection)}.cursors").Cursor), *statement)


def _run_sqlite(connection: Any, *statement: Any) -> _Result:
    if (wrapped := sqlite_connection(connection)) is not connection:
        # One change to aiosqlite's thread. Its public calls would take three.
        return cast("_Result", await_only(connection._execute(_run_sqlite, wrapped, *statement)))
    cursor = connection.cursor()
    cursor.row_factory = None
    return _run_on(cursor, *statement)


def _sqlite_file(connection: Any) -> tuple[str]:
    _, _, databases = _run_sqlite(connection, "PRAGMA database_list", (), False)
    return (databases[0][2],)


_COLUMNS: LRUCache[str, list[tuple[str, int]]] = LRUCache(500)
"""Columns of statements. asyncpg names them only with rows, or when it prepares a statement past its cache."""


def _run_asyncpg(connection: Any, text: str, values: Any, many: bool) -> _Result:
    if many:
        await_only(connection.executemany(text, values))
        return None, -1, ()
    if (columns := _COLUMNS.get(text)) is None:
        prepared = await_only(connection.prepare(text, name=""))
        columns = _COLUMNS[text] = [(each.name, each.type.oid) for each in prepared.get_attributes()]
    if columns:
        return columns, -1, [tuple(row) for row in await_only(connection.fetch(text, *values))]
    count = await_only(connection.execute(text, *values)).rpartition(" ")[2]
    return None, int(count) if count.isdecimal() else -1, ()


_DRIVERS = {
    "asyncpg": _Driver(
        "postgresql+asyncpg", "is_in_transaction", attrgetter("_params.database", "_addr"), _run_asyncpg
    ),
    "psycopg": _Driver(
        "postgresql+psycopg", "autocommit", attrgetter("info.dbname", "info.host", "info.port"), _run_psycopg
    ),
    "aiosqlite": _Driver("sqlite", "in_transaction", _sqlite_file, _run_sqlite),
    "sqlite3": _Driver("sqlite", "in_transaction", _sqlite_file, _run_sqlite),
    "asyncmy": _Driver("mysql+asyncmy", "get_autocommit", attrgetter("_db", "_host", "_port"), _run_mysql),
    "pymysql": _Driver("mysql+pymysql", "get_autocommit", attrgetter("db", "host", "port"), _run_mysql),
    "MySQLdb": _Driver("mysql+mysqldb", "get_autocommit", attrgetter("db", "host", "port"), _run_mysql),
}
"""The key is the package of the connection's class."""
