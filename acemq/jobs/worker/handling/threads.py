"""Threads for the plain functions of a worker."""

import asyncio
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from contextvars import copy_context
from functools import partial

from acemq._guards import PoolCall
from acemq._util.aio import SingleThreadExecutor
from acemq._util.aio.threads import call_handler

MAX_ABANDONED_THREADS = 10

type _Caller = tuple[SingleThreadExecutor, asyncio.Future[object]]


class HandlerThreads:
    """Daemon threads that are used again, so that a connection which a handler keeps per thread is, too.

    Nothing can cancel a thread. One that hangs is left behind, and the next call gets a new one.
    """

    def __init__(self) -> None:
        self._idle: list[SingleThreadExecutor] = []
        self._abandoned: dict[asyncio.Future[object], str] = {}
        self._in_pool: dict[object, str] = {}
        self._ends: deque[tuple[_Caller, object, BaseException | None]] = deque()
        self._is_loop_told = self._is_closed = False
        self.on_limit: Callable[[str], None] = lambda problem: None

    def start(self, call: Callable[[], object]) -> asyncio.Future[object]:
        """Make the call in the context of the caller."""
        thread = self._idle.pop() if self._idle else SingleThreadExecutor("acemq job")
        result: asyncio.Future[object] = asyncio.get_running_loop().create_future()
        context = copy_context()
        thread.post(partial(self._call, lambda: context.run(call_handler, call), [(thread, result)]))
        return result

    def _call(self, call: Callable[[], object], ends_to: list[_Caller]) -> None:
        """Runs in the thread. It keeps no reference to the future, as the traceback of an error has this frame."""
        loop = ends_to[0][1].get_loop()
        try:
            value = call()
            self._ends.append((ends_to.pop(), value, None))
        except BaseException as error:
            self._ends.append((ends_to.pop(), None, error))
        if not self._is_loop_told:  # one wake-up serves all calls that end before the loop gets its turn
            self._is_loop_told = True
            with suppress(RuntimeError):  # the event loop has ended
                loop.call_soon_threadsafe(self._pass_ends_on)

    def _pass_ends_on(self) -> None:
        self._is_loop_told = False
        while self._ends:
            (thread, result), value, error = self._ends.popleft()
            if self._abandoned.pop(result, None) or self._is_closed:
                thread.shutdown()
            else:
                self._idle.append(thread)
            if result.cancelled():
                continue
            if error is None:
                result.set_result(value)
            else:
                result.set_exception(error)

    def abandon(self, result: asyncio.Future[object], task: str) -> None:
        """Count a call that has outlasted its time to end, until it returns."""
        if not result.done() and result not in self._abandoned:
            self._abandoned[result] = task
            if len(self._abandoned) == MAX_ABANDONED_THREADS:
                self.on_limit(self.problem)

    def abandon_in_pool(self, calls: Iterable[PoolCall], task: str) -> None:
        for call in calls:
            self._in_pool[call.end] = task
            call.end.add_done_callback(self._in_pool.pop)

    @property
    def pool_problem(self) -> str:
        """A pool replaces no thread that hangs, and that of asyncio has as few as five."""
        tasks = ", ".join(sorted(set(self._in_pool.copy().values())))
        return tasks and f"abandoned jobs of {tasks} still hold threads of a pool, so other jobs may wait for one"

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
