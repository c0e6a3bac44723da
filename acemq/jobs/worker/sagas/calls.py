"""What surrounds the call of a saga's function: copies of the results, a time limit, and a check of its kind."""

import asyncio
import copy
import inspect
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator, Mapping
from contextlib import asynccontextmanager
from datetime import timedelta

from acemq.core.clock import Clock, Timer
from acemq.core.message import callable_name
from acemq.errors import (
    FatalError,
    HandlerTimeoutError,
)
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.step_codec import are_handles

_SHORTEST_EXTENSION_SECONDS = 0.01


class ResultCopies(Mapping[str, object]):
    """Copies each result when it is read."""

    def __init__(self, results: Mapping[str, object]) -> None:
        self._results = results

    def __getitem__(self, step: str) -> object:
        if step not in self._results:
            raise KeyError(f"step {step!r} has no result; the completed steps are {list(self._results)}")
        return copy_of(self._results[step])

    def __iter__(self) -> Iterator[str]:
        return iter(self._results)

    def __len__(self) -> int:
        return len(self._results)


def copy_of(value: object) -> object:
    return copy.copy(value) if are_handles(value) else copy.deepcopy(value)


@asynccontextmanager
async def time_limit(clock: Clock, limit: timedelta, journal: Journal) -> AsyncGenerator[None]:
    """A time limit by the worker's clock, which a test may move. It stands still during calls of the store."""
    timeout = asyncio.timeout(None)
    granted = journal.seconds_in_store()
    timer: Timer

    def expire() -> None:
        nonlocal timer, granted
        if (more := journal.seconds_in_store() - granted) > 0:
            granted = journal.seconds_in_store()
            timer = clock.call_later(max(more, _SHORTEST_EXTENSION_SECONDS), expire)
        else:
            timeout.reschedule(0)

    try:
        async with timeout:
            timer = clock.call_later(limit.total_seconds(), expire)
            try:
                yield
            finally:
                timer.cancel()
    except TimeoutError as error:
        if timeout.expired():
            raise HandlerTimeoutError(limit) from error
        raise


def begin_call(function: Callable[..., object], *arguments: object) -> Awaitable[object]:
    """A plain function without annotations passes its declaration. Each retry of it would repeat its effect."""
    doing = function(*arguments)
    if not inspect.isawaitable(doing):
        raise FatalError(f"{callable_name(function)!r} has run, but is not `async def`; check its effect by hand")
    return doing
