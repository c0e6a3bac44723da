"""The transaction of a run under `once`, as the calls that its function makes to a job store use it."""

import asyncio
import threading
from collections.abc import Awaitable, Callable
from typing import Any

from acemq._util.aio import Portal
from acemq._util.aio.no_loop import run_at_once
from acemq._util.aio.portal import WaitingThread
from acemq.errors import FatalError

type RunSync = Callable[[Callable[[Any], Any]], Awaitable[Any]]
"""Calls a function with the synchronous session, or with Django's connection."""


class RunTransaction:
    """Lets calls take turns on the session of a handler, step or task. Create it in the thread of that function."""

    def __init__(self, name: str, within: object, run_sync: RunSync, loop: asyncio.AbstractEventLoop | None) -> None:
        self.name = name
        self.within = within
        """The synchronous session, or Django's connection."""
        self.loop = loop
        """The event loop of an `async` function. A plain function has none."""
        self.changed_jobs: set[str] = set()
        """The ids of the jobs that it has enqueued or changed."""
        self.after_commit: list[Callable[[], Awaitable[None]]] = []
        """Calls that the run makes when it has given its connection back. They raise no error."""
        self._run_sync: RunSync | None = run_sync
        self._thread = threading.get_ident()
        self._turn = asyncio.Lock()
        self._waiting: WaitingThread | None = None

    @property
    def is_open(self) -> bool:
        return self._run_sync is not None

    @property
    def is_usable(self) -> bool:
        """Whether it is open, and the caller's thread can use it."""
        return self.is_open and (threading.get_ident() == self._thread or self._thread_serving_caller() is not None)

    def _thread_serving_caller(self) -> WaitingThread | None:
        return waiting if (waiting := self._waiting) is not None and waiting.serves_caller else None

    def lend[T](self, portal: Portal, work: Callable[[], Awaitable[T]]) -> T:
        """Let a plain function wait for work in an event loop, and make the writes of that work meanwhile."""
        self._waiting = WaitingThread()
        return self._waiting.wait_for(portal, work)

    def close(self) -> None:
        """The function belongs to the owner of this object, so it would keep both alive in a cycle."""
        self._run_sync = None

    async def write[T](self, call: Callable[[Any], T]) -> T:
        """Make a call of a job store in the transaction. In the thread of a plain function, this never suspends."""
        if (waiting := self._thread_serving_caller()) is not None:
            return await waiting.call(lambda: run_at_once(self.write(call)))
        if threading.get_ident() != self._thread:
            raise FatalError(
                f"{self.name!r} enqueues, signals or cancels in another thread than that of its transaction; make the "
                "call in the function itself, and in a plain function with enqueue_sync(), or with signal() or "
                "cancel() of BlockingJobs"
            )
        async with self._turn:
            if self._run_sync is None:
                raise FatalError(
                    f"the transaction of {self.name!r} has ended; await each enqueue, signal and cancel inside it"
                )
            result: T = await self._run_sync(call)
            return result
