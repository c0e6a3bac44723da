"""Keeps a job from succeeding when the SQLAlchemy session of its handler has lost the work without an error."""

from __future__ import annotations

import sys
from collections.abc import Container, Iterable
from weakref import WeakKeyDictionary, WeakSet, ref

from sqlalchemy import Connection, Engine, RootTransaction, event
from sqlalchemy.engine.interfaces import DBAPICursor
from sqlalchemy.orm import Session
from sqlalchemy.pool import SingletonThreadPool, StaticPool
from sqlalchemy.util import greenlet_spawn

from acemq._drivers.sql.caller_transaction import is_outside_transaction
from acemq._drivers.sql.caught_errors import refuse_commit_after_rollback
from acemq._drivers.sql.write_statements import is_write, locked_tables
from acemq.jobs.worker.open_writes import writes_of_running_step
from acemq.jobs.worker.workflow.steps import RUNNING_STEP

_GUARDED: WeakSet[Session | Connection] = WeakSet()
_OWNERS: WeakKeyDictionary[Connection, ref[Session]] = WeakKeyDictionary()
_DROPPABLE: WeakSet[Connection] = WeakSet()
"""Each serves one transaction, in which only steps have taken locks. A lock of the handler may guard a running step."""
_LOCKED: WeakKeyDictionary[RootTransaction, set[str]] = WeakKeyDictionary()
"""The tables in which a transaction has locks. One that a dependency has begun may have unknown ones."""
_FINISH = "acemq.finish"
"""Key in the `info` of a session."""


class FinishInSession:
    """Notices a session that is closed after `finish_in`, with neither a commit nor a rollback."""

    def __init__(self, within: object) -> None:
        self.is_undecided = False
        session = _session_of(within() if callable(within) else within)  # A scoped session gives its current one.
        if session is not None and not isinstance(session.bind, Connection):  # The connection's owner may commit.
            self.is_undecided = True
            if _FINISH not in session.info:
                event.listen(session, "before_commit", _note_decision)
                event.listen(session, "after_rollback", _note_decision)
            session.info[_FINISH] = self


def _note_decision(session: Session) -> None:
    if finish := session.info.get(_FINISH):
        finish.is_undecided = False


def guard_writes(dependencies: Iterable[object]) -> None:
    """Make the commit of each session or connection raise if a caught error has rolled back its writes.

    This also notes the steps that use them.
    """
    for each in dependencies:
        if isinstance(connection := _sync_part(each, "sync_connection"), Connection):
            _guard_open(connection)
        elif (session := _session_of(each)) and session not in _GUARDED:
            _GUARDED.add(session)
            event.listen(session, "after_begin", _after_begin)
            event.listen(session, "after_transaction_create", _note_use)
            event.listen(session, "after_attach", _note_use)
            for connection in _connections_of(session):
                _guard_open(connection, session)


def _after_begin(session: Session, transaction: object, connection: Connection) -> None:
    _guard(connection, session)
    if not (_is_only_connection(connection) or isinstance(session.bind, Connection)):
        _DROPPABLE.add(connection)


def _is_only_connection(connection: Connection) -> bool:
    return isinstance(connection.engine.pool, StaticPool | SingletonThreadPool)


def _guard_open(connection: Connection, owner: Session | None = None) -> None:
    if connection not in _GUARDED:
        _note_locks(connection, set())
    _guard(connection, owner)


def _note_locks(connection: Connection, tables: set[str]) -> None:
    if (transaction := connection.get_transaction()) is not None:
        _LOCKED.setdefault(transaction, set()).update(tables)


def _guard(connection: Connection, owner: Session | None = None) -> None:
    if owner is not None:
        _OWNERS[connection] = ref(owner)
    if connection not in _GUARDED:
        _GUARDED.add(connection)
        event.listen(connection, "before_cursor_execute", _before_statement)
        event.listen(connection, "after_cursor_execute", _after_statement)


def _owner_of(connection: Connection) -> Session | None:
    return None if (owner := _OWNERS.get(connection)) is None else owner()


def _note_use(session: Session, *_: object) -> None:
    if (step := RUNNING_STEP.get()) is not None:
        step.mark_as_session_user(session)


def _before_statement(connection: Connection, cursor: DBAPICursor, statement: str, *_: object) -> None:
    if tables := locked_tables(statement):
        _note_locks(connection, tables)
    if (step := RUNNING_STEP.get()) is not None:
        step.mark_as_session_user(_owner_of(connection) or connection)
        if step.has_siblings and tables:
            step.outermost.locking_connections.add(connection)
    elif tables:
        _DROPPABLE.discard(connection)


def _after_statement(connection: Connection, cursor: DBAPICursor, statement: str, *_: object) -> None:
    """Before the first write, a rollback loses nothing. A handler may well catch the error of a duplicate there."""
    if writes := writes_of_running_step():
        writes.note_temporary_table(statement)
    if is_write(statement) and _may_roll_back(connection):
        refuse_commit_after_rollback(connection)
        if writes:
            writes.note_statement(connection, cursor, statement)


def droppable_among(connections: Iterable[Connection], owners: Container[Session | None]) -> list[Connection]:
    return [each for each in connections if _owner_of(each) in owners and each.in_transaction() and each in _DROPPABLE]


def locks_held_by(dependencies: Iterable[object], *, without: Container[object]) -> dict[Connection, set[str]]:
    """Return the connections that may hold locks, each with the tables that it is known to have locked."""
    return {
        each: _LOCKED[transaction]
        for dependency in dependencies
        for each in _connections_of(dependency)
        if (transaction := each.get_transaction()) is not None and transaction in _LOCKED
        if not (each.invalidated or _is_only_connection(each) or each in without or _owner_of(each) in without)
    }


def engines_of(dependencies: Iterable[object]) -> set[Engine]:
    engines: set[Engine] = set()
    for dependency in dependencies:
        engines.update(each.engine for each in _connections_of(dependency))
        if (session := _session_of(dependency)) and session.bind is not None:
            engines.add(session.bind.engine)
    return engines


def _connections_of(dependency: object) -> set[Connection]:
    if isinstance(connection := _sync_part(dependency, "sync_connection"), Connection):
        return {connection}
    if (session := _session_of(dependency)) is None or (transaction := session.get_transaction()) is None:
        return set()
    return {connection for connection, *_ in transaction._connections.copy().values()}  # pyright: ignore[reportPrivateUsage]


async def drop(connections: Iterable[Connection]) -> None:
    """Free their locks. After a rollback, the handler could commit the rest of its work; now its session raises."""
    for each in connections:
        if each.dialect.is_async:
            await greenlet_spawn(each.invalidate)
        else:
            each.invalidate()


def sessions_among(values: Iterable[object]) -> list[Session]:
    return [session for each in values if (session := _session_of(each)) is not None]


def _may_roll_back(connection: Connection) -> bool:
    """In autocommit mode, a write is final. PostgreSQL is asked before the commit, so its driver need not tell."""
    driver = connection.connection.driver_connection
    return connection.dialect.name == "postgresql" or not is_outside_transaction(driver)


def _session_of(value: object) -> Session | None:
    return session if isinstance(session := _sync_part(value, "sync_session"), Session) else None


def _sync_part(value: object, name: str) -> object:
    """The asyncio extension needs greenlet, so only the program imports it."""
    extension = sys.modules.get("sqlalchemy.ext.asyncio")
    kind = type(value)  # A mock passes `isinstance`, but has no events.
    if extension is not None and issubclass(kind, extension.AsyncSession | extension.AsyncConnection):
        return getattr(value, name, None)
    return value if issubclass(kind, Session | Connection) else None
