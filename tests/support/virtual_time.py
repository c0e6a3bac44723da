"""Virtual time for each `async` test: when its event loop has nothing to do, the clock jumps to the next timer.

Waits cost nothing, and a busy machine changes no measured time. The clock cannot see the progress of a thread, a socket
or another process, so from the first use of one, the rest of the test runs in real time.

A test with the marker `virtual_time` fails if that happens, and may therefore have upper bounds on time. The marker
`real_time` keeps the real clock from the start. `datetime.now()` always has it: compare dates with `SYSTEM.now()`.

PYTEST_DONT_REWRITE, as helpers import this module before pytest loads it as a plugin.
"""

import asyncio
import inspect
import os
import selectors
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from functools import wraps
from time import monotonic, time_ns

import anyio.to_thread
import pytest

from acemq.core.clock import SystemClock

TURN_SECONDS = 2e-5
READ_SECONDS = 1e-6
"""Time that a turn of the loop and a look at the clock take. Without it, a busy loop would stop the clock."""
WATCH_THREAD = "acemq watch"
"""Each connection has this thread, which only reports a blocked loop."""
DATABASE_THREADS = ("acemq database watch", "acemq standby", "acemq logs in")
"""The watch of a database outlasts its test by a few seconds, and must not touch the clock of the next."""

_current: VirtualTime | None = None


def is_virtual() -> bool:
    """Whether the test has run in virtual time so far. For an upper bound in a test that also runs on a server."""
    return _current is not None and _current.ended_by is None


class VirtualTime:
    def __init__(self) -> None:
        self.ended_by: str | None = None
        self._now, self._lead, self._skipped = monotonic(), 0.0, 0.0

    def monotonic(self) -> float:
        if self.ended_by:
            return monotonic() + self._lead
        self._now += READ_SECONDS
        return self._now

    def time_ns(self) -> int:
        """The real date, which `datetime.now` also shows, plus all jumps."""
        return time_ns() + int(self._skipped * 1e9)

    def take_turn(self, *, idle: float) -> None:
        self._now += max(idle, TURN_SECONDS)
        self._skipped += idle

    def end(self, cause: str) -> None:
        if not self.ended_by:
            self._lead, self.ended_by = max(self._now - monotonic(), 0.0), cause

    def install(self, patch: pytest.MonkeyPatch) -> None:
        patch.setattr(time, "monotonic", self.monotonic)
        patch.setattr(time, "perf_counter", self.monotonic)
        patch.setattr(time, "time_ns", self.time_ns)
        patch.setattr(time, "time", lambda: self.time_ns() / 1e9)
        patch.setattr(SystemClock, "now", lambda _: datetime.now(UTC) + timedelta(seconds=self._skipped))
        patch.setattr(selectors, "DefaultSelector", _Selector)

        def ends_at(owner, name, unless=lambda *_: False):
            original = getattr(owner, name)

            @wraps(original)
            def call(*args, **options):
                if not unless(*args) and threading.current_thread().name not in DATABASE_THREADS:
                    self.end(f"{owner.__name__}.{name}")
                return original(*args, **options)

            patch.setattr(owner, name, call)

        ends_at(threading.Thread, "start", unless=lambda thread: thread.name == WATCH_THREAD)
        ends_at(ThreadPoolExecutor, "submit")
        ends_at(anyio.to_thread, "run_sync")  # Its idle threads outlast a test.
        ends_at(asyncio.BaseEventLoop, "run_in_executor")
        ends_at(asyncio.BaseEventLoop, "call_soon_threadsafe", unless=lambda loop, *_: _is_of_the_test(loop))
        ends_at(subprocess.Popen, "__init__")
        ends_at(socket.socket, "connect")
        ends_at(socket.socket, "listen")
        ends_at(os, "fork")
        ends_at(time, "sleep")


def _is_of_the_test(loop: asyncio.AbstractEventLoop) -> bool:
    return isinstance(getattr(loop, "_selector", None), _Selector)


class _Selector(selectors.DefaultSelector):
    """An event loop waits here for its next timer."""

    def select(self, timeout=None):
        if not is_virtual() or timeout is None or threading.current_thread().name in DATABASE_THREADS:
            return super().select(timeout)
        if len(self.get_map()) > 1:  # each loop has one socket of its own
            _current.end("a socket or a pipe")
            return super().select(0)
        events = super().select(0)
        _current.take_turn(idle=0 if events else timeout)
        return events


@pytest.fixture(autouse=True)
def _virtual_time(request: pytest.FixtureRequest):
    global _current
    markers = {marker.name for marker in request.node.iter_markers()}
    if not inspect.iscoroutinefunction(request.function) or markers & {"services", "real_time"}:
        assert "virtual_time" not in markers, "only an async test without a server can have virtual time"
        yield
        return
    with pytest.MonkeyPatch.context() as patch:
        _current = VirtualTime()
        _current.install(patch)
        yield
        _current.end("the end of the test")
        _current = None


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item):
    result = yield
    if item.get_closest_marker("virtual_time") and not is_virtual():
        pytest.fail(f"The test has the marker virtual_time, but left it by {_current.ended_by}.", pytrace=False)
    return result
