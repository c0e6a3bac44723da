"""SIGTERM and Ctrl-C: the signal handlers of all workers."""

import os
import signal
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from math import inf
from types import FrameType
from typing import Any

HURRIED_LIMIT = timedelta(seconds=2)
"""Time that a stop still has after a second signal."""
SAME_REQUEST_SECONDS = 0.8
"""Signals within this time count as one: systemd signals each process, and a launcher passes its own signal on."""

_DEFAULT_HANDLERS: dict[int, Any] = {signal.SIGTERM: signal.SIG_DFL, signal.SIGINT: signal.default_int_handler}
_listeners: set[StopSignals] = set()
_earlier_handlers: dict[int, Any] = {}
_forking = threading.local()


class StopSignals:
    """Counts the requests to stop, from `begin` to `end`. Each of several in one process gets all of them."""

    def __init__(self, react: Callable[[], object]) -> None:
        """`react` is called for each request, in a signal handler or in the thread of `pass_on`."""
        self._react = react
        self._received = self._passed_on = 0
        self._received_at = -inf

    @property
    def count(self) -> int:
        """How often the process was told to stop. A signal that its parent has received, too, counts once."""
        return max(self._received, self._passed_on)

    def begin(self) -> None:
        """Install the handlers. It has no effect outside the main thread, where Python allows none."""
        if threading.current_thread() is threading.main_thread():
            _listeners.add(self)
            for number in _DEFAULT_HANDLERS:
                # Windows lacks `add_signal_handler`, and a blocked event loop would not call such a handler.
                _earlier_handlers.setdefault(number, signal.signal(number, self._receive) or signal.SIG_DFL)

    def end(self) -> None:
        """Stop counting. The last one restores the earlier handlers."""
        _listeners.discard(self)
        while _earlier_handlers and not _listeners:
            signal.signal(*_earlier_handlers.popitem())

    def react_by(self, react: Callable[[], object]) -> None:
        """Call `react` from now on, and at once if a request has come before."""
        self._react = react
        if self.count:
            react()

    def pass_on(self, count: int) -> None:
        """Act as on a signal, because the parent of this process has received `count` requests."""
        self._passed_on = count
        self._tell()

    @staticmethod
    def _receive(number: int, frame: FrameType | None) -> None:
        now = time.monotonic()
        for each in tuple(_listeners):
            if now - each._received_at > SAME_REQUEST_SECONDS:
                each._received = each._received + 1
                each._received_at = now
                each._tell()

    def _tell(self) -> None:
        with suppress(RuntimeError):  # the event loop has just been closed
            self._react()


def _block_signals() -> None:
    """A signal that reaches a forked child before it has its own handlers would be lost."""
    if sys.platform != "win32":
        _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, tuple(_earlier_handlers))


def _unblock_signals() -> None:
    if sys.platform != "win32":
        signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


def _reset_in_child() -> None:
    """Let `terminate()` end a forked child, which would otherwise pass the signal on to its parent's event loop."""
    _listeners.clear()
    while _earlier_handlers:
        number, _ = _earlier_handlers.popitem()
        signal.signal(number, _DEFAULT_HANDLERS[number])
        signal.set_wakeup_fd(-1)
    _unblock_signals()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_block_signals, after_in_parent=_unblock_signals, after_in_child=_reset_in_child)
