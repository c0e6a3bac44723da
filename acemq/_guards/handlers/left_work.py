"""Keeps a session open for the threads and tasks that its handler leaves behind, as after an error in `gather`.

If it were closed under them, they would commit half of their work, keep its locks, or crash its driver. They may hang
in a call that has nothing to do with the session, so the wait ends wherever acemq can take the session from them.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import product
from typing import Any

from acemq._guards.handlers.cleanup_wait import CleanupWait, Left, end_of
from acemq._guards.handlers.interrupts import Interrupts
from acemq._guards.handlers.session_search import SessionSearch, connections_under
from acemq._guards.resources import (
    is_connection_of_driver,
    serves_threads,
    shows_mysql_transaction,
)
from acemq._guards.started_work import STARTED_WORK, PoolCall, StartedWork, demand_started_work
from acemq._util.aio.threads import run_in_own_thread
from acemq._util.inspection import has_sqlalchemy
from acemq.errors import AcemqError
lazy from acemq._guards.drivers.left_connections import LeftConnections, commit_refused, may_have_writes
lazy from acemq._guards.handlers.left_sessions import follow_writes, may_commit_writes, refuse_session

_WAIT_SECONDS = 30.0
_CANCELLED_WAIT_SECONDS = 3.0
"""A job is abandoned 5 s after its cancellation. It waits for its threads anyway, so this limit is for tasks."""


def prepare_for_left_work() -> None:
    """Call this early, as a new listener fails the sessions that are within another listener of that event."""
    if has_sqlalchemy():
        follow_writes()


async def with_left_work[T](
    call: Awaitable[T],
    dependencies: Sequence[object],
    is_success: Callable[[T], bool] = lambda _: True,
    *,
    step: str | None = None,
    may_stand: Callable[[BaseException], bool] = lambda _: True,
) -> T:
    """Await the call, and return when the dependencies may be cleaned up.

    `may_stand`: whether an error of the call may count in spite of a cancellation during the wait.
    """
    demand_started_work()
    token = STARTED_WORK.set(work := StartedWork(STARTED_WORK.get()))
    work.has_cleanup = True
    try:
        result = await call
        has_failed = result is not None and not is_success(result)
        if work.calls and not has_failed:
            await _LeftWork(work, dependencies, step, failure=None).finish()
    except GeneratorExit:  # The garbage collector ends a handler that was left behind.
        raise
    except BaseException as error:
        STARTED_WORK.reset(token)
        await _LeftWork(work, dependencies, step, failure=type(error)).finish(partial(may_stand, error))
        raise
    STARTED_WORK.reset(token)
    if has_failed:
        await _LeftWork(work, dependencies, step, failure=type(result)).finish()
    return result


class _LeftWork:
    """A success waits only for the threads that have the session itself, as other work may wait for its commit."""

    def __init__(
        self, work: StartedWork, dependencies: Sequence[object], step: str | None, *, failure: type | None
    ) -> None:
        """`failure`: the class of the error or result with which the handler or step has failed."""
        self._work = work
        self._step = step
        work.has_ended, work.has_failed = True, failure is not None
        self._interrupts = Interrupts()
        self._search = SessionSearch(dependencies, only_direct=failure is None)
        self._wait = CleanupWait(work, step, failure)

    async def finish(self, may_stand: Callable[[], bool] = lambda: True) -> None:
        written = [] if self._work.has_failed else list(filter(shows_mysql_transaction, self._search.sessions))
        with ExitStack() as refusals:
            self._refuse_sessions(is_late=False)
            users = await self._wait_for_users(refusals)
            late = [each for each in users if not each.done()]
            self._refuse_sessions(is_late=bool(late))
            await self._cancel_tasks_with_driver([each for each in late if isinstance(each, asyncio.Task)])
            await self._wait_for_late_threads([each for each in late if isinstance(each, PoolCall)])
        is_unsafe = not self._work.has_failed and await self._may_commit_half(users, written)
        if self._wait.cancellation is not None and not (self._outcome_stands and may_stand()):
            raise self._wait.cancellation
        if is_unsafe:
            raise AcemqError(
                f"{self._wait.name} has returned, but a thread with its session has failed or still runs, so a "
                "commit could store half of that work; await it, or give it a session of its own"
            )

    async def _wait_for_users(self, refusals: ExitStack) -> list[Left]:
        checked: set[Left] = set()
        users: list[Left] = []
        while self._search.sessions and (unchecked := self._left() - checked):
            checked |= unchecked
            for each in unchecked:
                if not each.done() and self._search.is_given_to(_code_of(each)):
                    if self._wait.will_roll_back and not users:
                        self._refuse_commits(refusals)
                    users.append(each)
                    await self._wait.until(end_of(each), partial(self._has_time_for, each))
                    if isinstance(each, PoolCall):
                        each.is_given_up = True
        return users

    def _left(self) -> set[Left]:
        tasks = self._work.tasks if self._work.has_failed and not self._work.has_steps else None
        return {*self._work.calls.copy(), *(tasks or ())}

    def _has_time_for(self, left: Left) -> bool:
        if isinstance(left, PoolCall):
            return self._wait.waited < _WAIT_SECONDS and not left.is_given_up
        limit = _CANCELLED_WAIT_SECONDS if self._wait.is_hurried else _WAIT_SECONDS
        return self._wait.waited < limit and not self._work.has_steps

    @property
    def _outcome_stands(self) -> bool:
        """Whether it counts in spite of a cancellation, which could replace a final outcome with a retry."""
        # Only a job records a success after its cancellation. A message comes again.
        may_commit = self._wait.is_hurried and not self._interrupts.requests
        if self._step is None:
            return self._work.has_failed or may_commit
        # The handler may catch the error and go on. Only the wait for a driver's thread can run into the time limit.
        return self._work.has_failed and may_commit and self._wait.has_awaited_driver

    async def _cancel_tasks_with_driver(self, late: Sequence[asyncio.Task[Any]]) -> None:
        tasks = [each for each in late if self._search.has_lent_driver(each.get_coro())]
        if tasks and not self._work.has_steps:
            for task in tasks:
                self._wait.warn(f"cancels the task {task.get_name()!r}, which has its connection")
                task.cancel()
            await self._wait.briefly(tasks)

    async def _wait_for_late_threads(self, late: Sequence[PoolCall]) -> None:
        """A close under a statement would block the event loop, or crash the driver."""
        sessions = {call: self._search.sessions_of(call.function) for call in late}
        uses = [(each, call) for call in late for each in sessions[call] if serves_threads(each)]
        drivers = None
        if uses:
            drivers = LeftConnections(uses, self._work, self._search, self._wait, self._interrupts)
            drivers.refuse_threads()
        for call in late:
            await self._wait.until(end_of(call), partial(self._end_sqlalchemy_statements, call, sessions))
        if drivers is not None:
            await drivers.free()
        await self._wait.briefly(list(map(asyncio.wrap_future, self._interrupts.requests.values())))

    def _end_sqlalchemy_statements(self, awaited: PoolCall, sessions: dict[PoolCall, list[object]]) -> bool:
        """Return whether to wait longer."""
        if self._wait.is_overdue or awaited.done() or not awaited.is_in_package("sqlalchemy"):
            return False
        if self._wait.will_roll_back:
            for call, own in sessions.items():
                for connection in connections_under(own):
                    self._interrupts.end_statement(connection, call)
        return True

    @property
    def _ended_works(self) -> set[StartedWork]:
        return {self._work, *(call.work for call in self._work.calls.copy() if call.work.has_ended)}

    def _refuse_sessions(self, *, is_late: bool) -> None:
        """The work of a step may finish its statements, as the handler could catch the error and commit them."""
        if self._work.has_failed and has_sqlalchemy():
            only_commit = not (is_late or self._wait.will_roll_back)
            for session, work in product(self._search.sessions, self._ended_works):
                refuse_session(session, work, only_if_written=not is_late, only_commit=only_commit)

    def _refuse_commits(self, refusals: ExitStack) -> None:
        for connection in filter(is_connection_of_driver, self._search.sessions):
            refusals.enter_context(commit_refused(connection, self._ended_works))

    async def _may_commit_half(self, users: Sequence[Left], written: Sequence[object]) -> bool:
        """The thread of a failed step is refused, and its handler must roll back.

        `written`: the connections with writes at the handler's end, which a failing thread may have rolled back.
        """
        for call in users:
            if isinstance(call, PoolCall) and not call.work.has_failed and (call.has_raised or not call.done()):
                for session in self._search.sessions_of(call.function):
                    if id(session) in map(id, written) or await self._may_commit_writes(session):
                        return True
        return False

    async def _may_commit_writes(self, session: object) -> bool:
        if serves_threads(session):
            answer = run_in_own_thread(partial(may_have_writes, session), "acemq checks a connection")
            await self._wait.briefly([asyncio.wrap_future(answer)])
            return not answer.done() or answer.result()
        if not has_sqlalchemy():
            return False
        return may_commit_writes(session)


def _code_of(left: Left) -> object:
    return left.function if isinstance(left, PoolCall) else left.get_coro()
