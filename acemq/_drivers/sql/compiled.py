"""Runs a statement that every message needs from its compiled text, which saves a tenth of a millisecond."""

from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from sqlalchemy import Connection, CursorResult, TextClause
from sqlalchemy.dialects import registry
from sqlalchemy.engine import Dialect


class _Compiled(NamedTuple):
    text: str
    parameters: Sequence[tuple[str, Callable[[Any], Any] | None]]
    """The names in their order, each with the conversion that its type needs for the driver."""


_COMPILED: WeakKeyDictionary[TextClause, dict[tuple[type[Dialect], str], _Compiled]] = WeakKeyDictionary()


def execute_compiled(
    connection: Connection, statement: TextClause, given: Mapping[str, Any]
) -> CursorResult[*tuple[Any, ...]]:
    """Run a statement that has no expanding parameter. Tracing and the listeners of the cursor see it."""
    dialect = connection.dialect
    by_driver = _COMPILED.setdefault(statement, {})
    driver = type(dialect), dialect.paramstyle
    if driver not in by_driver:
        by_driver[driver] = _compile(statement, dialect)
    text, parameters = by_driver[driver]
    values = [given[name] if convert is None else convert(given[name]) for name, convert in parameters]
    if dialect.positional:
        return connection.exec_driver_sql(text, tuple(values))
    return connection.exec_driver_sql(text, {name: value for (name, _), value in zip(parameters, values, strict=True)})


@lru_cache(maxsize=128)
def pyformat_text(statement: TextClause, kind: str) -> str:
    """Return the text for a cursor of Django on this kind of database."""
    return str(statement.compile(dialect=registry.load(kind)(paramstyle="pyformat")))


def _compile(statement: TextClause, dialect: Dialect) -> _Compiled:
    compiled = statement.compile(dialect=dialect)
    names = compiled.positiontup or compiled.params
    parameters = [(name, compiled.binds[name].type.dialect_impl(dialect).bind_processor(dialect)) for name in names]
    return _Compiled(str(compiled), parameters)
