"""Tells whether some code has left anything in the open `atomic()` blocks of its thread."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any, Self

from django.db import connections

from acemq._guards import is_write, takes_locks
from acemq._util.write_watches import OPEN_WATCHES

_COMMENTS = re.compile(r"\A(?:\s|--[^\n]*|/\*.*?\*/)+", re.DOTALL)
_READ = re.compile(r"[\s(]*(SELECT|WITH|SHOW|SET|SAVEPOINT|RELEASE|ROLLBACK\s+TO)\b", re.IGNORECASE)
_FUNCTION_CALL = re.compile(r"\s*SELECT\s+(?:\*\s+FROM\s+)?([\w.\"`]+)\s*\((?!.*\bFROM\b)", re.IGNORECASE | re.DOTALL)
"""A query without a table, such as `SELECT book_invoice(7)`."""
_HARMLESS_FUNCTION = re.compile(
    r"nextval|now|version|uuid|gen_random_uuid|set_config|current_setting|get_lock|pg_\w*advisory\w+", re.IGNORECASE
)
_QUERY = re.compile(r"[\s(]*(SELECT|WITH)\b", re.IGNORECASE)
_FUNCTION = re.compile(r"([\w.\"]+)\s*\(")
_FUNCTION_AS_TABLE = re.compile(rf"\b(?:FROM|JOIN|LATERAL)\s+{_FUNCTION.pattern}", re.IGNORECASE)
_TABLE = re.compile(r"\b(?:FROM|JOIN)\s+[\w.\"]++(?!\s*\()", re.IGNORECASE)
_CHANGED_ROWS = (
    "SELECT coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_catalog.pg_stat_xact_user_tables "
    "WHERE schemaname !~ '^pg_temp'"
)


class AtomicWatch:
    """A `WriteWatch`. It sees statements on Django's cursors, acemq's own writes, and `on_commit` functions."""

    def __init__(self) -> None:
        self.has_written = False
        self._databases: list[Any] = [each for each in connections.all(initialized_only=True) if each.in_atomic_block]
        self._wrappers = ExitStack()
        self._hooks = self._count_hooks()

    def __enter__(self) -> Self:
        for database in self._databases:
            self._wrappers.enter_context(database.execute_wrapper(self))
        OPEN_WATCHES.add(self)
        return self

    def __exit__(self, *_: object) -> None:
        OPEN_WATCHES.discard(self)
        self._wrappers.close()
        self.has_written |= self._count_hooks() > self._hooks

    def __call__(self, execute: Callable[..., object], sql: object, params: object, many: bool, context: Any) -> object:
        self.has_written = self.has_written or _may_write(str(sql), context["connection"].vendor)
        return execute(sql, params, many, context)

    def note_write(self, driver_connection: object) -> None:
        if any(each.connection is driver_connection for each in self._databases):
            self.has_written = True

    def _count_hooks(self) -> int:
        return sum(len(each.run_on_commit) for each in self._databases)


class AtomicStepWatch(AtomicWatch):
    """A `StepWatch`. On PostgreSQL, it asks the database whether a query with a function has written.

    The text cannot tell. If a read counted as a write, a step that calls another service would call it twice.
    """

    def __init__(self) -> None:
        super().__init__()
        self.has_locked = False

    def __call__(self, execute: Callable[..., object], sql: object, params: object, many: bool, context: Any) -> object:
        statement, database = _COMMENTS.sub("", str(sql)), context["connection"]
        self.has_written = self.has_written or _may_write(statement, database.vendor)
        if self.has_written:
            return execute(sql, params, many, context)
        self.has_locked = self.has_locked or takes_locks(statement)
        if database.vendor != "postgresql" or not _may_call_stored_function(statement):
            return execute(sql, params, many, context)
        before = _count_changed_rows(database)
        result = execute(sql, params, many, context)
        self.has_written |= _count_changed_rows(database) > before
        return result


def _may_call_stored_function(statement: str) -> bool:
    """Whether a query has a function after `FROM` or `JOIN`, within `WITH`, or without any table."""
    if (query := _QUERY.match(statement)) is None:
        return False
    reads_table = query[1].upper() == "SELECT" and _TABLE.search(statement) is not None
    names = (_FUNCTION_AS_TABLE if reads_table else _FUNCTION).findall(statement)
    return not all(map(_HARMLESS_FUNCTION.fullmatch, names))


def _count_changed_rows(database: Any) -> int:
    """A cursor of the driver keeps this query from the program's wrappers, and from its counts of queries."""
    with database.wrap_database_errors, database.connection.cursor() as cursor:
        cursor.execute(_CHANGED_ROWS)
        return int(cursor.fetchone()[0])


def _may_write(statement: str, vendor: str) -> bool:
    statement = _COMMENTS.sub("", statement)
    if not _READ.match(statement) or is_write(statement):
        return True
    call = None if vendor == "sqlite" else _FUNCTION_CALL.match(statement)  # SQLite has no stored functions.
    return call is not None and not _HARMLESS_FUNCTION.fullmatch(call[1])
