"""Brings the threads of acemq to a safe end when the program ends.

Python then ends a daemon thread wherever it is. Within a greenlet, as SQLAlchemy uses them, that crashes the process.
"""

import asyncio
import atexit
import os
import sys
import threading
import time
from collections.abc import Callable, Coroutine, Generator, Iterable
from concurrent.futures import thread as _  # noqa: F401  # It registers its exit first, which then runs after ours.
from concurrent.futures import wait
from contextlib import contextmanager, suppress
from typing import Any

from acemq._util.aio.forks import never_finalize
from acemq._util.aio.greenlets import block_real_thread

_POLL_SECONDS = 1.0


_EXIT_WAIT_SECONDS = 2.0
"""For all threads together. A login takes a second to give up."""
PROGRAM_HAS_ENDED = threading.Event()
_busy: dict[threading.Event, Callable[[], None]] = {}


# When the main thread ends, event loops in background threads finish their work


def before_pools_close(call: Callable[[], None]) -> None:
    """Make the call when the main thread ends, before Python closes its thread pools. `atexit` would be too late."""
    with suppress(RuntimeError):  # An `atexit` function may import acemq after the pools were closed.
        threading._register_atexit(call)  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]


def finish_in_loops(calls: Iterable[tuple[Coroutine[Any, Any, object], asyncio.AbstractEventLoop]]) -> None:
    """Start all calls, each in its event loop. Block until each has ended or its loop has stopped."""
    started = [(asyncio.run_coroutine_threadsafe(call, loop), loop) for call, loop in calls]
    for outcome, loop in started:
        while not outcome.done() and loop.is_running():
            wait([outcome], _POLL_SECONDS)


# After the last `atexit` function, daemon threads stop in a safe place


def is_in_last_finalizer() -> bool:
    """Whether the caller holds up the exit, while no daemon thread can answer it any more."""
    return sys.is_finalizing() or (PROGRAM_HAS_ENDED.is_set() and threading.current_thread() is threading.main_thread())


@contextmanager
def stopped_at_exit(stop: Callable[[], None]) -> Generator[threading.Event]:
    """Let the exit call `stop`, and wait until the block has ended or has set the event."""
    is_safe = threading.Event()
    _busy[is_safe] = stop
    try:
        if PROGRAM_HAS_ENDED.is_set():
            is_safe.set()
            threading.Event().wait()
        yield is_safe
    finally:
        _busy.pop(is_safe, None)
        is_safe.set()


@contextmanager
def paused_at_exit(loop: asyncio.AbstractEventLoop) -> Generator[None]:
    """Let the exit pause the loop between two callbacks. Cancelling its tasks would run more of the program."""

    def stand_still() -> None:
        never_finalize(asyncio.all_tasks())  # Python would collect those that wait, and complain of each.
        is_safe.set()
        block_real_thread()

    def pause() -> None:
        with suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(stand_still)

    with stopped_at_exit(pause) as is_safe:
        yield


def _stop_all() -> None:
    PROGRAM_HAS_ENDED.set()
    busy = _busy.copy()
    for stop in busy.values():
        stop()
    deadline = time.monotonic() + _EXIT_WAIT_SECONDS
    for is_safe in busy:
        is_safe.wait(deadline - time.monotonic())


class _LastExitFunction:
    """`atexit` drops its functions when it has called them all. Until then, each of them may need the threads."""

    _was_called = False  # A child of `multiprocessing` drops them at its start, without a call.

    def __call__(self) -> None:
        self._was_called = True

    def __del__(self) -> None:
        if self._was_called:
            _stop_all()


def _register() -> None:
    """This waits for the end of the main thread, because some servers call the exit functions before that."""
    atexit.register(_LastExitFunction())


before_pools_close(_register)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_busy.clear)
