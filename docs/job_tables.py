"""The tables about jobs that are made from the code."""

from collections.abc import Callable, Mapping
from datetime import timedelta
from typing import Any

from acemq._util.inspection import signature_of
from acemq.jobs import DeadReason, JobLimits, Jobs, Retention, limits
from benches.page import table

OPTIONS_OF_JOBS = {
    "node": "Stable name of this machine, for schedules that run on each. Default: the variable `ACEMQ_NODE`.",
    "codec": "Writes and reads arguments and results. Default: JSON.",
    "retry": "Retry policy of the tasks without their own. Default: five attempts.",
    "timeout": "Time limit of one attempt, for the tasks without their own. Default: 15 min.",
    "limits": "A `JobLimits`, with the [limits](#defaults-and-limits-of-jobs) of a job.",
    "retention": "A `Retention`, which says [how long ended jobs are kept](../jobs/operating.md#retention).",
    "context": "Function that is called at each enqueue, and returns headers for the job.",
    "on_child_start": "Function that [prepares each child process](../jobs/processes.md#prepare-a-child).",
    "on_diagnostic": "Function that receives each [diagnostic](errors.md#diagnostics).",
    "error_text": "False: the store, logs and spans get the class and traceback of an error, but not its text. "
    "Default: true.",
    "clock": "Source of time. Default: the system's clock.",
}

OPTIONS_OF_TASK = {
    "version": "Raise it to keep older workers away from new jobs. Default: 1.",
    "queue": "Queue of its jobs. Default: `default`.",
    "priority": "From -100 to 100. Among due jobs, a higher one runs first. Default: 0.",
    "retry": "Retry policy. Default: that of `Jobs`.",
    "max_age": "Ends the retries this long after the job was first due. Default: the policy's `give_up_after`.",
    "timeout": "Time limit of one attempt. Default: that of `Jobs`.",
    "retry_after_crash": "A job that has lost its worker runs again, and is not dead. Default: false.",
    "classify": "Function that gets an exception, and returns a `Failure`, or `None` for the usual rule.",
    "breaker": "A `Breaker`: the [circuit breaker](../jobs/operating.md#circuit-breaker) of the task.",
    "idempotency": "A `JobIdempotency(key=…, retention=…)`. Of the jobs with one key, only one does the work.",
    "rate": "A `Rate`, which [limits the starts](../jobs/limits.md#rate-limits) on all workers together.",
    "group_rate": "A `Rate` for [each group](../jobs/limits.md#a-rate-for-each-group). Each call then needs a `group`.",
    "keep_result": "Time for which the [return value](../jobs/results.md#results) is kept.",
    "aliases": "Former names of the task, whose jobs it also runs.",
    "redact": "Names of the parameters that are hidden from operators. The store still has their values.",
    "process": "Runs a synchronous function in a [child process](../jobs/processes.md). Default: false.",
    "soft_timeout": "With `process=True`: time after which `SoftTimeoutError` lets the function clean up.",
    "on_death": "Task that is enqueued with the id of [each dead job](../jobs/recipes.md#when-a-job-dies).",
}


def jobs_options() -> str:
    return _keywords(Jobs.__init__, OPTIONS_OF_JOBS)


def task_options() -> str:
    return _keywords(Jobs.task, OPTIONS_OF_TASK)


def _keywords(call: Callable[..., Any], texts: Mapping[str, str]) -> str:
    """The names come from the signature, so an option without a text ends the build."""
    names = [name for name, each in signature_of(call).parameters.items() if each.kind is each.KEYWORD_ONLY]
    return table(("option", "meaning"), ((f"`{name}`", texts[name]) for name in names))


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
