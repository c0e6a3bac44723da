"""How a store knows a saga, and whether that has steps to undo."""

from collections.abc import Iterable

from acemq.jobs.values import AttemptRecord, DeadReason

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
