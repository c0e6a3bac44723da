"""What the workflow or saga of a run has found out. The settlement needs it after the `Workflow` is gone."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any

from msgspec.structs import replace

from acemq.jobs.formats.step_failures import in_step
from acemq.jobs.values import Bury, FailureText, JobOutcome, Retry
from acemq.jobs.worker.settling.failures import GivenUp, with_failed_steps


class WorkflowFindings:
    """Steps, waits and sagas write these, and the run reads them. A job without steps keeps the first values."""

    has_new_attempts = False
    """The run has recorded progress, after which the store counts it as the first attempt."""
    given_up: tuple[GivenUp, ...] = ()
    """The errors of the steps that have used up their own retries."""
    failed_steps: Sequence[str] = ()
    """The steps whose failures are final, if the handler has failed."""
    raised_in: str | None = None
    """The step whose error has ended the handler."""
    replaced_error: FailureText | None = None
    """The error of that step, if the handler has raised another one in its place."""
    problem = ""
    """Why the suspended job cannot continue until a person acts."""
    taken_signals: set[str] | None = None
    """The entries of the signals that the job has read, if it has waits."""
    step_results: Mapping[str, Any] = frozendict()
    """The results of the steps that a saga has completed."""
    has_deadline = False
    """The time limit of its saga ends each wait."""
    is_in_new_saga_step = False
    """No other build has been in this step of the saga, so none has caused a fault in it."""
    retry_after: timedelta | None = None
    """The longest time for which a throttled failure of the handler or of a step holds the job's group."""

    def note_throttled(self, retry_after: timedelta) -> None:
        self.retry_after = max(retry_after, self.retry_after or retry_after)

    def amend(self, outcome: JobOutcome | None, result: object) -> JobOutcome | None:
        """Name the steps that have failed. A step that has used up its own retries gets none of the task's."""
        if isinstance(outcome, Retry) and any(each.is_in(result) for each in self.given_up):
            outcome = Bury(job=outcome.job, reason=outcome.reason, failure=outcome.failure)
        # A final failure has a note in the timeline already.
        is_unrecorded = self.raised_in not in self.failed_steps
        if self.raised_in and is_unrecorded and isinstance(outcome, Retry | Bury) and outcome.failure:
            outcome = replace(outcome, failure=in_step(outcome.failure, self.raised_in, self.replaced_error))
        if self.failed_steps and isinstance(outcome, Bury):
            return with_failed_steps(outcome, self.failed_steps)
        return outcome
