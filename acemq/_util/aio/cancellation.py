"""Cancelling: work that continues to its end when its caller is cancelled, and work that has to end."""

import asyncio
import logging
import sys
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from typing import Any

lazy from anyio import CancelScope

from acemq.errors import AcemqError

type _Errors = type[BaseException] | tuple[type[BaseException], ...]

CANCEL_AGAIN_SECONDS = 1.0

log = logging.getLogger("acemq")


def is_cancelled() -> bool:
    """Whether the current task is to end. False: a `CancelledError` in it comes from what it awaits, and is a failure.

    A call of another library ends so when a task that it shares with others was cancelled.
    """
    task = asyncio.current_task()
    return task is None or task.cancelling() > 0


async def end_task(task: asyncio.Task[Any]) -> None:
    """Cancel `task` until it has ended, and leave its result to the caller.

    Once is not enough for a task that calls a driver, which may drop a cancellation that comes with its result.
    """
    while task.cancel():
        await asyncio.wait((task,), timeout=CANCEL_AGAIN_SECONDS)


def shielded[T](work: Awaitable[T], *, expected: _Errors = (AcemqError, OSError)) -> asyncio.Future[T]:
    """Wait for `work`, which goes on if the caller is cancelled. The caller then stops waiting at once.

    A failure that comes after that is logged as an error, unless it is `expected`. `asyncio.shield` reports all of
    them, also that a closed transport is not connected.
    """
    inner = asyncio.ensure_future(work)
    if inner.done():
        return inner
    outer: asyncio.Future[T] = inner.get_loop().create_future()

    def pass_on(_: object) -> None:
        if outer.cancelled():
            return
        if inner.cancelled():
            outer.cancel()
        elif (error := inner.exception()) is not None:
            outer.set_exception(error)
        else:
            outer.set_result(inner.result())

    def leave(_: object) -> None:
        if not outer.cancelled():
            return
        # However many callers come and go, long work keeps only one callback.
        inner.remove_done_callback(pass_on)
        inner.remove_done_callback(_LogUnexpected(expected))
        inner.add_done_callback(_LogUnexpected(expected))

    inner.add_done_callback(pass_on)
    outer.add_done_callback(leave)
    return outer


@dataclass(frozen=True)
class _LogUnexpected:
    expected: _Errors

    def __call__(self, work: asyncio.Future[Any]) -> None:
        error = None if work.cancelled() else work.exception()
        if error is not None and not isinstance(error, self.expected):
            log.error("work failed inside the library after its caller had stopped waiting", exc_info=error)


async def run_to_end[T](work: Coroutine[Any, Any, T]) -> T:
    """Run `work` in a task of its own and wait as `wait_until_done` does."""
    task = asyncio.ensure_future(work)
    await wait_until_done(task)
    return task.result()


async def wait_until_done(task: asyncio.Future[Any], *, on_cancel: Callable[[], object] | None = None) -> None:
    """Return when `task` has ended, and leave its result to the caller.

    A cancelled caller still waits, and then raises `CancelledError`. `on_cancel` is called at its first cancellation,
    and may shorten the work.
    """
    told: asyncio.CancelledError | None = None
    while not task.done():
        try:
            with nullcontext() if told is None else shield_from_anyio():
                await asyncio.wait((task,))
        except asyncio.CancelledError as cancelled:
            if told is None and on_cancel is not None:
                on_cancel()
            told = told or cancelled
    if told is not None:
        if not task.cancelled():
            task.exception()  # marks it as read: the caller gets `CancelledError` instead
        raise told


def shield_from_anyio() -> AbstractContextManager[object]:
    """Context manager for a caller that continues to wait after a cancellation.

    anyio cancels the tasks of a cancelled scope again at each turn of the event loop, which takes all of a processor,
    until they have left the scope or entered a shielded one.
    """
    if "anyio" not in sys.modules:
        return nullcontext()
    return CancelScope(shield=True)
