"""Stops that several callers may ask for, that happen once, and that have a time limit."""

import asyncio
from collections.abc import Callable, Coroutine, Mapping
from contextvars import copy_context
from datetime import timedelta
from enum import IntEnum
from typing import Any

import msgspec

from acemq._util.aio import wait_until_done
from acemq._util.aio.deadline import Deadline
from acemq.core.message import CURRENT, IN_BATCH

CLOSING = 0.5
"""Seconds for requeueing messages after the time limit of a stop."""


class DrainResult(msgspec.Struct, frozen=True):
    """Result of stopping consumers."""

    finished: bool = True
    """Whether every handler ended within the time limit, and its message was settled."""
    handled: int = 0
    """Number of deliveries settled during the stop."""
    given_back: int = 0
    """Number of deliveries returned without being started. They use no attempt."""
    abandoned: int = 0
    """Number of cancelled handlers (their messages come again), unanswered acknowledgements and jobs left running."""
    queues: Mapping[str, int] = msgspec.field(default_factory=dict[str, int])
    """Number of abandoned deliveries by queue, without zeros."""

    def __add__(self, other: DrainResult) -> DrainResult:
        queues = dict(self.queues)
        for queue, count in other.queues.items():
            queues[queue] = queues.get(queue, 0) + count
        return DrainResult(
            self.finished and other.finished,
            self.handled + other.handled,
            self.given_back + other.given_back,
            self.abandoned + other.abandoned,
            queues,
        )


class Stage(IntEnum):
    """Order in which consumers are drained when their connection closes. Handlers may need messages of later stages."""

    CONSUMERS = 0
    RESPONDERS = 1
    ANSWERS = 2
    """Consumers of replies and of other internal queues."""


class ShutdownOnce:
    """A stop that happens once: the first caller starts it, and later callers get the same result.

    It runs in a task of its own. If the first caller is cancelled, the time limit ends at once, and the caller still
    waits for the end of the stop. A later caller that is cancelled just stops waiting.
    """

    def __init__(self, shorten: Callable[[timedelta], object] | None = None) -> None:
        """`shorten`: called with every time limit, for parts that have a stop of their own."""
        self._task: asyncio.Task[DrainResult] | None = None
        self._shorten = shorten
        self.deadline = Deadline()

    @property
    def is_asked(self) -> bool:
        return self._task is not None

    @property
    def is_over(self) -> bool:
        return self._task is not None and self._task.done()

    async def once(
        self,
        stop: Callable[[Deadline], Coroutine[Any, Any, DrainResult]],
        timeout: timedelta | None,
        default: timedelta,
    ) -> DrainResult:
        """Start the stop or join it. If it fails, the first caller gets the error, and others an unfinished result.

        `timeout`: shortens a stop that is under way. `None`: does not; for the first caller, `default` applies.
        """
        is_first = self._task is None
        task = self.ask(stop, timeout, default)
        if is_first:
            await wait_until_done(task, on_cancel=lambda: self.within(timedelta()))
            return task.result()
        await asyncio.wait({task})
        if task.cancelled() or task.exception() is not None:
            return DrainResult(finished=False)
        return task.result()

    def ask(
        self,
        stop: Callable[[Deadline], Coroutine[Any, Any, DrainResult]],
        timeout: timedelta | None,
        default: timedelta,
    ) -> asyncio.Task[DrainResult]:
        """Start the stop or join it, without waiting for its end."""
        if timeout is not None or self._task is None:
            self.within(default if timeout is None else timeout)
        if self._task is None:
            # The stop does not belong to the handler that may have asked for it.
            context = copy_context()
            context.run(CURRENT.set, None)
            context.run(IN_BATCH.set, None)
            self._task = asyncio.create_task(stop(self.deadline), context=context)
        return self._task

    def within(self, budget: timedelta) -> None:
        """Shorten the time limit, also while the stop is under way."""
        self.deadline.within(budget)
        if self._shorten is not None:
            self._shorten(budget)
