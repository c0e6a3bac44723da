"""Names the call which blocks a worker's event loop, before the leases of its jobs expire."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import timedelta
from types import FrameType

from acemq._aio import LoopWatch
from acemq.telemetry import JOB_LOOP_BLOCKED, Diagnostic, Reporter

CHECK_SECONDS = 0.25
FRAMES_AFTER_SECONDS = {1.0: 1, 5.0: 30}
"""When a warning is written, and how many frames of the stack it has."""


class BlockedLoop:
    """Warns of each block of the running event loop, while its `watch` runs."""

    def __init__(self, report: Reporter, running_tasks: Callable[[], Sequence[str]]) -> None:
        self._report, self._running_tasks = report, running_tasks
        thresholds = [round(seconds / CHECK_SECONDS) for seconds in FRAMES_AFTER_SECONDS]
        self.watch = LoopWatch(CHECK_SECONDS, thresholds, self._warn, self._answered)
        self.longest = timedelta()

    def _answered(self, seconds: float) -> None:
        self.longest = max(self.longest, timedelta(seconds=seconds))

    def _warn(self, frame: FrameType, seconds: float) -> None:
        if not (tasks := self._running_tasks()):
            return
        stack = reversed(traceback.extract_stack(frame, FRAMES_AFTER_SECONDS[seconds]))
        where = ", called by ".join(f"{call.name} ({call.filename}:{call.lineno})" for call in stack)
        text = (
            f"the event loop is blocked for {seconds:g} s, so no heartbeat is sent for the jobs of {', '.join(tasks)}. "
            f"Make calls that block in a plain `def` task. It is in {where}"
        )
        diagnostic = Diagnostic(JOB_LOOP_BLOCKED, "warning", text)
        self._report.log(diagnostic)
        with suppress(RuntimeError):  # the loop has just been closed
            self.watch.loop.call_soon_threadsafe(self._report.tell, diagnostic)
