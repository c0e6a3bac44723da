"""Notes what tasks wait for, so that a standstill can be reported with its cause."""

import asyncio
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial


class WaitReasons:
    """The current waits of the tasks that have this object in `CURRENT_WAITS`."""

    def __init__(self, current_work: Callable[[], object]) -> None:
        """`current_work`: returns what the caller works on, such as a message."""
        self._current_work = current_work
        self._waits: dict[object, tuple[str, object]] = {}

    def of(self, task: asyncio.Task[object]) -> str | None:
        """Return what a task waits for. `None`: it has noted no wait."""
        wait = self._waits.get(task)
        return None if wait is None else wait[0]

    def of_work(self, work: object) -> str | None:
        """Return the oldest wait of the tasks and threads that do this work."""
        return next((reason for reason, each in tuple(self._waits.values()) if each is work), None)

    async def note[T](self, reason: str, awaited: Awaitable[T]) -> T:
        """Await something, and keep the reason for that time. Of two nested waits, the outer one counts."""
        task = asyncio.current_task()
        if task in self._waits:
            return await awaited
        self._waits[task] = reason, self._current_work()
        try:
            return await awaited
        finally:
            del self._waits[task]

    def begin(self, reason: str) -> Callable[[], object]:
        """Keep a reason for the current work, and not for one task, until the result is called."""
        wait = object()
        self._waits[wait] = reason, self._current_work()
        return partial(self._waits.pop, wait)


CURRENT_WAITS: ContextVar[WaitReasons | None] = ContextVar("acemq_waits", default=None)
"""Where the running task notes its waits. `None`: the task is not watched."""


def waiting_for[T](reason: str, awaited: Awaitable[T], source: str = "") -> Awaitable[T]:
    """Give a wait its reason, as in `await waiting_for("a confirm", confirming, "orders")`."""
    waits = CURRENT_WAITS.get()
    if waits is None:
        return awaited
    return waits.note(f"{reason} from {source!r}" if source else reason, awaited)


def begin_wait(reason: str) -> Callable[[], object]:
    """Give a reason to a wait that spans several calls, or that happens in a thread. Call the result at its end."""
    waits = CURRENT_WAITS.get()
    return (lambda: None) if waits is None else waits.begin(reason)


@contextmanager
def waiting_in_block(reason: str) -> Generator[None]:
    end = begin_wait(reason)
    try:
        yield
    finally:
        end()
