"""How the stored failure or note of a run names its step. Texts need no column of their own."""

import ast
import json
import re
from contextlib import suppress

from msgspec.structs import replace

from acemq.jobs.limits import ERROR_LIMIT, TRACEBACK_LIMIT, cut
from acemq.jobs.stores.sagas import IN_STEP
from acemq.jobs.stores.signals import ALLOW
from acemq.jobs.values import AttemptRecord, FailureText, JobRecord, JobView

_MAX_OWN_CHARACTERS = 400
_QUOTED = r"""('(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")"""
_HEADING = re.compile(rf"  In step {_QUOTED}:")
_OWN_ERROR = re.compile(rf"{_HEADING.pattern} (.+)")
_OF_SAGA = re.compile(rf"{IN_STEP}{_QUOTED} ")
_RETRIED = re.compile(rf" \(step {_QUOTED} is retried\)$")
STALLED = "has recorded the wait"
"""Is in the note of a run whose recorded waits do not fit the code."""
END = "return"
"""Stands for the end of the job, in place of the name of a step."""

_PERMISSION = re.compile(rf'signal {re.escape(ALLOW)} with (".*")[^"]*$')


def in_step(failure: FailureText, step: str, own: FailureText | None = None) -> FailureText:
    """Name the step above the traceback, in a line that is indented like the others.

    `own` is the step's error, if the workflow has raised another one in its place.
    """
    error = "" if own is None else f" {own.error_type}: {cut(' '.join(own.text.split()), _MAX_OWN_CHARACTERS)}"
    return replace(failure, traceback=cut(f"  In step {step!r}:{error}\n{failure.traceback}", TRACEBACK_LIMIT))


def own_error_of(run: AttemptRecord) -> str | None:
    """Return the error of the failed step, if it is not that of the run."""
    return found[2] if (found := _OWN_ERROR.match(run.traceback or "")) else None


def as_retried(failure: FailureText, step: str) -> FailureText:
    """Mark the failure of a step that runs again by its own `retry=`."""
    return replace(in_step(failure, step), text=f"{cut(failure.text, ERROR_LIMIT // 2)} (step {step!r} is retried)")


def without_mark(text: str) -> str:
    return _RETRIED.sub("", text)


def is_step_retrying(job: JobRecord) -> bool:
    """Whether the job was last suspended for the retry of a step, and not only for a wait."""
    if job.finished_at or job.view is JobView.BUSY:
        return False
    return _RETRIED.search(job.last_error or "") is not None


def failed_step_of(run: AttemptRecord, *, is_saga: bool) -> str | None:
    found = _HEADING.match(run.traceback or "")
    if found is None and is_saga and run.outcome == "retried":
        found = _OF_SAGA.match(run.text or "")
    if found is not None:
        with suppress(SyntaxError, ValueError):  # The text of an error may only look like this.
            return str(ast.literal_eval(found[1]))
    return None


# The note of a run that has stopped in the past of its job. Operators' tools read the step from it.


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
