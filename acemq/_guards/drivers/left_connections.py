"""Gives a driver's connection the rules of a SQLAlchemy session for the work that a failed handler has left.

That work cannot commit the writes that were open at a failure, and it loses the connection if it outlasts the wait.
A guard does both. Drivers that are written in C can have none, so acemq can only close them.
"""

import asyncio
from collections.abc import Collection, Generator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, cast

from acemq._guards.drivers.connection_guards import UNSHARED, WRITE_LOCKS, guard_of
from acemq._guards.drivers.open_transactions import has_write_lock
from acemq._guards.handlers.cleanup_wait import CleanupWait
from acemq._guards.handlers.interrupts import CLOSED, Interrupts
from acemq._guards.handlers.session_search import SessionSearch, connections_under
from acemq._guards.resources import (
    is_busy,
    is_connection_of_driver,
    is_in_transaction,
    is_postgresql,
    is_sqlite_connection,
    may_be_busy,
    shows_transaction,
)
from acemq._guards.started_work import PoolCall, StartedWork
from acemq._util.aio.threads import run_in_own_thread
from acemq._util.inspection import class_names_of


class LeftConnections:
    """The connections of the threads that have outlasted the wait for them."""

    def __init__(
        self,
        uses: Sequence[tuple[object, PoolCall]],
        work: StartedWork,
        search: SessionSearch,
        wait: CleanupWait,
        interrupts: Interrupts,
    ) -> None:
        self._uses = uses
        self._work = work
        self._search = search
        self._wait = wait
        self._interrupts = interrupts
        # The refusal of one connection would end a thread halfway through its work on another.
        self._takes_all = all(self._can_take(connection) for connection, _ in uses)

    def refuse_threads(self) -> None:
        for connection, call in self._uses if self._takes_all else ():
            self._wait.warn("takes its connection from a thread that still runs")
            refuse_thread(connection, call)

    async def free(self) -> None:
        """Return when no thread can use them any longer."""
        for connection, call in self._uses:
            if self._takes_all:
                await self._take(connection, call)
            elif not call.done():
                self._wait.warn("waits for the end of its thread, from which acemq cannot take the connection")
                await self._wait.for_driver(call, partial(self._end_deadlocks, call))

    async def _take(self, connection: object, call: PoolCall) -> None:
        await self._wait.for_driver(call, partial(self._end_statement, connection, call))
        if is_guarded(connection, call):
            rollback = run_in_own_thread(partial(roll_back, connection), "acemq rolls back")
            await self._wait.briefly([asyncio.wrap_future(rollback)])
        else:
            close_under_thread(connection)

    def _can_take(self, connection: object) -> bool:
        """A rollback must undo the first half of the work. A lasting connection to SQLite would stay closed."""
        if not self._wait.will_roll_back or has_autocommit(connection) or is_sqlite_connection(connection):
            return False
        has_running_step = any(not each.work.has_ended for each in self._work.calls.copy())
        return not has_running_step and self._search.is_lent(connection) and id(connection) in UNSHARED

    def _end_statement(self, connection: object, call: PoolCall) -> bool:
        """Return whether to wait longer."""
        is_running = is_in_statement(connection, call)
        if is_running:
            self._interrupts.end_statement(connection, call)
        return is_running and self._end_deadlocks(call)

    def _end_deadlocks(self, call: PoolCall) -> bool:
        """PostgreSQL would wait for ever for a lock of another dependency. Return whether to wait longer."""
        sessions = self._search.sessions
        has_others = len([*filter(is_connection_of_driver, sessions), *connections_under(sessions)]) > 1
        is_overdue = self._wait.will_roll_back and self._wait.is_overdue
        if has_others and (self._wait.is_cancelled or is_overdue):
            for connection in filter(is_postgresql, self._search.sessions_of(call.function)):
                self._interrupts.end_statement(connection, call)
        return True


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
