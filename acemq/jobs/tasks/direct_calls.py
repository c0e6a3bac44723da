"""The run of a task that a program calls like a function, as in a unit test."""

import inspect
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from datetime import datetime
from typing import Any, Protocol

lazy from sqlalchemy import Connection
lazy from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
lazy from sqlalchemy.orm import Session

from acemq._util.annotations import layers_of
from acemq.core.clock import Clock
from acemq.core.retry import RetryPolicy
from acemq.errors import ConfigurationError
from acemq.jobs.formats.ids import new_job_id
from acemq.jobs.tasks.context import CURRENT_JOB, CancelReason, DeclaredTask, JobContext, StepControl, WaitRequest
from acemq.jobs.tasks.once import ONCE_ATTRIBUTE
from acemq.jobs.values import FencedId, FetchedJob, JobRecord, Progress


class DirectCall:
    """Stands in for a run when a program calls a task like a function. There is no job to report on or to finish."""

    cancelled: CancelReason | None = None
    has_lease = True
    has_new_attempts = False
    worker = ""
    results: Mapping[str, Any] = frozendict()
    step_results: Mapping[str, Any] = results
    extra_seconds = 0.0
    restarts = 0
    steps: StepControl

    def __init__(self, task: DeclaredTask, arguments: Mapping[str, object]) -> None:
        self.task = task
        self.arguments = arguments

    def context(self, clock: Clock) -> JobContext:
        now = clock.now()
        options = self.task.defaults
        job = FetchedJob(
            job=FencedId(new_job_id(), 1), task=self.task.name, queue=options.queue, priority=options.priority,
            attempt=0, max_attempts=None, due_at=now, created_at=now, scheduled_for=now,
            payload="", content_type="", headers={}, tags=(), created_by=None,
        )  # fmt: skip
        context = JobContext(job, self, now)
        self.steps = _UnrecordedSteps(context, clock)
        return context

    def shares_worker_with(self, other: JobRecord) -> bool:
        return False

    def note_seen_stop(self) -> None: ...
    def report_progress(self, progress: Progress) -> None: ...
    async def finish_in(self, within: AsyncSession | AsyncConnection, result: object) -> None: ...
    def finish_in_sync(self, within: Session | Connection, result: object) -> None: ...


class _DirectCaller(Protocol):
    """Calls a function under `once` without a worker, and commits its session."""

    def call_directly(self, call: Callable[..., Any], context: JobContext) -> Any: ...


class _UnrecordedSteps:
    """Makes the calls of steps, in which `current_job()` must work for the step's key."""

    def __init__(self, job: JobContext, clock: Clock) -> None:
        self._job = job
        self._clock = clock

    async def run(self, name: str, call: Callable[[], Any], retry: RetryPolicy | None) -> Any:
        with self._as_current():
            value = self._call(call)
            return await value if inspect.isawaitable(value) else value

    def run_sync(self, name: str, call: Callable[[], Any], retry: RetryPolicy | None) -> Any:
        with self._as_current():
            return self._call(call)

    def _call(self, call: Callable[[], Any]) -> Any:
        for layer in layers_of(call):
            once: _DirectCaller | None = getattr(layer, "__dict__", {}).get(ONCE_ATTRIBUTE)
            if once is not None:
                return once.call_directly(call, self._job)
        return call()

    async def wait(self, request: WaitRequest) -> Any:
        self.wait_sync(request)

    def wait_sync(self, request: WaitRequest) -> Any:
        raise ConfigurationError(f"wait {request.name!r} needs a job; enqueue the task, in a test with a JobsHarness")

    async def is_changed(self, step: str) -> bool:
        return True

    def is_changed_sync(self, step: str) -> bool:
        return True

    async def now(self) -> datetime:
        return self._clock.now()

    def now_sync(self) -> datetime:
        return self._clock.now()

    @contextmanager
    def _as_current(self) -> Generator[None]:
        token = CURRENT_JOB.set(self._job)
        try:
            yield
        finally:
            CURRENT_JOB.reset(token)
