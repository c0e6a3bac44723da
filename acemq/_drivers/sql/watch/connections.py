"""The connections of a watch, which any thread can end. Nothing can cancel a blocked driver, but it returns when its
socket ends."""

from __future__ import annotations

import os
import socket
import sys
from collections.abc import Callable
from contextlib import suppress
from math import inf
from typing import Any

from acemq._drivers.sockets import borrow_socket, is_unacknowledged, keep_alive, shut_down
from acemq._drivers.sql.driver_connection import session_id, socket_number, user_name


class WatchedConnection:
    """The state of one connection. Its times are ticks of the `Inspector`."""

    def __init__(self, raw: Any, now: int) -> None:
        """It keeps no reference to the driver's connection, which the garbage collector must be able to close."""
        self.session = session_id(raw)
        self.user = user_name(raw)
        self.opened_at = now
        self.used_since: int | None = now
        """It is `None` while the connection is idle in its pool."""
        self.deadline = inf
        self.is_doubted = False
        """Whether it is older than a failover, and has completed no work since."""
        self.server: str | None = None
        """The server of its session. It is `None` before the introduction, and behind a pooler."""
        self.is_of_worker: bool | None = None
        """Whether it was introduced as a connection of a worker. It is `None` before the introduction."""
        self.end_reason: str | None = None
        self._number = socket_number(raw)
        self.identity = _identity_of(self._number)
        keep_alive(self._number)

    @property
    def is_open(self) -> bool:
        return self.end_reason is None and self.identity is not None and _identity_of(self._number) == self.identity

    @property
    def is_unreachable(self) -> bool:
        return is_unacknowledged(self._number)

    def end(self, reason: str) -> None:
        self.end_reason = reason
        with suppress(OSError):  # The driver has closed it already.
            own = socket.dup(self._number)
            try:
                if _identity_of(own) == self.identity:
                    shut_down(own)
            finally:
                socket.close(own)


class PendingLogin:
    """A connection that the driver is still opening, so its socket is unknown."""

    def __init__(self, give_up: Callable[[], object], now: int) -> None:
        self.give_up = give_up
        self.began_at = now


def _identity_of(number: int) -> object:
    """Return a value that tells a socket from a later one with its number, or `None` if it is closed."""
    try:
        if sys.platform == "linux":
            found = os.fstat(number)
            return found.st_dev, found.st_ino
        with borrow_socket(number) as borrowed:
            return borrowed.getsockname() or os.fstat(number).st_ino  # A Unix socket has no name.
    except (OSError, ValueError):
        return None
