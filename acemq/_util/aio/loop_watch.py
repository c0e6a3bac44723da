"""A thread that finds the call which blocks an event loop."""

import asyncio
import sys
import threading
import time
import traceback
from collections.abc import Callable, Collection
from contextlib import suppress
from datetime import timedelta
from types import FrameType


class LoopWatch:
    """Asks the running event loop for an answer every `interval` seconds, from `begin` to `end`."""

    def __init__(
        self,
        interval: float,
        thresholds: Collection[int],
        on_block: Callable[[FrameType, float], object],
        on_answer: Callable[[float], object] = lambda seconds: None,
    ) -> None:
        """`thresholds` count checks without an answer instead of time, as the whole process may be suspended.

        At each threshold, the thread calls `on_block` with the frame of the loop and the seconds of the block. With
        each answer, the loop calls `on_answer` with the seconds that the answer has taken.
        """
        self._interval = interval
        self._thresholds = thresholds
        self._on_block = on_block
        self._on_answer = on_answer
        self.loop = asyncio.get_running_loop()
        self._thread_id = threading.get_ident()
        self._is_over = threading.Event()
        self._is_answered = True
        self.longest_block = timedelta()

    def begin(self) -> None:
        with suppress(RuntimeError):  # the program ends, and starts no more threads
            threading.Thread(target=self._watch, name="acemq watch", daemon=True).start()

    def end(self) -> None:
        self._is_over.set()

    def _watch(self) -> None:
        missed = 0
        while not self._is_over.wait(self._interval) and not self.loop.is_closed():
            if self._is_answered:
                self._is_answered = False
                missed = 0
                with suppress(RuntimeError):  # the loop has just been closed
                    self.loop.call_soon_threadsafe(self._answer, time.monotonic())
            elif (missed := missed + 1) in self._thresholds:
                self._report(missed * self._interval)

    def _report(self, seconds: float) -> None:
        frame = sys._current_frames().get(self._thread_id)  # pyright: ignore[reportPrivateUsage]
        try:
            if frame is not None:
                self._on_block(frame, seconds)
        except Exception:  # an error in a log filter of the program must not end the thread
            if not self.loop.is_closed():
                traceback.print_exc()

    def _answer(self, asked_at: float) -> None:
        self._is_answered = True
        self.longest_block = max(self.longest_block, timedelta(seconds=(seconds := time.monotonic() - asked_at)))
        self._on_answer(seconds)
