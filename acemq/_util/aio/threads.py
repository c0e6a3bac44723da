"""Plain functions in threads, called from an event loop."""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue

from acemq._util.aio.run_scope import run_scope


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
