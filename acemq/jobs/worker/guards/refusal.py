"""The error for a step that leaves a write or a lock in the transaction of its task."""

from acemq.errors import FatalError


def left_write_error(step: str, *, may_have_once: bool, has_once: bool = False, or_else: str = "") -> FatalError:
    """`may_have_once`: whether the step's record can join that transaction. `or_else` is a second remedy."""
    remedy = "give the step a transaction of its own, outside of that one"
    if has_once:
        remedy = "write through the session that once() gives the step, and do not pass it that of the task"
    elif may_have_once:
        remedy = "give the step once(), and call other services in another step"
    return FatalError(
        f"step {step!r} leaves a write or a lock in the transaction of its task, so a rollback could lose it; "
        f"{remedy}{or_else and f', or {or_else}'}; then requeue the job"
    )
