"""Logs, diagnostics, metrics and ends of spans of a worker."""

import asyncio
import traceback
from collections.abc import Sequence
from datetime import timedelta
from types import FrameType

import msgspec

from acemq._drivers.sentry import within_scope
from acemq.core.builds import AWAITS_BUILD
from acemq.core.clock import utc_timestamp
from acemq.engine import telemetry as names
from acemq.engine.telemetry import Diagnostic
from acemq.engine.telemetry.diagnostics import Level
from acemq.engine.telemetry.spans import end_span, fail_span
from acemq.jobs.stores.deaths import Death
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.tasks.telemetry import error_line
from acemq.jobs.values import (
    BreakerState,
    Bury,
    FailureText,
    GiveBack,
    JobOutcome,
    Recovered,
    Retry,
    Snooze,
    Succeed,
)
from acemq.jobs.values.schedules import Occurrence, ScheduledCall, ScheduleRecord
from acemq.jobs.worker.handling.run_state import RunState

_IDS_PER_LINE = 20
_MAX_FRAMES = 30
_OUTCOMES: dict[type, str] = {
    Succeed: "succeeded",
    Retry: "retried",
    GiveBack: "given_back",
    Snooze: "snoozed",
    Bury: "dead",
}


class JobReporter:
    """Reports the outcomes of jobs to operators. It never logs their arguments."""

    def __init__(self, runtime: JobRuntime) -> None:
        self._report = runtime.report
        self._telemetry = runtime.telemetry
        self._count = runtime.telemetry.count
        self._deaths = runtime.deaths

    def settled(self, run: RunState, outcome: JobOutcome) -> None:
        """The store has recorded an outcome."""
        if self._telemetry.metering or run.span is not None:
            self._measure(run, outcome)
        match outcome:
            case Succeed() | Snooze():
                if run.cancelled is not None and isinstance(outcome, Succeed) and outcome.note:
                    doubt = f"the job has succeeded, but may be half done: it {outcome.note}"
                    self._event(names.JOB_STOP_IGNORED, "warning", doubt, run)
                elif (problem := run.findings.problem) and isinstance(outcome, Snooze):
                    self._event(names.JOB_WAIT_STALLED, "error", f"the job keeps waiting: it {problem}", run)
            case Bury(reason=reason):
                job = run.job
                why = _named(outcome.failure) if outcome.failure else ""
                death = Death(job.job, job.task, job.queue, run.attempt, reason, why)
                with within_scope(run.sentry_scope):
                    self._deaths.report(death, self._error(run), ends_run=True)
                run.forget_error()
            case Retry():
                text = f"the job runs again in {outcome.delay.total_seconds():.1f} s: {_named(outcome.failure)}"
                self._event(names.JOB_RETRYING, "warning", text, run)
            case GiveBack():
                self._event(names.JOB_GIVEN_BACK, "info", "interrupted by the stop of its worker", run)

    def committed(self, run: RunState, outcome: JobOutcome) -> None:
        """The handler's own transaction has recorded the success. `outcome` is how the handler ended after that."""
        self.settled(run, Succeed(job=outcome.job))
        if not isinstance(outcome, Succeed):
            if isinstance(outcome, Retry | Bury) and outcome.failure:
                why = _named(outcome.failure)
            else:
                why = "stopped"
            text = f"the job has succeeded by its own commit, but the rest of its handler has not: {why}"
            self._event(names.JOB_FAILED_AFTER_COMMIT, "error", text, run)

    def _measure(self, run: RunState, outcome: JobOutcome) -> None:
        if isinstance(outcome, Succeed) and outcome.duplicate_of:
            word = "duplicate"
        elif isinstance(outcome, Snooze) and outcome.failure is not None:
            word = "retried"
        else:
            word = _OUTCOMES[type(outcome)]
        if self._telemetry.metering and run.has_begun:
            self._telemetry.ended(run.job.queue, run.job.task, word, run.ended_at - run.limit.began_at)
        if run.claim is not None and run.claim.answer is not None:
            self._count("idempotency", task=run.job.task, answer=run.claim.answer)
        self._end_span(run, word, has_failed=word == "retried" or isinstance(outcome, Bury))

    def awaits_build(self, run: RunState, cause: FailureText, time_left: timedelta | None) -> None:
        limit = "" if time_left is None else f", for {time_left.total_seconds():.0f} s at most"
        text = f"the job {AWAITS_BUILD}{limit}: {_named(cause)}"
        self._event(names.AWAITING_BUILD, "warning", text, run)

    def start_refused(self) -> None:
        self._count("conflict", step="start")

    def conflict(self, run: RunState) -> None:
        """The store has refused the end of a run."""
        self._count("conflict", step="settle")
        self._end_span(run, "lost")
        self._event(names.JOB_CONFLICT, "warning", "the worker has lost the job; its end is not recorded", run)

    def lease_lost(self, run: RunState) -> None:
        self._count("conflict", step="heartbeat")
        self._count("lease.lost", task=run.job.task)
        self._end_span(run, "lost")
        self._event(names.JOB_LEASE_LOST, "warning", "the lease of the job has expired; its handler was cancelled", run)

    def abandoned(self, run: RunState) -> None:
        self._count("abandoned", task=run.job.task)
        text = "the handler ignores its cancellation, and still runs"
        if run.kept_lock is not None:
            text += f"; its job keeps the lock {run.kept_lock!r} until the handler or this process ends"
        self._event(names.JOB_ABANDONED, "error", text, run)

    def loop_blocked(
        self, loop: asyncio.AbstractEventLoop, at: FrameType, seconds: float, tasks: Sequence[str]
    ) -> None:
        """Name the call that blocks the loop, from another thread. The first warning has only one frame."""
        stack = reversed(traceback.extract_stack(at, 1 if seconds <= 1 else _MAX_FRAMES))
        where = ", called by ".join(f"{call.name} ({call.filename}:{call.lineno})" for call in stack)
        text = (
            f"the event loop is blocked for {seconds:g} s, so no heartbeat is sent for the jobs of {', '.join(tasks)}. "
            f"Make calls that block in a plain `def` task. It is in {where}"
        )
        self._report.log(diagnostic := Diagnostic(names.JOB_LOOP_BLOCKED, "warning", text))
        loop.call_soon_threadsafe(self._report.tell, diagnostic)

    def heartbeat_failed(self, tasks: Sequence[str]) -> None:
        for task in tasks or ("",):
            self._count("heartbeat.failed", task=task)

    def recovered(self, recovered: Recovered) -> None:
        counts = {name: count for name, count in msgspec.structs.asdict(recovered).items() if count}
        for name, count in counts.items():
            self._count("recovered", count, outcome=name)
        if what := ", ".join(f"{count} {name}" for name, count in counts.items()):
            self._report(Diagnostic(names.JOB_RECOVERED, "warning", f"jobs of lost workers: {what}"))

    def occurred(self, occurrence: Occurrence, call: ScheduledCall) -> None:
        name = occurrence.name
        at = occurrence.due_at
        self._count("tick", occurrence.count, schedule=name, outcome=occurrence.outcome)
        match occurrence.outcome:
            case "made":
                self._telemetry.enqueued(call.queue, call.task, is_new=True)
            case "skipped":
                skip = f"schedule {name} skips {utc_timestamp(at)}, as its job {occurrence.job_id} has not ended"
                self._report(Diagnostic(names.JOB_SCHEDULE_SKIPPED, "info", skip, call.queue))
            case "missed":
                text = f"schedule {name} has missed {occurrence.count:,} of its occurrences, from {utc_timestamp(at)}"
                self._report(Diagnostic(names.JOB_SCHEDULE_MISSED, "warning", text, call.queue))

    def schedule_left_out(self, schedule: ScheduleRecord, obstacle: str) -> None:
        text = f"this worker leaves out schedule {schedule.name!r}: {obstacle}"
        self._report(Diagnostic(names.JOB_SCHEDULE_STALLED, "error", text, schedule.call.queue))

    def tick_refused(self, schedule: ScheduleRecord, error: Exception) -> None:
        text = f"this worker could not tick schedule {schedule.name!r}, and keeps trying: {error}"
        self._report(Diagnostic(names.JOB_SCHEDULE_STALLED, "error", text, schedule.call.queue))

    def schedule_stands_still(self, schedule: ScheduleRecord, cause: str) -> None:
        text = f"schedule {schedule.name!r} stands still: {cause}"
        self._report(Diagnostic(names.JOB_SCHEDULE_STALLED, "error", text, schedule.call.queue))

    def breaker_opened(self, breaker: BreakerState) -> None:
        self._count("breaker", task=breaker.task, event="opened")
        self._report(
            Diagnostic(names.JOB_BREAKER, "warning", f"the circuit breaker of {breaker.task} is open; its jobs wait")
        )

    def breaker_closed(self, breaker: BreakerState) -> None:
        self._count("breaker", task=breaker.task, event="closed")
        self._report(Diagnostic(names.JOB_BREAKER, "warning", f"the circuit breaker of {breaker.task} is closed again"))

    def left_running(self, runs: Sequence[RunState]) -> None:
        for run in runs:
            self._end_span(run, "lost")
        jobs = _some([f"{run.job.job.id} ({run.job.task})" for run in runs])
        text = f"still running at the end of the drain: {jobs}; other workers recover them"
        self._report(Diagnostic(names.JOB_LEFT_RUNNING, "error", text))

    def worker_started(self, worker: str, queues: Sequence[str]) -> None:
        self._tell(Diagnostic(names.JOB_WORKER_STARTED, "info", f"worker {worker} works on {', '.join(queues)}"))

    def worker_stopped(self, worker: str, unsettled: Sequence[str]) -> None:
        if unsettled:
            text = f"the store has not recorded the end of {_some(unsettled)}; other workers recover them"
            self._report(Diagnostic(names.JOB_LEFT_RUNNING, "error", text))
        self._tell(Diagnostic(names.JOB_WORKER_STOPPED, "info", f"worker {worker} has stopped"))

    def _tell(self, diagnostic: Diagnostic) -> None:
        """Log at level DEBUG only, as an `App` logs its own start and stop."""
        self._report.log(diagnostic, quietly=True)
        self._report.tell(diagnostic)

    def _error(self, run: RunState) -> BaseException | None:
        return None if run.error is None else run.task.report.shown(run.error)

    def _end_span(self, run: RunState, outcome: str, *, has_failed: bool = True) -> None:
        if run.span is not None:
            if has_failed:
                error = self._error(run)
                fail_span(run.span, outcome if error is None else error)
            end_span(run.span, outcome)

    def _event(self, name: str, level: Level, text: str, run: RunState) -> None:
        job = run.job
        message = f"{text} [task={job.task} fence={job.job.fence}]"
        with within_scope(run.sentry_scope):
            self._report(Diagnostic(name, level, message, job.queue, None, job.job.id, run.attempt, self._error(run)))
        run.forget_error()


def _named(failure: FailureText) -> str:
    return error_line(failure.error_type, failure.text)


def _some(jobs: Sequence[str]) -> str:
    more = len(jobs) - _IDS_PER_LINE
    return ", ".join(jobs[:_IDS_PER_LINE]) + (f" and {more} more" if more > 0 else "")
