"""A thread that names the call which blocks a worker's event loop, before the leases of its jobs expire."""

from __future__ import annotations

import asyncio
import sys
import threading
import time
import traceback
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import timedelta

from acemq.telemetry import JOB_LOOP_BLOCKED, Diagnostic, Reporter

CHECK_SECONDS = 0.25
FRAMES_AFTER_SECONDS = {1.0: 1, 5.0: 30}
"""When a warning is written, and how many frames of the stack it has."""


class Watchdog:
    """Watches the running event loop, from `begin` to `end`."""

    def __init__(self, report: Reporter, running_tasks: Callable[[], Sequence[str]]) -> None:
        self._report, self._running_tasks = report, running_tasks
        self._loop, self._thread_id = asyncio.get_running_loop(), threading.get_ident()
        self._is_over = threading.Event()
        self._missed = 0
        """Checks without an answer. They are counted instead of time, as the whole process may have been suspended."""
        self.longest_block = timedelta()

    def begin(self) -> None:
        threading.Thread(target=self._watch, name="acemq job watchdog", daemon=True).start()

    def end(self) -> None:
        self._is_over.set()

    def _watch(self) -> None:
        with suppress(RuntimeError):  # the loop was closed before its worker
            while not self._is_over.wait(CHECK_SECONDS):
                if (seconds := self._missed * CHECK_SECONDS) in FRAMES_AFTER_SECONDS:
                    self._warn(seconds)
                self._missed += 1
                self._loop.call_soon_threadsafe(self._answer, time.monotonic())

    def _answer(self, asked_at: float) -> None:
        self._missed = 0
        self.longest_block = max(self.longest_block, timedelta(seconds=time.monotonic() - asked_at))

    def _warn(self, seconds: float) -> None:
        frame = sys._current_frames().get(self._thread_id)  # pyright: ignore[reportPrivateUsage]
        if frame is None or not (tasks := self._running_tasks()):
            return
        stack = reversed(traceback.extract_stack(frame, FRAMES_AFTER_SECONDS[seconds]))
        where = ", called by ".join(f"{call.name} ({call.filename}:{call.lineno})" for call in stack)
        text = (
            f"the event loop is blocked for {seconds:g} s, so no heartbeat is sent for the jobs of {', '.join(tasks)}. "
            f"Make calls that block in a plain `def` task. It is in {where}"
        )
        diagnostic = Diagnostic(JOB_LOOP_BLOCKED, "warning", text)
        self._report.log(diagnostic)
        self._loop.call_soon_threadsafe(self._report.tell, diagnostic)
