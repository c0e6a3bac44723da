"""Tells whether the failed attempt of a step may have left writes in a dependency of its handler.

This is a guess, so acemq never rolls such a transaction back itself: it might be that of another branch. The run ends
instead, and the dependencies clean up as after any failure.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from acemq.jobs.worker.workflow.step_inputs import inputs_of

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun
    from acemq.jobs.worker.workflow.steps import Step


def may_have_left_writes(step: Step, run: JobRun) -> bool:
    owners = [(each, part) for each in run.dependencies for part in inputs_of(each) if _is_open_transaction(part)]
    if not owners:
        return False
    given = set(map(id, inputs_of(step.call)))
    if step.has_used_session or any(id(owner) in given or id(transaction) in given for owner, transaction in owners):
        return True
    return run.open_writes is not None and run.open_writes.has_changed_any(given)


def _is_open_transaction(value: object) -> bool:
    """A session, a connection or a unit of work counts as open, unless it denies that."""
    if not callable(getattr(type(value), "rollback", None)):
        return False
    try:
        is_idle = getattr(getattr(value, "info", None), "transaction_status", None) == 0  # psycopg
        answer = getattr(value, "in_transaction", not is_idle)
        return bool(answer() if callable(answer) else answer)
    except Exception:  # It may be closed, or mean something else by that name.
        return True
