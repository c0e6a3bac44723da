"""The life of one job, put together from its record, its attempts and the audit."""

from collections.abc import Sequence
from datetime import datetime

import msgspec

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


def history_of(job: JobRecord, attempts: Sequence[AttemptRecord], audit: Sequence[AuditRecord]) -> list[JobEvent]:
    events = [JobEvent(job.created_at, "enqueued", job.created_by)]
    for run in attempts:
        attempt = run.attempt if outcome_of(run) == run.outcome else None  # A step counts its own attempts.
        whose = run.worker, attempt, run.fence
        if run.started_at is not None:
            events.append(JobEvent(run.started_at, "started", *whose))
        events.append(JobEvent(run.ended_at, outcome_of(run), *whose, _joined(run.reason, run.text)))
    events += [JobEvent(act.at, act.action, act.by, detail=act.detail or "") for act in reversed(audit)]
    if job.state in (JobState.RUNNING, JobState.SUCCEEDED) and job.started_at is not None:
        whose = job.worker, job.attempt, job.fence
        events.append(JobEvent(job.started_at, "started", *whose))
        if job.finished_at is not None:
            events.append(JobEvent(job.finished_at, job.outcome or job.state, *whose, job.note or ""))
    elif job.finished_at is not None and not any(e.kind == "dead" and e.at == job.finished_at for e in events):
        events.append(JobEvent(job.finished_at, "dead", detail=_joined(job.reason, job.last_error)))
    return sorted(events, key=lambda event: event.at)


def outcome_of(run: AttemptRecord) -> str:
    """A run that ends for the retry of a step is stored as snoozed, because it uses no attempt of its job."""
    return "retried" if run.outcome == "snoozed" and run.reason is not None else run.outcome


def _joined(*texts: str | None) -> str:
    return ": ".join(text for text in texts if text)
