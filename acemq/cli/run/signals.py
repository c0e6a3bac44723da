"""What tells `acemq run` to stop: SIGTERM, Ctrl-C, and the parent of a process."""

from __future__ import annotations

import signal
import threading
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from types import FrameType

from acemq.cli.run.forced_end import ForcedEnd

IMPORT_LIMIT = timedelta(seconds=2)
"""Time in which the import of the program must end after the parent has stopped this process or has died."""


class StopSignals:
    """SIGTERM and Ctrl-C, from before the import of the program to the end of the process.

    They interrupt the import. Afterwards `react_by` says what they do. `signal.signal` works on Windows, too, where
    event loops have no signal handlers.
    """

    def __init__(self) -> None:
        self._received = self._raised = self._by_parent = 0
        self._react: Callable[[], object] | None = None
        self.forced_end = ForcedEnd()
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, self._receive)

    @property
    def count(self) -> int:
        """How often the process was told to stop.

        systemd sends SIGTERM to the parent and to each child. The child's own signal and the one that its parent passes
        on count once.
        """
        return max(self._by_parent, self._received - self._raised)

    def pass_on(self, count: int) -> None:
        """Act as on a signal, because the parent has received `count` of them. Call this in a thread."""
        self._by_parent = count
        if self._react is not None:
            self._call(self._react)  # here, because a handler may keep the main thread from handling signals
        else:
            self._raised += 1
            self.forced_end.within(IMPORT_LIMIT)  # a module may ignore the interruption
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGTERM)

    def react_by(self, react: Callable[[], object]) -> None:
        """Call `react` for each signal from now on, and at once if one has come before.

        It is called in a signal handler or a thread.
        """
        self._react = react
        if self.count:
            react()

    def _receive(self, number: int, frame: FrameType | None) -> None:
        self._received += 1
        if self._react is None:
            raise KeyboardInterrupt
        self._call(self._react)

    def _call(self, react: Callable[[], object]) -> None:
        with suppress(RuntimeError):  # the event loop has just been closed
            react()
