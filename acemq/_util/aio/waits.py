"""Notes what tasks wait for, so that a standstill can be reported with its cause."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from contextvars import ContextVar
from typing import TypeVar

T = TypeVar("T")


class WaitReasons:
    """The current waits of the tasks that have this object in `CURRENT_WAITS`."""

    def __init__(self) -> None:
        self._reasons: dict[object, str] = {}

    def of(self, task: asyncio.Task[object]) -> str | None:
        """Return what a task waits for. `None`: it has noted no wait."""
        return self._reasons.get(task)

    async def note(self, reason: str, awaited: Awaitable[T]) -> T:
        """Await something, and keep the reason for that time. Of two nested waits, the outer one counts."""
        task = asyncio.current_task()
        if task in self._reasons:
            return await awaited
        self._reasons[task] = reason
        try:
            return await awaited
        finally:
            del self._reasons[task]


CURRENT_WAITS: ContextVar[WaitReasons | None] = ContextVar("acemq_waits", default=None)
"""Where the running task notes its waits. `None`: the task is not watched."""


def waiting_for(reason: str, awaited: Awaitable[T], source: str = "") -> Awaitable[T]:
    """Give a wait its reason, as in `await waiting_for("a confirm", confirming, "orders")`."""
    waits = CURRENT_WAITS.get()
    if waits is None:
        return awaited
    return waits.note(f"{reason} from {source!r}" if source else reason, awaited)
