"""One run of a saga's job. It reads the saga's log, and continues behind the last entry, forward or backward.

The store would bury a job at a limit of attempts or age, also a half done one. So the job has neither limit, and this
module counts the attempts of each step.
"""

from __future__ import annotations

import asyncio
import copy
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, nullcontext
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq.core.clock import Clock
from acemq.core.telemetry import SAGA_COMPENSATING, SAGA_UNRESOLVED, Diagnostic, SagaSpans
from acemq.core.telemetry.diagnostics import Level
from acemq.errors import HandlerTimeoutError, JobStoppedError, UnreadableResultError
from acemq.jobs.context import within_step
from acemq.jobs.deaths import error_line
from acemq.jobs.headers import timeout_of
from acemq.jobs.limits import ERROR_LIMIT, cut
from acemq.jobs.runtime import JobRuntime
from acemq.jobs.saga_log import LogEntry, SagaStepState, has_begun, log_of
from acemq.jobs.stores.half_done import HALF_DONE_FAULT
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.task import Task
from acemq.jobs.values import AttemptRecord, Bury, DeadReason, EncodedResult, FailureText, Retry
from acemq.jobs.worker.failures import decide, describe
from acemq.jobs.worker.job_run import JobRun
from acemq.jobs.worker.step_codec import StepCodec
from acemq.patterns.saga import StepDefinition

SPARE_RUNS = 5
"""Runs of a step beyond its attempts. Only a run that has ended without the step's outcome leads to one."""


class SagaPlan(msgspec.Struct, frozen=True, kw_only=True):
    """A saga as its jobs run it."""

    name: str
    steps: Sequence[StepDefinition]
    codecs: Mapping[str, StepCodec]
    """For the result of each step."""
    note_codec: StepCodec
    """For the other entries of the log."""
    rules: Task[..., Any]
    """The task with the program's own options. It decides what the failure of a step means."""
    timeout: timedelta | None
    call_timeout: timedelta
    """Time limit of each step and undo function without its own."""


class SagaJobRun:
    def __init__(self, plan: SagaPlan, run: JobRun, runtime: JobRuntime, subject: object) -> None:
        self._plan, self._run, self._subject, self._steps = plan, run, subject, run.steps
        self._clock, self._report, self._spans = runtime.clock, runtime.report, SagaSpans.of(None)
        self._job, self._attempt = run.job.job, run.job.attempt + 1
        self._log: list[LogEntry] = []
        self._results: dict[str, object] = {}
        """Of the steps that are done, in their order."""
        self._cause: FailureText | None = None
        """Why the saga is being undone."""
        self._earlier_runs: Sequence[AttemptRecord] | None = None

    async def run(self) -> Retry | Bury | None:
        """Return the outcome of the job. `None`: all steps are done."""
        self._restore(await self._steps.read(self._plan.name))
        if self._tries > (self._plan.rules.defaults.retry.max_attempts or 1) + SPARE_RUNS:
            return self._dead(DeadReason.EXHAUSTED, f"{self._tries - 1} runs in a row have ended at the same step")
        if self._cause is None:
            if await self._has_expired():
                return self._dead(DeadReason.EXPIRED, "no worker has started it before its expiry")
            if retry := await self._go_forward():
                return retry
        return None if self._cause is None else await self._go_back(self._cause)

    # The log

    def _restore(self, recorded: Mapping[str, EncodedResult]) -> None:
        self._log = log_of(recorded)
        for entry in self._log:
            if entry.state == "done":
                self._check_place(entry.step, len(self._results))
                self._results[entry.step] = self._plan.codecs[entry.step].decode(recorded[entry.name])
            elif entry.state in ("failed", "stopped"):
                self._cause = FailureText(**self._plan.note_codec.decode(recorded[entry.name]))

    def _check_place(self, step: str, place: int) -> None:
        names = [each.name for each in self._plan.steps]
        if names[place : place + 1] != [step]:
            now = f"has it as step {names.index(step) + 1}" if step in names else "no longer has it"
            raise UnreadableResultError(
                f"step {step!r} is recorded as step {place + 1}, and saga {self._plan.name!r} {now}; "
                "deploy a version that begins with the recorded steps, then requeue"
            )

    async def _record(self, state: SagaStepState, step: str, value: object = None) -> object:
        entry = LogEntry(len(self._log) + 1, state, step, self._attempt)
        codec = self._plan.codecs[step] if state == "done" else self._plan.note_codec
        value = await self._steps.record(entry.name, value, codec)
        self._log.append(entry)
        return value

    @property
    def _tries(self) -> int:
        """Counted runs since the last entry, with this one. A requeue counts the attempts anew."""
        since = self._log[-1].attempt if self._log else 1
        return self._attempt - since + 1 if since <= self._attempt else self._attempt

    # Forward

    async def _go_forward(self) -> Retry | None:
        deadline = await self._deadline()
        was_cancelled = self._run.job.is_requeued and await self._was_cancelled()
        for number, step in enumerate(self._plan.steps[len(self._results) :]):
            is_cancelled = was_cancelled or self._run.is_cancel_requested
            limit = step.timeout or self._plan.call_timeout
            left = limit if deadline is None else deadline - self._clock.now()
            # A step that may have had its effect runs again in any case, as its undo function needs the result.
            if (is_cancelled or left < limit) and not (number == 0 and await self._is_in_doubt(step)):
                if is_cancelled or left <= timedelta():
                    await self._stop_before(step, is_cancelled=is_cancelled)
                    break
                limit = left
            result, error = await self._call("step", step.name, step.do, limit)
            if error is not None:
                return await self._after_failure(step, error, deadline)
            self._results[step.name] = await self._record("done", step.name, result)
        return None

    async def _deadline(self) -> datetime | None:
        if (timeout := timeout_of(self._run.job.headers) or self._plan.timeout) is None:
            return None

        async def now() -> datetime:
            return self._clock.now()

        began: datetime = await self._steps.run("0. began", now)
        return began + timeout

    async def _has_expired(self) -> bool:
        expires_at = self._run.expires_at
        is_late = expires_at is not None and self._clock.now() > expires_at
        return is_late and not self._log and not has_begun(await self._read_earlier_runs())

    async def _was_cancelled(self) -> bool:
        """Whether the job was ever cancelled. After a requeue, only the audit has that."""
        acts = await self._steps.ask(self._plan.name, lambda store: store.audit(None, PAGE_LIMIT, self._job.id))
        return any(act.action == "cancel" for act in acts.rows)

    async def _is_in_doubt(self, step: StepDefinition) -> bool:
        """Whether the last run may have ended within the step: by a crash, a stop, or an error of the store."""
        runs = [run for run in await self._read_earlier_runs() if run.outcome != "snoozed"]
        return bool(runs) and not (runs[-1].text or "").startswith(_failure_of(step))

    async def _read_earlier_runs(self) -> Sequence[AttemptRecord]:
        if self._earlier_runs is None:
            self._earlier_runs = await self._steps.ask(self._plan.name, lambda store: store.attempts(self._job.id))
        return self._earlier_runs

    async def _after_failure(
        self, step: StepDefinition, error: BaseException, deadline: datetime | None
    ) -> Retry | None:
        self._run.error = error
        outcome = decide(self._job, error, self._plan.rules, self._tries, None)
        failure = describe(self._plan.rules, f"failed {step.name}", error)
        failure = replace(failure, text=cut(_failure_of(step) + failure.text, ERROR_LIMIT))
        is_in_time = isinstance(outcome, Retry) and (deadline is None or self._clock.now() + outcome.delay < deadline)
        # The worker may not have heard of a cancel yet, for which the store would bury the job instead of a retry.
        if isinstance(outcome, Retry) and is_in_time and not await self._was_cancelled():
            return replace(outcome, failure=failure)
        await self._turn("failed", step, failure)
        return None

    async def _stop_before(self, step: StepDefinition, *, is_cancelled: bool) -> None:
        why = f"the saga {'was cancelled' if is_cancelled else 'has reached its timeout'} before step {step.name!r}"
        await self._turn("stopped", step, describe(self._plan.rules, why, why))

    async def _turn(self, state: SagaStepState, step: StepDefinition, cause: FailureText) -> None:
        """Record the end of the way forward. No undo function runs before that, and no step after it."""
        await self._record(state, step.name, {"error_type": cause.error_type, "text": cause.text, "fault": cause.fault})
        self._cause = cause
        text = f"saga {self._plan.name!r} has {state} at {step.name!r}; undoing {len(self._results)} steps before it"
        self._tell(SAGA_COMPENSATING, "warning", text, self._run.error)

    # Backward

    async def _go_back(self, cause: FailureText) -> Bury:
        states = {entry.step: entry.state for entry in self._log}
        errors: dict[str, BaseException] = {}
        for step in reversed(self._plan.steps[: len(self._results)]):
            if step.undo is None or states[step.name] == "undone":
                continue
            if (error := await self._undo(step, step.undo)) is None:
                await self._record("undone", step.name)
                continue
            errors[step.name] = error
            if states[step.name] != "unresolved":
                await self._record("unresolved", step.name)
            self._tell(SAGA_UNRESOLVED, "error", f"step {step.name!r} of saga {self._plan.name!r} is not undone", error)
        if not errors:
            return Bury(job=self._job, reason=DeadReason.COMPENSATED, failure=cause)
        self._run.error = next(iter(errors.values()))
        failure = describe(self._plan.rules, DeadReason.UNRESOLVED, self._run.error)
        why = error_line(cause.error_type, cause.text)
        text = f"{', '.join(map(repr, errors))} could not be undone: {failure.text} (the saga ended with {why})"
        failure = replace(failure, text=cut(text, ERROR_LIMIT), fault=HALF_DONE_FAULT)
        return Bury(job=self._job, reason=DeadReason.UNRESOLVED, failure=failure)

    async def _undo(self, step: StepDefinition, undo: Callable[..., Awaitable[object]]) -> BaseException | None:
        """Return the error of the last attempt. They share one run, so that no cancel can bury the job between them."""
        limit, error = step.undo_timeout or self._plan.call_timeout, None
        for attempt in range(step.attempts):
            if attempt and step.delay:
                await self._run.pause(step.delay)
            _, error = await self._call("undo", step.name, undo, limit, self._results[step.name])
            if error is None:
                break
        return error

    # Calls of the program

    async def _call(
        self, what: str, step: str, function: Callable[..., Awaitable[object]], limit: timedelta, *results: object
    ) -> tuple[object, BaseException | None]:
        """Return the result or the error of a step or an undo function. Raises if the run itself is to end."""
        self._steps.check_may_begin()
        # A copy: a change by a step would otherwise reach the next one only if no crash came between them.
        subject = copy.deepcopy(self._subject)
        span = nullcontext() if self._spans is None else self._spans.span(what, step, self._report)
        try:
            with within_step(step if what == "step" else f"{step}/undo", function), span:
                async with _limited(self._clock, limit):
                    return await function(subject, *results), None
        except (KeyboardInterrupt, GeneratorExit):
            raise
        except BaseException as error:
            if self._run.cancelled is not None:  # also if the function has caught its cancellation
                raise JobStoppedError(self._run.cancelled) from error
            if isinstance(error, asyncio.CancelledError) and (task := asyncio.current_task()) and task.cancelling():
                raise
            return None, error

    def _dead(self, reason: DeadReason, why: str) -> Bury:
        return Bury(job=self._job, reason=reason, failure=describe(self._plan.rules, reason, why))

    def _tell(self, name: str, level: Level, text: str, error: BaseException | None) -> None:
        shown = None if error is None else self._report.shown(error)
        self._report(Diagnostic(name, level, text, self._run.job.queue, None, self._job.id, self._attempt, shown))


def _failure_of(step: StepDefinition) -> str:
    return f"step {step.name!r} failed: "


@asynccontextmanager
async def _limited(clock: Clock, limit: timedelta) -> AsyncGenerator[None]:
    """A time limit by the worker's clock, which a test may move."""
    timeout = asyncio.timeout(None)
    try:
        async with timeout:
            timer = clock.call_later(limit.total_seconds(), partial(timeout.reschedule, 0))
            try:
                yield
            finally:
                timer.cancel()
    except TimeoutError as error:
        if timeout.expired():
            raise HandlerTimeoutError(limit) from error
        raise
