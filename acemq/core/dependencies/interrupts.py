"""Ends the statement of a thread that has outlasted its failed handler, so that its connection can be closed."""

from __future__ import annotations

import socket
from contextlib import suppress
from typing import Any, cast

from acemq._util.aio.started_work import PoolCall
from acemq._util.aio.threads import run_in_own_thread


def interrupt(connection: Any, call: PoolCall) -> None:
    """This does nothing to an idle connection, or to one of an unknown driver."""
    classes = type(cast("object", connection)).__mro__
    names = {f"{str(each.__module__).partition('.')[0]}.{each.__name__}" for each in classes}
    with suppress(Exception):  # Each driver has its own error for a closed connection.
        if "sqlite3.Connection" in names:
            connection.interrupt()
        elif names & {"psycopg.Connection", "psycopg2.connection"}:
            run_in_own_thread(getattr(connection, "cancel_safe", connection.cancel), "acemq cancels a statement")
        elif "pymysql.Connection" in names and call.is_in_package("pymysql"):
            connection._sock.shutdown(socket.SHUT_RDWR)
