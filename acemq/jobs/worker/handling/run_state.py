"""The state of one run of a job, which the parts of a worker share."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Any

lazy from opentelemetry.trace import Span

from acemq._drivers.sentry import SentryScope
from acemq._guards import StartedWork
from acemq.engine.dependencies import is_success
from acemq.engine.telemetry import JOB_RETRYING, JOB_SIGNAL_UNREAD, Diagnostic
from acemq.errors import FatalError, LeaseLostError
from acemq.jobs.stores.signals import ENDED
from acemq.jobs.tasks.calls import Call
from acemq.jobs.tasks.context import CancelReason
from acemq.jobs.tasks.signals import describe_unread
from acemq.jobs.tasks.snooze import JobRestart
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import (
    Bury,
    CompletedKey,
    DeadReason,
    EncodedResult,
    FetchedJob,
    JobOutcome,
    KeptResult,
    Progress,
    Snooze,
)
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.idempotency_claim import ClaimOfJob
from acemq.jobs.worker.handling.own_end import OwnEnd
from acemq.jobs.worker.handling.run_limit import RunLimit
from acemq.jobs.worker.settling.failures import decide, is_sure_retry
from acemq.jobs.worker.workflow.branches import Branches
from acemq.jobs.worker.workflow.findings import WorkflowFindings


class RunState(ABC):
    """A job, from its fetch to its settlement. Other files read these attributes. Only the run's methods set them.

    Two of its parts are there for others to write to: `findings` for steps, waits and sagas, and `own_end` for
    `finish_in` and `once`. `JobRun` is the subclass that drives the run.
    """

    _worker: WorkerContext
    job: FetchedJob
    task: Task[..., Any]
    renewed_at: float
    """The moment before the last call that began or renewed its lease, by the worker's clock."""
    expires_at: datetime | None
    """The time at which the job expires, by the worker's clock."""
    started: StartedWork
    findings: WorkflowFindings
    own_end: OwnEnd

    # Most runs change few attributes, so the class has their first values.

    # What the worker knows before the handler runs
    arguments: Mapping[str, object]
    refusal: Bury | Snooze | None = None
    """The outcome of a job that cannot run."""
    is_above_version = False
    results: Mapping[str, Any] = frozendict()
    """Results of the jobs that it has waited for."""
    first_entries: dict[str, EncodedResult] | None = None
    """The records of the job, if the check of its version has read them."""
    claim: ClaimOfJob | None = None

    # The running handler
    has_begun = False
    limit: RunLimit
    span: Span | None = None
    sentry_scope: SentryScope | None = None
    dependencies: Sequence[object] = ()
    branches: Branches | None = None
    ended_calls: tuple[object, ...] = ()
    progress: Progress | None = None
    stored_progress: Progress | None = None

    # Its cancellation
    cancelled: CancelReason | None = None
    """The first reason counts, unless the lease is lost later."""
    cancelled_at = 0.0
    is_cancel_requested = False
    """A saga was cancelled, or another job has done its work. Its run goes on, as it must undo the steps."""
    kept_lock: str | None = None
    """The handler has outlasted its time to end, and the worker waits for it because the job has this lock."""
    _has_seen_stop = False

    # Its end
    is_over = False
    """The run has ended or was abandoned. Its handler can no longer change the job."""
    ended_at = 0.0
    result: KeptResult | None = None
    completed: CompletedKey | None = None
    """The idempotency key that its success completes."""
    error: BaseException | None = None
    is_repeatable = False
    """acemq has ended the run, and not its handler. If the job is unreadable, it is left for another build."""

    # What only the workflow of the run knows

    @property
    @abstractmethod
    def is_suspended(self) -> bool:
        """Whether a wait has ended the handler."""

    @property
    @abstractmethod
    def is_replaying(self) -> bool:
        """Whether the handler may still be on its way to its last suspension. Its reports of progress are old then."""

    @property
    @abstractmethod
    def _is_resumable(self) -> bool:
        """Whether another run would repeat no work: the handler has not begun, or its workflow is between steps."""

    # Its outcome

    @property
    def attempt(self) -> int:
        """The number by which the store counts this run."""
        return 1 if self.findings.has_new_attempts else self.job.attempt + 1

    def decide(self, result: object) -> JobOutcome | None:
        """Return what becomes of the job if its handler ends with this result."""
        outcome = decide(
            self.job.job,
            result,
            self.task,
            self.attempt,
            self.cancelled,
            self._worker.clock,
            is_resumable=self._is_resumable,
            on_throttled=self.findings.note_throttled,
        )
        return self.findings.amend(outcome, result)

    def is_chosen_end(self, result: object) -> bool:
        """Whether the handler's code ends the job on purpose: it returns, rejects it, or raises a fatal error."""
        if isinstance(result, JobOutcome) or self.task.defaults.is_saga:
            return False
        if is_success(result) or isinstance(result, JobRestart):
            return True
        outcome = self.decide(result)
        return isinstance(outcome, Bury) and outcome.reason in (DeadReason.FATAL, DeadReason.REJECTED)

    def will_retry(self, error: Exception) -> bool:
        """Whether the job would run again if its handler raised this error now."""
        age = self._worker.clock.now() - self.job.scheduled_for
        time_left = None if (max_age := self.task.defaults.max_age) is None else max_age - age
        return is_sure_retry(self.decide(error), self.attempt, self.job.max_attempts, time_left)

    def check_return(self, result: object) -> None:
        """Raise if the handler may have left its work because of `job.cancelled`, or meant to restart.

        Call it before any commit.
        """
        if isinstance(result, Call) and self.task.declares_restart:
            raise FatalError(
                "the task has returned a call, which restarts nothing; "
                "return JobRestart(task.call(…)), and then requeue the job"
            )
        if result is None and self._has_seen_stop and not self.is_suspended and self.own_end.transaction is None:
            raise FatalError(
                f"the task has returned None after job.cancelled was '{self.cancelled}', so it may be half done; "
                "to stop, call job.raise_if_cancelled(), or return Ack.accept() if no work is left; "
                "then requeue the job"
            )

    @property
    def has_finished_waits(self) -> bool:
        return self.first_entries is not None and any(name.startswith(ENDED) for name in self.first_entries)

    # Its lease

    @property
    def lease_left(self) -> float:
        """Seconds until another worker may recover the job."""
        return (
            self.renewed_at + self._worker.settings.heartbeat_timeout.total_seconds() - self._worker.clock.monotonic()
        )

    @property
    def has_lease(self) -> bool:
        return not self.is_over and self.cancelled is not CancelReason.LEASE_LOST and self.lease_left > 0

    def lease_lost_error(self) -> LeaseLostError:
        return LeaseLostError(f"job {self.job.job.id}", self.job.job.fence)

    def note_heartbeat(self, sent_at: float, progress: Progress | None) -> None:
        """The store has renewed the lease, and has saved this progress."""
        self.renewed_at = max(self.renewed_at, sent_at)
        if progress is not None:
            self.stored_progress = progress

    # Its reports

    def note_error(self, error: BaseException) -> None:
        """Keep the error for the report of the outcome."""
        self.error = error

    def forget_error(self) -> None:
        """Its traceback refers to the run, and would keep the arguments in memory."""
        self.error = None

    def report_progress(self, progress: Progress) -> None:
        if not self.is_over:
            self.progress = progress
            if not self._worker.has_progress.is_set():
                with suppress(RuntimeError):  # the event loop has ended
                    self._worker.loop.call_soon_threadsafe(self._worker.has_progress.set)

    def report_step_retry(self, step: str, delay: timedelta, error: Exception) -> None:
        text = f"step {step!r} runs again in {delay.total_seconds():.1f} s after {type(error).__qualname__}"
        self._warn(JOB_RETRYING, text, self.task.report.shown(error))

    def report_unread(self, signals: Sequence[str]) -> None:
        if signals:
            self._warn(JOB_SIGNAL_UNREAD, describe_unread(signals))

    def _warn(self, name: str, text: str, error: BaseException | None = None) -> None:
        job = self.job
        text = f"{text} [task={job.task} fence={job.job.fence}]"
        self._worker.runtime.report(Diagnostic(name, "warning", text, job.queue, None, job.job.id, self.attempt, error))

    @property
    def worker_context(self) -> WorkerContext:
        return self._worker
