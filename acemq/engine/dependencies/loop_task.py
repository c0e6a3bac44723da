"""Lets the thread of a plain function wait for its `async` dependencies."""

import asyncio
from collections.abc import Awaitable
from concurrent.futures import FIRST_COMPLETED, Future, InvalidStateError, wait
from contextlib import suppress
from contextvars import copy_context
from typing import Any, NamedTuple

from acemq._util.aio import is_cancelled, run_in_chosen_loop
from acemq._util.aio.threads import run_in_own_thread
from acemq.errors import ClosedError


class _LoopCall(NamedTuple):
    work: Awaitable[Any]
    outcome: Future[Any]
    next: Future[_LoopCall | None]


class LoopTask:
    """Awaits all that one run asks for in one task, as a task group or a cancel scope must end where it began."""

    def __init__(self, loop: asyncio.AbstractEventLoop | None) -> None:
        """Without `loop`, the task gets an event loop of its own. It starts when it is first needed."""
        self._loop = loop
        self._next: Future[_LoopCall | None] | None = None
        self._task: Future[None]

    def wait_for(self, work: Awaitable[Any]) -> Any:
        """Block until the work is done, and return its result."""
        if self._next is None:
            first = self._next = Future()
            if self._loop is None:
                self._task = run_in_own_thread(lambda: run_in_chosen_loop(_serve(first)), "acemq dependencies")
            else:
                self._task = asyncio.run_coroutine_threadsafe(_serve(first), self._loop)
        request = _LoopCall(work, Future(), Future())
        with suppress(InvalidStateError):  # the task was cancelled
            self._next.set_result(request)
        self._next = request.next
        wait((request.outcome, self._task), return_when=FIRST_COMPLETED)
        if not request.outcome.done():
            raise ClosedError("the event loop has ended before this plain function and its `async` dependencies")
        result, changed = request.outcome.result()
        for variable, value in changed:  # The plain function must see these values too, such as the tenant.
            variable.set(value)
        return result

    def close(self) -> None:
        if self._next is not None:
            with suppress(InvalidStateError):
                self._next.set_result(None)
            wait((self._task,))


async def _serve(waiting: Future[_LoopCall | None]) -> None:
    while (request := await asyncio.wrap_future(waiting)) is not None:
        try:
            before = copy_context()
            result = await request.work
            changed = [(each, now) for each, now in copy_context().items() if before.get(each, before) is not now]
            request.outcome.set_result((result, changed))
        except BaseException as error:
            request.outcome.set_exception(error)
            if isinstance(error, asyncio.CancelledError) and is_cancelled():
                raise
        waiting = request.next
