"""Clocks: the system's, and one that tests can move."""

import asyncio
import heapq
import itertools
import time
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Protocol

from msgspec import Struct
from msgspec.structs import force_setattr

from acemq._util.aio.task_set import resolve
from acemq.errors import ConfigurationError

type Duration = timedelta | float
"""A length of time: a `timedelta`, or a number of seconds."""

_ZERO = timedelta()


class Timer(Protocol):
    def cancel(self) -> None: ...


class Clock(Protocol):
    """Source of the time for the library."""

    def now(self) -> datetime:
        """The current time, aware, in UTC."""
        ...

    def monotonic(self) -> float:
        """Seconds that never decrease, for waits and time limits."""
        ...

    def call_later(self, delay: float, call: Callable[[], None]) -> Timer:
        """Call once, on the running event loop, after `delay` seconds of this clock."""
        ...


class SystemClock:
    """The clocks of the machine and the timers of the event loop."""

    def now(self) -> datetime:
        return datetime.now(UTC)

    def monotonic(self) -> float:
        return time.monotonic()

    def call_later(self, delay: float, call: Callable[[], None]) -> Timer:
        return asyncio.get_running_loop().call_later(delay, call)


SYSTEM = SystemClock()


_LATEST = datetime.max.replace(tzinfo=UTC)
_MAX_TURNS = 500
"""Longest wait at one instant, in turns of the event loop. A task may be ready in each turn, without end."""
_TURNS_OF_OTHER_LOOPS = 60
"""Turns for a loop that does not show what is ready: more than the longest chain from one timer to the next."""


class MovableClock:
    """A clock that stands still until a test moves it.

    `await clock.advance(timedelta(hours=1))` stops at every timer on the way and lets the event loop finish its work
    there. An hour of retries thus happens in the right order, and takes milliseconds.
    """

    def __init__(self, at: datetime = datetime(2027, 1, 1, tzinfo=UTC)) -> None:
        if not isinstance(at, datetime):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(f"at={at!r} must be a datetime, for example datetime(2027, 1, 1, tzinfo=UTC)")
        if at.utcoffset() is None:
            raise ConfigurationError(f"at={at.isoformat()} is naive; give it a time zone, for example UTC")
        self._began = at.astimezone(UTC)
        self._elapsed = 0.0
        self._timers: list[_MovableTimer] = []
        self._numbers = itertools.count()

    def now(self) -> datetime:
        return self._began + timedelta(seconds=self._elapsed)

    def monotonic(self) -> float:
        return self._elapsed

    def call_later(self, delay: float, call: Callable[[], None]) -> Timer:
        # Timers are ordered by time, then by the order in which they were asked for.
        timer = _MovableTimer(self._elapsed + max(delay, 0.0), next(self._numbers), call, asyncio.get_running_loop())
        heapq.heappush(self._timers, timer)
        return timer

    async def advance(self, by: Duration) -> None:
        """Move the clock forward. On return, the event loop has done everything that was due.

        It does not wait for threads: a handler that is a plain `def` may still run.
        """
        by = check_duration("by", by, zero=True)
        end = self._elapsed + by.total_seconds()
        if end > (_LATEST - self._began).total_seconds():
            raise ConfigurationError(f"by={by} would move the clock past the year 9999; move it by less")
        await self.rest()
        while self._timers and self._timers[0].at <= end + 1e-9:
            timer = heapq.heappop(self._timers)
            if timer.cancelled:
                continue
            self._elapsed = max(self._elapsed, timer.at)
            timer.fire()
            await self.rest()
        self._elapsed = max(self._elapsed, end)

    def next(self) -> timedelta | None:
        """Return the time to the next timer, for `advance()`. `None` if there is no timer."""
        while self._timers and self._timers[0].cancelled:
            heapq.heappop(self._timers)
        if not self._timers:
            return None
        return timedelta(seconds=max(self._timers[0].at - self._elapsed, 0.0)) + timedelta.resolution

    async def advance_to_next(self) -> bool:
        """Move to the next timer. False if there is no timer."""
        ahead = self.next()
        if ahead is None:
            return False
        await self.advance(ahead)
        return True

    async def rest(self) -> None:
        """Let the event loop run all callbacks that are ready, without a wait in real time."""
        loop = asyncio.get_running_loop()
        # Only asyncio's own loops are known to keep everything that is ready in `_ready`.
        is_known = type(loop).call_soon is asyncio.BaseEventLoop.call_soon
        ready = getattr(loop, "_ready", None) if is_known else None
        for _ in range(_TURNS_OF_OTHER_LOOPS if ready is None else _MAX_TURNS):
            await asyncio.sleep(0)
            if ready is not None and not ready:
                return


class _MovableTimer:
    __slots__ = ("at", "call", "cancelled", "loop", "number")

    def __init__(self, at: float, number: int, call: Callable[[], None], loop: asyncio.AbstractEventLoop) -> None:
        self.at = at
        self.number = number
        self.call = call
        self.loop = loop
        self.cancelled = False

    def __lt__(self, other: _MovableTimer) -> bool:
        return (self.at, self.number) < (other.at, other.number)

    def cancel(self) -> None:
        self.cancelled = True

    def fire(self) -> None:
        if not self.loop.is_closed():  # A closed loop belongs to another test, which shares this clock.
            self.loop.call_soon_threadsafe(self.call)


class ClockWait[T](asyncio.Future[T]):
    """A future that is not waiting for I/O: a timer of a clock ends it, or a call of the program.

    A test harness moves its clock while a handler awaits one. For any other future, it waits in real time.
    """


def waits_for_clock(awaited: object) -> bool:
    """Whether a task, or what it awaits, can go on only after a `ClockWait`. In doubt, the answer is no."""
    # asyncio has no public way to see what a task or a `gather` awaits.
    if isinstance(awaited, ClockWait):
        return not awaited.done()
    if (inner := getattr(awaited, "_fut_waiter", None)) is not None:
        return waits_for_clock(inner)
    left = [each for each in getattr(awaited, "_children", ()) if not each.done()]
    return bool(left) and all(map(waits_for_clock, left))


class InterruptibleSleep:
    """Waits on a clock that can be ended early, all at once and in the order of their start."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._under_way: dict[asyncio.Future[None], None] = {}

    async def pause(self, seconds: float) -> None:
        """Return after `seconds`, or as soon as `end` is called. The caller has to find out which it was."""
        if seconds <= 0:
            return
        pause: ClockWait[None] = ClockWait()
        timer = self._clock.call_later(seconds, partial(resolve, pause))
        self._under_way[pause] = None
        try:
            await pause
        finally:
            timer.cancel()
            del self._under_way[pause]

    def end(self) -> None:
        """End all current waits. Later ones are not affected."""
        for pause in self._under_way:
            resolve(pause)


async def sleep(clock: Clock, delay: float) -> None:
    """`asyncio.sleep` on any clock."""
    await InterruptibleSleep(clock).pause(delay)


def check_duration(option: str, value: object, *, zero: bool = False) -> timedelta:
    """Return a `Duration` as a `timedelta`. Refuse other values and negative ones; the error names the option."""
    length = value if isinstance(value, timedelta) else _from_seconds(option, value)
    if length > _ZERO or (zero and not length):
        return length
    shown = f"-{-length}" if length and length is value else value  # Python would write -1 day, 23:59:55
    raise ConfigurationError(f"{option}={shown} must be {'zero or more' if zero else 'more than zero'}")


def optional_duration(option: str, value: object, *, zero: bool = False) -> timedelta | None:
    """`check_duration` for an option that may be `None`."""
    return None if value is None else check_duration(option, value, zero=zero)


def convert_durations(value: Struct, *fields: str, zero: bool = False, optional: bool = False) -> None:
    """Check fields of a frozen struct in its `__post_init__`, and store each as a `timedelta`.

    The fields keep the annotation `timedelta`, for their readers. A public struct therefore declares an `__init__` with
    `Duration` for type checkers.
    """
    check = optional_duration if optional else check_duration
    for field in fields:
        force_setattr(value, field, check(field, getattr(value, field), zero=zero))


def _from_seconds(option: str, value: object) -> timedelta:
    if isinstance(value, int | float) and not isinstance(value, bool):
        try:
            return timedelta(seconds=value)
        except OverflowError, ValueError:
            raise ConfigurationError(
                f"{option}={value!r} must be a finite number of seconds that a timedelta can hold"
            ) from None
    raise ConfigurationError(f"{option}={value!r} must be a timedelta or a number of seconds, for example 5")


def utc_timestamp(moment: datetime) -> str:
    """Timestamp in the format of message headers: UTC, truncated to seconds, `2026-02-03T04:05:06Z`.

    `fixtures/wire/CONTRACT.md`, sections 4 and 7.
    """
    if moment.utcoffset() is None:
        raise ConfigurationError(f"{moment.isoformat()} is naive; give it a time zone, for example UTC")
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
