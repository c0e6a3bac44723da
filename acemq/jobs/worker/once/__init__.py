"""Steps and tasks under `once`. Their record is the last write of their own transaction.

`function.py` has the declaration, `claim.py` the part in the shared run of `acemq/patterns/once`, and `records.py` the
records of steps and tasks.
"""

from acemq._util.annotations import layers_of
from acemq.jobs.tasks.once import ONCE_ATTRIBUTE
lazy from acemq.jobs.worker.once.function import OnceInJobs


def once_of(function: object) -> OnceInJobs | None:
    """Return what `once` has noted for a function, also for one within a `partial` or a decorator."""
    for layer in layers_of(function):
        once: OnceInJobs | None = getattr(layer, "__dict__", {}).get(ONCE_ATTRIBUTE)
        if once is not None:
            return once
    return None
