"""The context of a task without `async`, which would skip each step or wait that it calls without `_sync`.

That call cannot fail at once, as the function may return the coroutine, or pass it to an event loop.
"""

import inspect
from collections.abc import Callable, Coroutine
from datetime import datetime
from functools import wraps
from typing import Any

from acemq._util.aio.portal import is_in_a_loop
from acemq.errors import FatalError
from acemq.jobs.tasks.context import JobContext, RunControl
from acemq.jobs.values import FetchedJob


def _noted(method: Callable[..., Any]) -> Any:
    @wraps(method)
    def call(job: PlainContext, /, *args: object, **kwargs: object) -> object:
        coroutine = method(job, *args, **kwargs)
        if not is_in_a_loop():
            job.coroutines.append((method.__name__, coroutine))
        return coroutine

    return call


def _checked(method: Callable[..., Any]) -> Any:
    @wraps(method)
    def call(job: PlainContext, /, *args: object, **kwargs: object) -> object:
        job.check_all_awaited()
        return method(job, *args, **kwargs)

    return call


class PlainContext(JobContext):
    """After a call that was never awaited, no step or wait begins, and the job cannot succeed."""

    __slots__ = ("_wait_for_loop", "coroutines")

    def __init__(
        self, job: FetchedJob, run: RunControl, started_at: datetime, wait_for_loop: Callable[[], None]
    ) -> None:
        super().__init__(job, run, started_at)
        self._wait_for_loop = wait_for_loop
        self.coroutines: list[tuple[str, Coroutine[Any, Any, object]]] = []

    def check_all_awaited(self) -> None:
        for name, coroutine in self.coroutines:
            if self._is_unawaited(coroutine):
                raise FatalError(f"job.{name}() was never awaited; in a task without `async`, call job.{name}_sync()")

    def close(self) -> None:
        """The coroutines refer to this context, and would keep the job in memory."""
        while self.coroutines:
            _, coroutine = self.coroutines.pop()
            if self._is_unawaited(coroutine):
                coroutine.close()

    def _is_unawaited(self, coroutine: Coroutine[Any, Any, object]) -> bool:
        if inspect.getcoroutinestate(coroutine) == inspect.CORO_CREATED:
            self._wait_for_loop()
        return inspect.getcoroutinestate(coroutine) == inspect.CORO_CREATED

    step = _noted(JobContext.step)
    step_sync = _checked(JobContext.step_sync)
    changed = _noted(JobContext.changed)
    changed_sync = _checked(JobContext.changed_sync)
    now = _noted(JobContext.now)
    sleep = _noted(JobContext.sleep)
    sleep_sync = _checked(JobContext.sleep_sync)
    wait_for = _noted(JobContext.wait_for)
    wait_for_sync = _checked(JobContext.wait_for_sync)
    wait_for_any = _noted(JobContext.wait_for_any)
    wait_for_any_sync = _checked(JobContext.wait_for_any_sync)
    wait_for_jobs = _noted(JobContext.wait_for_jobs)
    wait_for_jobs_sync = _checked(JobContext.wait_for_jobs_sync)
    finish_in = _noted(JobContext.finish_in)
    finish_in_sync = _checked(JobContext.finish_in_sync)
