"""The facts about one message, outbox record or job, as the commands and the Deck list them."""

import msgspec

from acemq.jobs.formats.headers import expiry_of, is_reserved, timeout_of
from acemq.jobs.formats.step_failures import STALLED, is_step_retrying
from acemq.jobs.stores.signals import BUILT_IN_PURPOSES
from acemq.jobs.tasks.telemetry import error_line
from acemq.jobs.values import JobRecord, JobState, JobView
from acemq.jobs.values.records import HoldCause
from acemq.ops.base.wording import counted
from acemq.ops.jobs.workflows import summary_of
lazy from acemq.jobs import JobWait
lazy from acemq.ops.jobs.jobs import JobDetails
lazy from acemq.ops.messages.dead_letters import DeadLetter
lazy from acemq.ops.outbox import RetiredRecord

type Facts = list[tuple[str, object]]

MAX_SHOWN_DEPENDENCIES = 5
_HOLD_CAUSES: dict[HoldCause, str] = {
    "breaker": "the circuit breaker of its task is open",
    "throttled": "a job of its group has raised ThrottledError, as after a 429",
    "group_rate": "its group has used up its rate",
    "task_rate": "its task has used up its rate",
    "queue_rate": "its queue has used up its rate limit",
}


def message_facts(message: DeadLetter) -> Facts:
    return [
        ("id", message.id),
        ("reference", message.reference),
        ("type", message.type),
        ("correlation", message.correlation_id),
        ("attempt", message.attempt),
        ("replays", message.replays),
        ("first seen", message.first_seen),
        ("failed at", message.failed_at),
        ("how", message.how),
        ("error", message.error),
        ("error type", message.error_type),
        ("raised in", message.raised_in),
        ("fault", message.fault),
        ("failed in", message.failed_queue),
        ("failed by", message.failed_by),
        ("content type", message.content_type),
        ("size", f"{message.size:,} bytes"),
    ]


def record_facts(record: RetiredRecord, max_attempts: int) -> Facts:
    return [
        ("id", record.id),
        ("type", record.type),
        ("to", record.target),
        ("key", record.key),
        ("attempts", record.attempts if record.attempts < max_attempts else "none left"),
        ("written at", record.written_at),
        ("error", record.error),
        ("content type", record.content_type),
        ("size", f"{record.size:,} bytes"),
    ]


def has_stalled(details: JobDetails) -> bool:
    return any(name == "note" and STALLED in str(value) for name, value in job_facts(details))


def job_facts(details: JobDetails) -> Facts:
    job = details.job
    saga = details.saga
    is_put_off = job.view in (JobView.SUSPENDED, JobView.BUSY)
    last_end = next((each for each in reversed(details.history) if each.kind in ("snoozed", "retried")), None)
    note = last_end.detail if is_put_off and last_end and last_end.kind == "snoozed" else None
    headers = {name: value for name, value in job.headers.items() if not is_reserved(name)}
    # A suspended job without a timeout is due in ten years, and a cancelled one keeps the time that it had.
    has_due_time = job.view is not JobView.SUSPENDED and (job.finished_at is None or job.due_at <= job.finished_at)
    facts: Facts = [
        ("task", job.task),
        ("purpose", purpose_of(job)),
        ("queue", job.queue),
        ("state", state_of(job)),
        ("next step", details.next_step),
        *(fact for each in details.waits for fact in _wait_facts(each)),
        ("note", note or None),
        ("due", job.due_at if has_due_time else None),
        ("expires", None if job.requeued_by else expiry_of(job.headers, job.scheduled_for or job.created_at)),
        ("timeout", timeout_of(job.headers)),
        ("held because", cause_of_hold(job)),
        ("held until", job.until if job.view is JobView.HELD else None),
        ("schedule", job.schedule),
        ("node", job.node or None),
        ("lock", job.lock),
        ("group", job.group),
        ("after end of" if job.after_end else "after", _dependencies(job) or None),
        ("priority", job.priority or None),
        ("tags", ", ".join(job.tags) or None),
        ("headers", msgspec.json.encode(headers).decode() if headers else None),
        ("attempt", str(job.attempt) if saga else f"{job.attempt} of {job.max_attempts or 'any number'}"),
        ("worker", job.worker),
        ("progress", job.progress_note if job.progress is None else f"{job.progress} % {job.progress_note or ''}"),
        ("recorded steps", ", ".join(details.steps) or None),
        ("timeline", summary_of(details.timeline) or None),
        ("unread signals", ", ".join(details.unread_signals) or None),
        ("saga", saga and str(saga)),
        ("cancelled by", job.cancel_requested_by),
        ("cancel of children", details.unfinished_cancel),
        ("error", error_line(job.error_type, job.last_error) or None),
        ("fault", job.fault or None),
        ("arguments", job.payload if job.arguments is None else msgspec.json.encode(job.arguments).decode()),
    ]
    return [fact for fact in facts if fact[1] is not None]


def purpose_of(job: JobRecord) -> str | None:
    """Say what a job of acemq itself is for."""
    purpose = BUILT_IN_PURPOSES.get(job.task)
    return purpose and f"This job of acemq itself {purpose}."


def _wait_facts(wait: JobWait) -> Facts:
    counts = (
        None if not wait.jobs else f"{wait.done:,} of {wait.jobs:,} done" + f", {wait.dead:,} dead" * bool(wait.dead)
    )
    return [
        ("waits for", awaited(wait)),
        ("children", counts),
        ("since", wait.since),
        ("until", wait.until or "no timeout"),
    ]


def awaited(wait: JobWait) -> str:
    if wait.jobs is not None:
        return f"the end of {counted(wait.jobs, 'job')} in {wait.name!r}"
    if wait.type is None:
        return f"the end of sleep {wait.name!r}"
    where = f" in {wait.name!r}" if wait.signals else ""
    return f"signal {' or '.join(map(repr, wait.signal_names))} of type {wait.type}{where}"


def _dependencies(job: JobRecord) -> str:
    more = len(job.after) - MAX_SHOWN_DEPENDENCIES
    return ", ".join(job.after[:MAX_SHOWN_DEPENDENCIES]) + (f" and {more:,} more; see --json" if more > 0 else "")


def cause_of_hold(job: JobRecord) -> str | None:
    return None if job.held_by is None else _HOLD_CAUSES[job.held_by]


def state_of(job: JobRecord) -> str:
    if job.view is JobView.SUSPENDED and is_step_retrying(job):
        return "retrying a step"
    return f"dead: {job.reason}" if job.state is JobState.DEAD else str(job.view or job.outcome or job.state)
