"""`Workflow`: where the calls of a handler enter, from tasks and from threads."""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Awaitable, Callable
from concurrent import futures
from contextlib import AbstractContextManager, nullcontext
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from acemq.core.retry import RetryPolicy
from acemq.errors import FatalError, JobError, JobStoppedError, LeaseLostError
from acemq.jobs.context import CancelReason, WaitRequest
from acemq.jobs.stores.signals import BEGAN, ENDED
from acemq.jobs.values import Snooze
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.names import Names
from acemq.jobs.worker.workflow.steps import RUNNING_STEP, CallOutcome, Step, Steps
from acemq.jobs.worker.workflow.turns import BranchTurns, Suspended, is_suspension
from acemq.jobs.worker.workflow.waits import Waits

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun

log = logging.getLogger("acemq")

T = TypeVar("T")


class Workflow:
    """The steps and waits of one run. A run makes it when its handler first needs it."""

    def __init__(self, run: JobRun, worker: WorkerContext) -> None:
        self._run = run
        self._worker = worker
        self.journal = Journal(run, worker)
        self.names = Names(self.journal.entries)
        self.waits = Waits(run, worker, self.journal, self.names)
        self.turns = BranchTurns(run, worker, self.journal, self.waits)
        self.steps = Steps(run, worker, self.journal, self.names, self.turns)
        self._inserted_step: str | None = None
        """A new step that has run before a recorded wait."""

    # Calls from tasks

    async def run(self, name: str, call: Callable[[], Any], retry: RetryPolicy | None) -> Any:
        with self._calling():
            return (await self._guarded(partial(self._step, Step(name, call, retry)))).unwrap()

    async def wait(self, request: WaitRequest) -> Any:
        with self._calling():
            return (await self._guarded(partial(self._wait, request))).unwrap()

    def _calling(self) -> AbstractContextManager[None]:
        self.turns.path.threads.add(threading.get_ident())
        if (outer := RUNNING_STEP.get()) is not None:
            return outer.attempt.calling()
        branches = self._run.branches
        return nullcontext() if branches is None else branches.calling()

    async def _guarded(self, work: Callable[[], Awaitable[T]]) -> T:
        """Keep an error of acemq's own from the handler, which would take it for the failure of its step."""
        try:
            return await work()
        except LeaseLostError:
            raise
        except Exception as error:
            if self.turns.is_closed:
                raise
            self.turns.fail(error)
        if RUNNING_STEP.get() is not None:
            raise Suspended(str(self.turns.fault))
        return await self.turns.until_left()

    async def _enter(self, what: str) -> None:
        if self._run.transaction is not None:
            raise FatalError(f"{what} comes after finish_in(), which has ended the job; call that last")
        if self._run.branches is not None:
            self._run.branches.name_caller(what)
        try:
            await self.journal.read()
        except asyncio.CancelledError:
            if self.turns.has_handler_cancelled:  # The handler's own time limit must not hide a recorded outcome.
                self.turns.fail(JobError(f"{what} was cancelled before the job store had said whether it is recorded"))
            raise

    async def _step(self, step: Step) -> CallOutcome:
        await self._enter(f"step {step.name!r}")
        return await self.steps.run(step)

    async def _wait(self, request: WaitRequest) -> CallOutcome:
        await self._enter(what := f"wait {request.name!r}")
        earlier_calls = self.names.take(BEGAN + request.name, what)
        self.turns.note_call(BEGAN + request.name, earlier_calls)
        wait = self.waits.reach(request, earlier_calls)
        if wait.stored is not None:
            self._inserted_step = self.steps.first_new
        try:
            if ENDED + wait.key in self.journal.entries:
                await self.turns.for_entry(ENDED + wait.key)
            else:
                self.waits.end(wait, await self.turns.for_end_of(wait))
        except asyncio.CancelledError:
            self.names.free(BEGAN + request.name)
            if self.turns.has_handler_cancelled:
                self.waits.leave(wait)
            raise
        self.turns.note_seen(ENDED + wait.key)
        outcome = self.waits.outcome_of(wait)
        return CallOutcome(error=outcome) if isinstance(outcome, Exception) else CallOutcome(outcome)

    # Calls from threads

    def run_sync(self, name: str, call: Callable[[], Any], retry: RetryPolicy | None) -> Any:
        if threading.get_ident() == self._worker.loop_thread:
            raise FatalError(f"step {name!r}: step_sync() would block the event loop; use `await job.step(…)`")
        step = Step(name, call, retry)
        found = self._in_loop(partial(self._before_first_attempt, step))
        while not isinstance(found, CallOutcome):
            try:
                with self.steps.within(step):
                    attempt = CallOutcome(call())
            except BaseException as error:
                attempt = CallOutcome(error=error)
            found = self._in_loop(partial(self._after_attempt, step, found, attempt))
        return found.unwrap()

    async def _before_first_attempt(self, step: Step) -> CallOutcome | asyncio.Future[None]:
        await self._enter(f"step {step.name!r}")
        if (failure := await self.steps.reach(step)) is not None:
            return await self.steps.replay_failure(step, failure)
        return await self.steps.replay_result(step) or await self._begin_attempt(step)

    async def _begin_attempt(self, step: Step) -> asyncio.Future[None]:
        await self.steps.until_start(step)
        return self.turns.begin_work(None)

    async def _after_attempt(
        self, step: Step, work: asyncio.Future[None], attempt: CallOutcome
    ) -> CallOutcome | asyncio.Future[None]:
        try:
            outcome = await self.steps.conclude(step, attempt)
        finally:
            self.turns.end_work(work)
        if outcome is None:
            return await self._begin_attempt(step)
        await self.steps.give_out(step, outcome)
        return outcome

    def wait_sync(self, request: WaitRequest) -> Any:
        if threading.get_ident() == self._worker.loop_thread:
            raise FatalError(f"wait {request.name!r} would block the event loop; await job.sleep(…) or job.wait_for(…)")
        return self._in_loop(partial(self._wait, request)).unwrap()

    def _in_loop(self, work: Callable[[], Awaitable[T]]) -> T:
        self.journal.check_not_lost()  # the event loop of an abandoned run may have ended
        self.turns.path.threads.add(threading.get_ident())
        try:
            return asyncio.run_coroutine_threadsafe(self._guarded(work), self._worker.loop).result()
        except futures.CancelledError:  # `except Exception` would take this for the failure of the step.
            raise JobStoppedError(self._run.cancelled or CancelReason.SHUTDOWN) from None

    # The end of the run

    async def close(self, result: object) -> object:
        """Return the result of the run. `result` is what the handler has returned or raised."""
        self.turns.close()
        await self.steps.until_none_runs()
        try:
            return await self._conclude(result)
        except (Exception, JobStoppedError, asyncio.CancelledError) as error:
            return error

    async def _conclude(self, result: object) -> object:
        if (fault := self.turns.fault) is not None:
            if not self.turns.path.on_trial:
                return fault
            await self.turns.path.uphold_failures()
            return Snooze(job=self.journal.job, delay=timedelta(), note=str(fault), suspends=True)
        if isinstance(result, BaseException) and not (self.turns.snooze and is_suspension(result)):
            await self.waits.renew_after(result)
            await self.turns.path.record_escape(result)
            return result
        self._warn_of_renamed_step()
        if any(name.startswith(BEGAN) for name in self.journal.entries):
            self._run.taken_signals = self.waits.inbox.taken
        return self.turns.snooze or result

    def _warn_of_renamed_step(self) -> None:
        if self._inserted_step is None or self._run.task.defaults.is_saga:
            return
        if unused := [name for name in self.names.not_reached() if not name.startswith(BEGAN)]:
            log.warning(
                "job %s has run the new step %r, and has not used its record of step %r. If a deploy has renamed that "
                "step, it runs a second time in each job that has begun; restore its name",
                self.journal.job.id, self._inserted_step, min(unused),
            )  # fmt: skip
