"""The three ways to call a job's handler: as a coroutine, in a thread, and in a child process."""

import asyncio
import inspect
import logging
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Coroutine, Generator, Sequence
from concurrent import futures
from contextlib import contextmanager
from datetime import datetime, timedelta
from functools import partial, wraps
from typing import Any, cast

lazy from opentelemetry.trace import Span

from acemq._util.aio import shielded
from acemq._util.aio.portal import is_in_a_loop
from acemq.core.ack import Ack
from acemq.core.clock import Clock, Timer
from acemq.engine.dependencies import is_success
from acemq.engine.telemetry import within_span
from acemq.errors import FatalError, JobStoppedError
from acemq.jobs.tasks.context import CancelReason, JobContext, Middleware
from acemq.jobs.tasks.snooze import is_snooze
from acemq.jobs.values import FetchedJob, JobOutcome, Snooze
from acemq.jobs.worker import guards as _guards
from acemq.jobs.worker.children.child import NotStartedError
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.settling.failures import BUSY_DELAY
from acemq.jobs.worker.workflow.branches import Suspended
lazy from acemq.jobs.worker.handling.job_run import JobRun
lazy from acemq.jobs.worker.workflow.steps import Steps

log = logging.getLogger("acemq")


class JobHandlerCall(ABC):
    """Calls the handler of one run, within its dependencies.

    For dependencies and middlewares, a wait is no failure, so the handler's own writes commit. The exception is the
    wait for the retry of a step, because the failed attempt may have written.
    """

    thread: asyncio.Future[object] | None = None
    """The handler's result, while its thread runs."""
    is_rolling_back = False
    """The handler was cancelled and has ended. Only the cleanup of its dependencies remains."""

    def __init__(self, run: JobRun, worker: WorkerContext, context: JobContext) -> None:
        self._run, self._worker, self._context = run, worker, context
        self._first = (context,) if run.task.arguments.takes_context else ()

    @abstractmethod
    def start(self) -> Awaitable[object]:
        """Awaiting this returns what the handler returns, or raises what it raises."""

    def _may_commit(self, _: JobContext, result: object) -> bool:
        """Whether dependencies may commit. A result counts after a cancel, but not when another run may have begun."""
        run = self._run
        if run.is_over or run.cancelled is CancelReason.LEASE_LOST:
            raise run.lease_lost_error()
        if is_snooze(result):
            _guards.note_snooze(run.job.task, run.dependencies)
        return is_success(result) and not (run.workflow and run.workflow.needs_rollback)

    def _late_steps(self) -> Steps | None:
        """Return the steps if the cleanup of the dependencies must wait for one, as after an error in `gather`.

        After `finish_in`, the record of an inner step may wait for the lock that the cleanup releases.
        """
        if (workflow := self._run.workflow) is None or self._run.own_end.holds_lock:
            return None
        steps = workflow.steps
        return steps if steps.running and steps.guards.yielded() else None


class CoroutineCall(JobHandlerCall):
    def start(self) -> Awaitable[object]:
        run = self._run
        if run.task.arguments.dependencies is None:
            return run.until_suspended(run.task.function, *self._first, **run.arguments)
        return self._call_within_dependencies()

    async def _call_within_dependencies(self) -> object:
        task = self._run.task
        assert task.arguments.dependencies is not None
        values = self._run.begin_dependencies(self._context)
        call = partial(_guards.call_task, task, values, self._call)
        try:
            return await task.arguments.dependencies.run(call, self._first, values, self._may_commit)
        finally:
            self.is_rolling_back = False  # A middleware may go on.

    async def _call(self, /, *first: object, **dependencies: object) -> object:
        run = self._run
        try:
            result = await run.until_suspended(run.task.function, *first, **run.arguments, **dependencies)
        except GeneratorExit:  # The garbage collector ends a handler that was left behind.
            raise
        except BaseException as error:
            await self._prepare_cleanup(will_commit=False)
            self.is_rolling_back = isinstance(error, asyncio.CancelledError)  # Another error may forbid a retry.
            raise
        if run.workflow is not None:
            await self._prepare_cleanup(will_commit=is_success(result))
        return result

    async def _prepare_cleanup(self, *, will_commit: bool) -> None:
        """A step that a cancellation has cut short may have done half of its writes, so they must not commit."""
        run = self._run
        if (steps := self._late_steps()) is not None:
            late = steps.running
            while self._late_steps():
                await steps.until_next_return()
            if run.cancelled not in (None, CancelReason.SHUTDOWN):
                await run.wait_for_threads()
            if will_commit and any(step.was_cut_short for step in late):
                raise asyncio.CancelledError
            run.raise_fault()


class ThreadCall(JobHandlerCall):
    def start(self) -> Awaitable[object]:
        task = self._run.task
        if (dependencies := task.arguments.dependencies) is None:
            return self._in_thread(partial(self._call, *self._first))
        values = self._run.begin_dependencies(self._context)
        call = partial(_guards.call_task, task, values, self._call)
        loop = self._worker.loop
        return self._in_thread(partial(dependencies.run_in_thread, call, self._first, values, self._may_commit, loop))

    async def _in_thread(self, call: Callable[[], object]) -> object:
        run = self._run
        self.thread = thread = self._worker.threads.start(call)
        try:
            result = await shielded(thread, expected=BaseException)
        except asyncio.CancelledError:
            # A middleware or the event loop has cancelled the call. A retry would run beside the thread.
            if not thread.done() and not run.is_over:
                run.cancel(CancelReason.SHUTDOWN if self._worker.loop_ends else CancelReason.TIMEOUT)
                await run.wait_unless_left(thread)
            if not thread.done():
                raise
            result = thread.result()
        finally:
            if thread.done():
                self.thread = None
            del thread  # The thread's error would otherwise keep itself alive, as its traceback has this frame.
        # A plain decorator around an `async def` has not done the work yet.
        if inspect.isawaitable(result):
            return await run.until_suspended(lambda: result)
        return result

    def _call(self, /, *first: object, **dependencies: object) -> object:
        run, context = self._run, self._context
        assert isinstance(context, PlainContext)
        result, has_failed = None, False
        run.note_handler_called()
        try:
            result = run.task.function(*first, **run.arguments, **dependencies)
            if context.coroutines and inspect.isawaitable(result):
                context.coroutines.clear()  # The worker awaits the result, which may await them.
            context.check_all_awaited()
            run.check_return(result)
            return result
        except Suspended:
            return None
        except BaseException:
            has_failed = True
            raise
        finally:
            context.close()
            if run.dependencies:
                self._prepare_cleanup(will_commit=not has_failed and is_success(result))
            run.raise_fault()

    def _prepare_cleanup(self, *, will_commit: bool) -> None:
        if (steps := self._late_steps()) is not None:
            late = steps.running
            while self._late_steps():
                futures.wait(steps.returns, return_when=futures.FIRST_COMPLETED)
            if will_commit and any(step.was_cut_short for step in late):
                raise JobStoppedError(self._run.cancelled or CancelReason.SHUTDOWN)


class ChildCall(JobHandlerCall):
    async def start(self) -> object:
        run, children = self._run, self._worker.children
        assert children is not None
        try:
            with run.limit.postponed():  # The child may have to start, and to import the function.
                child = await children.take(run.task, self._worker.runtime.on_child_start)
            run.note_handler_called()
            return await children.run(child, run.job, run, run.limit.seconds_left)
        except NotStartedError as error:
            log.warning("job %s is put off, as no child process can be started: %s", run.job.job.id, error)
            return Snooze(job=run.job.job, delay=BUSY_DELAY)


# The middlewares and the span around a job's handler.


async def call_through(
    middlewares: Sequence[Middleware],
    context: JobContext,
    handle: Callable[[], Awaitable[object]],
    span: Span | None,
    *,
    is_saga: bool,
) -> object:
    """Return the result of `handle`, or the `Ack` with which a middleware has replaced it."""
    decided = cast("object", None)

    async def innermost() -> object:
        nonlocal decided
        try:
            decided = await handle()
        except BaseException as error:
            if is_saga:  # It is half done, so it must not succeed if a middleware swallows the error.
                decided = error
            raise
        return None if isinstance(decided, JobOutcome) else decided

    proceed: Callable[[], Awaitable[object]] = innermost
    for middleware in reversed(middlewares):
        proceed = partial(middleware, context, proceed)
    with within_span(span):
        result = await proceed()
    # No middleware can change an outcome that an idempotency key or a saga has decided.
    if isinstance(result, Ack) and not isinstance(decided, JobOutcome | BaseException):
        return result
    return decided


# The time limit of one run.


class RunLimit:
    """Counts from its creation. It stands still while the run waits for something that is not the handler's work."""

    extra_seconds = 0.0
    """The pauses, and the time that a replay has spent on recorded timers."""
    _pauses = 0
    _paused_at = 0.0
    _is_postponed = False
    _on_timeout: Callable[[], None] | None = None
    _timer: Timer | None = None

    def __init__(self, clock: Clock, timeout: timedelta) -> None:
        self._clock, self._timeout = clock, timeout
        self.began_at = clock.monotonic()

    @property
    def seconds_left(self) -> float:
        ends_at = self.began_at + (self._timeout.total_seconds() + self.extra_seconds)
        return ends_at - (self._paused_at if self._pauses else self._clock.monotonic())

    def watch(self, on_timeout: Callable[[], None]) -> None:
        self._on_timeout = on_timeout
        self._set_timer()

    def stop(self) -> None:
        self._on_timeout = None
        if self._timer is not None:
            self._set_timer()

    def extend(self, seconds: float) -> None:
        self.extra_seconds += seconds
        self._set_timer()

    @contextmanager
    def paused(self) -> Generator[None]:
        """The time in this block does not count. Such blocks may overlap."""
        if not self._pauses:
            self._paused_at = self._clock.monotonic()
        self._pauses += 1
        self._set_timer()
        try:
            yield
        finally:
            self._pauses -= 1
            if not self._pauses:
                self.extend(self._clock.monotonic() - self._paused_at)

    @contextmanager
    def postponed(self) -> Generator[None]:
        """The time in this block counts neither toward the limit nor toward the duration of the run."""
        entered_at = self._clock.monotonic()
        self._is_postponed = True
        self._set_timer()
        try:
            yield
        finally:
            self._is_postponed = False
            self.began_at += self._clock.monotonic() - entered_at
            self._set_timer()

    def _set_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._on_timeout is not None and not (self._pauses or self._is_postponed):
            self._timer = self._clock.call_later(self.seconds_left, self._on_timeout)


# The context of a task without `async`, which would skip each step or wait that it calls without `_sync`.
#
# That call cannot fail at once, as the function may return the coroutine, or pass it to an event loop.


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

    def __init__(self, job: FetchedJob, run: JobRun, started_at: datetime) -> None:
        super().__init__(job, run, started_at)
        self._wait_for_loop = run.wait_for_loop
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

    # In a circle of imports, mypy does not yet know the type of a decorated method.
    step = _noted(JobContext.step)
    step_sync = _checked(JobContext.step_sync)
    changed = _noted(JobContext.changed)  # type: ignore[has-type]
    changed_sync = _checked(JobContext.changed_sync)
    now = _noted(JobContext.now)  # type: ignore[has-type]
    sleep = _noted(JobContext.sleep)  # type: ignore[has-type]
    sleep_sync = _checked(JobContext.sleep_sync)
    wait_for = _noted(JobContext.wait_for)
    wait_for_sync = _checked(JobContext.wait_for_sync)
    wait_for_any = _noted(JobContext.wait_for_any)  # type: ignore[has-type]
    wait_for_any_sync = _checked(JobContext.wait_for_any_sync)
    wait_for_jobs = _noted(JobContext.wait_for_jobs)
    wait_for_jobs_sync = _checked(JobContext.wait_for_jobs_sync)
    finish_in = _noted(JobContext.finish_in)  # type: ignore[has-type]
    finish_in_sync = _checked(JobContext.finish_in_sync)
