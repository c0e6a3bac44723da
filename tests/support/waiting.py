"""Waiting for a named condition, and never for a time. `tests/README.md` has the rules."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from datetime import timedelta

lazy import pytest

from acemq import Backoff
lazy from tests.support.virtual_time import is_virtual

LIMIT_SECONDS = 30
LIMIT = timedelta(seconds=LIMIT_SECONDS)
"""The one limit on real time. It only ends a wait for something that does not happen."""
NEVER = timedelta(hours=1)
"""For a wait, a poll or a lease that must not end by itself."""

QUICK = Backoff(first=timedelta(milliseconds=50), ceiling=timedelta(milliseconds=100))
"""For `reconnect=`, where what is shown comes after a reconnect."""


async def until(condition: Callable[[], bool], *, within: float = LIMIT_SECONDS) -> None:
    """Return as soon as `condition` holds; fail, naming it, when it does not within so many seconds."""
    end = time.monotonic() + within
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"not within {within} s: {condition.__qualname__}")
        await asyncio.sleep(0.005)


async def until_async(condition: Callable[[], Awaitable[bool]], *, within: float = LIMIT_SECONDS) -> None:
    """The same for a condition that asks the broker."""
    end = time.monotonic() + within
    while not await condition():
        if time.monotonic() > end:
            raise AssertionError(f"not within {within} s: {condition.__qualname__}")
        await asyncio.sleep(0.02)


async def at_once[T](act: Callable[[], Awaitable[T]]) -> T:
    """What `act` answers with little work and, in virtual time, without a wait.

    Work is processor time of this thread: under 50 ms at one of three calls, as the first may have to import modules.
    """
    worked: list[float] = []
    while len(worked) < 3:
        began, work_began = time.monotonic(), time.thread_time()
        answer = await act()
        worked.append(time.thread_time() - work_began)
        waited = time.monotonic() - began
        assert waited < (0.05 if is_virtual() else LIMIT_SECONDS), f"not at once: waited {waited:.3f} s"
        if worked[-1] < 0.05:
            return answer
    raise AssertionError(f"not at once: worked {', '.join(f'{seconds:.3f} s' for seconds in worked)}")


async def refused_at_once[E: BaseException](act: Callable[[], Awaitable[object]], error: type[E]) -> E:
    """The error that `act` raises at once, in the same sense."""

    async def refused() -> E:
        with pytest.raises(error) as raised:
            await act()
        return raised.value

    return await at_once(refused)


def seconds(number: float) -> timedelta:
    return timedelta(seconds=number)
