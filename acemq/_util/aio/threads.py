"""Plain functions in threads, called from an event loop."""

import asyncio
import logging
import threading
import time
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextlib import AbstractContextManager, nullcontext, suppress
from contextvars import copy_context
from functools import partial
from operator import call
from queue import SimpleQueue
from typing import Any, Protocol

from acemq._util.aio.daemons import before_pools_close

log = logging.getLogger("acemq")


type _Calls = SimpleQueue[Callable[[], None] | None]
"""`None` ends all threads of the queue."""
EXIT_WAIT_SECONDS = 30.0
"""For all threads together, after the drain of their consumers."""
_RETRY_SECONDS = 1.0
"""Pause between two tries to start a thread on a machine that has reached its limit."""
_MAIN_THREAD_HAS_ENDED = threading.Event()


def run_in_own_thread[R](call: Callable[[], R], name: str) -> Future[R]:
    """Call the function in a new daemon thread, for which the end of the program does not wait.

    The event loop's own threads may all be busy, and take no calls once the main thread has ended.
    """
    outcome: Future[R] = Future()
    outcome.set_running_or_notify_cancel()  # a caller that is cancelled does not stop the thread
    run = partial(_complete, outcome, partial(call_for_future, call))
    threading.Thread(target=copy_context().run, args=(run,), name=name, daemon=True).start()
    return outcome


async def in_own_thread[R](call: Callable[[], R], name: str) -> R:
    """Make the call in a thread. Unlike with `asyncio.to_thread`, it never waits behind the calls of the program."""
    return await asyncio.wrap_future(run_in_own_thread(call, name))


class SingleThreadExecutor(Executor):
    """Executor with one thread, which makes calls in their order until `shutdown`.

    Python closes its own pools when the main thread ends, while other threads and functions of `atexit` still work.
    """

    def __init__(self, name: str) -> None:
        self._calls: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self._is_shut = False
        threading.Thread(target=make_calls, args=(self._calls,), name=name, daemon=True).start()

    def submit[**P, R](self, fn: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> Future[R]:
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


def _complete[R](outcome: Future[R], call: Callable[[], R]) -> None:
    if not (outcome.running() or outcome.set_running_or_notify_cancel()):
        return
    try:
        outcome.set_result(call())
    except BaseException as error:
        outcome.set_exception(error)
        del outcome  # The error would otherwise keep itself alive, as its traceback has this frame.


def make_calls(calls: SimpleQueue[Callable[[], None] | None]) -> None:
    while (call := calls.get()) is not None:
        call()
        del call  # The call would otherwise stay in memory while the thread waits.


def call_handler[R](call: Callable[[], R]) -> R:
    """Call a handler, task or step in one of the threads that are kept for them."""
    return run_scope.in_thread(partial(call_for_future, call))


def call_for_future[R](call: Callable[[], R]) -> R:
    """Make the call. An exception that asyncio cannot pass on from a thread becomes a `RuntimeError`.

    A future cannot hold `StopIteration`, and `SystemExit` would end the event loop.
    """
    try:
        return call()
    except (StopIteration, SystemExit) as error:
        raise RuntimeError(f"{type(error).__name__} raised in a thread: {error}") from error


# The threads of plain handlers


class ThreadPool:
    """Runs plain functions in threads, at most `most` at once. Belongs to one event loop.

    With Python's own pool, a handler that never returns would keep the program from ending.
    """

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


# The scope around each run


class ThreadScope(Protocol):
    def __call__[R](self, function: Callable[[], R], /) -> R: ...


class RunScope:
    """The scope around each run of a handler, task or step, such as the database connections of a framework.

    The process has one, which `import acemq` sets.
    """

    def __init__(self) -> None:
        self.in_thread: ThreadScope = call
        """Calls a plain function, in a thread or a child process that acemq owns."""
        self.on_loop: AbstractContextManager[None] = nullcontext()
        """Is entered for each run of a function on the event loop, by several runs at once."""


run_scope = RunScope()
