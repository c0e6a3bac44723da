"""The header in which a dead-lettered message carries the place and the traceback of its error."""

from __future__ import annotations

from contextlib import suppress
from textwrap import dedent
from types import TracebackType

from acemq._util.urls import without_secrets
from acemq.core.reasons import flatten_errors
from acemq.core.telemetry.logs import one_line, own_traceback, place_of, traceback_text, without_text

MAX_TRACEBACK_BYTES = 4_000
_MAX_PLACE_CHARACTERS = 200
_GAP = "\n  [...]\n"


def trace_header(error: BaseException, failed_at: int) -> str | None:
    """Return the value of `FAILED_TRACE`, or `None` if the error has not passed the program's code.

    The first error of a group stands for it. The header of the reason names them all.
    """
    for raised in (*flatten_errors(error), error):
        if (trace := own_traceback(raised)) is not None:
            place = one_line(place_of(raised))[:_MAX_PLACE_CHARACTERS]
            return f"{failed_at}\n{place}\n{_fitting_traceback(raised, trace)}"
    return None


def _fitting_traceback(error: BaseException, trace: TracebackType) -> str:
    """A long traceback loses its causes and its text first, and then its middle. The handler's own frames stay."""
    with suppress(Exception):  # The program's error can raise when it is read, and the message must still be settled.
        whole = _formatted(error, trace)
        if len(whole) <= MAX_TRACEBACK_BYTES:
            return whole.decode()
    frames = _formatted(without_text(error), trace)
    if len(frames) <= MAX_TRACEBACK_BYTES:
        return frames.decode()
    half = (MAX_TRACEBACK_BYTES - len(_GAP)) // 2
    first_lines = frames[:half].rpartition(b"\n")[0]
    last_lines = frames[-half:].partition(b"\n")[2]
    return first_lines.decode() + _GAP + last_lines.decode()


def _formatted(error: BaseException, trace: TracebackType) -> bytes:
    return without_secrets(dedent(traceback_text(error, trace))).encode()
