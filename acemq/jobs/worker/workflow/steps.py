"""Steps: the parts of a handler that a later run does not repeat."""

from __future__ import annotations

import asyncio
import copy
import inspect
import sys
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Any, NoReturn

import msgspec
from msgspec.structs import replace

from acemq._util.aio import wait_until_done
from acemq._util.inspection import is_async
from acemq.core.retry import RetryPolicy
from acemq.errors import AcemqError, FatalError, HandlerTypeError, JobError, JobStoppedError, UnreadableResultError
from acemq.jobs.context import WaitRequest
from acemq.jobs.notes import Note, StepRetry
from acemq.jobs.stores.signals import StoredWait, as_entry
from acemq.jobs.values import Retry
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.failures import GivenUp, decide, has_timeout
from acemq.jobs.worker.workflow.child_jobs import ChildIds
from acemq.jobs.worker.workflow.handling import ErrorHandling
from acemq.jobs.worker.workflow.inner_steps import InnerSteps
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.names import Names
from acemq.jobs.worker.workflow.step_codec import StepCodec
from acemq.jobs.worker.workflow.step_errors import ErrorCodec
from acemq.jobs.worker.workflow.turns import BUSY_SECONDS, BranchTurns, Suspended
from acemq.jobs.worker.workflow.waits import Wait

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun

RUNNING_STEP: ContextVar[Step | None] = ContextVar("acemq_running_step", default=None)


@dataclass
class CallOutcome:
    """What the handler gets. Its errors travel as values, so that each raised error is one of acemq's own."""

    value: Any = None
    error: BaseException | None = None

    def unwrap(self) -> Any:
        if self.error is None:
            return self.value
        try:
            raise self.error
        finally:
            self.error = None  # It would otherwise keep itself alive, as its traceback has this frame.


@dataclass(eq=False)
class Step:
    """One call of `job.step`."""

    name: str
    call: Callable[[], Any]
    retry: RetryPolicy | None
    outer: Step | None = field(default_factory=RUNNING_STEP.get)
    """The handler sees only the outermost step."""
    handled: BaseException | None = field(default_factory=sys.exception)
    """The error of the `except` block that makes this call."""
    attempt: InnerSteps = field(init=False)
    inner: list[str] = field(default_factory=list[str])
    codec: StepCodec = field(init=False)


class Steps:
    """The steps of one run. They may run side by side, in tasks or in threads."""

    def __init__(self, run: JobRun, worker: WorkerContext, journal: Journal, names: Names, turns: BranchTurns) -> None:
        self._run, self._worker, self._journal, self._names, self._turns = run, worker, journal, names, turns
        self.first_new: str | None = None
        self._threads: set[asyncio.Future[object]] = set()
        self._waits: set[asyncio.Future[None]] = set()
        self._began_at = worker.loop.time()

    async def run(self, step: Step) -> CallOutcome:
        if (failure := await self.reach(step)) is not None:
            return await self.replay_failure(step, failure)
        try:
            outcome = await self.replay_result(step)
            while outcome is None:
                await self.until_start(step)
                with self._turns.working():
                    outcome = await self.conclude(step, await self._call(step))
                if outcome is not None:
                    await self.give_out(step, outcome)
        except asyncio.CancelledError as error:
            self._names.free(step.name)
            if self._turns.has_handler_cancelled:
                self._note_cancel(step, error)
            raise
        return outcome

    def _note_cancel(self, step: Step, error: BaseException) -> None:
        seconds = as_entry(self._worker.loop.time() - self._began_at)
        is_held_back = step.name in self._journal.entries and self._turns.path.missing_before(inf)
        if step.outer is not None:
            step.outer.attempt.add_failure(Note(0, "cancelled", step.name, seconds), error)
        elif is_held_back or self._journal.notes(step.name, "seen"):
            self._refuse_cancel(step)
        else:
            self._journal.note("cancelled", step.name, seconds)

    def _refuse_cancel(self, step: Step) -> None:
        """An earlier run has acted on the outcome, so this one must not act on a timeout."""
        text = f"step {step.name!r} was cancelled before it could give its recorded outcome"
        self._turns.fail(JobError(f"{text}; make slow calls and set time limits inside of steps"))

    # Replay

    async def reach(self, step: Step) -> Note | None:
        """Take the name of a step. Returns the record of this call, if it has failed."""
        try:
            step.codec = StepCodec(step.name, step.call, self._worker.runtime)
        except HandlerTypeError as error:
            raise FatalError(f"step {step.name!r} cannot be recorded: {error}") from error
        if step.retry is not None and step.outer is not None:
            raise FatalError(f"step {step.name!r} is inside step {step.outer.name!r}; give retry= to that one")
        earlier_calls = self._names.take(step.name, f"step {step.name!r}")
        outer = step.outer
        while outer is not None:
            outer.inner.append(step.name)
            outer = outer.outer
        if step.outer is not None:
            return step.outer.attempt.reach(step.name)
        self._turns.note_call(step.name, earlier_calls)
        failure = next(iter(self._journal.notes(step.name, "failed", "cancelled")[earlier_calls:]), None)
        if failure is not None and self._turns.path.open_trial(failure):
            await self._turns.for_withdrawal()
            return None
        return failure

    async def replay_failure(self, step: Step, failure: Note) -> CallOutcome:
        try:
            if failure.kind == "cancelled":
                await self._until_cancelled(step, float(failure.data.payload))
            error = self._errors_of(step).decode(failure.data)
            if step.outer is None:
                await self._turns.for_recorded(failure.number)
                self._follow(step, failure, error)
            else:
                step.outer.attempt.follow(failure, error)
            return CallOutcome(error=error)
        except asyncio.CancelledError:
            if failure.kind == "failed" and self._turns.has_handler_cancelled:
                self._refuse_cancel(step)
            raise
        finally:
            self._names.free(step.name)  # The handler may try it again.

    def _follow(self, step: Step, failure: Note, error: BaseException) -> None:
        """The handler's own task sees a failure at once, and a step's own retries are final. Neither needs a trial."""
        is_root = (branches := self._run.branches) is not None and asyncio.current_task() is branches.root
        if step.retry is None:
            self._turns.path.handlings[failure] = ErrorHandling(error)
        if not is_root and step.retry is None:
            self._turns.path.add_failure(failure, error, is_of_branch=self._turns.is_among_branches)

    async def _until_cancelled(self, step: Step, seconds: float) -> NoReturn:
        """The step has lost a race, or has met an `asyncio.timeout`. The same code will cancel it again."""
        with self._turns.working():
            await asyncio.sleep(seconds + 2 * BUSY_SECONDS)
            await self._turns.for_new_outcome()  # A slow replay may not have come to the winner yet.
        raise UnreadableResultError(
            f"step {step.name!r} is recorded as cancelled by its handler, which now waits for it; "
            "deploy a version that fits"
        )

    async def replay_result(self, step: Step) -> CallOutcome | None:
        if (entry := self._journal.entries.get(step.name)) is None:
            return None
        if step.outer is None:
            await self._turns.for_entry(step.name)
            self._turns.note_seen(step.name)
        return CallOutcome(step.codec.decode(entry))

    def _errors_of(self, step: Step) -> ErrorCodec:
        return ErrorCodec(step.name, self._worker.runtime.codecs, self._refuse)

    def _refuse(self, error: Exception) -> NoReturn:
        """The handler's own code calls this, in any thread."""
        if self._run.is_over:  # A log handler reads the error.
            raise AttributeError(str(error))
        self._turns.fault = self._turns.fault or error
        raise Suspended(str(error))

    # A new step

    async def until_start(self, step: Step) -> None:
        self._names.check_room(f"step {step.name!r}")
        step.attempt = InnerSteps(self._journal, self._run.branches)
        if step.outer is not None:
            if step.outer.attempt.has_failures and self._run.branches is not None:
                await self._run.branches.until_quiet()  # A failure may be on its way out of the outer step.
            await step.outer.attempt.record_caught(step.handled)
            if self._turns.fault is not None:
                raise Suspended(str(self._turns.fault))
            self._journal.check_may_begin()
            return
        if retries := await self._retries_of(step):
            pause = StoredWait(retries[-1].failed_at, retries[-1].until)
            await self._turns.for_end_of(Wait(WaitRequest(step.name), "", pause))
        await self._turns.for_start()
        self.first_new = self.first_new or step.name

    @contextmanager
    def within(self, step: Step) -> Generator[None]:
        token = RUNNING_STEP.set(step)
        try:
            with self.enqueueing_once(step.name):
                yield
        finally:
            step.attempt.has_ended = True
            RUNNING_STEP.reset(token)

    def enqueueing_once(self, step: str) -> AbstractContextManager[None]:
        return ChildIds(step, self._worker, self._journal).in_force()

    async def _call(self, step: Step) -> CallOutcome:
        try:
            with self.within(step):
                returned = step.call() if is_async(step.call) else await self._call_in_thread(step)
                # A lambda or a plain decorator around an `async def` has not done the work yet.
                return CallOutcome(await returned if inspect.isawaitable(returned) else returned)
        except Exception as error:
            return CallOutcome(error=error)

    async def _call_in_thread(self, step: Step) -> Any:
        """Nothing can cancel a thread, so a cancellation waits for it and records its result."""
        thread = self._worker.threads.start(step.call)
        self._threads.add(thread)
        thread.add_done_callback(self._threads.discard)
        try:
            await wait_until_done(self._end_of(thread))
        except asyncio.CancelledError:
            if thread.done() and thread.exception() is None and not inspect.isawaitable(thread.result()):
                await self._record_cancelled(step.name, thread.result(), step.codec)
            raise
        else:
            self._journal.check_not_lost()
            return thread.result()
        finally:
            del thread  # The thread's error would otherwise keep itself alive, as its traceback has this frame.

    async def conclude(self, step: Step, outcome: CallOutcome) -> CallOutcome | None:
        """Record how an attempt has ended. `None`: the step is to run again."""
        if outcome.error is None:
            return CallOutcome(await self.record(step.name, outcome.value, step.codec))
        await step.attempt.withdraw_uncaught(outcome.error)
        for name in step.inner:
            self._names.free(name)
        if step.retry is None or not isinstance(outcome.error, Exception) or self._run.cancelled is not None:
            return outcome
        return None if await self._plan_retry(step, step.retry, outcome.error) else outcome

    async def give_out(self, step: Step, outcome: CallOutcome) -> None:
        """Return when the handler may have the outcome of a new step."""
        error = outcome.error
        if step.outer is None:
            await self._turns.for_new_outcome()
            if error is None and step.name in self._journal.entries:
                self._turns.note_seen(step.name)
            elif isinstance(error, Exception) and not self._turns.is_over_for_caller:
                data = self._errors_of(step).encode(error)
                self._follow(step, self._journal.note("failed", step.name, data, type(error).__qualname__), error)
        elif isinstance(error, Exception) and self._run.cancelled is None:
            step.outer.attempt.add_failure(Note(0, "failed", step.name, self._errors_of(step).encode(error)), error)
        if error is not None:
            self._names.free(step.name)

    # The step's own retries

    async def _retries_of(self, step: Step) -> list[StepRetry]:
        """Return the failed attempts of this call. A requeue counts them anew."""
        retries: list[StepRetry] = []
        for note in self._journal.notes(step.name, "retry", "failed", "cancelled"):
            if note.kind == "retry":
                retries.append(msgspec.json.decode(note.data.payload, type=StepRetry))
            else:
                retries.clear()
        if not (retries and self._run.job.is_requeued):
            return retries
        with self._turns.working():
            death = await self._journal.last_death()
        return [each for each in retries if each.fence > death]

    async def _plan_retry(self, step: Step, policy: RetryPolicy, error: Exception) -> bool:
        earlier = await self._retries_of(step)
        rules = copy.copy(self._run.task)
        rules.defaults = replace(rules.defaults, retry=policy)
        rules.fatal = (FatalError, *policy.never_for)
        if isinstance(retry := decide(self._journal.job, error, rules, len(earlier) + 1, None), Retry):
            now = await self._journal.now()
            if policy.max_age is None or not earlier or now - earlier[0].failed_at < policy.max_age:
                planned = StepRetry(self._journal.job.fence, now, now + retry.delay, has_timeout(error))
                self._journal.note("retry", step.name, as_entry(planned), type(error).__qualname__)
                self._run.report_step_retry(step.name, retry.delay, error)
                return True
        self._run.given_up += (GivenUp(error, any(each.is_timeout for each in earlier)),)
        return False

    # Results

    async def record(self, name: str, value: object, codec: StepCodec, *, flush: bool = False) -> Any:
        """Store a result, also if the run is cancelled meanwhile. Return it as a later run will read it.

        `flush`: the result stands for steps and waits that no later run will reach, so their records come first.
        """
        try:
            return await self._write(name, value, codec, flush=flush)
        except asyncio.CancelledError:
            await self._record_cancelled(name, value, codec, flush=flush)
            raise

    async def _record_cancelled(self, name: str, value: object, codec: StepCodec, *, flush: bool = False) -> None:
        """Keep the record of a step that has had its effect."""

        async def write() -> None:
            with suppress(AcemqError, JobStoppedError):  # the caller gets its cancellation instead
                await self._write(name, value, codec, flush=flush)

        writing = self._worker.loop.create_task(write(), name="acemq worker records a step")
        try:
            await wait_until_done(self._end_of(writing))
        finally:
            writing.cancel()

    async def _write(self, name: str, value: object, codec: StepCodec, *, flush: bool) -> Any:
        if self._run.transaction is not None:  # the step has ended the job, whose row is locked or archived
            return value
        if flush:
            await self._journal.flush()
        await self._journal.write(name, encoded := codec.encode(value))
        # After the write: once a wrong annotation is corrected, the requeued job does not repeat the step.
        return codec.decode(encoded)

    # The end of the run

    async def until_none_runs(self) -> None:
        """Wait for the steps that outlast the handler, as after an error in `gather`. A retry would repeat them."""
        running = self._turns.running
        while running and not self._run.is_over:
            try:
                await self._end_of(next(iter(running)))
            except asyncio.CancelledError:  # the run has the reason, and its handler's outcome still counts
                for task in running.values():
                    if task is not None and not task.cancelling():
                        task.cancel()

    def abandon(self) -> None:
        """Stop waiting for steps, as the run is over."""
        for thread in self._threads:
            self._worker.threads.abandon(thread, self._run.job.task)
        for wait in self._waits:
            _end(wait)

    def _end_of(self, work: asyncio.Future[Any]) -> asyncio.Future[None]:
        """Return a future that ends with the work or the run. The end of the event loop would cancel a task."""
        wait: asyncio.Future[None] = self._worker.loop.create_future()
        self._waits.add(wait)
        wait.add_done_callback(self._waits.discard)
        work.add_done_callback(lambda _: _end(wait))
        return wait


def _end(wait: asyncio.Future[None]) -> None:
    if not wait.done():
        wait.set_result(None)
