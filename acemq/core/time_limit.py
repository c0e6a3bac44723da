"""The time limit of a handler, `handler_timeout`."""

import asyncio
from collections.abc import Awaitable, Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from datetime import timedelta

from acemq.core.clock import Clock, Timer
from acemq.errors import HandlerTimeoutError


class HandlerTimeLimit:
    """Cancels the current task at its limit.

    It calls `on_late(is_stuck=False)` at the limit, and `on_late()` if the handler still runs at twice the limit.
    """

    def __init__(self, limit: timedelta, clock: Clock, on_late: Callable[..., None]) -> None:
        self._task: asyncio.Task[object] | None = _current_task()
        self._limit = limit
        self._clock = clock
        self._on_late = on_late
        self._is_late = False
        self._timers: tuple[Timer, ...] = ()

    async def run(self, beginning: Awaitable[Awaitable[object]]) -> object:
        """Return the handler's result, or raise `HandlerTimeoutError`. The time counts once the handler has begun."""
        outer = _CURRENT.get()
        _CURRENT.set(self)
        try:
            handling = await beginning
            self._start(self._limit.total_seconds())
            result = await handling
            if not self._is_late:
                return result
        except asyncio.CancelledError:
            if not self._is_late:  # past the time limit, every cancellation counts as the timeout
                raise
        finally:
            self._stop()
            _CURRENT.set(outer)
            # Otherwise an error would keep itself alive: it is the task's result, and has this frame.
            self._task = None
        _current_task().uncancel()
        raise HandlerTimeoutError(self._limit)

    @staticmethod
    @contextmanager
    def paused() -> Generator[None]:
        """Stop the time while the library works in a handler's task. That work does not count towards the limit."""
        resume = HandlerTimeLimit.pause()
        try:
            yield
        finally:
            resume()

    @staticmethod
    def pause() -> Callable[[], None]:
        """Stop the time as `paused` does, until the result is called."""
        limit = _CURRENT.get()
        if limit is None or limit._task is not asyncio.current_task():
            return lambda: None
        limit._pause()
        return limit._resume

    @staticmethod
    def pause_from_thread(call_on_loop: Callable[[Callable[[], None]], None]) -> Callable[[], None]:
        """`pause` for the thread of a plain function."""
        if (limit := _CURRENT.get()) is None:
            return lambda: None
        call_on_loop(limit._pause)
        return lambda: call_on_loop(limit._resume)

    def _pause(self) -> None:
        if self._timers and not self._is_late:
            self._left = max(self._ends_at - self._clock.monotonic(), 0.0)
            self._stop()

    def _resume(self) -> None:
        if not self._timers and self._task is not None:  # a thread may outlast a stop
            self._start(self._left)

    def _start(self, seconds: float) -> None:
        self._ends_at = self._clock.monotonic() + seconds
        self._timers = (
            self._clock.call_later(seconds + self._limit.total_seconds(), self._on_late),
            self._clock.call_later(seconds, self._expire),
        )

    def _stop(self) -> None:
        for timer in self._timers:
            timer.cancel()
        self._timers = ()

    def _expire(self) -> None:
        self._is_late = True
        self._on_late(is_stuck=False)
        if self._task is not None:
            self._task.cancel()


def _current_task() -> asyncio.Task[object]:
    task = asyncio.current_task()
    assert task is not None
    return task


_CURRENT: ContextVar[HandlerTimeLimit | None] = ContextVar("acemq_time_limit", default=None)
OUTSIDE_TIME_LIMIT: ContextVar[Callable[[], AbstractContextManager[None]]] = ContextVar(
    "acemq_outside_time_limit", default=nullcontext
)
"""Stops the time of the current job, which has its own kind of limit."""
