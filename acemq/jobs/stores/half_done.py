"""Gives one fault to all sagas that die between their start and their end.

Stores have an index of faults. By it these sagas are found among any number of dead jobs, and the retention keeps them.
"""

from acemq.jobs.stores.saga_reasons import is_compensated
from acemq.jobs.values import DeadReason, FailureText

SAGA_PREFIX = "saga."
"""Begins the name of the task of each saga."""
HALF_DONE_FAULT = "half-done"


def may_be_half_done(task: str, reason: DeadReason, failure: FailureText | None) -> bool:
    """Whether the job is half done, if it has run and has no limit of attempts or age. A saga has neither."""
    is_clean = reason in (DeadReason.EXPIRED, DeadReason.DEPENDENCY) or is_compensated(reason, failure)
    return task.startswith(SAGA_PREFIX) and not is_clean
