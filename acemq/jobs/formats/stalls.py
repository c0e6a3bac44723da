"""The note of a run that has stopped in the past of its job. Operators' tools read the step from it."""

import json
import re

from acemq.jobs.stores.signals import ALLOW

STALLED = "has recorded the wait"
"""Is in the note of a run whose recorded waits do not fit the code."""
END = "return"
"""Stands for the end of the job, in place of the name of a step."""

_PERMISSION = re.compile(rf'signal {re.escape(ALLOW)} with (".*")[^"]*$')


def describe_changed_past(wait: str, step: str) -> str:
    """The overview shows only its beginning, so that has the step and all ways out."""
    what = "end" if step == END else f"run the new step {step!r}"
    value = json.dumps(step, ensure_ascii=False)
    return (
        f"{STALLED} {wait!r} as finished, but would now {what} before it; "
        f"deploy job.changed(…) or the old code, or signal {ALLOW} with {value} to permit that. "
        "Never lower version=, and read each value that decides the path in a step"
    )


def permission_in(note: str) -> str | None:
    """Return the JSON value of the signal that would let the job go on, if its note names one."""
    found = _PERMISSION.search(note)
    return found[1] if found else None
