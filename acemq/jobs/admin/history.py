"""The life of one job, put together from its record, its attempts and the audit."""

from collections.abc import Sequence
from datetime import datetime

import msgspec

from acemq.jobs.formats.builds import BuildWait
from acemq.jobs.values import AttemptRecord, AuditRecord, JobRecord, JobState


class JobEvent(msgspec.Struct, frozen=True):
    """Something that has happened to a job."""

    at: datetime
    kind: str
    """`enqueued`, `started`, how a run or the job ended, or the action of an operator."""
    by: str | None = None
    """The creator, worker or operator."""
    attempt: int | None = None
    fence: int | None = None
    detail: str = ""
    quoted_error: str = ""
    """The part of `detail` that is the text of an error. The Deck hides it from the role `view`."""


def history_of(job: JobRecord, attempts: Sequence[AttemptRecord], audit: Sequence[AuditRecord]) -> list[JobEvent]:
    events = [JobEvent(job.created_at, "enqueued", job.created_by)]
    for run in attempts:
        attempt = run.attempt if outcome_of(run) == run.outcome else None  # A step counts its own attempts.
        whose = run.worker, attempt, run.fence
        if run.started_at is not None:
            events.append(JobEvent(run.started_at, "started", *whose))
        events.append(JobEvent(run.ended_at, outcome_of(run), *whose, _joined(run.reason, run.text), _error_of(run)))
    events += [JobEvent(act.at, act.action, act.by, detail=act.detail or "") for act in reversed(audit)]
    if job.state in (JobState.RUNNING, JobState.SUCCEEDED) and job.started_at is not None:
        whose = job.worker, job.attempt, job.fence
        events.append(JobEvent(job.started_at, "started", *whose))
        if job.finished_at is not None:
            events.append(JobEvent(job.finished_at, job.outcome or job.state, *whose, job.note or ""))
    elif job.finished_at is not None and not any(e.kind == "dead" and e.at == job.finished_at for e in events):
        error = job.last_error or ""
        events.append(JobEvent(job.finished_at, "dead", detail=_joined(job.reason, error), quoted_error=error))
    return sorted(events, key=lambda event: event.at)


def outcome_of(run: AttemptRecord) -> str:
    """A run that ends for the retry of a step is stored as snoozed, because it uses no attempt of its job."""
    return "retried" if run.outcome == "snoozed" and run.reason is not None else run.outcome


def _error_of(run: AttemptRecord) -> str:
    """The text of a snooze is a note of acemq, which quotes an error only if the job waits for another build."""
    if (wait := BuildWait.after([run])) is not None:
        return wait.cause
    return "" if outcome_of(run) == "snoozed" else run.text or ""


def _joined(*texts: str | None) -> str:
    return ": ".join(text for text in texts if text)
