"""Reports dead jobs, whether their own run or the store has decided that."""

from collections.abc import Container

from acemq.engine.telemetry import JOB_DEAD, Diagnostic, Reporter
from acemq.engine.telemetry.diagnostics import Level
from acemq.jobs.stores.deaths import Death
from acemq.jobs.tasks.telemetry import JobTelemetry
from acemq.jobs.values import DeadReason


def error_line(error_type: str | None, text: str | None) -> str:
    """Return a stored error with its class, as in `KeyError: 'id'`. An error without a text is stored as its class."""
    return ": ".join(dict.fromkeys(filter(None, (error_type, text))))


class DeathReports:
    """Hands each death to the log, `on_diagnostic` and the metrics, and keeps a summary for the health."""

    def __init__(self, tasks: Container[str], report: Reporter, telemetry: JobTelemetry) -> None:
        self.tasks, self._report, self._telemetry = tasks, report, telemetry
        self.count = 0
        self.summary = ""
        """Empty until a job has died."""

    def report(self, death: Death, error: BaseException | None = None, *, ends_run: bool = False) -> None:
        """A cancellation is no failure. It counts in the metric only if a worker has ended a run for it."""
        job = death.job
        reason = death.reason
        is_cancelled = reason is DeadReason.CANCELLED
        self.count += 1
        cause = reason if error is None else f"{reason}, {type(error).__name__}"
        self.summary = f"{self.count:,} reported by this process; the last is {job.id} of {death.task} ({cause})"
        if ends_run or not is_cancelled:
            self._telemetry.count("dead", queue=death.queue, task=death.task, reason=reason.value)
        text = (
            f"the job is dead, {reason}: {death.error or reason.meaning}; next step: {reason.next_step} "
            f"[task={death.task} fence={job.fence}]"
        )
        level: Level = "info" if is_cancelled or reason is DeadReason.COMPENSATED else "error"
        facts = death.queue, None, job.id, death.attempt, error
        self._report(Diagnostic(JOB_DEAD, level, text, *facts, task=death.task, reason=reason.value))
