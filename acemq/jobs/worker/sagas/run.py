"""One run of a saga's job. It reads the saga's log, and continues behind the last entry, forward or backward.

The store would bury a job at a limit of attempts or age, also a half done one. So the job has neither limit, and this
module applies them to each step.
"""

import asyncio
import copy
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import nullcontext
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq.core.ack import Ack, Verdict
from acemq.core.reasons import contains_error
from acemq.core.unknown_outcomes import leaves_doubt
from acemq.engine.telemetry import SAGA_COMPENSATING, SAGA_UNRESOLVED, Diagnostic, SagaSpans
from acemq.engine.telemetry.diagnostics import Level
from acemq.errors import (
    EncodeError,
    FatalError,
    HandlerTimeoutError,
    JobStoppedError,
    UnreadableResultError,
    WaitTimeoutError,
)
from acemq.jobs.formats.headers import timeout_of
from acemq.jobs.formats.notes import Stamp
from acemq.jobs.formats.saga_log import BEGAN_STEP, LogEntry, SagaStepState, log_of
from acemq.jobs.limits import ERROR_LIMIT, cut
from acemq.jobs.stores.sagas import HALF_DONE_FAULT, IN_STEP, has_begun
from acemq.jobs.stores.signals import as_entry, begun_waits
from acemq.jobs.tasks import cancels
from acemq.jobs.tasks.context import within_step
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.tasks.snooze import JobRestart
from acemq.jobs.tasks.task import Task
from acemq.jobs.tasks.telemetry import error_line
from acemq.jobs.values import AttemptRecord, Bury, DeadReason, EncodedResult, FailureText, JobOutcome, Retry, Snooze
from acemq.jobs.worker.handling.job_run import JobRun
from acemq.jobs.worker.once import once_of
from acemq.jobs.worker.once.records import StepRecord
from acemq.jobs.worker.sagas.calls import ResultCopies, begin_call, copy_of, time_limit
from acemq.jobs.worker.settling.failures import decide, describe, is_sure_retry
from acemq.jobs.worker.workflow.step_codec import StepCodec, are_handles
from acemq.patterns.saga import StepDefinition, error_of
lazy from acemq.jobs.worker.once.claim import JobFunction

SPARE_RUNS = 5
"""Runs of a step beyond its attempts. Only a run that has ended without the step's outcome leads to one."""
_FAILED = "failed: "
_UNKNOWN = "has an unknown outcome: "
_EARLIER_DOUBT = "it may have had its effect in "
_EARLIER_ERROR_LIMIT = 300

type _End = tuple[object] | BaseException | Snooze
"""How a step or an undo function has ended: with its result, with an error, or in a wait."""


class SagaPlan(msgspec.Struct, frozen=True, kw_only=True):
    """A saga as its jobs run it."""

    name: str
    steps: Sequence[StepDefinition]
    codecs: Mapping[str, StepCodec]
    """The codec for the result of each step."""
    note_codec: StepCodec
    """The codec for the other entries of the log."""
    rules: Task[..., Any]
    """The task with the program's own options. It decides what the failure of a step means."""
    timeout: timedelta | None
    call_timeout: timedelta
    """Time limit of each step and undo function without its own."""


class SagaJobRun:
    def __init__(self, plan: SagaPlan, run: JobRun, runtime: JobRuntime, subject: object) -> None:
        self._plan = msgspec.structs.replace(plan, rules=plan.rules.hiding(run.job))
        self._run = run
        self._subject = subject
        self._workflow = run.steps
        self._journal = run.steps.journal
        self._store = runtime.store
        self._own_store = runtime.own_store
        self._clock = runtime.clock
        self._report = run.task.report
        self._spans = SagaSpans.of(None)
        self._job = run.job.job
        self._log: list[LogEntry] = []
        self._results: dict[str, object] = {}
        """The results of the steps that are done, in their order."""
        self._cause: FailureText | None = None
        """Why the saga is being undone."""

    async def run(self) -> object:
        """Return the outcome of the job, or the result of the last step if all are done."""
        self._restore(await self._journal.read())
        if await self._has_used_spare_runs():
            return self._dead(DeadReason.EXHAUSTED, f"{self._tries - 1} runs in a row have ended at the same step")
        if self._cause is None:
            if await self._has_expired():
                return self._dead(DeadReason.EXPIRED, "no worker has started it before its expiry")
            await self._check_begun_step()
            if later := await self._go_forward():
                return later
        if self._cause is not None:
            return await self._go_back(self._cause)
        result = self._results[self._plan.steps[-1].name]
        return None if are_handles(result) else result

    # The log

    def _restore(self, recorded: Mapping[str, EncodedResult]) -> None:
        self._log = log_of(recorded)
        for entry in self._log:
            if entry.state == "done":
                self._check_place(entry.step, len(self._results))
                self._add_result(entry.step, self._plan.codecs[entry.step].decode(recorded[entry.name]))
            elif entry.state in ("failed", "stopped"):
                self._cause = FailureText(**self._plan.note_codec.decode(recorded[entry.name]))

    def _add_result(self, step: str, result: object) -> None:
        self._results[step] = result
        self._workflow.waits.started_jobs.note_result(result)

    def _check_place(self, step: str, place: int) -> None:
        names = [each.name for each in self._plan.steps]
        if names[place : place + 1] != [step]:
            now = f"has it as step {names.index(step) + 1}" if step in names else "no longer has it"
            raise UnreadableResultError(
                f"step {step!r} is recorded as step {place + 1}, and saga {self._plan.name!r} {now}; "
                "deploy a version that begins with the recorded steps, then requeue"
            )

    async def _check_begun_step(self) -> None:
        """The step after the recorded ones may have had its effect. Under another name, it would have it again."""
        place = len(self._results)
        begun = self._recorded_plan()[place : place + 1] if await self._last_run() else []
        # Older versions have recorded no plan, but the step of each wait.
        waiting = {wait.saga_step for wait in begun_waits(self._journal.entries).values()} - self._results.keys()
        for step in (*begun, *filter(None, waiting)):
            self._check_place(step, place)

    def _recorded_plan(self) -> list[str]:
        notes = self._journal.notes("", "plan")
        return msgspec.json.decode(notes[-1].data.payload, type=list[str]) if notes else []

    async def _record_plan_with(self, step: str) -> None:
        """One record says which step begins after each other one, so a step needs no record of its own beginning."""
        place = len(self._results)
        if self._recorded_plan()[place : place + 1] != [step]:
            self._journal.note("plan", "", as_entry([each.name for each in self._plan.steps]))
            await self._journal.flush()

    def _next_entry(self, state: SagaStepState, step: str) -> LogEntry:
        """The store counts the attempts anew with each entry."""
        return LogEntry(len(self._log) + 1, state, step, attempt=1)

    async def _record(self, state: SagaStepState, step: str, value: object = None) -> object:
        entry = self._next_entry(state, step)
        codec = self._plan.codecs[step] if state == "done" else self._plan.note_codec
        value = await self._workflow.steps.record(entry.name, value, codec, flush=True)
        self._log.append(entry)
        self._run.findings.is_in_new_saga_step = True
        return value

    @property
    def _tries(self) -> int:
        """Counted runs since the last entry, with this one. A requeue counts the attempts anew.

        In the entries of older releases, the attempt counts for the whole life of the job.
        """
        since = self._log[-1].attempt if self._log else 1
        return self._run.attempt - since + 1 if since <= self._run.attempt else self._run.attempt

    async def _has_used_spare_runs(self) -> bool:
        """Whether more than `SPARE_RUNS` have begun since the policy ended, by its attempts or by its time."""
        policy = self._plan.rules.defaults.retry
        if policy.max_attempts is not None and self._tries > policy.max_attempts + SPARE_RUNS:
            return True
        if policy.max_age is None or len(failures := await self._failures()) <= SPARE_RUNS:
            return False
        time_of_spare_runs = await self._journal.now() - failures[SPARE_RUNS].ended_at
        return await self._time_of_retries() - time_of_spare_runs >= policy.max_age

    async def _failures(self) -> list[AttemptRecord]:
        """Return the counted runs of the current step or undo function, the newest first."""
        return [run for run in reversed(await self._journal.earlier_runs()) if run.counted][: self._tries - 1]

    async def _decide(self, error: BaseException) -> JobOutcome | None:
        """Apply the saga's retry policy to the failure of a step or an undo function."""
        on_throttled = self._run.findings.note_throttled
        outcome = decide(self._job, error, self._plan.rules, self._tries, None, self._clock, on_throttled=on_throttled)
        max_age = self._plan.rules.defaults.retry.max_age
        if isinstance(outcome, Retry) and max_age is not None and await self._time_of_retries() >= max_age:
            return Bury(job=self._job, reason=outcome.reason, failure=outcome.failure)
        return outcome

    async def _retry_forecast(self, deadline: datetime | None = None) -> Callable[[Exception], bool]:
        """Return a function that says whether the next step or undo function would run again after an error."""
        if (max_age := self._plan.rules.defaults.retry.max_age) is not None:
            end = self._clock.now() + max_age - await self._time_of_retries()
            deadline = min(deadline or end, end)
        return partial(self._will_retry, deadline)

    def _will_retry(self, deadline: datetime | None, error: Exception) -> bool:
        is_stopping = self._cause is None and self._run.is_cancel_requested
        if is_stopping or any(each.is_in(error) for each in self._run.findings.given_up):
            return False
        outcome = decide(self._job, error, self._plan.rules, self._tries, None, self._clock)
        time_left = None if deadline is None else deadline - self._clock.now()
        return is_sure_retry(outcome, self._tries, self._plan.rules.defaults.retry.max_attempts, time_left)

    async def _time_of_retries(self) -> timedelta:
        """Return the time since the first failure of the current step or undo function."""
        failures = await self._failures()
        recorded = await self._journal.now() - failures[-1].ended_at if failures else timedelta()
        # A store keeps only the newest runs. Each older one counts with the wait of the policy.
        forgotten = range(1, self._tries - len(failures))
        return sum(map(self._plan.rules.defaults.retry.wait_after, forgotten), recorded)

    # Forward

    async def _go_forward(self) -> Retry | Snooze | None:
        deadline = await self._deadline()
        self._run.findings.has_deadline = deadline is not None
        was_cancelled = self._run.job.is_requeued and await self._was_cancelled()
        last_run = await self._last_run()
        for step in self._plan.steps[len(self._results) :]:
            is_in_doubt, was_waiting = _doubt_after(last_run, step)
            last_run = None
            await self._record_plan_with(step.name)
            # A step that has begun runs again in any case: it may have had its effect, or a signal.
            if not (is_in_doubt or was_waiting) and (why := self._why_stop(deadline, was_cancelled)):
                await self._stop(step, f"{why} before")
                break
            limit = step.timeout or self._plan.call_timeout
            match await self._call("step", step.name, step.do, limit, await self._retry_forecast(deadline)):
                case BaseException() as error:
                    return await self._after_failure(step, error, deadline, is_in_doubt=is_in_doubt)
                case Snooze() as wait:
                    return await self._after_wait(step, wait, deadline, is_in_doubt=is_in_doubt)
                case (result,):
                    await self._after_success(step, result)
        return None

    def _why_stop(self, deadline: datetime | None, was_cancelled: bool) -> str | None:
        if was_cancelled or self._run.is_cancel_requested:
            return "was cancelled"
        if deadline is not None and self._clock.now() >= deadline:
            return "has reached its timeout"
        return None

    async def _deadline(self) -> datetime | None:
        if (timeout := timeout_of(self._run.job.headers) or self._plan.timeout) is None:
            return None

        async def now() -> datetime:
            return self._clock.now()

        began: datetime = await self._workflow.run(BEGAN_STEP, now, None)
        return began + timeout

    async def _has_expired(self) -> bool:
        expires_at = self._run.expires_at
        is_late = expires_at is not None and self._clock.now() > expires_at
        return is_late and not self._log and not has_begun(await self._journal.earlier_runs())

    async def _was_cancelled(self) -> bool:
        return await self._journal.ask(lambda store: cancels.was_cancelled(store, self._job.id))

    async def _last_run(self) -> AttemptRecord | None:
        """Return the last run that may have called a step or an undo function."""
        return next((run for run in reversed(await self._journal.earlier_runs()) if has_begun([run])), None)

    async def _after_success(self, step: StepDefinition, result: object) -> None:
        """If the result cannot be stored, the job dies. The log then shows that the step has run."""
        try:
            self._add_result(step.name, await self._record("done", step.name, result))
        except EncodeError:
            if not any(entry.step == step.name for entry in self._log):
                await self._record("unresolved", step.name)
            raise

    async def _after_wait(
        self, step: StepDefinition, wait: Snooze, deadline: datetime | None, *, is_in_doubt: bool
    ) -> Snooze | None:
        # A step that has reached a wait has repeated all that came before it. A snooze or a retry has not.
        has_repeated = wait.suspends and not self._workflow.waits.has_step_to_retry
        if is_in_doubt := is_in_doubt and not has_repeated:
            wait = _within(replace(wait, note="it has put the job off"), step.name, _UNKNOWN)
        if not (why := self._why_stop(deadline, await self._was_cancelled())):
            left = wait.delay if deadline is None else max(deadline - self._clock.now(), timedelta())
            return replace(wait, delay=min(wait.delay, left))
        if not await self._workflow.waits.give_up():
            return replace(wait, delay=timedelta())
        # Only a step with an undo function is taken to have done more than wait. Under `once`, that is rolled back.
        may_have_acted = step.undo is not None and once_of(step.do) is None
        await self._stop(step, f"{why} during the wait of", is_unknown=is_in_doubt or may_have_acted)
        return None

    async def _after_failure(
        self, step: StepDefinition, error: BaseException, deadline: datetime | None, *, is_in_doubt: bool
    ) -> Retry | None:
        self._run.note_error(error)
        outcome = await self._decide(error)
        given_up = [each for each in self._run.findings.given_up if each.is_in(error)]
        earlier_doubt = await self._attempt_with_doubt(step) if is_in_doubt else None
        if earlier_doubt is None and any(each.was_unanswered for each in given_up):
            earlier_doubt = "an earlier attempt of a step within it"
        if once_of(step.do) is not None:
            is_unknown = False
        elif contains_error(error, WaitTimeoutError):
            is_unknown = step.undo is not None
            earlier_doubt = None
        else:  # A fatal error is the step's own answer, which ends the doubt about earlier attempts too.
            is_fatal = isinstance(outcome, Bury) and outcome.reason is DeadReason.FATAL
            is_unknown = leaves_doubt(error, is_fatal=is_fatal)
            earlier_doubt = None if is_fatal else earlier_doubt
        failure = describe(self._plan.rules, f"failed {step.name}", error)
        if earlier_doubt is not None and not is_unknown:
            is_unknown = True
            failure = _with_text(failure, f"{_EARLIER_DOUBT}{earlier_doubt}; the last attempt failed: {failure.text}")
        failure = _with_text(failure, _about(step.name, _UNKNOWN if is_unknown else _FAILED) + failure.text)
        is_in_time = isinstance(outcome, Retry) and (deadline is None or self._clock.now() + outcome.delay < deadline)
        # The worker may not have heard of a cancel yet, for which the store would bury the job instead of a retry.
        if isinstance(outcome, Retry) and is_in_time and not given_up and not await self._was_cancelled():
            return replace(outcome, failure=failure)
        await self._turn("failed", step, failure, is_unknown=is_unknown)
        return None

    async def _attempt_with_doubt(self, step: StepDefinition) -> str:
        """Name the last attempt whose own end has left doubt. The later ones have only passed that on."""
        unknown = _about(step.name, _UNKNOWN)
        for run in reversed(await self._journal.earlier_runs()):
            text = run.text or ""
            if not has_begun([run]) or run.outcome == "snoozed" or text.startswith(unknown + _EARLIER_DOUBT):
                continue
            if not text.startswith(unknown):
                return "an attempt that was interrupted"
            error = error_line(run.error_type, text.removeprefix(unknown))
            return f"attempt {run.attempt} ({cut(error, _EARLIER_ERROR_LIMIT)})"
        return "an earlier attempt"

    async def _stop(self, step: StepDefinition, when: str, *, is_unknown: bool = False) -> None:
        why = f"the saga {when} step {step.name!r}{', whose outcome is unknown' if is_unknown else ''}"
        await self._turn("stopped", step, describe(self._plan.rules, why, why), is_unknown=is_unknown)

    async def _turn(self, state: SagaStepState, step: StepDefinition, cause: FailureText, *, is_unknown: bool) -> None:
        """Record the end of the way forward. No undo function runs before that, and no step after it."""
        cause = replace(cause, fault=HALF_DONE_FAULT) if is_unknown else cause
        await self._record(state, step.name, _note_of(cause))
        self._cause = cause
        text = f"saga {self._plan.name!r} has {state} at {step.name!r}; undoing {len(self._results)} steps before it"
        self._tell(SAGA_COMPENSATING, "warning", text, self._run.error)

    # Backward

    async def _go_back(self, cause: FailureText) -> Retry | Snooze | Bury:
        states = {entry.step: entry.state for entry in self._log}
        ended_at = next(entry.step for entry in self._log if entry.state in ("failed", "stopped"))
        if cause.fault == HALF_DONE_FAULT and states[ended_at] != "unresolved":
            await self._record("unresolved", ended_at)
        # An undo function that has used its attempts gets new ones only by a requeue, which follows a death.
        last_death = str(await self._journal.last_death())
        failed: list[str] = []
        for step in reversed(self._plan.steps[: len(self._results)]):
            if step.undo is None or states[step.name] == "undone":
                continue
            if states[step.name] == "unresolved" and self._last_note(step.name).get("after") == last_death:
                failed.append(step.name)
                continue
            match await self._undo(step, step.undo):
                case Retry() | Snooze() as later:
                    return later
                case BaseException() as error:
                    self._run.note_error(error)
                    failed.append(step.name)
                    await self._workflow.waits.renew_after(error)
                    note = _note_of(describe(self._plan.rules, "", error))
                    await self._record("unresolved", step.name, {**note, "after": last_death})
                    text = f"step {step.name!r} of saga {self._plan.name!r} is not undone"
                    self._tell(SAGA_UNRESOLVED, "error", text, error)
                case (_,):
                    await self._record("undone", step.name)
        if failed or cause.fault == HALF_DONE_FAULT:
            return self._unresolved(cause, failed)
        return Bury(job=self._job, reason=DeadReason.COMPENSATED, failure=cause)

    def _last_note(self, step: str) -> Mapping[str, str]:
        entry = next(each for each in reversed(self._log) if each.step == step)
        return self._plan.note_codec.decode(self._journal.entries[entry.name]) or {}

    def _unresolved(self, cause: FailureText, failed: Sequence[str]) -> Bury:
        """Return the end of a saga whose undo functions have `failed`, or whose last step may have had its effect."""
        failure = _with_text(cause, f"{cause.text}; the steps before it are undone")
        if failed:
            note = self._last_note(failed[-1])
            failure = FailureText(error_type=note["error_type"], text=note["text"])
            if self._run.error is not None:  # An error of this run still has its traceback.
                failure = describe(self._plan.rules, "", self._run.error)
            why = error_line(cause.error_type, cause.text)
            names = ", ".join(map(repr, failed))
            failure = _with_text(failure, f"{names} could not be undone: {failure.text} (the saga ended with {why})")
        else:
            self._tell(SAGA_UNRESOLVED, "error", f"saga {self._plan.name!r} is half done: {failure.text}", None)
        return Bury(job=self._job, reason=DeadReason.UNRESOLVED, failure=replace(failure, fault=HALF_DONE_FAULT))

    async def _undo(self, step: StepDefinition, undo: Callable[..., Awaitable[object]]) -> _End | Retry:
        """Undo a step. The undo function's own attempts share one run.

        Those of the saga are retries of the job, which hold no worker.
        """
        limit = step.undo_timeout or self._plan.call_timeout
        result = self._results[step.name]
        by_saga = await self._retry_forecast()
        attempt = 1

        def will_retry(error: Exception) -> bool:
            return step.retries_undo(error, attempt) if step.has_own_retries else by_saga(error)

        end = await self._call("undo", step.name, undo, limit, will_retry, result)
        while isinstance(end, BaseException) and step.retries_undo(end, attempt):
            attempt += 1
            if step.delay:
                await self._run.pause(step.delay)
            end = await self._call("undo", step.name, undo, limit, will_retry, result)
        if isinstance(end, BaseException) and not step.has_own_retries:
            retry = await self._decide(end)
            if isinstance(retry, Retry) and not any(each.is_in(end) for each in self._run.findings.given_up):
                self._run.note_error(end)
                text = _about(f"{step.name}/undo", _FAILED) + retry.failure.text
                return replace(retry, failure=_with_text(retry.failure, text))
        return end

    # Calls of the program

    async def _call(
        self,
        what: str,
        step: str,
        function: Callable[..., Awaitable[object]],
        limit: timedelta,
        will_retry: Callable[[Exception], bool],
        *results: object,
    ) -> _End:
        """Call a step or an undo function. Raises if the run itself is to end."""
        self._journal.check_may_begin()
        # Copies: a change by a step would otherwise reach the next one only if no crash came between them.
        subject = copy.deepcopy(self._subject)
        self._run.findings.step_results = ResultCopies(self._results)
        name = step if what == "step" else f"{step}/undo"
        workflow = self._workflow
        reached = workflow.names.reached()
        workflow.turns.begin_call(name, will_retry)
        span = nullcontext() if self._spans is None else self._spans.span(what, step, self._report)
        enqueueing_once = workflow.steps.enqueueing_once(f"acemq.saga {name}")  # A `job.step` may have the same name.
        entry = self._next_entry("done" if what == "step" else "undone", step)
        if (once := once_of(function)) is not None:
            await self._journal.flush()
            function = partial(self._commit, once.for_task(function, self._own_store), entry, function)
        ends_at = self._time_outside_store() + limit
        try:
            with within_step(name, function, of_saga=True), span, enqueueing_once:
                async with time_limit(self._clock, limit, self._journal):
                    result = await self._run.until_suspended(begin_call, function, subject, *results)
        except KeyboardInterrupt, GeneratorExit:
            raise
        except BaseException as error:
            if self._run.fault is not None and not workflow.turns.is_retrying:
                raise  # It is no failure of the step, so nothing is undone.
            if isinstance(error, HandlerTimeoutError):
                workflow.steps.cancel_running()
                await self._run.wait_for_threads()
            if self._run.cancelled is not None:  # The cancellation counts even if the function has caught it.
                raise JobStoppedError(self._run.cancelled) from error
            if isinstance(error, asyncio.CancelledError) and (task := asyncio.current_task()) and task.cancelling():
                raise
            if entry.name in self._journal.entries:  # Its time has ended, but it has committed with its result.
                return (None,)
            await self._finish_running_steps(ends_at)
            workflow.turns.take_snooze()
            workflow.names.go_back_to(reached)
            await workflow.turns.reopen_failures(error)
            return error
        await self._finish_running_steps(ends_at)
        if (wait := workflow.turns.take_snooze()) is not None:
            return _within(wait, name)
        if isinstance(result, JobRestart):
            return FatalError("JobRestart is for workflows, as a saga could no longer undo its steps; use @jobs.task")
        if not isinstance(result, Ack) or result.verdict is Verdict.ACCEPT:
            await workflow.check_records_are_known()
            return (None if isinstance(result, Ack) else result,)
        if isinstance(snooze := decide(self._job, result, self._plan.rules, 0, None, self._clock), Snooze):
            return replace(snooze, note=_about(name, "has put the job off"))
        return error_of(result)

    async def _commit(
        self, function: JobFunction, entry: LogEntry, written: Callable[..., object], *arguments: object
    ) -> object:
        """Call a function under `once`, with its entry of the log as the record."""

        def encode(result: object, stamp: Stamp) -> EncodedResult:
            if entry.state == "undone":
                return self._plan.note_codec.encode(None, stamp)
            return self._plan.codecs[entry.step].encode(None if isinstance(result, Ack) else result, stamp)

        def call_with_copies(**dependencies: object) -> object:
            """A deadlock repeats this call, which may have changed its arguments by then."""
            return written(*map(copy_of, arguments), **dependencies)

        record = StepRecord(self._run, self._journal, self._workflow.steps.refuse, entry.name, encode)
        call = function.in_transaction(call_with_copies, record)
        result = await (call() if function.is_async else self._workflow.steps.commit_in_thread(call))
        if isinstance(result, BaseException):  # Its work is rolled back, so it must not count as done.
            raise result
        return result

    async def _finish_running_steps(self, ends_at: timedelta) -> None:
        """A `job.step` that outlasts its function gets the rest of that one's time. It must not run beside an undo."""
        if not self._workflow.turns.running or self._run.cancelled is not None:
            return
        steps = self._workflow.steps
        try:
            async with time_limit(self._clock, max(ends_at - self._time_outside_store(), timedelta()), self._journal):
                await steps.until_none_runs()
        except HandlerTimeoutError:
            steps.cancel_running()
            await steps.until_none_runs()
            await self._run.wait_for_threads()
        except asyncio.CancelledError:
            steps.cancel_running()
            raise
        if self._run.fault is not None and not self._workflow.turns.is_retrying:
            raise self._run.fault

    def _time_outside_store(self) -> timedelta:
        return timedelta(seconds=self._clock.monotonic() - self._journal.seconds_in_store())

    def _dead(self, reason: DeadReason, why: str) -> Bury:
        return Bury(job=self._job, reason=reason, failure=describe(self._plan.rules, reason, why))

    def _tell(self, name: str, level: Level, text: str, error: BaseException | None) -> None:
        shown = None if error is None else self._report.shown(error)
        self._report(Diagnostic(name, level, text, self._run.job.queue, None, self._job.id, self._run.attempt, shown))


def _about(step: str, text: str = "") -> str:
    """Return the text of a run that has ended within a step. The next run reads from it where it stands."""
    return f"{IN_STEP}{step!r} {text}"


def _within(wait: Snooze, step: str, state: str = "") -> Snooze:
    """Name the step in the note, and in the failure that a store may keep in its place."""
    failure = wait.failure
    if failure is not None:
        failure = _with_text(failure, _about(step, state or "waits after: ") + failure.text)
    return replace(wait, note=cut(_about(step, state + wait.note), ERROR_LIMIT), failure=failure)


def _doubt_after(run: AttemptRecord | None, step: StepDefinition) -> tuple[bool, bool]:
    """Return whether the step may have had its effect in that run or before it, and whether it has waited there."""
    if run is None:
        return False, False
    text = run.text or ""
    if once_of(step.do) is not None:  # Without a record it has not happened, unless it has gained `once` since.
        return text.startswith(_about(step.name, _UNKNOWN)), False
    if run.outcome == "snoozed":
        return text.startswith(_about(step.name, _UNKNOWN)), text.startswith(_about(step.name))
    return not text.startswith(_about(step.name, _FAILED)), False


def _with_text(failure: FailureText, text: str) -> FailureText:
    return replace(failure, text=cut(text, ERROR_LIMIT))


def _note_of(failure: FailureText) -> dict[str, str]:
    return {"error_type": failure.error_type, "text": failure.text, "fault": failure.fault}
