"""The threads of plain handlers. With Python's own pool, one that never returns would keep the program from ending."""

import asyncio
import logging
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from typing import Any

from acemq._util.aio.exit_hooks import before_pools_close
from acemq._util.aio.threads import call_handler, make_calls

log = logging.getLogger("acemq")

type _Calls = SimpleQueue[Callable[[], None] | None]
"""`None` ends all threads of the queue."""

EXIT_WAIT_SECONDS = 30.0
"""For all threads together, after the drain of their consumers."""
_RETRY_SECONDS = 1.0
"""Pause between two tries to start a thread on a machine that has reached its limit."""
_MAIN_THREAD_HAS_ENDED = threading.Event()


class ThreadPool:
    """Runs plain functions in threads, at most `most` at once. Belongs to one event loop."""

    def __init__(self, most: int, name: str) -> None:
        self._name = name
        self._calls: _Calls = SimpleQueue()
        self._threads: int = 0
        self._running: int = 0
        # Waiting happens on the loop and not in the queue: what is cancelled there never runs.
        self._free = asyncio.Semaphore(most)
        self._is_closed = False

    async def start[R](self, call: Callable[[], R]) -> asyncio.Future[R]:
        """Return when a thread has taken the call; the future has its outcome.

        It runs in the context of the caller. `RuntimeError`: the pool is closed, or the program ends.
        """
        await self._free.acquire()
        try:
            while not self._reserve_thread():
                await asyncio.sleep(_RETRY_SECONDS)
        except BaseException:
            self._free.release()
            raise
        return self._submit(call)

    def _reserve_thread(self) -> bool:
        if self._is_closed or _MAIN_THREAD_HAS_ENDED.is_set():
            raise RuntimeError("no plain handler can start after its stop, or after the end of the main thread")
        if self._running == self._threads:
            try:
                _PoolThread(self._calls, f"{self._name}_{self._threads}").start()
            except RuntimeError:
                return False
            self._threads += 1
        self._running += 1
        return True

    def _submit[R](self, call: Callable[[], R]) -> asyncio.Future[R]:
        loop = asyncio.get_running_loop()
        context = copy_context()
        future: asyncio.Future[R] = loop.create_future()
        handed_over = [future]

        def run() -> None:
            outcome = handed_over.pop()
            try:
                end = partial(outcome.set_result, context.run(call_handler, call))
            except BaseException as error:
                end = partial(outcome.set_exception, error)
            with suppress(RuntimeError):  # the loop has ended before it
                loop.call_soon_threadsafe(self._ended, outcome, end)
            del end, outcome  # An error would otherwise keep itself alive, as its traceback has this frame.

        self._calls.put(run)
        return future

    def _ended(self, outcome: asyncio.Future[Any], end: Callable[[], None]) -> None:
        self._running -= 1
        self._free.release()
        if not outcome.cancelled():
            end()

    def close(self) -> None:
        """Take no more calls. Threads that run are left behind, as nothing can cancel them."""
        self._is_closed = True
        self._calls.put(None)

    def __del__(self) -> None:
        self.close()


class _PoolThread(threading.Thread):
    def __init__(self, calls: _Calls, name: str) -> None:
        super().__init__(name=name, daemon=True)
        self.calls = calls
        self._has_begun = False

    @property
    def daemon(self) -> bool:  # type: ignore[override]  # pyright: ignore[reportIncompatibleVariableOverride]
        """False for the handler, whose own threads inherit this value. The exit must not cut off their work."""
        return not (self._has_begun and threading.current_thread() is self)

    def run(self) -> None:
        self._has_begun = True
        make_calls(self.calls)
        self.calls.put(None)


def _end_all_threads() -> None:
    _MAIN_THREAD_HAS_ENDED.set()
    current = threading.current_thread()  # In a process that a handler has forked, its thread is the main one.
    threads = [each for each in threading.enumerate() if isinstance(each, _PoolThread) and each is not current]
    for each in threads:
        each.calls.put(None)
    deadline = time.monotonic() + EXIT_WAIT_SECONDS
    for each in filter(_PoolThread.is_alive, threads):
        each.join(deadline - time.monotonic())
    if left := [each.name for each in threads if each.is_alive()]:
        log.warning("the exit no longer waits for the handlers in these threads: %s", ", ".join(left))


before_pools_close(_end_all_threads)
