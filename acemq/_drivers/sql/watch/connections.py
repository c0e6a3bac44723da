"""The connections of a watch, which any thread can end. Nothing can cancel a blocked driver, but it returns when its
socket ends."""

import asyncio
import os
import socket
import sys
import weakref
from collections.abc import Callable, Set
from contextlib import suppress
from math import inf
from typing import Any

from acemq._drivers.sockets import Traffic, borrow_socket, is_unacknowledged, keep_alive, shut_down, traffic_of
from acemq._drivers.sql.driver_connection import (
    has_pipelines,
    make_read_check,
    session_id,
    socket_number,
    user_name,
)

_TURNS_OF_WAIT = 5
"""An event loop needs several turns to pass an answer on, and the program may block it in each."""


class QuietPeriod:
    """The time in which no byte has passed through a connection."""

    def __init__(self, since: int, *, is_in_call: bool = False) -> None:
        self.since = since
        self.is_in_call = is_in_call
        self.traffic: Traffic | None = None
        self.is_answer_due = is_in_call
        self.turns = 0
        """How often the client could have gone on since an answer is due."""
        self.explained_at = since
        """When the server has last shown that it runs the statement."""
        self.stuck_since: int | None = None
        self.possible_sessions: Set[int] | None = None
        """Behind a pooler, the sessions that may have the statement. It is `None` while that may wait for one."""
        self.may_run_unseen = False

    @property
    def is_waiting(self) -> bool:
        """Whether the client is known to wait for an answer."""
        return self.turns >= _TURNS_OF_WAIT

    def note_turns(self, turns: int) -> None:
        self.turns = turns


class WatchedConnection:
    """The state of one connection. Its times are ticks of the `Inspector`."""

    def __init__(self, raw: Any, now: int, loop: asyncio.AbstractEventLoop | None = None) -> None:
        """It keeps no reference to the driver's connection, which the garbage collector must be able to close."""
        self.session = session_id(raw)
        self.user = user_name(raw)
        self.has_pipelines = has_pipelines(raw)
        self.opened_at = now
        self.received_at = -inf
        self.quiet = QuietPeriod(now)
        self.used_since: int | None = now
        """It is `None` while the connection is idle in its pool."""
        self.deadline = inf
        self.is_doubted = False
        """Whether it is older than a failover, and has received nothing since."""
        self.server: str | None = None
        """The server of its session. It is `None` before the introduction, and behind a pooler."""
        self.is_pooled = False
        """Whether the introduction has shown that it leads to a pooler."""
        self.first_server: str | None = None
        """The server that has answered the introduction, also through a pooler."""
        self.pool: str | None = None
        """The user and the database of that answer, as in a `Survey`."""
        self.is_introduced = False
        self.end_reason: str | None = None
        self.is_in_driver = False
        """A hook sets this during a call of the driver that runs no code of the program."""
        self._is_reading = make_read_check(raw)
        self._loop = None if loop is None else weakref.ref(loop)
        self._number = socket_number(raw)
        self.identity = _identity_of(self._number)

    @property
    def is_open(self) -> bool:
        return self.end_reason is None and self.identity is not None and _identity_of(self._number) == self.identity

    @property
    def is_unreachable(self) -> bool:
        return is_unacknowledged(self._number)

    @property
    def is_cut_off(self) -> bool:
        """Whether it is doubted, and waits for an answer. Without the kernel's counters, only hooks show a wait."""
        is_waiting = self.quiet.is_waiting if self.quiet.traffic else self._is_in_call()
        return self.is_doubted and is_waiting

    def call[R](self, of_driver: Callable[..., R], *arguments: object) -> R:
        try:
            self.is_in_driver = True
            result = of_driver(*arguments)
        finally:
            self.is_in_driver = False
        if self.is_doubted and self.quiet.traffic is None:  # Nothing else shows that it has received an answer.
            self.is_doubted = False
        return result

    def keep_alive(self) -> None:
        keep_alive(self._number)

    def observe(self, now: int) -> None:
        """Update `quiet` from the counters of the kernel, which cost a statement nothing."""
        before = self.quiet.traffic
        traffic = traffic_of(self._number)
        if traffic is None:
            if (used_since := self.used_since) is not None and used_since > self.quiet.since:
                self.quiet = QuietPeriod(used_since)
            return
        has_received = before is not None and traffic.received_bytes != before.received_bytes
        if has_received:
            self.is_doubted = False
            self.received_at = now
        is_in_call = not traffic.has_unread and self._is_in_call()
        has_sent = before is None or traffic.sent_bytes != before.sent_bytes
        if has_received or has_sent or is_in_call != self.quiet.is_in_call:
            self.quiet = QuietPeriod(now, is_in_call=is_in_call)
        self.quiet.traffic = traffic
        # No hook shows a ping, the fetch of a cursor, a commit of Django, or a call on the driver's own connection.
        # With asyncmy, sending last shows no wait: MySQL does not answer when a prepared statement is closed.
        if traffic.has_sent_last and self._is_reading is None:
            self.quiet.is_answer_due = True
        if self.quiet.is_answer_due and not self.quiet.is_waiting:
            self._count_turn()

    def _is_in_call(self) -> bool:
        return self.is_in_driver or (self._is_reading is not None and self._is_reading())

    def _count_turn(self) -> None:
        """All calls that gather in a blocked event loop count as one turn."""
        turns = self.quiet.turns + 1
        if self._loop is not None and (loop := self._loop()) is not None:
            with suppress(RuntimeError):  # The loop is closed.
                loop.call_soon_threadsafe(self.quiet.note_turns, turns)
                return
        self.quiet.note_turns(turns)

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
    except OSError, ValueError:
        return None
