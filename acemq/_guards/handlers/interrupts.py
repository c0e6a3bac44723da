"""Ends the statement of a thread that has outlasted its failed handler, so that its connection can be closed."""

import socket
from collections.abc import Sequence
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import Any, cast
from weakref import WeakSet

from acemq._guards.handlers.session_search import SessionSearch
from acemq._guards.resources import is_busy, is_postgresql
from acemq._guards.started_work import PoolCall
from acemq._util.aio.threads import run_in_own_thread
from acemq._util.inspection import class_names_of

CLOSED: WeakSet[object] = WeakSet()
"""The connections that acemq has closed."""


class Interrupts:
    """Interrupts running statements. It ignores idle connections and unknown drivers."""

    def __init__(self) -> None:
        self.requests: dict[int, Future[None]] = {}
        """The latest request to PostgreSQL for each connection. A late one would hit the connection's next user."""

    def end_statement(self, connection: Any, call: PoolCall) -> None:
        names = class_names_of(cast("object", connection))
        with suppress(Exception):  # Each driver has its own error for a closed connection.
            if "sqlite3.Connection" in names:
                connection.interrupt()
            elif "pymysql.Connection" in names and call.is_in_package("pymysql"):
                connection._sock.shutdown(socket.SHUT_RDWR)
                CLOSED.add(connection)
        if is_postgresql(connection) and is_busy(connection):
            latest = self.requests.get(id(connection))
            if latest is None or latest.done():
                request = run_in_own_thread(partial(_cancel, connection), "acemq cancels a statement")
                self.requests[id(connection)] = request


def _was_closed(connection: object) -> bool:
    return id(connection) in map(id, CLOSED)


def has_closed_connection(dependencies: Sequence[object]) -> bool:
    """Whether acemq has closed one of them, which can make their cleanup fail."""
    return bool(CLOSED) and any(map(_was_closed, SessionSearch(dependencies, only_direct=False).sessions))


def _cancel(connection: Any) -> None:
    with suppress(Exception):  # The connection or its server may be gone.
        getattr(connection, "cancel_safe", connection.cancel)()
