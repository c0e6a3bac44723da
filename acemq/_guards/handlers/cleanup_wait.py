"""The wait between the end of a handler or step and the cleanup of its dependencies."""

import asyncio
import logging
from collections.abc import Callable, Sequence
from typing import Any

from acemq._guards.started_work import PoolCall, StartedWork
from acemq._util.aio import shield_from_anyio
from acemq._util.aio.waits import waiting_in_block
from acemq.core.time_limit import OUTSIDE_TIME_LIMIT, HandlerTimeLimit

type Left = PoolCall | asyncio.Task[Any]

log = logging.getLogger("acemq")

_STATEMENT_WAIT_SECONDS = 60.0
"""A statement that acemq cannot interrupt may wait for a lock that only the cleanup frees."""
_CANCEL_SECONDS = 5.0
"""A cancelled task gets this long to end, and so does a request to the database."""
_LOOK_SECONDS = 0.5


class CleanupWait:
    """It goes on through a cancellation, which its caller raises afterwards."""

    def __init__(self, work: StartedWork, step: str | None, failure: type | None) -> None:
        self._work = work
        self._step = step
        self._failure = failure
        self._loop = asyncio.get_running_loop()
        self._began_at = self._loop.time()
        self._has_warned = self.has_awaited_driver = False
        self.cancellation: asyncio.CancelledError | None = None

    @property
    def waited(self) -> float:
        return self._loop.time() - self._began_at

    @property
    def is_overdue(self) -> bool:
        return self.waited >= _STATEMENT_WAIT_SECONDS

    @property
    def is_hurried(self) -> bool:
        return any(each.is_hurried for each in self._work.with_outer())

    @property
    def is_cancelled(self) -> bool:
        return self.is_hurried or (self._step is None and self.cancellation is not None)

    @property
    def will_roll_back(self) -> bool:
        """An interrupt or a refusal spoils the transaction, which the handler of a failed step may still commit."""
        return self._step is None and self._work.has_failed

    @property
    def name(self) -> str:
        task = asyncio.current_task()
        return f"the handler {task and task.get_name()!r}" if self._step is None else f"step {self._step!r}"

    def warn(self, action: str) -> None:
        """The text of an error may hold what `error_text` keeps out of logs."""
        end = "returned" if self._failure is None else f"failed with {self._failure.__name__}"
        log.warning("%s has %s, and %s", self.name, end, action)

    async def for_driver(self, call: PoolCall, may_wait: Callable[[], bool]) -> None:
        self.has_awaited_driver = True
        with waiting_in_block("a thread that was left behind with a driver's connection"):
            await self._wait_within_time_limit(end_of(call), may_wait)

    async def briefly(self, ends: Sequence[asyncio.Future[Any]]) -> None:
        limit = self.waited + _CANCEL_SECONDS
        for end in ends:
            await self.until(end, lambda: self.waited < limit)

    async def until(self, end: asyncio.Future[Any], may_wait: Callable[[], bool]) -> None:
        """The time limit pauses, as a timeout would replace an outcome such as `Ack.reject()` with a retry."""
        with HandlerTimeLimit.paused(), OUTSIDE_TIME_LIMIT.get()():
            await self._wait_within_time_limit(end, may_wait)

    async def _wait_within_time_limit(self, end: asyncio.Future[Any], may_wait: Callable[[], bool]) -> None:
        with self._work.awaited(), shield_from_anyio():
            while not end.done() and may_wait():
                try:
                    await asyncio.wait([end], timeout=_LOOK_SECONDS)
                except asyncio.CancelledError as cancellation:
                    self.cancellation = cancellation
                if not (end.done() or self._has_warned):
                    self._has_warned = True
                    self.warn("waits for a thread or task that has its session")


def end_of(left: Left) -> asyncio.Future[Any]:
    return asyncio.wrap_future(left.end) if isinstance(left, PoolCall) else left
