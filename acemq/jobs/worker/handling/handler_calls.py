"""Calls a job's handler: as a coroutine, in a thread, and in a child process."""

import asyncio
import inspect
import logging
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Sequence
from concurrent import futures
from functools import partial
from typing import cast

lazy from opentelemetry.trace import Span

from acemq._util.aio import shielded
from acemq.core.ack import Ack
from acemq.engine.dependencies import is_success
from acemq.engine.telemetry import within_span
from acemq.errors import JobStoppedError
from acemq.jobs.tasks.context import CancelReason, JobContext, Middleware
from acemq.jobs.tasks.snooze import is_snooze
from acemq.jobs.values import JobOutcome, Snooze
from acemq.jobs.worker import guards as _guards
from acemq.jobs.worker.children.child import NotStartedError
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.plain_context import PlainContext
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
        self._run = run
        self._worker = worker
        self._context = context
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
        run = self._run
        context = self._context
        assert isinstance(context, PlainContext)
        result = None
        has_failed = False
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
        run = self._run
        children = self._worker.children
        assert children is not None
        try:
            with run.limit.postponed():  # The child may have to start, and to import the function.
                child = await children.take(run.task, self._worker.runtime.on_child_start)
            run.note_handler_called()
            return await children.run(child, run.task, run.job, run, run.limit.seconds_left)
        except NotStartedError as error:
            log.warning("job %s is put off, as no child process can be started: %s", run.job.job.id, error)
            return Snooze(job=run.job.job, delay=BUSY_DELAY)


async def call_through(
    middlewares: Sequence[Middleware],
    context: JobContext,
    handle: Callable[[], Awaitable[object]],
    span: Span | None,
    *,
    is_saga: bool,
) -> object:
    """Call `handle` within the middlewares and the span. Return its result, or the `Ack` that has replaced it."""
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
