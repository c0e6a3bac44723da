"""Keeps a session open for the threads and tasks that its handler leaves behind, as after an error in `gather`.

If it were closed under them, they would commit half of their work, keep its locks, or crash its driver. They may hang
in a call that has nothing to do with the session, so the wait ends wherever acemq can take the session from them.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import ExitStack
from functools import cache, partial
from itertools import product
from typing import Any, TypeAlias, TypeVar

from acemq._guards.drivers.connection_guards import UNSHARED
from acemq._guards.drivers.left_connections import (
    close_under_thread,
    commit_refused,
    has_autocommit,
    is_guarded,
    is_in_statement,
    may_have_writes,
    refuse_thread,
    roll_back,
)
from acemq._guards.handlers.interrupts import Interrupts, is_postgresql
from acemq._guards.handlers.session_search import SessionSearch, is_connection_of_driver, serves_threads
from acemq._guards.resources import is_sqlite_connection, shows_mysql_transaction
from acemq._guards.started_work import STARTED_WORK, PoolCall, StartedWork
from acemq._util.aio import shield_from_anyio
from acemq._util.aio.threads import run_in_own_thread
from acemq._util.aio.waits import waiting_in_block
from acemq._util.inspection import has_sqlalchemy
from acemq.core.time_limit import OUTSIDE_TIME_LIMIT, HandlerTimeLimit
from acemq.errors import AcemqError

T = TypeVar("T")
Left: TypeAlias = PoolCall | asyncio.Task[Any]

log = logging.getLogger("acemq")

_WAIT_SECONDS = 30.0
_CANCELLED_WAIT_SECONDS = 3.0
"""A job is abandoned 5 s after its cancellation. It waits for its threads anyway, so this limit is for tasks."""
_STATEMENT_WAIT_SECONDS = 60.0
"""A statement that acemq cannot interrupt may wait for a lock that only the cleanup frees."""
_CANCEL_SECONDS = 5.0
"""A cancelled task gets this long to end, and so does a request to the database."""
_LOOK_SECONDS = 0.5


def prepare_for_left_work() -> None:
    """Call this early, as a new listener fails the sessions that are within another listener of that event."""
    if has_sqlalchemy():
        _follow_writes()


@cache
def _follow_writes() -> None:
    from acemq._guards.handlers.left_sessions import follow_writes

    follow_writes()


async def with_left_work(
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
        self._work, self._step, self._failure = work, step, failure
        work.has_ended, work.has_failed = True, failure is not None
        self._interrupts = Interrupts()
        self._search = SessionSearch(dependencies, only_direct=failure is None)
        self._loop = asyncio.get_running_loop()
        self._began_at = self._loop.time()
        self._has_warned = self._has_awaited_driver = False
        self._cancellation: asyncio.CancelledError | None = None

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
        if self._cancellation is not None and not (self._outcome_stands and may_stand()):
            raise self._cancellation
        if is_unsafe:
            raise AcemqError(
                f"{self._name} has returned, but a thread with its session has failed or still runs, so a "
                "commit could store half of that work; await it, or give it a session of its own"
            )

    async def _wait_for_users(self, refusals: ExitStack) -> list[Left]:
        checked: set[Left] = set()
        users: list[Left] = []
        while self._search.sessions and (unchecked := self._left() - checked):
            checked |= unchecked
            for each in unchecked:
                if not each.done() and self._search.is_given_to(_code_of(each)):
                    if self._will_roll_back and not users:
                        self._refuse_commits(refusals)
                    users.append(each)
                    await self._wait(_end_of(each), partial(self._has_time_for, each))
                    if isinstance(each, PoolCall):
                        each.is_given_up = True
        return users

    def _left(self) -> set[Left]:
        tasks = self._work.tasks if self._work.has_failed and not self._work.has_steps else None
        return {*self._work.calls.copy(), *(tasks or ())}

    def _has_time_for(self, left: Left) -> bool:
        if isinstance(left, PoolCall):
            return self._waited < _WAIT_SECONDS and not left.is_given_up
        limit = _CANCELLED_WAIT_SECONDS if self._is_hurried else _WAIT_SECONDS
        return self._waited < limit and not self._work.has_steps

    @property
    def _waited(self) -> float:
        return self._loop.time() - self._began_at

    @property
    def _is_hurried(self) -> bool:
        return any(each.is_hurried for each in self._work.with_outer())

    @property
    def _is_cancelled(self) -> bool:
        return self._is_hurried or (self._step is None and self._cancellation is not None)

    @property
    def _will_roll_back(self) -> bool:
        """An interrupt or a refusal spoils the transaction, which the handler of a failed step may still commit."""
        return self._step is None and self._work.has_failed

    @property
    def _outcome_stands(self) -> bool:
        """Whether it counts in spite of a cancellation, which could replace a final outcome with a retry."""
        # Only a job records a success after its cancellation. A message comes again.
        may_commit = self._is_hurried and not self._interrupts.requests
        if self._step is None:
            return self._work.has_failed or may_commit
        # The handler may catch the error and go on. Only the wait for a driver's thread can run into the time limit.
        return self._work.has_failed and may_commit and self._has_awaited_driver

    @property
    def _name(self) -> str:
        task = asyncio.current_task()
        return f"the handler {task and task.get_name()!r}" if self._step is None else f"step {self._step!r}"

    def _warn(self, action: str) -> None:
        """The text of an error may hold what `error_text` keeps out of logs."""
        end = "returned" if self._failure is None else f"failed with {self._failure.__name__}"
        log.warning("%s has %s, and %s", self._name, end, action)

    async def _cancel_tasks_with_driver(self, late: Sequence[asyncio.Task[Any]]) -> None:
        tasks = [each for each in late if self._search.has_lent_driver(each.get_coro())]
        if tasks and not self._work.has_steps:
            for task in tasks:
                self._warn(f"cancels the task {task.get_name()!r}, which has its connection")
                task.cancel()
            await self._wait_briefly(tasks)

    async def _wait_for_late_threads(self, late: Sequence[PoolCall]) -> None:
        """A close under a statement would block the event loop, or crash the driver."""
        sessions = {call: self._search.sessions_of(call.function) for call in late}
        uses = [(each, call) for call in late for each in sessions[call] if serves_threads(each)]
        # The refusal of one connection would end a thread halfway through its work on another.
        taken = uses if all(self._can_take(connection) for connection, _ in uses) else []
        for connection, call in taken:
            self._warn("takes its connection from a thread that still runs")
            refuse_thread(connection, call)
        for call in late:
            await self._wait(_end_of(call), partial(self._end_sqlalchemy_statements, call, sessions))
        for connection, call in taken:
            await self._wait_for_driver(call, partial(self._end_statement, connection, call))
            if not is_guarded(connection, call):
                close_under_thread(connection)
            else:
                rollback = run_in_own_thread(partial(roll_back, connection), "acemq rolls back")
                await self._wait_briefly([asyncio.wrap_future(rollback)])
        for _, call in uses:
            if not taken and not call.done():
                self._warn("waits for the end of its thread, from which acemq cannot take the connection")
                await self._wait_for_driver(call, partial(self._end_deadlocks, call))
        await self._wait_briefly(list(map(asyncio.wrap_future, self._interrupts.requests.values())))

    def _can_take(self, connection: object) -> bool:
        """A rollback must undo the first half of the work. A lasting connection to SQLite would stay closed."""
        if not self._will_roll_back or has_autocommit(connection) or is_sqlite_connection(connection):
            return False
        has_running_step = any(not each.work.has_ended for each in self._work.calls.copy())
        return not has_running_step and self._search.is_lent(connection) and id(connection) in UNSHARED

    def _end_statement(self, connection: object, call: PoolCall) -> bool:
        """Return whether to wait longer."""
        is_running = is_in_statement(connection, call)
        if is_running:
            self._interrupts.end_statement(connection, call)
        return is_running and self._end_deadlocks(call)

    def _end_deadlocks(self, call: PoolCall) -> bool:
        """PostgreSQL would wait for ever for a lock of another dependency. Return whether to wait longer."""
        sessions = self._search.sessions
        has_others = len([*filter(is_connection_of_driver, sessions), *_connections_under(sessions)]) > 1
        is_overdue = self._will_roll_back and self._waited >= _STATEMENT_WAIT_SECONDS
        if has_others and (self._is_cancelled or is_overdue):
            for connection in filter(is_postgresql, self._search.sessions_of(call.function)):
                self._interrupts.end_statement(connection, call)
        return True

    def _end_sqlalchemy_statements(self, awaited: PoolCall, sessions: dict[PoolCall, list[object]]) -> bool:
        """Return whether to wait longer."""
        if self._waited >= _STATEMENT_WAIT_SECONDS or awaited.done() or not awaited.is_in_package("sqlalchemy"):
            return False
        if self._will_roll_back:
            for call, own in sessions.items():
                for connection in _connections_under(own):
                    self._interrupts.end_statement(connection, call)
        return True

    async def _wait_for_driver(self, call: PoolCall, may_wait: Callable[[], bool]) -> None:
        self._has_awaited_driver = True
        with waiting_in_block("a thread that was left behind with a driver's connection"):
            await self._wait_within_time_limit(_end_of(call), may_wait)

    async def _wait_briefly(self, ends: Sequence[asyncio.Future[Any]]) -> None:
        limit = self._waited + _CANCEL_SECONDS
        for end in ends:
            await self._wait(end, lambda: self._waited < limit)

    async def _wait(self, end: asyncio.Future[Any], may_wait: Callable[[], bool]) -> None:
        """The time limit pauses, as a timeout would replace an outcome such as `Ack.reject()` with a retry."""
        with HandlerTimeLimit.paused(), OUTSIDE_TIME_LIMIT.get()():
            await self._wait_within_time_limit(end, may_wait)

    async def _wait_within_time_limit(self, end: asyncio.Future[Any], may_wait: Callable[[], bool]) -> None:
        with self._work.awaited(), shield_from_anyio():
            while not end.done() and may_wait():
                try:
                    await asyncio.wait([end], timeout=_LOOK_SECONDS)
                except asyncio.CancelledError as cancellation:
                    self._cancellation = cancellation
                if not (end.done() or self._has_warned):
                    self._has_warned = True
                    self._warn("waits for a thread or task that has its session")

    @property
    def _ended_works(self) -> set[StartedWork]:
        return {self._work, *(call.work for call in self._work.calls.copy() if call.work.has_ended)}

    def _refuse_sessions(self, *, is_late: bool) -> None:
        """The work of a step may finish its statements, as the handler could catch the error and commit them."""
        if self._work.has_failed and has_sqlalchemy():
            from acemq._guards.handlers.left_sessions import refuse_session

            only_commit = not (is_late or self._will_roll_back)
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
            await self._wait_briefly([asyncio.wrap_future(answer)])
            return not answer.done() or answer.result()
        if not has_sqlalchemy():
            return False
        from acemq._guards.handlers.left_sessions import may_commit_writes

        return may_commit_writes(session)


def _connections_under(sessions: Sequence[object]) -> list[object]:
    """Return the drivers' connections that SQLAlchemy uses for these sessions."""
    if not has_sqlalchemy():
        return []
    from acemq._guards.handlers.left_sessions import driver_connections_of

    return [each for session in sessions for each in driver_connections_of(session)]


def _code_of(left: Left) -> object:
    return left.function if isinstance(left, PoolCall) else left.get_coro()


def _end_of(left: Left) -> asyncio.Future[Any]:
    return asyncio.wrap_future(left.end) if isinstance(left, PoolCall) else left
