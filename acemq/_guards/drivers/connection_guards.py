"""Refuses a driver's connection to the work that a handler has left behind, and to no other user of it.

Drivers have no listeners, so such a connection gets a subclass that checks who calls it.
"""

from collections.abc import Callable, Generator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, partial, wraps
from typing import Any, cast
from weakref import WeakKeyDictionary

from acemq._guards.resources import is_busy, is_postgresql, shows_transaction
from acemq._guards.started_work import REFUSED, STARTED_WORK, StartedWork
from acemq._util.inspection import class_names_of, is_async
from acemq.errors import AcemqError

type Exchange = Generator[Any, Any, Any]
"""psycopg makes each exchange with the server in such a generator."""

WRITE_LOCKS = (
    "SELECT 1 FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'relation' "
    "AND mode NOT IN ('AccessShareLock', 'RowShareLock')"
)
"""On PostgreSQL, this has rows if the transaction has written."""
IDLE_IN_TRANSACTION = 2
"""This is `PQTRANS_INTRANS` of libpq."""

UNSHARED: set[int] = set()
"""The ids of the connections on which no other user was seen since their handler failed."""


@dataclass
class Guard:
    """What one piece of work may do with one connection."""

    connection: Any
    refuses_all: bool = False
    refuses_commit: bool | None = None
    """Whether the transaction had writes at the failure. The work's next call finds out, as a statement may run."""


_GUARDS: WeakKeyDictionary[StartedWork, dict[int, Guard]] = WeakKeyDictionary()


def guard_of(connection: object, work: StartedWork) -> Guard | None:
    """Set it up if necessary. Returns `None` for a driver that is written in C."""
    names = class_names_of(connection)
    if names & {"sqlite3.Connection", "psycopg2.connection"}:
        return None
    if not hasattr(type(connection), "is_guarded_by_acemq"):
        try:
            connection.__class__ = _guarded_class(cast("Any", type(connection)), names)
        except TypeError, AttributeError:
            return None
    return _GUARDS.setdefault(work, {}).setdefault(id(connection), Guard(connection))


def is_in_psycopg_statement(connection: Any) -> bool:
    """`copy()` and `stream()` hold the connection's lock between their calls, and need a last call to end."""
    is_psycopg = is_postgresql(connection) and hasattr(connection, "pgconn")
    return is_psycopg and is_busy(connection) and not connection.pgconn.pipeline_status


@cache
def _guarded_class(base: Any, names: frozenset[str]) -> type:
    checks: dict[str, Method]
    if "psycopg.BaseConnection" in names:
        checks = {"wait": _psycopg_wait, "_exec_command": _psycopg_command}
    elif "asyncpg.Connection" in names:
        checks = dict.fromkeys(("execute", "_execute", "_executemany"), _asyncpg_execute)
    elif "aiosqlite.Connection" in names:
        checks = {"commit": _aiosqlite_commit, "_execute": _aiosqlite_execute}
    elif is_async(base.rollback):
        checks = {"commit": _commit, "query": _use}
    else:
        checks = {"commit": _commit, **dict.fromkeys(("begin", "close", "cursor", "query", "rollback"), _use)}
    wrappers = {name: partial(_guarded_call, check) for name, check in checks.items()}
    return _wrapping_subclass(base, wrappers, "is_guarded_by_acemq")


def _guarded_call(check: Method, connection: object, bound: Method, /, *args: Any, **options: Any) -> Any:
    work = STARTED_WORK.get()
    guard = None if work is None else _GUARDS.get(work, {}).get(id(connection))
    if guard is None:
        UNSHARED.discard(id(connection))
        return bound(*args, **options)
    if guard.refuses_all and not is_in_psycopg_statement(connection):
        raise AcemqError(REFUSED)
    return check(guard, bound, *args, **options)


def _use(guard: Guard, method: Method, /, *args: Any, **options: Any) -> Any:
    _note_writes(guard)
    return method(*args, **options)


def _commit(guard: Guard, commit: Method, /, *args: Any, **options: Any) -> Any:
    _note_writes(guard)
    if guard.refuses_commit:
        raise AcemqError(REFUSED)
    return commit(*args, **options)


def _note_writes(guard: Guard) -> None:
    if guard.refuses_commit is None:
        guard.refuses_commit = shows_transaction(guard.connection)


def _aiosqlite_execute(guard: Guard, execute: Method, /, function: Method, *args: Any, **options: Any) -> Any:
    """The connection's own thread asks. During a statement, the question of another would stop all threads."""
    return execute(wraps(function)(partial(_use, guard, function)), *args, **options)


async def _aiosqlite_commit(guard: Guard, commit: Method, /) -> None:
    if guard.refuses_commit is None:
        await guard.connection.cursor()  # Any call finds it out.
    await _commit(guard, commit)


async def _asyncpg_execute(guard: Guard, execute: Method, /, query: str, *args: Any, **options: Any) -> Any:
    if guard.refuses_commit is None:
        guard.refuses_commit = shows_transaction(guard.connection)
        with suppress(Exception):  # The transaction has failed.
            guard.refuses_commit &= await guard.connection.execute(WRITE_LOCKS) != "SELECT 0"
    if guard.refuses_commit and query == "COMMIT;":  # A `transaction()` block ends.
        await execute("ROLLBACK")
        raise AcemqError(REFUSED)
    return await execute(query, *args, **options)


def _psycopg_wait(guard: Guard, wait: Method, /, gen: Any, *args: Any, **options: Any) -> Any:
    def checked(connection: Any) -> Exchange:
        if guard.refuses_commit is None:
            if connection.info.transaction_status == IDLE_IN_TRANSACTION and not connection.pgconn.pipeline_status:
                query: Exchange = connection._exec_command(WRITE_LOCKS)
                guard.refuses_commit = (yield from query).ntuples > 0
            else:
                guard.refuses_commit = shows_transaction(connection)
        if guard.refuses_commit and gen.__name__ == "_commit_gen":
            raise AcemqError(REFUSED)
        return (yield from cast("Exchange", gen))

    return wait(checked(guard.connection), *args, **options)


def _psycopg_command(guard: Guard, run: Callable[..., Exchange], /, command: object, **options: Any) -> Exchange:
    if guard.refuses_commit and command == b"COMMIT":  # A `transaction()` block ends.
        yield from run(b"ROLLBACK")
        raise AcemqError(REFUSED)
    return (yield from run(command, **options))


# Subclasses that wrap methods


type Method = Callable[..., Any]


def _wrapping_subclass(base: type, wrappers: Mapping[str, Method], mark: str) -> type:
    """Return a subclass that wraps the methods of one object. Unlike attributes, that also works with `__slots__`.

    Each wrapper gets the object, its bound method and the arguments. The subclass has the attribute `mark`.
    """
    methods = {name: _wrapped(base, name, each) for name, each in wrappers.items() if hasattr(base, name)}
    return type(base.__name__, (base,), {"__slots__": (), "__module__": base.__module__, mark: True, **methods})


def _wrapped(base: type, name: str, wrapper: Method) -> Method:
    """The method is looked up at each call, as tracers and tests patch the base class."""

    def call(instance: object, /, *args: Any, **options: Any) -> Any:
        method = getattr(base, name)
        return wrapper(instance, method.__get__(instance) if hasattr(method, "__get__") else method, *args, **options)

    async def call_async(instance: object, /, *args: Any, **options: Any) -> Any:
        return await call(instance, *args, **options)

    return wraps(getattr(base, name))(call_async if is_async(getattr(base, name)) else call)
