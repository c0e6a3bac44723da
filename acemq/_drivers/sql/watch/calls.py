"""Listeners of SQLAlchemy that tell a `WatchedConnection` when its program waits in the driver.

The listeners of the program may take any time, so they never count as a wait.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sized
from functools import cache, partial
from operator import attrgetter
from typing import Any

import sqlalchemy as sa
from sqlalchemy import event

from .connections import WatchedConnection

INFO_KEY = "acemq.watched"
_UNWATCHED = KeyError, NotImplementedError
"""The first connection has no `info` while its dialect examines it."""


def listen_to_statements(dialect: sa.Dialect) -> None:
    for name in ("do_execute", "do_executemany", "do_execute_no_params"):
        _listen_to(dialect, name)


@cache
def listen_to_transaction_ends() -> None:
    """Listen to the class, because an engine does not get the listeners of its `execution_options()`."""
    for name in ("commit", "rollback"):
        event.listen(sa.Engine, name, partial(_note_end, attrgetter(name)))


def _listen_to(dialect: sa.Dialect, name: str) -> None:
    """No event of a dialect follows a statement, so the listener calls the later ones, and then runs the statement."""

    def run_statement(*arguments: Any) -> bool:
        if (context := arguments[-1]) is None:
            return False
        try:
            watched: WatchedConnection = context.root_connection.connection.info[INFO_KEY]
        except _UNWATCHED:
            return False
        is_later = False
        for listener in listeners:
            if is_later and listener(*arguments):
                return True
            is_later = is_later or listener is run_statement
        watched.call(getattr(dialect, name), *arguments)
        return True

    listeners: Iterable[Callable[..., object]] = ()
    event.listen(dialect, name, run_statement)
    listeners = getattr(dialect.dispatch, name)


def _note_end(listeners_of: Callable[[object], Sized], connection: sa.Connection) -> None:
    if connection.invalidated or (transaction := connection.get_transaction()) is None:
        return
    try:
        watched: WatchedConnection = connection.connection.info[INFO_KEY]
    except _UNWATCHED:
        return
    watched.note_ending(transaction, may_pause=len(listeners_of(connection.engine.dispatch)) > 1)
