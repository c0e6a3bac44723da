"""Refuses a SQLAlchemy session to the threads and tasks that a failed handler or step has left behind.

Its writes are to be rolled back, as the retry repeats them. A session without writes stays usable while the cleanup
waits: its commit may tell the retry that a payment was made.
"""

import re
from contextlib import suppress
from functools import cache
from typing import Any
from weakref import WeakKeyDictionary, WeakSet, ref

from sqlalchemy import Connection, event
from sqlalchemy.orm import ORMExecuteState, Session, SessionTransaction, SessionTransactionOrigin

from acemq._drivers.sql.hooks import add_hook
from acemq._drivers.sql.session_hooks import AFTER_EACH_BEGIN, open_connections
from acemq._guards.started_work import REFUSED, STARTED_WORK, StartedWork
from acemq.errors import AcemqError

_READ = re.compile(r"\s*(select|set|show)\b", re.IGNORECASE)
_TRANSACTIONS: WeakKeyDictionary[Connection, ref[SessionTransaction]] = WeakKeyDictionary()
_WRITTEN: WeakSet[SessionTransaction] = WeakSet()
_REFUSED: WeakKeyDictionary[Session | Connection, WeakKeyDictionary[StartedWork, bool]] = WeakKeyDictionary()
"""The value tells whether only the commit is refused."""


@cache
def follow_writes() -> None:
    AFTER_EACH_BEGIN.append(_after_begin)


def _after_begin(session: Session, _: object, connection: Connection) -> None:
    work = STARTED_WORK.get()
    if work and work.has_cleanup and (transaction := session.get_transaction()) and not _is_block(transaction):
        _TRANSACTIONS[connection] = ref(transaction)
        add_hook(connection, "before_statement", _before_statement)


def _before_statement(connection: Connection, cursor: object, statement: str) -> None:
    if not _READ.match(statement) and (transaction := _TRANSACTIONS[connection]()):
        _WRITTEN.add(transaction)


def refuse_session(session: Any, work: StartedWork, *, only_if_written: bool, only_commit: bool) -> None:
    """A bare connection and a `begin()` block count as written, as neither outlasts the cleanup."""
    if _is_a(session, Connection):
        event.listen(session, "commit", _before_commit_of_connection)
    elif _is_a(session, Session) and (not only_if_written or _has_written(session)):
        event.listen(session, "do_orm_execute", _before_execute)
        event.listen(session, "before_attach", _raise_if_refused)
        event.listen(session, "before_flush", _raise_if_refused)
        event.listen(session, "before_commit", _before_commit)
    else:
        return
    refused = _REFUSED.setdefault(session, WeakKeyDictionary())
    refused[work] = only_commit and refused.get(work, True)


def may_commit_writes(session: Any) -> bool:
    """The statements of a bare connection are unknown, as are those of a transaction that a dependency has begun."""
    is_unknown = any(each not in _TRANSACTIONS for each in _connections_in_transaction(session))
    return is_unknown or (_is_a(session, Session) and _has_written(session))


def driver_connections_of(session: object) -> list[object]:
    with suppress(Exception):  # The thread may just be closing the connection.
        return [each.connection.dbapi_connection for each in _connections_in_transaction(session)]
    return []


def _connections_in_transaction(session: Any) -> set[Connection]:
    if _is_a(session, Session):
        return set(open_connections(session))
    return {session} if _is_a(session, Connection) and session.in_transaction() else set()


def _is_a(value: object, kind: type) -> bool:
    """A proxy would pass `isinstance`."""
    return issubclass(type(value), kind)


def _has_written(session: Session) -> bool:
    if (transaction := session.get_transaction()) is None:
        return False
    with suppress(RuntimeError):  # A thread changes the objects just now.
        return (
            _is_block(transaction) or transaction in _WRITTEN or bool(session.new or session.dirty or session.deleted)
        )
    return True


def _is_block(transaction: SessionTransaction) -> bool:
    return transaction.origin is SessionTransactionOrigin.BEGIN


def _before_execute(state: ORMExecuteState) -> None:
    _raise_if_refused(state.session)


def _before_commit(session: Session) -> None:
    _raise_if_refused(session, is_commit=not session.in_nested_transaction())


def _before_commit_of_connection(connection: Connection) -> None:
    try:
        _raise_if_refused(connection, is_commit=True)
    except AcemqError:
        connection.dialect.do_rollback(connection.connection)  # SQLAlchemy sends none after a commit that has raised.
        raise


def _raise_if_refused(session: Session | Connection, *_: object, is_commit: bool = False) -> None:
    work, refused = STARTED_WORK.get(), _REFUSED.get(session)
    if work and refused and work in refused and (is_commit or not refused[work]):
        raise AcemqError(REFUSED)
