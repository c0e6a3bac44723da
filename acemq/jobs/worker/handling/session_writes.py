"""Tells whether a rollback of a SQLAlchemy session would lose writes."""

from typing import Self
from weakref import ref

from sqlalchemy import Connection
from sqlalchemy.orm import Session

from acemq._drivers.sql.hooks import add_hook, remove_hook
from acemq._drivers.sql.joining import writing_connection
from acemq._drivers.sql.session_hooks import open_connections
from acemq._guards import is_write

_WRITING = "acemq.writing"
"""Key in the attributes of a connection: a weak reference to its latest transaction that has written."""


class SessionWatch:
    """A `WriteWatch` for the session of a task with `once`. It looks at no statement after the first write."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._connection = writing_connection(session)

    @property
    def has_written(self) -> bool:
        return has_open_writes(self._session)

    def __enter__(self) -> Self:
        add_hook(self._connection, "after_statement", _until_first_write)
        return self

    def __exit__(self, *_: object) -> None:
        remove_hook(self._connection, "after_statement", _until_first_write)


def _until_first_write(connection: Connection, cursor: object, statement: str) -> None:
    if is_write(statement):
        note_write(connection)
        remove_hook(connection, "after_statement", _until_first_write)


def note_write(connection: Connection) -> None:
    if (transaction := connection.get_transaction()) is not None:
        vars(connection)[_WRITING] = ref(transaction)


def has_open_writes(within: Session | Connection) -> bool:
    if isinstance(within, Connection):
        writing = vars(within).get(_WRITING)
        return writing is not None and within.in_transaction() and writing() is within.get_transaction()
    awaits_flush = within.new or within.deleted or any(map(within.is_modified, within.dirty))
    return bool(awaits_flush) or any(map(has_open_writes, open_connections(within)))
