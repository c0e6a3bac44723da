"""Gives a driver's connection the rules of a SQLAlchemy session for the work that a failed handler has left.

That work cannot commit the writes that were open at a failure, and it loses the connection if it outlasts the wait.
A guard does both. Drivers that are written in C can have none, so they need the help of their database.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import Any, cast

from acemq._util.aio.started_work import PoolCall, StartedWork
from acemq._util.inspection import class_names_of
from acemq._util.resources import is_in_transaction, is_sqlite_connection
from acemq.core.dependencies.connection_guards import IDLE_IN_TRANSACTION, REFUSED, WRITE_LOCKS, guard_of, shows_writes
from acemq.core.dependencies.interrupts import CLOSED, is_busy, is_postgresql
from acemq.core.dependencies.session_search import SessionSearch

_FAIL_AT_COMMIT = f"""DO $$ BEGIN IF EXISTS ({WRITE_LOCKS}) THEN
    EXECUTE $q$ DECLARE acemq CURSOR WITH HOLD FOR SELECT ('{REFUSED}' || left('', random()::int))::int $q$;
END IF; EXCEPTION WHEN duplicate_cursor THEN END $$"""
"""PostgreSQL computes the rows of such a cursor at the commit, and drops it at a rollback."""
_ALLOW_COMMIT = "DO $$ BEGIN EXECUTE 'CLOSE acemq'; EXCEPTION WHEN invalid_cursor_name THEN END $$"


@contextmanager
def commit_refused(connection: Any, works: Collection[StartedWork], only_user: PoolCall | None) -> Generator[None]:
    """Their statements go on, so that the transaction holds no half of the work."""
    guards = [guard for work in works if (guard := guard_of(connection, work))]
    holds = ExitStack()
    if only_user and not guards and not is_in_statement(connection, only_user):
        with suppress(Exception):  # The connection is closed, or refuses other threads.
            _refuse_any_commit(connection, holds)
    try:
        yield
    finally:
        for guard in guards:
            guard.refuses_commit = False  # A task may be meant to last.
        with suppress(Exception):
            holds.close()


def _refuse_any_commit(connection: Any, holds: ExitStack) -> None:
    if is_postgresql(connection):
        _run_in_open_transaction(connection, _FAIL_AT_COMMIT)
        holds.callback(_run_in_open_transaction, connection, _ALLOW_COMMIT)
    elif is_sqlite_connection(connection) and _has_sqlite_writes(connection):
        # SQLite refuses a commit until this row is fetched, but allows a rollback.
        holds.enter_context(closing(connection.execute("PRAGMA journal_mode")))


def _run_in_open_transaction(connection: Any, statement: str) -> None:
    if connection.info.transaction_status == IDLE_IN_TRANSACTION:
        connection.cursor().execute(statement)


def _has_sqlite_writes(connection: Any) -> bool:
    """With `autocommit=False`, a transaction is always open."""
    return bool(is_in_transaction(connection) and connection.total_changes)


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
    """sqlite3 blocks all threads if it is asked during a statement, so assume one unless the thread waits."""
    if call.done():
        return False
    if is_sqlite_connection(connection):
        return not call.is_waiting()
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
            return shows_writes(connection)
        return is_in_transaction(connection) is not False
    return True
