"""Finds the sessions among dependencies, and tells whether a call or coroutine was given one.

Here a session is anything with a transaction: also a connection, or a unit of work.
"""

from collections.abc import Callable, Container, Iterable, Sequence
from contextlib import suppress
from contextvars import copy_context
from functools import cached_property

from acemq._guards.object_parts import attributes_of, is_constant, parts_of
from acemq._guards.resources import is_dbapi_connection, is_sqlite_connection
from acemq._util.inspection import class_names_of, has_sqlalchemy
lazy from acemq._guards.handlers.left_sessions import driver_connections_of

_MAX_ITEMS = 10
_MAX_PARTS = 200
_LIBRARIES = ("acemq.", "aiosqlite.", "asyncio.", "asyncpg.", "logging", "psycopg", "sqlalchemy.", "uvloop")
"""Beyond their own attributes, the objects of these packages lead to the sessions of others."""
YIELDED: dict[tuple[int, int], Sequence[object]] = {}
"""What the dependencies of running handlers have yielded, by run and part. Under `once`, a run has two parts."""


class SessionSearch:
    def __init__(self, dependencies: Sequence[object], *, only_direct: bool) -> None:
        """With `only_direct`, a call must have the session as an argument or enclosed variable."""
        self._dependencies = dependencies
        self._only_direct = only_direct
        self._in_context = list(filter(_is_session, copy_context().values()))
        self.sessions = list(filter(_is_session, _nearest([*dependencies, *self._in_context], _parts_of).values()))
        self._without_session: dict[int, object] = {}
        """Thousands of calls may share one large client."""

    def sessions_of(self, code: object) -> list[object]:
        """Sessions in context variables count only for threads, as libraries start lasting tasks in any context."""
        inputs = _nearest([code, *(self._in_context if callable(code) else ())], _parts_of)
        return [each for each in self.sessions if id(each) in inputs]

    def is_lent(self, connection: object) -> bool:
        """Whether a dependency is this connection or has it as an attribute, in no other running handler.

        Deeper ones may lie in a pool.
        """
        runs = {run for (run, _), yielded in YIELDED.copy().items() if _have(yielded, connection)}
        return len(runs) == 1 and _have(self._dependencies, connection)

    def has_lent_driver(self, coroutine: object) -> bool:
        """SQLite has no pools, so its connection within a service is closed by the cleanup, or is meant to last."""
        drivers = filter(is_dbapi_connection, self.sessions_of(coroutine))
        return any(id(each) in map(id, self._dependencies) or not is_sqlite_connection(each) for each in drivers)

    @cached_property
    def _are_all_async(self) -> bool:
        on_loop = [each for each in self.sessions if "sqlalchemy.AsyncSession" in class_names_of(each)]
        return set(map(id, self.sessions)) <= _nearest(on_loop, _parts_of).keys()

    def is_given_to(self, code: object) -> bool:
        if callable(code) and self._are_all_async:
            return False  # A thread can neither use an `AsyncSession`, nor load through its rows.
        inputs = _nearest([code], _arguments_of if self._only_direct else _parts_of, self._without_session)
        if any(id(each) in inputs for each in self.sessions):
            return True
        has_row = callable(code) and any(map(_is_state_of_row, inputs.values()))  # Only a thread loads through a row.
        if not self._only_direct and (self._in_context or has_row):
            return True
        self._without_session |= inputs
        return False


def _have(dependencies: Sequence[object], connection: object) -> bool:
    return any(each is connection for value in dependencies for each in (value, *attributes_of(value)))


def connections_under(sessions: Sequence[object]) -> list[object]:
    """Return the drivers' connections that SQLAlchemy uses for these sessions."""
    if not has_sqlalchemy():
        return []
    return [each for session in sessions for each in driver_connections_of(session)]


def _nearest(
    values: Iterable[object], parts: Callable[[object], list[object]], known: Container[int] = ()
) -> dict[int, object]:
    """Return by id the values and the nearest objects that they lead to."""
    queue = list(values)
    found = {id(each): each for each in queue}
    for value in queue:
        if len(found) >= _MAX_PARTS:
            break
        with suppress(RuntimeError, TypeError):  # A thread changes the object, or its class has no hash.
            for each in parts(value):
                if not (id(each) in found or id(each) in known or is_constant(each)):
                    found[id(each)] = each
                    queue.append(each)
    return found


def _arguments_of(value: object) -> list[object]:
    return _parts_of(value) if callable(value) else []


def _parts_of(value: object) -> list[object]:
    if "aiosqlite.Connection" in class_names_of(value):  # Only its own thread uses its connection of sqlite3.
        return []
    parts = parts_of(value, _MAX_ITEMS)
    return list(filter(_is_session, parts)) if str(type(value).__module__).startswith(_LIBRARIES) else parts


def _is_session(value: object) -> bool:
    """asyncpg has no `rollback`."""
    members = map(vars, type(value).__mro__)
    return any(callable(each.get("rollback")) or "is_in_transaction" in each for each in members)


def _is_state_of_row(value: object) -> bool:
    """A row of SQLAlchemy knows its session only by a number."""
    return type(value).__name__ == "InstanceState"
