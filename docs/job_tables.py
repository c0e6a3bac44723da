"""The tables about jobs that are made from the code."""

from datetime import timedelta

from acemq.jobs import DeadReason, JobLimits, Retention, limits
from benches.page import table


def job_reasons() -> str:
    return table(
        ("reason", "meaning", "next step"), ((f"`{each}`", each.meaning, each.next_step) for each in DeadReason)
    )


def job_numbers() -> str:
    kept = Retention()
    most = JobLimits()
    rows = (
        ("attempts", limits.JOB_RETRY.max_attempts, "`retry=`"),
        ("time of one attempt", limits.TIMEOUT, "`timeout=`"),
        ("bytes of arguments and headers", most.payload, "`JobLimits(payload=…)`, up to the limit of the store"),
        ("tags of a job", most.tags, "`JobLimits(tags=…)`"),
        ("retention of idempotency keys, at most", most.idempotency_retention, "`JobLimits(idempotency_retention=…)`"),
        ("retention of succeeded jobs", kept.done, "`Retention(done=…)`"),
        ("retention of failed jobs", kept.dead, "`Retention(dead=…)`"),
        ("retention of cancelled and compensated jobs", kept.cancelled, "`Retention(dead=…)`"),
        ("retention of the audit", kept.audit, "`Retention(audit=…)`"),
        ("retention of series", kept.series, "`Retention(series=…)`"),
        ("retention of occurrences", kept.occurrences, "`Retention(occurrences=…)`"),
        ("characters of the name of a task or queue", limits.NAME_LIMIT, "fixed"),
        ("characters of a tag", limits.TAG_LIMIT, "fixed"),
        ("characters of a dedupe key", limits.KEY_LIMIT, "fixed"),
        ("characters of an error; the rest is cut", limits.ERROR_LIMIT, "fixed"),
        ("characters of a traceback; the rest is cut", limits.TRACEBACK_LIMIT, "fixed"),
        ("calls in one batch", limits.BATCH_LIMIT, "fixed"),
        ("longest delay", limits.LONGEST_DELAY, "fixed"),
    )
    return table(("what", "value", "set by"), ((what, _shown(value), option) for what, value, option in rows))


def _shown(value: object) -> str:
    if isinstance(value, timedelta):
        return f"{value.days:,} d" if value.days else f"{value.seconds // 60} min"
    return "for ever" if value is None else f"{value:,}"
