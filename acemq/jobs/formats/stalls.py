"""The note of a run that has stopped in the past of its job. Operators' tools read the step from it."""

import json
import re

from acemq.jobs.stores.signals import ALLOW

STALLED = "has recorded the wait"
"""Is in the note of a run whose recorded waits do not fit the code."""
END = "return"
"""Stands for the end of the job, in place of the name of a step."""

_PERMISSION = re.compile(rf'send the signal {re.escape(ALLOW)} with the value (".*")$')


def describe_changed_past(wait: str, step: str) -> str:
    what = "end the job" if step == END else f"run the new step {step!r}"
    return (
        f"{STALLED} {wait!r} as finished, but its code would now {what} before that; "
        "put the change under `if await job.changed(…)`, or deploy the old code without lowering version=. "
        "A value that decides the path belongs in a step. "
        f"To permit it for this job, send the signal {ALLOW} with the value {json.dumps(step, ensure_ascii=False)}"
    )


def permission_in(note: str) -> str | None:
    """Return the JSON value of the signal that would let the job go on, if its note names one."""
    found = _PERMISSION.search(note)
    return found[1] if found else None
