"""What every job store knows of sagas.

The stored reasons are those of version 0.1, which had no sagas. So for `compensated` and `unresolved`, a shared store
writes the nearest of them. It marks the type of the error with the true one:
`compensated: ConnectionError`.

All sagas that die between their start and their end get one fault. Stores have an index of faults. By it these sagas
are found among any number of dead jobs, and the retention keeps them.
"""

from collections.abc import Iterable

from msgspec.structs import replace

from acemq.jobs.values import AttemptRecord, Bury, DeadReason, FailureText, Fault, JobOutcome, JobRecord, JobStatus

# Whether a saga has steps to undo


SAGA_HEADER = "acemq-saga"
"""Marks the job of a saga, so that programs without the task treat it as one."""
IN_STEP = "step "
"""Begins the text of a run that has ended within a step."""


def has_begun(runs: Iterable[AttemptRecord]) -> bool:
    """Whether a step may have had an effect, also one without a record.

    A run that has expired, or has snoozed outside a step, has called none.
    """
    return any(
        (run.text or "").startswith(IN_STEP) if run.outcome == "snoozed" else run.reason is not DeadReason.EXPIRED
        for run in runs
    )


# The stored form of the reasons `compensated` and `unresolved`


_STORED_AS = {DeadReason.COMPENSATED: DeadReason.CANCELLED, DeadReason.UNRESOLVED: DeadReason.FATAL}
_MARKED = {stored: reason for reason, stored in _STORED_AS.items()}


def as_stored(outcome: JobOutcome) -> JobOutcome:
    if not isinstance(outcome, Bury) or outcome.reason not in _STORED_AS:
        return outcome
    failure = outcome.failure or FailureText(error_type="", text="")
    marked = replace(failure, error_type=_mark(outcome.reason) + failure.error_type)
    return replace(outcome, reason=_STORED_AS[outcome.reason], failure=marked)


def as_read[R: (JobRecord, JobStatus, AttemptRecord, Fault)](record: R) -> R:
    reason = None if record.reason is None else _MARKED.get(record.reason)
    if reason is None or record.error_type is None or not record.error_type.startswith(_mark(reason)):
        return record
    return replace(record, reason=reason, error_type=record.error_type.removeprefix(_mark(reason)))


def is_compensated(reason: DeadReason, failure: FailureText | None) -> bool:
    """Whether a saga was undone, by its reason or by the mark in its error type."""
    is_marked = failure is not None and failure.error_type.startswith(_mark(DeadReason.COMPENSATED))
    return reason is DeadReason.COMPENSATED or is_marked


def stored_filter(reason: DeadReason) -> tuple[DeadReason, str, bool]:
    """Return the stored reason of such jobs, a mark or nothing, and whether their type of error has the mark."""
    if reason in _STORED_AS:
        return _STORED_AS[reason], _mark(reason), True
    return reason, _mark(_MARKED[reason]) if reason in _MARKED else "", False


def _mark(reason: DeadReason) -> str:
    return f"{reason}: "


MARKS = tuple(map(_mark, _STORED_AS))


# Half-done sagas


SAGA_PREFIX = "saga."
"""Begins the name of the task of each saga."""
HALF_DONE_FAULT = "half-done"


def may_be_half_done(task: str, reason: DeadReason, failure: FailureText | None) -> bool:
    """Whether the job is half done, if it has run and has no limit of attempts or age. A saga has neither."""
    is_clean = reason in (DeadReason.EXPIRED, DeadReason.DEPENDENCY) or is_compensated(reason, failure)
    return task.startswith(SAGA_PREFIX) and not is_clean
