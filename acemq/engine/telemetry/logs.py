"""Texts for the log: escaped, so that no message or exception can forge a line or control a terminal."""

import logging
import sys
import time
import traceback
from collections.abc import Mapping
from contextvars import ContextVar
from types import TracebackType
from typing import Protocol

from acemq.core.message import current_message
from acemq.core.reasons import text_of as text_of

MAX_LINE_CHARS = 1_000
MAX_TRACEBACK_TEXT_CHARS = 10_000
"""Most characters of an exception's text in a traceback. The text may quote a whole message."""
REPEAT_SECONDS = 60.0
"""After this time, the traceback of an exception from the same place is logged again."""
_MAX_PLACES = 1_000


def one_line(text: str) -> str:
    """The text with its control characters escaped."""
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else repr(char)[1:-1] for char in text)


class Tracebacks:
    """Remembers logged tracebacks, so that a thousand failures at one place log it once a minute."""

    def __init__(self) -> None:
        self._logged: dict[tuple[object, ...], float] = {}
        """Time of the last log, by diagnostic, exception class, and first and last place of the traceback."""

    def new(self, what: str, error: BaseException) -> TracebackType | None:
        """The traceback from the program's first frame on, if it is to be logged.

        `None`: it was logged within `REPEAT_SECONDS`, or has no frame of the program, as when a database is down.
        """
        trace = own_traceback(error)
        if trace is None:
            return None
        last = trace
        while last.tb_next is not None:
            last = last.tb_next
        places = [(each.tb_frame.f_code.co_filename, each.tb_lineno) for each in (trace, last)]
        now = time.monotonic()
        place = (what, type(error).__name__, *places)
        logged = self._logged.get(place)
        if logged is not None and now < logged + REPEAT_SECONDS:
            return None
        if len(self._logged) >= _MAX_PLACES:
            self._logged.clear()
        self._logged[place] = now
        return trace


def own_traceback(error: BaseException) -> TracebackType | None:
    """Return the traceback from the program's first frame on; `None` if it has no frame of the program."""
    trace = error.__traceback__
    while trace is not None and is_foreign(trace):
        trace = trace.tb_next
    return trace


_FOREIGN = sys.stdlib_module_names | {
    *("acemq", "aiormq", "aiosqlite", "asgiref", "asyncmy", "asyncpg", "greenlet", "psycopg", "sqlalchemy")
}
"""Packages between the event loop and the program, or below acemq. Their frames are left out."""


def is_foreign(trace: TracebackType) -> bool:
    return module_of(trace).partition(".")[0] in _FOREIGN


def module_of(trace: TracebackType) -> str:
    return str(trace.tb_frame.f_globals.get("__name__"))


def place_of(error: BaseException, package: str | None = None) -> str:
    """Return the deepest function of the package that the error has passed, as `module:function`.

    A client raises all its errors at one place, so other packages count only if the error has not passed this one.
    Default `package`: that of the program's first frame. The result is empty if there is no such frame.
    """
    deepest = ""
    deepest_own = ""
    trace = error.__traceback__
    while trace is not None:
        if not is_foreign(trace):
            module = module_of(trace)  # The path of a file may change with each deploy.
            deepest = f"{module}:{trace.tb_frame.f_code.co_qualname}"
            package = package or module.partition(".")[0]
            if module.partition(".")[0] == package:
                deepest_own = deepest
        trace = trace.tb_next
    return deepest_own or deepest


def traceback_text(error: BaseException, trace: TracebackType | None) -> str:
    """The traceback, indented, so that no line looks like a log record."""
    parts = [_cut(part) for part in traceback.format_exception(type(error), error, trace)]
    lines = "".join(parts).rstrip("\n").split("\n")
    return "\n".join(f"  {one_line(line[:MAX_LINE_CHARS])}" for line in lines)


def _cut(part: str) -> str:
    return part if len(part) <= MAX_TRACEBACK_TEXT_CHARS else f"{part[:MAX_TRACEBACK_TEXT_CHARS]}…\n"


class LoggedJob(Protocol):
    """The facts of a running job that log records get."""

    @property
    def id(self) -> str: ...
    @property
    def task(self) -> str: ...
    @property
    def queue(self) -> str: ...
    @property
    def attempt(self) -> int: ...
    @property
    def headers(self) -> Mapping[str, str]: ...


RUNNING_JOB: ContextVar[LoggedJob | None] = ContextVar("acemq_current_job", default=None)
CORRELATION = "correlation-id"
"""A header of jobs."""


class LogContext(logging.Filter):
    """Adds `message_id`, `correlation_id`, `queue`, `attempt` and `task` of the current message or job to log records.

    Add it to a handler of `logging`, since a filter of a logger does not see what the loggers below it write. Outside
    of a handler the texts are empty and the attempt is 0, so that one format fits all. It formats nothing, and a record
    that names one of these itself keeps it.
    """

    def filter(self, record: logging.LogRecord) -> bool:
        for name, value in (_EMPTY_CONTEXT | current_log_fields()).items():
            record.__dict__.setdefault(name, value)
        return True


def current_log_fields() -> dict[str, object]:
    """Return the facts of the message or job that this code handles. The `message_id` of a job is its id."""
    if (message := current_message()) is not None:
        envelope = message.envelope
        ids = {"message_id": one_line(envelope.id), "correlation_id": one_line(envelope.correlation_id)}
        return {**ids, "queue": message.queue, "attempt": envelope.attempt}
    if (job := RUNNING_JOB.get()) is not None:
        ids = {"message_id": job.id, "correlation_id": one_line(job.headers.get(CORRELATION, job.id))}
        return {**ids, "queue": job.queue, "attempt": job.attempt, "task": job.task}
    return {}


_EMPTY_CONTEXT: dict[str, object] = {"message_id": "", "correlation_id": "", "queue": "", "attempt": 0, "task": ""}
