"""One run of a job: read what it depends on, check its version, claim its key, call the handler, and end.

The steps come first. `RunState` has the state, `RunLimit` the time limit, a `JobHandlerCall` the place in which the
handler runs, `Workflow` its steps and waits, and `OwnEnd` the transaction in which it ends its own job.
"""

import asyncio
import inspect
import logging
import threading
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Generator, Mapping, Sequence
from concurrent import futures
from contextlib import contextmanager, suppress
from contextvars import Context
from datetime import datetime, timedelta
from functools import partial
from typing import Any, cast

lazy from opentelemetry.trace import Span
lazy from sqlalchemy import Connection
lazy from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
lazy from sqlalchemy.orm import Session

from acemq._drivers.sentry import enter_scope
from acemq._guards import STARTED_WORK, StartedWork
from acemq._util.aio import shield_from_anyio, shielded
from acemq._util.aio.threads import run_scope
from acemq.core.ack import Ack
from acemq.core.clock import Timer, sleep
from acemq.core.time_limit import OUTSIDE_TIME_LIMIT
from acemq.engine.dependencies import is_success
from acemq.engine.telemetry import within_span
from acemq.errors import CapabilityError, FatalError, JobStoppedError, StoreError
from acemq.jobs.formats.notes import last_progress
from acemq.jobs.stores import TransactionalJobWriter
from acemq.jobs.stores.signals import Restarts, is_progress
from acemq.jobs.tasks.calls import JobIdempotency
from acemq.jobs.tasks.context import CURRENT_JOB, CancelReason, JobContext, Middleware
from acemq.jobs.tasks.once import ONCE_TRANSACTION
from acemq.jobs.tasks.snooze import JobRestart, is_snooze
from acemq.jobs.tasks.store_calls import try_again
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import (
    Bury,
    FetchedJob,
    JobOutcome,
    JobRecord,
    Snooze,
    Succeed,
)
from acemq.jobs.worker import guards as _guards
from acemq.jobs.worker.children.child import NotStartedError
from acemq.jobs.worker.children.context import refuse_finish_in, refuse_steps
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.dependency_results import read_dependency_results
from acemq.jobs.worker.handling.end_in_transaction import write_end, write_end_sync
from acemq.jobs.worker.handling.idempotency_claim import ClaimOfJob
from acemq.jobs.worker.handling.other_builds import LeftJobs
from acemq.jobs.worker.handling.own_end import OwnEnd
from acemq.jobs.worker.handling.plain_context import PlainContext
from acemq.jobs.worker.handling.run_limit import RunLimit
from acemq.jobs.worker.handling.run_state import RunState
from acemq.jobs.worker.handling.versions import take_over
from acemq.jobs.worker.once.records import TaskRecord
from acemq.jobs.worker.settling.failures import BUSY_DELAY, Abandoned
from acemq.jobs.worker.workflow.branches import HANDLER_CALL, Branches, Suspended, is_suspension, note_branch
from acemq.jobs.worker.workflow.findings import WorkflowFindings
from acemq.jobs.worker.workflow.workflow import Workflow
lazy from acemq.jobs.worker.workflow.steps import Steps

log = logging.getLogger("acemq")

type OnEnd = Callable[[JobRun, object], None]
"""Takes a run that has ended, and the value or error of its handler."""


class JobRun(RunState):
    """Drives a job from its fetch to its settlement. `RunState` has the attributes that the other parts read."""

    workflow: Workflow | None = None
    """It is made by the first step or wait."""
    _is_handler_called = False
    """Middlewares, dependencies and the start of a child process come before that."""
    _task: asyncio.Task[None] | None = None
    _call: JobHandlerCall | None = None
    _grace: Timer | None = None
    _left: asyncio.Future[object] | None = None
    _was_resumable: bool | None = None

    def __init__(
        self,
        worker: WorkerContext,
        job: FetchedJob,
        task: Task[..., Any],
        on_end: OnEnd,
        on_overrun: Callable[[JobRun], None],
        *,
        leased_at: float,
        expires_at: datetime | None,
    ) -> None:
        """`on_overrun` is called if the handler outlasts `stop_grace`. It must call `abandon` or `keep_lock`."""
        self._worker = worker
        self.job = job
        self.task = task
        self.renewed_at = leased_at
        self.expires_at = expires_at
        self.started = StartedWork(on_task=note_branch)
        self.findings = WorkflowFindings()
        self.own_end = OwnEnd()
        self._on_end = on_end
        self._on_overrun = on_overrun

    # The steps of a run, in their order

    def decode_arguments(self) -> None:
        self.arguments = self.task.arguments.decode(self.job.payload, self.job.content_type)

    def refuse(self, outcome: Bury | Snooze, *, is_above_version: bool = False) -> None:
        """Give the job an outcome without a call of its handler."""
        self.refusal = outcome
        self.is_above_version |= is_above_version

    def begin(self, context: Context, left_jobs: LeftJobs, span: Span | None) -> None:
        """Run until the handler first waits. A handler that never does needs no timer."""
        self.has_begun = True
        self.span = span
        self.limit = RunLimit(self._worker.clock, self.task.defaults.timeout)
        work = self._run(left_jobs)
        task = asyncio.Task(work, loop=self._worker.loop, name=self.job.task, context=context, eager_start=True)
        if not self.is_over:
            self._task = task
            if self.cancelled is None:
                self.limit.watch(partial(self.cancel, CancelReason.TIMEOUT))

    async def _run(self, left_jobs: LeftJobs) -> None:
        context, call = self._enter()
        self.sentry_scope = scope = enter_scope()
        try:
            if self.cancelled is not None:
                context.raise_if_cancelled()
            if self.job.after and (snooze := await self._read_results(left_jobs)):
                result: object = snooze
            else:
                is_wrapped = self._worker.middlewares or self.span is not None
                with run_scope.on_loop:
                    result = await (self._handle_wrapped(context, call) if is_wrapped else self._handle(call))
        except BaseException as error:
            # With a closed loop, the error comes from the garbage collector, which ends a handler that was left behind.
            if not self._worker.loop.is_closed():
                self._end(await self._finish_other_work(error))
        else:
            has_other_work = self.workflow is not None or self.cancelled is not None or self._needs_workflow(result)
            self._end(await self._finish_other_work(result) if has_other_work else result)
        finally:
            if scope is not None:
                scope.leave()

    def _enter(self) -> tuple[JobContext, JobHandlerCall]:
        """Make this the current job of its task, and choose where the handler runs."""
        task = self.task
        worker = self._worker
        if task.is_async:
            context = JobContext(self.job, self, worker.clock.now())
        else:
            context = PlainContext(self.job, self, worker.clock.now(), self.wait_for_loop)
        CURRENT_JOB.set(context)
        STARTED_WORK.set(self.started)
        OUTSIDE_TIME_LIMIT.set(self.limit.paused)
        if task.is_async:
            self._call = CoroutineCall(self, worker, context)
        elif task.defaults.process and worker.children is not None:
            self._call = ChildCall(self, worker, context)
        else:
            self._call = ThreadCall(self, worker, context)
        return context, self._call

    async def _read_results(self, left_jobs: LeftJobs) -> Snooze | None:
        """Return the outcome if the handler is not to run yet."""
        read = partial(read_dependency_results, self.job, self._worker.store, self._worker.runtime)
        try:
            self.results = results = await try_again(read, self._worker.clock)
        except StoreError:  # A failure of the store is not a failure of the job.
            return Snooze(job=self.job.job, delay=BUSY_DELAY)
        return await left_jobs.check_results(self, results) if self.task.arguments.takes_context else None

    def _handle_wrapped(self, context: JobContext, call: JobHandlerCall) -> Awaitable[object]:
        handle = partial(self._handle, call)
        return call_through(self._worker.middlewares, context, handle, self.span, is_saga=self.task.defaults.is_saga)

    async def _handle(self, call: JobHandlerCall) -> object:
        """Return the handler's result, or the outcome that keeps it from running. Middlewares wrap these steps."""
        task = self.task
        if task.arguments.takes_context and (outcome := await self._check_version()):
            return outcome
        if task.defaults.idempotency is not None and (answer := await self._claim_key(task.defaults.idempotency)):
            return answer
        result = await call.start()
        if self.own_end.session is not None:
            self.own_end.check_not_dropped(result)
        if task.keep_of(self.job) is not None:
            self._keep(result)
        return result

    async def _check_version(self) -> Bury | Snooze | None:
        self.first_entries = {}
        if outcome := await take_over(self._worker.store, self.job, self.task, self.first_entries):
            self.is_repeatable = True
            self.is_above_version = True
        return outcome

    async def _claim_key(self, idempotency: JobIdempotency) -> Succeed | Snooze | None:
        self.claim = claim = self.claim or ClaimOfJob(self._worker, self.job, self.task)
        outcome = await claim.make(idempotency, self.arguments, self.report_unread)
        self.completed = claim.completed
        self.result = claim.shared_result or self.result
        self.is_cancel_requested |= claim.must_undo
        return outcome

    def _keep(self, result: object) -> None:
        if isinstance(self.own_end.transaction, TaskRecord):
            return  # The result is committed, and its rows may have expired since.
        if not (isinstance(result, Ack | BaseException | JobOutcome) or self.is_suspended):
            self.result = self.task.kept_by(self.job, result)

    async def _finish_other_work(self, result: object) -> object:
        """Wait for the work that outlasts the handler. Return its result, or the outcome of its waits."""
        if self.workflow is None and self._needs_workflow(result):
            self.workflow = Workflow(self, self._worker)
        if self.workflow is not None:
            of_handler = result
            result = await self.workflow.close(result)
            if self.fault is None:
                self.is_repeatable = result is not of_handler or self.task.defaults.is_saga
            else:
                self.is_repeatable = not self.findings.is_in_new_saga_step
        if self.cancelled is None or all(call.end.done() for call in self.started.calls.copy()):
            return result
        # After a stop, the end of the process ends the threads. But a job that dies frees its lock at once.
        if self.cancelled is not CancelReason.SHUTDOWN or isinstance(self.decide(result), Bury):
            await self.wait_for_threads()
        # The cancellation has ended only the wait for the thread, whose work a retry would repeat.
        return Abandoned() if self.kept_lock is not None and isinstance(result, BaseException) else result

    def _needs_workflow(self, result: object) -> bool:
        """A handler that has called no step may still restart its job, or be about to end it in its past."""
        if self.is_over or not self._is_handler_called:
            return False
        return isinstance(result, JobRestart) or (self.has_finished_waits and self.is_chosen_end(result))

    def _end(self, result: object) -> None:
        if not self.is_over:
            thread = self._call.thread if self._call else None
            self.leave()
            self._on_end(self, result if thread is None or thread.done() else Abandoned())

    def leave(self) -> None:
        """Ignore the handler from now on."""
        self.ended_at = self._worker.clock.monotonic()
        self.is_over = True
        if self.has_begun:
            self.limit.stop()
        if self._grace is not None:
            self._grace.cancel()
        self._count_hung_threads()
        if self.workflow is not None:
            self._was_resumable = self._is_resumable
            self.workflow.turns.close()
            self.workflow.steps.abandon()
            self.workflow = None
        if self._left is not None:
            self._left.cancel()
        # Like the workflow, these refer to the run, and would keep its arguments in memory.
        self._task = self._call = self._grace = None
        self.dependencies = ()

    def _count_hung_threads(self) -> None:
        own = self._call.thread if self._call else None
        for thread in (own, *(self.workflow.steps.threads if self.workflow else ())):
            if thread is not None:
                self._worker.threads.abandon(thread, self.job.task)

    @property
    def _is_resumable(self) -> bool:
        if self._was_resumable is not None:
            return self._was_resumable
        if (workflow := self.workflow) is not None:
            return not workflow.steps.has_unrecorded_effects
        # The records of an earlier run show a workflow that has not reached its first step again.
        return not self._is_handler_called or any(map(is_progress, self.first_entries or ()))

    # Ending a run early

    def cancel(self, reason: CancelReason) -> None:
        """Ask the handler to stop, and give it `stop_grace` to end."""
        if reason is CancelReason.CANCELLED and self.task.defaults.is_saga:
            self.is_cancel_requested = True
            return
        if self.is_over or (self.cancelled is not None and reason is not CancelReason.LEASE_LOST):
            return
        is_first = self.cancelled is None
        self.cancelled = reason
        self.started.is_hurried = True
        if self.has_begun:
            self.limit.stop()
        if is_first and self._call is not None:
            self._interrupt(self._call)
        elif self.kept_lock is not None:  # The lease is lost, and the lock with it.
            self.abandon()

    def abandon(self) -> None:
        """End the run although its handler has not ended."""
        self._end(Abandoned())

    def keep_lock(self, lock: str) -> None:
        """Leave the outcome to the handler, however long it takes. The next job with the lock would run beside it."""
        self.kept_lock = lock
        self._count_hung_threads()

    def _interrupt(self, call: JobHandlerCall) -> None:
        worker = self._worker
        self.cancelled_at = worker.clock.monotonic()
        if self.workflow is not None:
            self.workflow.journal.hurry()
        if self.cancelled is not CancelReason.SHUTDOWN:  # The drain has a time limit of its own.
            grace = worker.settings.stop_grace.total_seconds()
            self._grace = worker.clock.call_later(grace, partial(self._on_overrun, self))
        # A thread cannot be cancelled, and what it returns in time still counts.
        if self._task is not None and call.thread is None and not worker.loop_ends:
            self._task.cancel()

    def end_if_only_cleanup_remains(self) -> None:
        """A stopping worker gives such a job back. Its dependencies stay open for the threads and tasks."""
        call = self._call
        if self.cancelled is not CancelReason.SHUTDOWN or call is None or call.thread is not None:
            return
        steps = self.workflow.steps.running if self.workflow else []
        if (call.is_rolling_back or self.started.waiters) and all(step.started.waiters for step in steps):
            self._end(asyncio.CancelledError())

    async def wait_for_threads(self) -> None:
        """Wait for the calls in thread pools that a cancellation has left running. A retry would run beside them."""
        for call in self.started.calls.copy():
            while not self.is_over and not call.end.done():
                with suppress(asyncio.CancelledError):  # The run has the reason.
                    await self.wait_unless_left(asyncio.wrap_future(call.end))

    async def wait_unless_left(self, thread: asyncio.Future[Any]) -> None:
        """Wait until the thread has ended, or the worker has given up this run."""
        self._left = self._worker.loop.create_future()
        with shield_from_anyio():
            await asyncio.wait((thread, self._left), return_when="FIRST_COMPLETED")

    # For the calls of the handler, and for its workflow

    def note_handler_called(self) -> None:
        self._is_handler_called = True

    def begin_dependencies(self, context: JobContext) -> list[object]:
        """Return the list that gets the values of the handler's dependencies. The guards of steps read it."""
        values: list[object] = [context]
        self.dependencies = values
        return values

    async def until_suspended(
        self, function: Callable[..., Awaitable[object]], /, *args: object, **kwargs: object
    ) -> object:
        """Call a handler or the step of a saga. Returns its result, or `None` if a wait has ended it."""
        self._is_handler_called = True
        self.branches = branches = Branches(self._worker.loop)
        HANDLER_CALL.set(call := object())
        try:
            result = await function(*args, **kwargs)
        except GeneratorExit:  # The garbage collector ends a handler that was left behind.
            raise
        except BaseException as error:
            await self._end_call(branches, error)
            if not (self.is_suspended and is_suspension(error)):
                raise
            return None
        else:
            self.branches = None
            if self.workflow is not None:
                await self._end_call(branches, None)
            self.check_return(result)
            return result
        finally:
            self.branches = None
            self.ended_calls += (call,)
            if HANDLER_CALL.get() is call:  # The garbage collector runs in any context.
                HANDLER_CALL.set(None)

    async def _end_call(self, branches: Branches, error: BaseException | None) -> None:
        if self.workflow is not None:
            await self.workflow.turns.end_call(branches, error)
            self.raise_fault()

    @property
    def is_suspended(self) -> bool:
        return self.workflow is not None and self.workflow.turns.snooze is not None

    @property
    def fault(self) -> Exception | None:
        """The error of acemq's own that ends this run, such as a record that does not fit the code."""
        return None if (workflow := self.workflow) is None else workflow.turns.fault

    def raise_fault(self) -> None:
        if (fault := self.fault) is not None:
            context = fault.__context__
            try:
                raise fault
            finally:
                fault.__context__ = context  # Python has replaced it with the exception that has left the handler.

    async def pause(self, delay: timedelta) -> None:
        """Wait for the worker's clock. A test harness then moves that at once."""
        await sleep(self._worker.clock, delay.total_seconds())

    def wait_for_loop(self) -> None:
        """Block the handler's thread until each coroutine that it has passed to the worker's event loop has begun."""
        if not self.is_over and threading.get_ident() != self._worker.loop_thread:
            asyncio.run_coroutine_threadsafe(asyncio.sleep(0), self._worker.loop).result()

    # For the context

    @property
    def steps(self) -> Workflow:
        if self.task.defaults.process:
            refuse_steps(self.task.name)
        # Atomic, as two threads of a handler may ask at once.
        steps = self.workflow or vars(self).setdefault("workflow", Workflow(self, self._worker))
        if steps is None:
            raise self.lease_lost_error()
        return steps

    @property
    def worker(self) -> str:
        return self._worker.id

    @property
    def extra_seconds(self) -> float:
        return self.limit.extra_seconds

    @property
    def restarts(self) -> int:
        return Restarts.of(self.steps.journal.entries).count

    @property
    def has_new_attempts(self) -> bool:
        return self.findings.has_new_attempts

    @property
    def step_results(self) -> Mapping[str, Any]:
        return self.findings.step_results

    def note_seen_stop(self) -> None:
        self._has_seen_stop = True
        if self.workflow is not None:
            self.workflow.steps.note_seen_stop()

    @property
    def is_replaying(self) -> bool:
        if self.workflow is not None and self.workflow.turns.has_begun:
            return self.workflow.turns.replay.is_before_suspension
        if self.first_entries:
            return not self.task.defaults.is_saga and last_progress(self.first_entries) is not None
        return self.workflow is not None and not self.workflow.journal.is_read

    async def finish_in(self, within: AsyncSession | AsyncConnection, result: object) -> None:
        with self._writing_end("finish_in") as store:
            await write_end(self, store, within, result)

    def finish_in_sync(self, within: Session | Connection, result: object) -> None:
        with self._writing_end("finish_in_sync") as store:
            write_end_sync(self, store, within, result)

    @contextmanager
    def _writing_end(self, call: str) -> Generator[TransactionalJobWriter]:
        store = self._worker.store
        if self.task.defaults.process:
            refuse_finish_in(self.task.name)
        if ONCE_TRANSACTION.get() is not None:
            raise FatalError(f"{call}() is inside once(), which writes the record by itself; remove the call")
        if self.task.defaults.is_saga:
            raise FatalError(f"{call}() would end the job in the middle of its saga; commit without it")
        if not store.capabilities.transactional:
            raise CapabilityError(f"the {store.name} job store", "transactions of the caller", call)
        if self.is_over:
            raise self.lease_lost_error()
        if self.is_suspended or self.fault is not None:
            raise Suspended(f"{call}() comes after a wait that has not ended")
        if self.workflow is not None or self.has_finished_waits:
            self.steps.check_early_end()
        with self.own_end.writing():
            yield cast("TransactionalJobWriter", store)

    def shares_worker_with(self, other: JobRecord) -> bool:
        """A harness serves all queues, so there the workers of the `App` decide. A child knows only its own queue."""
        worker = self._worker
        own = self.job.queue
        if worker.children is not None:
            queues = worker.describe().queues
        elif self.task.defaults.process:
            queues = (own,)
        else:
            queues = (own, *(queue for served in worker.queues_of_workers if own in served for queue in served))
        return not self.is_over and other.queue in queues and other.task in worker.runtime.tasks

    # For the settlement

    def note_shutdown(self) -> None:
        """The end of the program has ended the handler."""
        self.cancelled = self.cancelled or CancelReason.SHUTDOWN


# The call of the handler: as a coroutine, in a thread, or in a child process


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
