"""Finds jobs by what no store can select: that they retry, or an argument. Each search looks at a bounded number."""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple, cast

import msgspec

from acemq.codec import JsonCodec
from acemq.errors import ConfigurationError, EncodeError
from acemq.jobs import Cursor, JobFilter, JobRecord, Jobs, JobState, JobView, Place
from acemq.jobs.formats.step_failures import is_step_retrying
from acemq.jobs.stores.rules import PAGE_LIMIT

MAX_LOOKED_AT = 2_000
MAX_CHARACTERS = 16_000_000
"""Most characters of payloads that one search reads.

They are counted as shown, because the length of a redacted payload must not change how far a search looks.
"""
_NAMED = re.compile(r"([\w.-]+) *= *(.*)", re.DOTALL)
_ERROR_FILTER = re.compile(r"error(?: +~ *|~)(.+)", re.DOTALL)


class JobQuery(NamedTuple):
    retrying: bool = False
    argument: str = ""
    """`NAME=VALUE`, where the name may be nested as in `order.id`, or any text, or a whole dedupe key."""
    id_ending: str = ""
    """A job whose id ends with this is selected, even if its arguments do not match."""

    def selects(self, job: JobRecord) -> bool:
        """`job` is redacted already, so a search sees no more than its list shows."""
        if self.retrying and not is_retrying(job):
            return False
        if self.argument in ("", job.dedupe_key) or (self.id_ending and job.id.endswith(self.id_ending)):
            return True
        job = with_plain_arguments(job)
        named = _NAMED.fullmatch(self.argument)
        if named and (values := list(_values_named(named[1], job.arguments or _decoded(job.payload)))):
            return any(named[2] in (value, _as_json(value)) for value in values)
        shown = arguments_text(job).casefold()
        escaped = _as_json(self.argument)[1:-1]
        return self.argument.casefold() in shown or escaped.casefold() in shown


class FoundJobs(NamedTuple):
    rows: Sequence[JobRecord]
    next: Cursor | None
    """The position at which the search continues, or `None` if it has looked at all jobs."""
    looked_at: int


EVERY_JOB = JobQuery()


def error_in(where: Sequence[str] | None) -> str | None:
    """Return the text of the filter `error~TEXT`, which dead jobs share with dead letters."""
    if not where:
        return None
    if len(where) > 1 or (form := _ERROR_FILTER.fullmatch(where[0])) is None:
        raise ConfigurationError("dead jobs take one filter of the form error~TEXT; write it like 'error~HTTP 503'")
    return form[1]


def failed_attempts(job: JobRecord) -> int:
    """A step counts its own attempts, so its job knows only of the last one."""
    return max(job.attempt - (job.state is JobState.RUNNING), int(is_step_retrying(job)))


def is_retrying(job: JobRecord) -> bool:
    """Whether a job or its step waits for the next attempt after a failed one, or is in it."""
    if is_step_retrying(job):
        return True
    return not job.finished_at and failed_attempts(job) > 0 and job.view not in (JobView.SUSPENDED, JobView.BUSY)


async def search_jobs(
    jobs: Jobs,
    place: Place,
    match: JobFilter,
    search: JobQuery = EVERY_JOB,
    after: Cursor | None = None,
    *,
    most: int,
    among: int = MAX_LOOKED_AT,
) -> FoundJobs:
    """Return the newest `most` jobs that are selected `among` so many of the filter, with redacted arguments."""
    rows = list[JobRecord]()
    looked_at = 0
    characters = 0
    while True:
        page = await jobs.read.page(place, match, after, most if search == EVERY_JOB else PAGE_LIMIT)
        after = page.next
        for job in page.rows:
            looked_at = looked_at + 1
            characters = characters + len(job.payload)
            rows += [with_plain_arguments(job)] if search.selects(job) else []
            if len(rows) == most and job is not page.rows[-1]:
                return FoundJobs(rows, Cursor(job.finished_at or job.created_at, job.id), looked_at)
        if after is None or len(rows) == most or looked_at >= among or characters >= MAX_CHARACTERS:
            return FoundJobs(rows, after, looked_at)


def with_plain_arguments(job: JobRecord) -> JobRecord:
    """Replace the program's own types, such as pydantic models, by JSON values."""
    try:
        plain = msgspec.json.decode(JsonCodec().encode(job.arguments))
    except EncodeError:  # another codec can write more; the stored payload is shown then
        plain = None
    return msgspec.structs.replace(job, arguments=plain)


def arguments_text(job: JobRecord) -> str:
    """Return plain arguments in one line."""
    return job.payload if job.arguments is None else _as_json(job.arguments)


def _decoded(payload: str) -> object:
    """Decode arguments that no longer fit their task as plain JSON."""
    try:
        return msgspec.json.decode(payload)
    except msgspec.DecodeError, RecursionError:
        return None


def _as_json(value: object) -> str:
    return msgspec.json.encode(value).decode()


def _values_named(name: str, arguments: object) -> Iterator[object]:
    """Return the values whose path ends with the name. The items of a list have the path of the list."""
    left = [("", arguments)]
    while left:
        path, value = left.pop()
        if path.endswith(f".{name}"):
            yield value
        if isinstance(value, dict):
            left += ((f"{path}.{key}", each) for key, each in cast("dict[str, object]", value).items())
        elif isinstance(value, list):
            left += ((path, each) for each in cast("list[object]", value))
