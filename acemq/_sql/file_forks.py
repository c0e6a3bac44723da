"""Keeps the SQLite files of acemq closed during a fork.

SQLite notes its locks for the whole process. A child would inherit the notes without the locks, also for its own new
connections. It could then wait for ever, or write to a log that the parent has deleted.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from concurrent.futures import Executor
from contextlib import suppress
from functools import partial
from weakref import WeakKeyDictionary

_CLOSE_SECONDS = 10.0
"""Longest wait for a thread. Its transaction may first wait 5 s for another process."""

_closers: WeakKeyDictionary[Executor, Callable[[], None]] = WeakKeyDictionary()
_forking = threading.Lock()


def close_during_forks(thread: Executor, close: Callable[[], None]) -> None:
    """Call `close` in the thread before each fork. The thread makes no other call until the fork is over."""
    _closers[thread] = close


def _pause(close: Callable[[], None], closed: threading.Event) -> None:
    try:
        close()
    finally:
        closed.set()
    with _forking:
        pass


def _before_fork() -> None:
    _forking.acquire()
    pending: list[threading.Event] = []
    for thread, close in list(_closers.items()):
        with suppress(RuntimeError):  # its store is closed
            thread.submit(partial(_pause, close, closed := threading.Event()))
            pending.append(closed)
    for closed in pending:
        closed.wait(_CLOSE_SECONDS)


def _in_child() -> None:
    _closers.clear()
    _forking.release()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_forking.release, after_in_child=_in_child)
