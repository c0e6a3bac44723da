"""The header in which a dead-lettered message carries the place and the traceback of its error.

No codec encrypts a header, and a handler may have replaced an error because that quotes the payload. So the traceback
has frames and classes, and no text but the reason, which `x-acemq-error` shows anyway.
"""

from textwrap import dedent

from acemq._util.urls import without_secrets
from acemq.core.reasons import error_chain, flatten_errors, reason_text
from acemq.engine.telemetry.logs import one_line, own_traceback, place_of, traceback_text
from acemq.engine.telemetry.redaction import without_text

MAX_TRACEBACK_BYTES = 4_000
_MAX_LINE_CHARACTERS = 200
_MAX_CAUSES = 4
_GAP = "\n  [...]\n"
_LINK = "\n\nThis error has led to the following one:\n\n"


def trace_header(error: BaseException, failed_at: int) -> str | None:
    """Return the value of `FAILED_TRACE`, or `None` if the error has not passed the program's code.

    The first error of a group stands for it. The header of the reason names them all.
    """
    if (raised := _first_of_program(error)) is None:
        return None
    reason = _short_reason(error) if raised is error else ""
    traceback = _traceback_with_causes(raised, MAX_TRACEBACK_BYTES - len(reason.encode()))
    return f"{failed_at}\n{raised_in(error)}\n{traceback}{reason}"


def raised_in(error: BaseException | None) -> str | None:
    """Return the place of an error as `module:function`, or `None` if it has not passed the program's code."""
    raised = None if error is None else _first_of_program(error)
    return None if raised is None else one_line(place_of(raised))[:_MAX_LINE_CHARACTERS]


def _first_of_program(error: BaseException) -> BaseException | None:
    return next((each for each in (*flatten_errors(error), error) if own_traceback(each) is not None), None)


def _short_reason(error: BaseException) -> str:
    """Return what follows the class in the last line."""
    reason = reason_text(error).partition("\n")[0]
    if reason == type(error).__name__:
        return ""
    return f": {one_line(without_secrets(reason))[:_MAX_LINE_CHARACTERS]}"


def _traceback_with_causes(error: BaseException, most_bytes: int) -> str:
    """Format the error after its deepest causes. Each has an equal share, and a short one leaves its rest to others."""
    causes = error_chain(error)[1:][-_MAX_CAUSES:]
    parts = [_frames_and_class(each) for each in (*reversed(causes), error)]
    room = most_bytes - len(_LINK) * len(causes)
    shortest_first = sorted(range(len(parts)), key=lambda at: len(parts[at]))
    for done, at in enumerate(shortest_first):
        parts[at] = _without_middle(parts[at], room // (len(parts) - done))
        room -= len(parts[at])
    return _LINK.join(each.decode() for each in parts)


def _frames_and_class(error: BaseException) -> bytes:
    return without_secrets(dedent(traceback_text(without_text(error), own_traceback(error)))).encode()


def _without_middle(lines: bytes, most_bytes: int) -> bytes:
    if len(lines) <= most_bytes:
        return lines
    half = (most_bytes - len(_GAP)) // 2
    first_lines = lines[:half].rpartition(b"\n")[0]
    last_lines = lines[-half:].partition(b"\n")[2]
    return first_lines + _GAP.encode() + last_lines
