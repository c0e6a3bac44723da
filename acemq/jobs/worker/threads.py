"""Threads for the plain functions of a worker."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import copy_context

from acemq._util.aio import SingleThreadExecutor
from acemq._util.aio.threads import call_handler

MAX_ABANDONED_THREADS = 10


class HandlerThreads:
    """Daemon threads that are used again, so that a connection which a handler keeps per thread is, too.

    Nothing can cancel a thread. One that hangs is left behind, and the next call gets a new one.
    """

    def __init__(self) -> None:
        self._idle: list[SingleThreadExecutor] = []
        self._abandoned: dict[asyncio.Future[object], str] = {}
        self._is_closed = False
        self.on_limit: Callable[[str], None] = lambda problem: None

    def start(self, call: Callable[[], object]) -> asyncio.Future[object]:
        """Make the call in the context of the caller."""
        thread = self._idle.pop() if self._idle else SingleThreadExecutor("acemq job")
        context = copy_context()
        result = asyncio.wrap_future(thread.submit(lambda: context.run(call_handler, call)))
        if result.done():  # possible since Python 3.14: the caller goes on before a callback would run
            self._ended(thread, result)
        else:
            result.add_done_callback(lambda _: self._ended(thread, result))
        return result

    def _ended(self, thread: SingleThreadExecutor, result: asyncio.Future[object]) -> None:
        if self._abandoned.pop(result, None) or self._is_closed:
            thread.shutdown()
        else:
            self._idle.append(thread)

    def abandon(self, result: asyncio.Future[object], task: str) -> None:
        """Count a call whose run is over, until it returns."""
        if not result.done():
            self._abandoned[result] = task
            if len(self._abandoned) == MAX_ABANDONED_THREADS:
                self.on_limit(self.problem)

    @property
    def problem(self) -> str:
        """Why no more plain functions may start. Empty: they may."""
        if len(self._abandoned) < MAX_ABANDONED_THREADS:
            return ""
        tasks = ", ".join(sorted(set(self._abandoned.values())))
        return f"{len(self._abandoned)} threads hang in {tasks}, so no more plain functions start; restart the process"

    def close(self) -> None:
        self._is_closed = True
        while self._idle:
            self._idle.pop().shutdown()
