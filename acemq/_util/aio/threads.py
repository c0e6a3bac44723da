"""Plain functions in threads, called from an event loop."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextlib import suppress
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from typing import Any, ParamSpec, TypeVar

from acemq._util.aio.run_scope import run_scope

P = ParamSpec("P")
R = TypeVar("R")

_RETRY_SECONDS = 1.0
"""Pause between two tries to start a thread on a machine that has reached its limit."""


class ThreadPool:
    """Runs plain functions in threads, at most `most` at once. Belongs to one event loop."""

    def __init__(self, most: int, name: str) -> None:
        self._pool = ThreadPoolExecutor(most, thread_name_prefix=name)
        # Waiting happens on the loop and not in the queue of the pool: what is cancelled there never runs.
        self._free = asyncio.Semaphore(most)

    async def start(self, call: Callable[[], R]) -> asyncio.Future[R]:
        """Return when a thread has taken the call; the future has its outcome.

        It runs in the context of the caller. `RuntimeError`: the pool is closed, or the program ends.
        """
        await self._free.acquire()
        try:
            while (outcome := self._submit(call)) is None:
                await asyncio.sleep(_RETRY_SECONDS)
        except BaseException:
            self._free.release()
            raise
        return outcome

    def _submit(self, call: Callable[[], R]) -> asyncio.Future[R] | None:
        """Submit a call. `None`: the machine has reached its limit of threads."""
        loop = asyncio.get_running_loop()
        context = copy_context()
        begins = threading.Lock()
        future: asyncio.Future[R] = loop.create_future()
        handed_over = [future]

        def run() -> None:
            if not begins.acquire(blocking=False):
                return
            outcome = handed_over.pop()
            try:
                end = partial(outcome.set_result, context.run(call_handler, call))
            except BaseException as error:
                end = partial(outcome.set_exception, error)
            with suppress(RuntimeError):  # the loop has ended before it
                loop.call_soon_threadsafe(self._ended, outcome, end)
            del end, outcome  # An error would otherwise keep itself alive, as its traceback has this frame.

        try:
            self._pool.submit(run)
        except RuntimeError as refusal:
            # Even if no thread could be started for it, the call is in the queue, and may have begun.
            if begins.acquire(blocking=False):
                if "new futures" in str(refusal):
                    raise
                return None
        return future

    def _ended(self, outcome: asyncio.Future[Any], end: Callable[[], None]) -> None:
        self._free.release()
        if not outcome.cancelled():
            end()

    def close(self) -> None:
        """Take no more calls. Threads that run are left behind, as nothing can cancel them."""
        self._pool.shutdown(wait=False, cancel_futures=True)


def run_in_own_thread(call: Callable[[], R], name: str) -> Future[R]:
    """Call the function in a new daemon thread, for which the end of the program does not wait.

    The event loop's own threads may all be busy, and take no calls once the main thread has ended.
    """
    outcome: Future[R] = Future()
    outcome.set_running_or_notify_cancel()  # a caller that is cancelled does not stop the thread
    run = partial(_complete, outcome, partial(call_for_future, call))
    threading.Thread(target=copy_context().run, args=(run,), name=name, daemon=True).start()
    return outcome


async def in_own_thread(call: Callable[[], R], name: str) -> R:
    """Make the call in a thread. Unlike with `asyncio.to_thread`, it never waits behind the calls of the program."""
    return await asyncio.wrap_future(run_in_own_thread(call, name))


class SingleThreadExecutor(Executor):
    """Executor with one thread, which makes calls in their order until `shutdown`.

    Python closes its own pools when the main thread ends, while other threads and functions of `atexit` still work.
    """

    def __init__(self, name: str) -> None:
        self._calls: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self._is_shut = False
        threading.Thread(target=_work, args=(self._calls,), name=name, daemon=True).start()

    def submit(self, fn: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> Future[R]:
        outcome: Future[R] = Future()
        self.post(partial(_complete, outcome, partial(fn, *args, **kwargs)))
        return outcome

    def post(self, call: Callable[[], None]) -> None:
        """Make a call that reports its own outcome, and raises nothing."""
        if self._is_shut:
            raise RuntimeError("this thread takes no more calls")
        self._calls.put(call)

    def shutdown(self, wait: bool = False, *, cancel_futures: bool = False) -> None:
        """Take no more calls. Accepted ones are still made; this method does not wait for them."""
        self._is_shut = True
        self._calls.put(None)

    def __del__(self) -> None:
        self._calls.put(None)


def _complete(outcome: Future[R], call: Callable[[], R]) -> None:
    if not (outcome.running() or outcome.set_running_or_notify_cancel()):
        return
    try:
        outcome.set_result(call())
    except BaseException as error:
        outcome.set_exception(error)
        del outcome  # The error would otherwise keep itself alive, as its traceback has this frame.


def _work(calls: SimpleQueue[Callable[[], None] | None]) -> None:
    while (call := calls.get()) is not None:
        call()
        del call  # The call would otherwise stay in memory while the thread waits.


def call_handler(call: Callable[[], R]) -> R:
    """Call a handler, task or step in one of the threads that are kept for them."""
    return run_scope.in_thread(partial(call_for_future, call))


def call_for_future(call: Callable[[], R]) -> R:
    """Make the call. An exception that asyncio cannot pass on from a thread becomes a `RuntimeError`.

    A future cannot hold `StopIteration`, and `SystemExit` would end the event loop.
    """
    try:
        return call()
    except (StopIteration, SystemExit) as error:
        raise RuntimeError(f"{type(error).__name__} raised in a thread: {error}") from error
