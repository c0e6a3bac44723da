"""Notes the statements of psycopg, asyncpg, aiosqlite and MySQL's drivers, which have no listeners of their own."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable
from contextlib import suppress
from contextvars import copy_context
from functools import cache, partial
from typing import Any, cast

from acemq._guards.drivers.connection_guards import Exchange
from acemq._guards.drivers.subclasses import Method, wrapping_subclass
from acemq._guards.drivers.transactions import normalized, note_begin, noting
from acemq._util.inspection import class_names_of, is_async

MARK = "is_followed_by_acemq"
_ROW_READERS = ("_read_gen", "_read_row_gen", "_stream_fetchone_gen")
"""psycopg waits for one of these for each row."""
_IMPLICIT_COMMIT = re.compile(r"BEGIN|START TRANSACTION|LOCK TABLE|ALTER|RENAME|TRUNCATE|(CREATE|DROP)(?!.*TEMPORARY)")
_FAILED_TRANSACTION = 3
"""This is `PQTRANS_INERROR` of libpq. A commit then rolls back."""


def listen_to(connection: object) -> None:
    if not hasattr(type(connection), MARK):
        with suppress(TypeError, AttributeError):  # Its class is written in C, or allows no subclass.
            connection.__class__ = _listening_class(cast("Any", type(connection)), class_names_of(connection))


@cache
def _listening_class(base: Any, names: frozenset[str]) -> type:
    wrappers: dict[str, Method]
    if "psycopg.BaseConnection" in names:
        wrappers = {"wait": _psycopg_wait, "_exec_command": _psycopg_command}
    elif "asyncpg.Connection" in names:
        wrappers = dict.fromkeys(("execute", "_execute", "_executemany"), _asyncpg_execute)
        wrappers |= dict.fromkeys(("copy_records_to_table", "copy_to_table"), _asyncpg_copy)
    elif "aiosqlite.Connection" in names:
        wrappers = {"_execute": _aiosqlite_execute, "close": _aiosqlite_close}
    else:
        call = _mysql_call if is_async(base.rollback) else _mysql_call_sync
        wrappers = {name: partial(call, name) for name in ("autocommit", "begin", "commit", "query", "rollback")}
        wrappers["close"] = partial(_mysql_call_sync, "rollback")
    return wrapping_subclass(base, wrappers, MARK)


def _psycopg_wait(connection: Any, wait: Method, /, gen: Any, *args: Any, **options: Any) -> Any:
    def noted() -> Exchange:
        has_failed = connection.pgconn.transaction_status == _FAILED_TRANSACTION
        with noting(connection) as statement:
            result = yield from cast("Exchange", gen)
            if sent := getattr(cursor, "_query", None):
                statement.text = _psycopg_text(sent.query, has_failed)
                statement.has_changed_rows = cursor.rowcount != 0 or bool(connection.pgconn.pipeline_status)
            return result

    name: str = getattr(gen, "__name__", "")
    if name in _ROW_READERS:
        return wait(gen, *args, **options)
    cursor: Any = inspect.getgeneratorlocals(gen)["self"] if name.startswith(("_execute", "_start_copy")) else None
    exchange: Any = noted()
    exchange.__name__ = name  # A guard knows a commit by it.
    return wait(exchange, *args, **options)


def _psycopg_command(
    connection: Any, run: Callable[..., Exchange], /, command: Any, *args: Any, **options: Any
) -> Exchange:
    text = command.as_bytes(connection) if hasattr(command, "as_bytes") else command
    with noting(connection, _psycopg_text(text, connection.pgconn.transaction_status == _FAILED_TRANSACTION)):
        return (yield from run(command, *args, **options))


def _psycopg_text(query: object, has_failed: bool) -> str:
    text = normalized(query)
    return "ROLLBACK" if has_failed and text.startswith("COMMIT") else text


async def _asyncpg_execute(connection: object, execute: Method, /, query: str, *args: Any, **options: Any) -> Any:
    with noting(connection, query) as statement:
        result = await execute(query, *args, **options)
        if options.get("return_status"):  # `execute` has called this, and notes the statement.
            statement.has_changed_rows = False
        elif result == "ROLLBACK" and normalized(query).startswith("COMMIT"):
            statement.text = result
        elif result is None:  # `executemany` has no count, but may have got no rows.
            statement.has_changed_rows = not any(isinstance(rows, list | tuple) and not rows for rows in args[:1])
        elif isinstance(result, str):
            statement.has_changed_rows = not result.endswith(" 0")
        else:
            statement.has_changed_rows = True if result else None
        return result


async def _asyncpg_copy(connection: object, copy: Method, /, table_name: str, *args: Any, **options: Any) -> Any:
    with noting(connection, f"COPY {table_name} FROM STDIN") as statement:
        status = await copy(table_name, *args, **options)
        statement.has_changed_rows = status != "COPY 0"
        return status


def _aiosqlite_execute(connection: Any, execute: Method, /, function: Method, *args: Any, **options: Any) -> Any:
    """The connection's own thread makes the call, also after a cancellation."""

    def noted() -> Any:
        with noting(connection, args[0] if args else name) as statement:
            note_begin(connection, statement.text)
            result = function(*args, **options)
            if getattr(result, "description", ()) is None:  # The rows of `RETURNING` are not counted yet.
                statement.has_changed_rows = result.rowcount != 0
            return result

    name = getattr(function, "__name__", "")
    if "execute" not in name and name not in ("commit", "rollback"):
        return execute(function, *args, **options)
    return execute(copy_context().run, noted)


async def _aiosqlite_close(connection: object, close: Method, /) -> None:
    with noting(connection, "ROLLBACK"):
        await close()


async def _mysql_call(name: str, connection: object, method: Method, /, *args: Any, **options: Any) -> Any:
    with noting(connection, _mysql_text(name, args)) as statement:
        rows = await method(*args, **options)
        statement.has_changed_rows = rows != 0
        return rows


def _mysql_call_sync(name: str, connection: object, method: Method, /, *args: Any, **options: Any) -> Any:
    with noting(connection, _mysql_text(name, args)) as statement:
        rows = method(*args, **options)
        statement.has_changed_rows = rows != 0
        return rows


def _mysql_text(method: str, args: tuple[object, ...]) -> str:
    """The start of a transaction commits the previous one. So does DDL, after which asyncmy 0.2 keeps its status."""
    text = normalized(args[0] if args else method)
    return "COMMIT" if _IMPLICIT_COMMIT.match(text) else text
