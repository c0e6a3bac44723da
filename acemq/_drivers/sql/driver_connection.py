"""Tells the socket and the session of a driver's connection and whether it has ended, and ends it."""

import selectors
import weakref
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

LOGIN_READ_TIMEOUT = 10.0
"""PyMySQL limits a login only by `read_timeout`. The identity of this object tells it from a setting of the program."""
_COMMAND_IN_PROGRESS = 1
"""`PQTRANS_ACTIVE` of libpq."""


def is_ended_by_server(raw: Any) -> bool:
    """Whether the server has ended a connection, as far as that is known without a round trip."""
    if is_closed(raw):
        return True
    if hasattr(raw, "pgconn"):
        # An idle connection is readable only at its end.
        return raw.pgconn.transaction_status != _COMMAND_IN_PROGRESS and _is_readable(raw)
    # asyncmy has the first, and aiomysql the second.
    transport = getattr(raw, "_transport", None)
    reader = getattr(raw, "_reader", None)
    return bool(transport.is_closing() if transport is not None else reader is not None and reader.at_eof())


# `select` refuses sockets with numbers above 1,023, except on Windows, which has no `poll`. `epoll` would need a file.
_Selector: type[selectors.BaseSelector] = getattr(selectors, "PollSelector", selectors.SelectSelector)


def _is_readable(raw: Any) -> bool:
    with _Selector() as selector:
        selector.register(raw, selectors.EVENT_READ)
        return bool(selector.select(0))


def is_closed(raw: Any) -> bool:
    match getattr(raw, "is_closed", None), getattr(raw, "connected", None):
        case (None, None):
            return bool(raw.closed)  # the driver is psycopg
        case (None, connected):
            return not connected  # the driver is asyncmy
        case (closed, _):
            return bool(closed())


def terminate(raw: Any) -> None:
    """End a connection without waiting for the server. Each driver has its own way."""
    if hasattr(raw, "terminate"):
        raw.terminate()
    elif hasattr(raw, "pgconn"):
        raw.pgconn.finish()
    else:
        raw.close()


def socket_number(raw: Any) -> int:
    """Return the file descriptor of a connection, or -1 if it is closed or its driver does not tell."""
    # Only psycopg and mysqlclient have `fileno`.
    stream = getattr(raw, "_transport", None) or getattr(raw, "_writer", None)
    with suppress(Exception):  # Each driver has its own error for a closed connection.
        return int((stream.get_extra_info("socket") if stream else getattr(raw, "_sock", raw)).fileno())
    return -1


def session_id(raw: Any) -> int | None:
    """Return the number that the server or a pooler has given the connection, if the driver tells."""
    with suppress(Exception):  # Each driver has its own error for a closed connection.
        if hasattr(raw, "get_server_pid"):
            return int(raw.get_server_pid())
        return int(raw.thread_id() if hasattr(raw, "thread_id") else raw.info.backend_pid)
    return None


def has_pipelines(raw: Any) -> bool:
    """Whether the program can send statements without waiting for their answers, as with psycopg."""
    return hasattr(raw, "pipeline")


def make_read_check(raw: Any) -> Callable[[], bool] | None:
    """Return a function that tells any thread whether a driver of MySQL waits for bytes, or `None` for another."""
    # asyncmy has the first, and aiomysql the second.
    for source, waiter in (("_proto", "_read_waiter"), ("_reader", "_waiter")):
        if hasattr(reader := getattr(raw, source, None), waiter):
            return partial(_is_set, weakref.ref(reader), waiter)
    return None


def _is_set(owner: Callable[[], object], name: str) -> bool:
    return getattr(owner(), name, None) is not None


def lift_read_timeout(raw: Any) -> None:
    """Let the queries of PyMySQL take any time, unless the program has limited them."""
    if getattr(raw, "_read_timeout", None) is LOGIN_READ_TIMEOUT:
        raw._read_timeout = None


def user_name(raw: Any) -> object:
    """Return the user of a connection to MySQL. The drivers of PostgreSQL give `None`."""
    return getattr(raw, "user", None) or getattr(raw, "_user", None)
