"""The headers of a job: those of the program, and those in which acemq stores the options of one call.

A damaged option counts as missing. An error here would fail each fetch that meets the job.
"""

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import cast

from acemq.engine.telemetry.logs import CORRELATION
from acemq.errors import ConfigurationError, JobRefusedError
from acemq.jobs.limits import LONGEST_DELAY, check_job_name
from acemq.jobs.stores.rules import storable

MAX_HEADERS = 32
MAX_HEADER_CHARACTERS = 1_024

REDACT_HEADER = "redact"
"""Names the redacted arguments, so that programs without the task hide them too."""
VERSION_HEADER = "acemq-version"
"""Has the version of the task that has enqueued the job, unless that is 1."""
CHILD_HEADER = "acemq-child"
"""Marks a job that a step has enqueued. It keeps its result for that workflow, even without `keep_result`."""
QUEUE_OF_TASK_HEADER = "acemq-queue-of-task"
"""Marks a saved schedule whose call has named no queue, so that it follows its task to another one."""
_TIMEOUT = "acemq-timeout"
_EXPIRES_AT = "acemq-expires-at"
_START_WITHIN = "acemq-start-within"
"""Seconds from the first due time. So it counts on the store's clock, and fits each occurrence of a schedule."""
_RESERVED_NAMES = frozenset((REDACT_HEADER, CORRELATION, "traceparent", "tracestate"))
_RESERVED_PREFIXES = ("acemq-", "x-acemq-")


def is_reserved(name: str) -> bool:
    return name.lower() in _RESERVED_NAMES or name.lower().startswith(_RESERVED_PREFIXES)


def check_headers(source: str, given: object) -> dict[str, str]:
    """Return a program's headers, without those that are `None`. No error shows a value, as it may be a secret."""
    if not isinstance(given, Mapping):
        raise ConfigurationError(f"{source} must be a dict of texts, not {type(given).__name__}: {{'tenant': 'acme'}}")
    headers = cast("Mapping[object, object]", given)
    if len(headers) > MAX_HEADERS:
        raise JobRefusedError(source, len(headers), f"headers are too many; give at most {MAX_HEADERS}")
    field = f"{source}: header"
    checked = dict[str, str]()
    for key, value in headers.items():
        if is_reserved(name := check_job_name(field, key)):
            raise JobRefusedError(field, name, "belongs to acemq; choose another name")
        if value is None:
            continue
        if not isinstance(value, str):
            raise JobRefusedError(field, name, f"must be a text, not {type(value).__name__}; convert it with str()")
        if len(value) > MAX_HEADER_CHARACTERS:
            raise JobRefusedError(field, name, f"has over {MAX_HEADER_CHARACTERS:,} characters; pass it as an argument")
        if storable(value) != value:
            raise JobRefusedError(field, name, "has a NUL or half a surrogate pair, which a database cannot store")
        checked[name] = str.__str__(value)  # the text of an enum's member, not its name
    return checked


def option_headers(
    timeout: timedelta | None, start_within: timedelta | None, expires_at: datetime | None
) -> dict[str, str]:
    """Return the headers that store these options."""
    spans = {_TIMEOUT: timeout, _START_WITHIN: start_within}
    headers = {name: str(span.total_seconds()) for name, span in spans.items() if span is not None}
    return headers if expires_at is None else {**headers, _EXPIRES_AT: expires_at.astimezone(UTC).isoformat()}


def timeout_of(headers: Mapping[str, str]) -> timedelta | None:
    """Return the time limit that replaces that of the job's task."""
    return _span(headers[_TIMEOUT]) if _TIMEOUT in headers else None


def start_within_of(headers: Mapping[str, str]) -> timedelta | None:
    return _span(headers[_START_WITHIN]) if _START_WITHIN in headers else None


def expiry_of(headers: Mapping[str, str], first_due: datetime) -> datetime | None:
    """Return the time after which no run of the job begins, by the store's clock."""
    try:
        if _EXPIRES_AT in headers:
            return datetime.fromisoformat(headers[_EXPIRES_AT]).astimezone(UTC)
        span = start_within_of(headers)
        return None if span is None else first_due + span
    except ValueError, OverflowError:
        return None


def _span(text: str) -> timedelta | None:
    try:
        seconds = float(text)
    except ValueError:
        return None
    return timedelta(seconds=seconds) if 0 < seconds <= LONGEST_DELAY.total_seconds() else None
