"""Gives a driver's connection the rules of a SQLAlchemy session for the work that a handler has left behind.

That work cannot commit the writes that were open at a failure, and it loses the connection if it outlasts the wait.
A guard does both. Drivers that are written in C can have none, so they need the help of their database.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Generator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import Any, cast
from weakref import WeakSet

from acemq._util.aio.started_work import STARTED_WORK, PoolCall, StartedWork
from acemq._util.inspection import class_names_of
from acemq._util.resources import is_in_transaction, is_sqlite_connection
from acemq.core.dependencies.connection_guards import IDLE_IN_TRANSACTION, REFUSED, WRITE_LOCKS, guard_of, shows_writes
from acemq.core.dependencies.interrupts import is_busy, is_postgresql
from acemq.core.dependencies.session_search import SessionSearch, serves_threads

_SQLITE_CALL = re.compile(r"execute|fetch|commit|rollback|cursor|\bfor\b|^\s*with\b|^$")
_FAIL_AT_COMMIT = f"""DO $$ BEGIN
    IF EXISTS ({WRITE_LOCKS}) AND NOT EXISTS (SELECT FROM pg_cursors WHERE name = 'acemq') THEN
        EXECUTE $q$ DECLARE acemq CURSOR WITH HOLD FOR SELECT ('{REFUSED}' || left('', random()::int))::int $q$;
    END IF;
END $$"""
"""PostgreSQL computes the rows of such a cursor at the commit, and drops it at a rollback."""
_CLOSED: WeakSet[object] = WeakSet()


@contextmanager
def commit_refused(connection: Any, works: Collection[StartedWork], calls: Sequence[PoolCall]) -> Generator[None]:
    """`calls`: the threads that have it. Their statements go on, so that the transaction holds no half of the work."""
    guards = [guard for work in works if (guard := guard_of(connection, work))]
    holds = ExitStack()
    if calls and not guards and not any(is_in_statement(connection, call) for call in calls):
        with suppress(Exception):  # Each driver has its own error for a closed connection.
            _hold_commit(connection, holds)
    try:
        yield
    finally:
        for guard in guards:
            guard.refuses_commit = False  # A task may be meant to last.
        with suppress(Exception):
            holds.close()


def _hold_commit(connection: Any, holds: ExitStack) -> None:
    if is_sqlite_connection(connection) and serves_threads(connection) and connection.in_transaction:
        # SQLite refuses a commit until this row is fetched, but allows a rollback.
        holds.enter_context(closing(connection.execute("PRAGMA journal_mode")))
    elif is_postgresql(connection) and connection.info.transaction_status == IDLE_IN_TRANSACTION:
        connection.cursor().execute(_FAIL_AT_COMMIT)


def refuse_thread(connection: object, call: PoolCall) -> None:
    if guard := guard_of(connection, call.work):
        guard.refuses_all = True


def take_from_thread(connection: Any, call: PoolCall) -> bool:
    """Do what a guard cannot, once the thread is outside of statements. Return whether that has closed it."""
    if is_sqlite_connection(connection):
        if not call.done() and is_in_transaction(connection):
            _set_read_only(connection, is_on=True)
            call.end.add_done_callback(lambda _: _set_read_only(connection, is_on=False))
        return False
    # A refused thread cannot end its `transaction()` block of psycopg, so later blocks would never commit.
    if getattr(connection, "_num_transactions", 0) if guard_of(connection, call.work) else not call.done():
        with suppress(Exception):
            connection.close()
            _CLOSED.add(connection)
        return True
    return False


def _set_read_only(connection: Any, *, is_on: bool) -> None:
    with suppress(Exception):  # The cleanup may have closed it.
        connection.execute(f"PRAGMA query_only = {int(is_on)}")


def has_closed_connection(dependencies: Sequence[object]) -> bool:
    """Whether acemq has closed one of them, which can make their cleanup fail."""
    return bool(_CLOSED) and any(
        id(each) in map(id, _CLOSED) for each in SessionSearch(dependencies, only_direct=False).sessions
    )


def is_in_statement(connection: object, call: PoolCall) -> bool:
    """sqlite3 blocks all threads if it is asked during a statement, so only the thread's line of code can tell."""
    if call.done():
        return False
    if is_sqlite_connection(connection):
        return (line := call.current_line()) is not None and bool(_SQLITE_CALL.search(line))
    if is_postgresql(connection):
        return is_busy(connection)
    return any(map(call.is_in_package, ("pymysql", "MySQLdb", "mysql", "pg8000")))


def may_have_writes(connection: Any) -> bool:
    """This asks the server, so call it in a thread of its own. MySQL tells only whether a transaction is open."""
    STARTED_WORK.set(None)  # The work of the caller may be refused.
    with suppress(Exception):  # The transaction has failed, or the connection is lost.
        if is_postgresql(connection) and is_in_transaction(connection):
            with connection.cursor() as cursor:
                cursor.execute(WRITE_LOCKS)
                return bool(cursor.rowcount)
        if "pymysql.Connection" in class_names_of(cast("object", connection)):
            connection.ping(reconnect=False)  # This renews the status.
            return shows_writes(connection)
        return is_in_transaction(connection) is not False
    return True
