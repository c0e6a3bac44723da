"""Threads for the plain functions of a worker."""

from __future__ import annotations

import asyncio
import sys
import traceback
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextvars import Context, ContextVar, copy_context
from typing import Any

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


def calls_in_threads(variable: ContextVar[Any], value: object) -> list[asyncio.Future[None]]:
    """Return the ends of the running calls of `asyncio.to_thread` in whose context the variable has this value.

    asyncio forgets such a call when its caller is cancelled. Only the stack of its thread still has it.
    """
    ends: list[asyncio.Future[None]] = []
    for top in sys._current_frames().values():  # pyright: ignore[reportPrivateUsage]
        for frame, _ in traceback.walk_stack(top):
            if frame.f_code.co_name == "run" and frame.f_globals.get("__name__") == ThreadPoolExecutor.__module__:
                item: Any = frame.f_locals.get("self")
                call = getattr(item, "fn", None) or getattr(item, "task", (None,))[0]  # the second from Python 3.14
                context = getattr(getattr(call, "func", None), "__self__", None)
                if isinstance(context, Context) and context.get(variable) is value and not item.future.done():
                    ends.append(_end_of(item.future))
    return ends


def _end_of(call: Future[object]) -> asyncio.Future[None]:
    """Return a future without the error of the call, which asyncio would log as never retrieved."""
    end: Future[None] = Future()
    call.add_done_callback(lambda _: end.set_result(None))
    return asyncio.wrap_future(end)
