"""Keeps the SQLite files of acemq closed during a fork.

SQLite notes its locks for the whole process. A child would inherit the notes without the locks, also for its own new
connections. It could then wait for ever, or write to a log that the parent has deleted.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable
from concurrent.futures import Executor
from contextlib import suppress
from weakref import WeakKeyDictionary

_CLOSE_SECONDS = 10.0
"""Longest wait for all threads. A transaction may first wait 5 s for another process."""

_closers: WeakKeyDictionary[Executor, Callable[[], None]] = WeakKeyDictionary()
_forking = threading.Lock()
_pauses: list[threading.Event] = []
"""Each lets one thread go on. A shared lock would hold a late thread through the next fork, which waits for it."""


def close_during_forks(thread: Executor, close: Callable[[], None]) -> None:
    """Call `close` in the thread before each fork. The thread makes no other call until the fork is over."""
    _closers[thread] = close


def _pause(close: Callable[[], None], closed: threading.Event, is_over: threading.Event) -> None:
    try:
        close()
    finally:
        closed.set()
    is_over.wait()


def _before_fork() -> None:
    _forking.acquire()
    pending: list[threading.Event] = []
    for thread, close in list(_closers.items()):
        with suppress(RuntimeError):  # its store is closed
            _pauses.append(is_over := threading.Event())
            thread.submit(_pause, close, closed := threading.Event(), is_over)
            pending.append(closed)
    deadline = time.monotonic() + _CLOSE_SECONDS
    for closed in pending:
        closed.wait(deadline - time.monotonic())


def _in_parent() -> None:
    while _pauses:
        _pauses.pop().set()
    _forking.release()


def _in_child() -> None:
    _closers.clear()
    _pauses.clear()
    _forking.release()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_in_parent, after_in_child=_in_child)
