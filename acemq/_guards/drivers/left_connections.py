"""Gives a driver's connection the rules of a SQLAlchemy session for the work that a failed handler has left.

That work cannot commit the writes that were open at a failure, and it loses the connection if it outlasts the wait.
A guard does both. Drivers that are written in C can have none, so acemq can only close them.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, cast

from acemq._guards.drivers.busy_sqlite import has_write_lock, may_be_busy
from acemq._guards.drivers.connection_guards import UNSHARED, WRITE_LOCKS, guard_of
from acemq._guards.handlers.interrupts import CLOSED, is_busy, is_postgresql
from acemq._guards.handlers.session_search import SessionSearch
from acemq._guards.resources import is_in_transaction, shows_transaction
from acemq._guards.started_work import PoolCall, StartedWork
from acemq._util.inspection import class_names_of


@contextmanager
def commit_refused(connection: object, works: Collection[StartedWork]) -> Generator[None]:
    """In autocommit mode their other writes would stay, and the refused transaction would keep its locks."""
    guards = [] if has_autocommit(connection) else [guard for work in works if (guard := guard_of(connection, work))]
    UNSHARED.add(id(connection))
    try:
        yield
    finally:
        UNSHARED.discard(id(connection))
        for guard in guards:
            guard.refuses_commit = False  # A task may be meant to last.


def has_autocommit(connection: object) -> bool:
    return any(getattr(connection, name, None) is True for name in ("autocommit", "autocommit_mode"))


def refuse_thread(connection: Any, call: PoolCall) -> None:
    if guard := guard_of(connection, call.work):
        guard.refuses_all = True
        if hasattr(connection, "_expire_at"):
            connection._expire_at = 0  # psycopg's pool replaces it, or the refused work could borrow it again.


def is_guarded(connection: Any, call: PoolCall) -> bool:
    """A refused thread cannot end its `transaction()` block of psycopg, so later blocks would never commit."""
    return guard_of(connection, call.work) is not None and not getattr(connection, "_num_transactions", 0)


def roll_back(connection: Any) -> None:
    """A refused thread cannot do so, and its dependency may leave that to it."""
    with suppress(Exception):  # The connection is lost.
        connection.rollback()


def close_under_thread(connection: Any) -> None:
    with suppress(Exception):  # Each driver has its own error for a closed connection.
        connection.close()
        CLOSED.add(connection)


def _was_closed(connection: object) -> bool:
    return id(connection) in map(id, CLOSED)


def has_closed_connection(dependencies: Sequence[object]) -> bool:
    """Whether acemq has closed one of them, which can make their cleanup fail."""
    return bool(CLOSED) and any(map(_was_closed, SessionSearch(dependencies, only_direct=False).sessions))


def is_in_statement(connection: object, call: PoolCall) -> bool:
    if call.done():
        return False
    if is_postgresql(connection):
        return is_busy(connection)
    return any(map(call.is_in_package, ("pymysql", "MySQLdb", "mysql", "pg8000")))


def may_have_writes(connection: Any) -> bool:
    """This asks the server, so call it in a thread of its own. MySQL tells only whether a transaction is open."""
    with suppress(Exception):  # The transaction has failed, or the connection is lost.
        if is_postgresql(connection) and is_in_transaction(connection):
            with connection.cursor() as cursor:
                cursor.execute(WRITE_LOCKS)
                return bool(cursor.rowcount)
        if "pymysql.Connection" in class_names_of(cast("object", connection)):
            connection.ping(reconnect=False)  # This renews the status.
            return shows_transaction(connection)
        return has_write_lock(connection) if may_be_busy(connection) else is_in_transaction(connection) is not False
    return True
