"""Keeps a session open for the threads and tasks that its handler leaves behind, as after an error in `gather`.

If it were closed under them, they would commit half of their work, keep its locks, or crash its driver. The wait has
an end, as they may hang in a call that has nothing to do with the session.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from functools import cache
from typing import Any, TypeAlias, TypeVar

from acemq._util.aio import shield_from_anyio
from acemq._util.aio.started_work import STARTED_WORK, PoolCall, StartedWork
from acemq._util.inspection import has_sqlalchemy
from acemq.core.dependencies.interrupts import interrupt
from acemq.core.dependencies.session_search import SessionSearch
from acemq.core.time_limit import OUTSIDE_TIME_LIMIT, HandlerTimeLimit

T = TypeVar("T")
Left: TypeAlias = PoolCall | asyncio.Task[Any]

log = logging.getLogger("acemq")

_WAIT_SECONDS = 30.0
_CANCELLED_WAIT_SECONDS = 3.0
"""A job is abandoned 5 s after its cancellation. It waits for its threads anyway, so this limit is for tasks."""
_STATEMENT_WAIT_SECONDS = 60.0
"""A statement that acemq cannot interrupt may wait for a lock that only the cleanup frees."""
_INTERRUPT_SECONDS = 1.0
"""Nothing shows whether a thread has left a driver that is written in C."""
_LOOK_SECONDS = 0.5


def prepare_for_left_work() -> None:
    """Call this early, as a new listener fails the sessions that are within another listener of that event."""
    if has_sqlalchemy():
        _follow_writes()


@cache
def _follow_writes() -> None:
    from acemq.core.dependencies.left_sessions import follow_writes

    follow_writes()


async def with_left_work(
    call: Awaitable[T],
    dependencies: Sequence[object],
    is_success: Callable[[T], bool] = lambda _: True,
    *,
    is_step: bool = False,
) -> T:
    """Await the call, and return when the dependencies may be cleaned up."""
    token = STARTED_WORK.set(work := StartedWork(STARTED_WORK.get()))
    work.has_cleanup = True
    try:
        result = await call
    except GeneratorExit:  # The garbage collector ends a handler that was left behind.
        raise
    except BaseException:
        STARTED_WORK.reset(token)
        await _LeftWork(work, dependencies, has_failed=True, is_step=is_step).finish()
        raise
    STARTED_WORK.reset(token)
    if (has_failed := result is not None and not is_success(result)) or work.calls:
        await _LeftWork(work, dependencies, has_failed=has_failed, is_step=is_step).finish()
    return result


class _LeftWork:
    """A success waits only for the threads that have the session itself, as other work may wait for its commit."""

    def __init__(self, work: StartedWork, dependencies: Sequence[object], *, has_failed: bool, is_step: bool) -> None:
        self._may_interrupt = has_failed and not is_step
        self._work, self._has_failed = work, has_failed
        self._search = SessionSearch(dependencies, only_direct=not has_failed)
        self._loop = asyncio.get_running_loop()
        self._began_at = self._loop.time()
        self._has_warned = False
        self._cancellation: asyncio.CancelledError | None = None

    async def finish(self) -> None:
        checked: set[Left] = set()
        users: list[Left] = []
        self._refuse_sessions(only_if_written=True)
        while self._search.sessions and (unchecked := self._left() - checked):
            checked |= unchecked
            for each in unchecked:
                if not each.done() and self._search.is_given_to(_code_of(each)):
                    users.append(each)
                    await self._wait_for(each, self._has_time_for)
        late = [each for each in users if not each.done()]
        self._refuse_sessions(only_if_written=not late)
        if threads := [each for each in late if isinstance(each, PoolCall) and each.end.running()]:
            await self._end_statements(threads)
        if self._cancellation is not None:
            raise self._cancellation

    def _left(self) -> set[Left]:
        tasks = self._work.tasks if self._has_failed and not self._work.has_steps else None
        return {*self._work.calls.copy(), *(tasks or ())}

    def _has_time_for(self, left: Left) -> bool:
        waited = self._loop.time() - self._began_at
        if isinstance(left, PoolCall):
            return waited < _WAIT_SECONDS and not left.is_given_up
        is_hurried = any(each.is_hurried for each in self._work.with_outer())
        return waited < (_CANCELLED_WAIT_SECONDS if is_hurried else _WAIT_SECONDS) and not self._work.has_steps

    async def _end_statements(self, calls: Sequence[PoolCall]) -> None:
        """A close under a statement would block the event loop. A success or a step must keep its transaction."""
        sessions = {call: self._search.sessions_of(call.function) for call in calls if self._may_interrupt}
        earliest_end = self._loop.time() + _INTERRUPT_SECONDS

        def interrupt_and_wait(left: Left) -> bool:
            if self._loop.time() >= earliest_end and not self._is_in_statement(left):
                return False
            for call, own in sessions.items():
                for connection in _with_driver_connections(own):
                    interrupt(connection, call)
            return True

        for call in calls:
            await self._wait_for(call, interrupt_and_wait)

    def _is_in_statement(self, left: Left) -> bool:
        has_time = self._loop.time() - self._began_at < _STATEMENT_WAIT_SECONDS
        return has_time and isinstance(left, PoolCall) and left.is_in_package("sqlalchemy")

    async def _wait_for(self, left: Left, may_wait: Callable[[Left], bool]) -> None:
        """The time limit stands still, as a timeout would replace an outcome such as `FatalError` with a retry."""
        end = asyncio.wrap_future(left.end) if isinstance(left, PoolCall) else left
        with self._work.awaited(), HandlerTimeLimit.paused(), OUTSIDE_TIME_LIMIT.get()(), shield_from_anyio():
            while not left.done() and may_wait(left):
                try:
                    await asyncio.wait([end], timeout=_LOOK_SECONDS)
                except asyncio.CancelledError as cancellation:
                    self._cancellation = cancellation
                if not (left.done() or self._has_warned):
                    self._has_warned = True
                    log.warning("a handler or step has ended, but waits for a thread or task that has its session")
        if isinstance(left, PoolCall):
            left.is_given_up = True

    def _refuse_sessions(self, *, only_if_written: bool) -> None:
        if self._has_failed and has_sqlalchemy():
            from acemq.core.dependencies.left_sessions import refuse_session

            for each in self._search.sessions:
                refuse_session(each, self._work, only_if_written=only_if_written)


def _with_driver_connections(sessions: list[object]) -> list[object]:
    if not has_sqlalchemy():
        return sessions
    from acemq.core.dependencies.left_sessions import driver_connections_of

    return [*sessions, *(each for session in sessions for each in driver_connections_of(session))]


def _code_of(left: Left) -> object:
    return left.function if isinstance(left, PoolCall) else left.get_coro()
