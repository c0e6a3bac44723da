"""The diagnostic and the health text of a connection whose event loop is blocked."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from math import inf
from types import FrameType
from weakref import WeakKeyDictionary

from acemq._aio import LoopWatch
from acemq.telemetry import LOOP_BLOCKED, Diagnostic, Reporter

CHECK_SECONDS = 1.0
CHECKS_UNTIL_BLOCKED = 5
REMEMBERED_SECONDS = 60.0
"""Time for which the health tells of a blocked event loop that has continued."""

_LIBRARIES = frozenset({"acemq", "asyncio", "uvloop"})
"""Top-level packages between an event loop and the program's own functions."""
_logged_by = WeakKeyDictionary[asyncio.AbstractEventLoop, object]()
"""Blocked event loops. Of the connections that share one, only the first logs it."""


class BlockedLoop:
    """Reports each block of the event loop of one connection, from `begin` to `end`."""

    def __init__(self, report: Reporter, look: Callable[[], None]) -> None:
        """`look`: called on the loop once a second."""
        self._report, self._look = report, look
        self._watch: LoopWatch | None = None
        self._where, self._lasted, self._ended_at = "", 0.0, -inf

    def begin(self) -> None:
        """Watch the running loop. Idempotent."""
        if self._watch is None:
            self._watch = LoopWatch(CHECK_SECONDS, [CHECKS_UNTIL_BLOCKED], self._blocked, self._answered)
            self._watch.begin()

    def end(self) -> None:
        if self._watch is not None:
            self._watch.end()

    @property
    def recent(self) -> str | None:
        """Text for the health about an event loop that was blocked within the last minute."""
        if time.monotonic() - self._ended_at > REMEMBERED_SECONDS:
            return None
        return f"this program's event loop stood still for {self._lasted:.0f} s, {self._where}"

    def _blocked(self, frame: FrameType, seconds: float) -> None:
        assert self._watch is not None
        loop = self._watch.loop
        self._where, self._lasted, self._ended_at = _place(frame, asyncio.current_task(loop)), seconds, inf
        text = (
            f"this program's event loop has stood still for {seconds:.0f} s, {self._where}. Until it continues, no "
            "message is handled and no heartbeat sent. Make calls that block in a plain `def` handler, or with "
            "asyncio.to_thread"
        )
        diagnostic = Diagnostic(LOOP_BLOCKED, "error", text)
        is_first = _logged_by.setdefault(loop, diagnostic) is diagnostic
        loop.call_soon_threadsafe(_logged_by.pop, loop, None)
        loop.call_soon_threadsafe(self._report.tell, diagnostic)  # `on_diagnostic` expects its own loop
        if is_first:
            self._report.log(diagnostic)

    def _answered(self, seconds: float) -> None:
        if self._ended_at == inf:
            self._lasted, self._ended_at = max(self._lasted, seconds), time.monotonic()
        self._look()


def _place(frame: FrameType, task: asyncio.Task[object] | None) -> str:
    """Return which function of the program the loop has called, where that is, and in which task."""
    called, at = frame, frame
    while at.f_back is not None and _module(at) not in _LIBRARIES:
        called, at = at, at.f_back
    places = [_line(called)] if called is frame else [_line(called), _line(frame)]
    return f"in {', at '.join(places)}" + (f", while {task.get_name()}" if task is not None else "")


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def _line(frame: FrameType) -> str:
    return f"{frame.f_code.co_qualname} ({frame.f_code.co_filename}:{frame.f_lineno})"
