"""Time limits of the scenarios, and waiting for a condition."""

import asyncio
import inspect
import os
from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import TYPE_CHECKING

import msgspec

from acemq.core.clock import SYSTEM, Clock, Duration, MovableClock, convert_durations, sleep

MIN_QUIET_PERIOD = timedelta(milliseconds=300)


def time_factor() -> float:
    """Return the factor for all upper time limits: `ACEMQ_TIME_FACTOR`. Default: 1, or 3 if `CI` is set."""
    return float(os.environ.get("ACEMQ_TIME_FACTOR") or (3 if os.environ.get("CI") else 1))


class Timing(msgspec.Struct, frozen=True, kw_only=True):
    """Precision and time limits of a broker. The time factor multiplies the upper limits."""

    step: timedelta = timedelta(milliseconds=1)
    """Unit of its delays, leases and expiries. Something may happen early by this much."""
    late: timedelta = timedelta(seconds=1)
    """Something may happen late by this much."""
    settle: timedelta = timedelta(seconds=5)
    """Time until a count is right after a change."""
    binding: timedelta = timedelta(seconds=1)
    """Time until a new binding affects all publishers."""
    recovery: timedelta = timedelta(seconds=10)
    """Time until everything works again after a lost connection."""
    silence: timedelta = timedelta(seconds=45)
    """Time until a silent connection is detected, as the transport documents it."""
    takeover: timedelta = timedelta(seconds=45)
    """Time until the deliveries of a dead client are free again: its lease, or its heartbeats."""

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(
            self,
            *,
            step: Duration = ...,
            late: Duration = ...,
            settle: Duration = ...,
            binding: Duration = ...,
            recovery: Duration = ...,
            silence: Duration = ...,
            takeover: Duration = ...,
        ) -> None: ...

    def __post_init__(self) -> None:
        convert_durations(self, *self.__struct_fields__, zero=True)

    def grown(self) -> Timing:
        factor = time_factor()
        limits = ("late", "settle", "binding", "recovery", "silence", "takeover")
        return msgspec.structs.replace(self, **{limit: getattr(self, limit) * factor for limit in limits})


class Waiter:
    """Waits by the system clock, or by a movable clock that it advances whenever the event loop is idle."""

    def __init__(self, movable: MovableClock | None) -> None:
        self.clock: Clock = movable or SYSTEM
        self._movable = movable
        self._held = 0

    @property
    def moves_clock(self) -> bool:
        return self._movable is not None

    async def drive(self) -> None:
        """Advance the clock to its next timer whenever the event loop is idle. Runs as long as the scenario."""
        clock = self._movable
        while clock is not None:
            await asyncio.sleep(0.0002)  # Sleep in real time, so that working tasks are not slowed down.
            if not self._held:
                await clock.advance_to_next()

    async def in_thread(self, call: Callable[[], object]) -> None:
        """Run a call in a thread. The clock stands still meanwhile, as the idle event loop cannot see its progress."""
        self._held += 1
        try:
            await asyncio.to_thread(call)
        finally:
            self._held -= 1

    async def sleep(self, length: timedelta) -> None:
        await sleep(self.clock, length.total_seconds())

    async def eventually(
        self,
        condition: Callable[[], object | Awaitable[object]],
        *,
        within: timedelta,
        what: str,
        seen: Callable[[], object] = lambda: "",
    ) -> None:
        """Return as soon as `condition` holds. After `within`, fail with its name and the last value seen."""
        end = self.clock.monotonic() + within.total_seconds()
        pause = 0.001
        while True:
            holds = condition()
            if inspect.isawaitable(holds):
                holds = await holds
            if holds:
                return
            if self.clock.monotonic() >= end:
                raise AssertionError(f"not within {within}: {what}{f'; seen: {seen()}' if seen() != '' else ''}")
            await sleep(self.clock, min(pause, max(end - self.clock.monotonic(), 0.0005)))
            pause = min(pause * 1.5, 0.05)
