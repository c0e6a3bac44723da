"""A time limit that can only be shortened."""

import asyncio
import time
from collections.abc import Awaitable
from datetime import timedelta
from math import inf


class Deadline:
    """Time limit of a shutdown. It can only be shortened: the shortest limit of all callers counts."""

    def __init__(self, budget: timedelta | None = None) -> None:
        self._at = inf if budget is None else time.monotonic() + budget.total_seconds()
        self._waits: dict[asyncio.Timeout, float] = {}
        """Running waits, and the time until which each may last in any case."""

    @property
    def left(self) -> timedelta:
        return timedelta(seconds=min(max(self._at - time.monotonic(), 0.0), _MAX_SECONDS))

    def within(self, budget: timedelta) -> None:
        """Shorten the limit to this time from now, if that is earlier."""
        self._at = min(self._at, time.monotonic() + budget.total_seconds())
        for wait, least in self._waits.items():
            if not wait.expired():
                wait.reschedule(_by_loop(max(self._at, least)))

    async def wait_for(self, work: Awaitable[object], *, least: float = 0.0) -> bool:
        """Await `work` until the limit, but at least `least` seconds. False if it was cancelled at the limit."""
        end = time.monotonic() + least
        try:
            async with asyncio.timeout_at(_by_loop(max(self._at, end))) as wait:
                self._waits[wait] = end
                try:
                    await work
                finally:
                    del self._waits[wait]
        except TimeoutError:
            return False
        return True


_MAX_SECONDS = 1e9


def _by_loop(at: float) -> float:
    """Convert a time of `time.monotonic()` to the event loop's clock, which may be another one."""
    return asyncio.get_running_loop().time() + min(at - time.monotonic(), _MAX_SECONDS)
