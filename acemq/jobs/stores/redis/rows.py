"""Jobs as the script takes and returns them. Every job passes through here, so these conversions are written out."""

from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime, timedelta
from functools import cache, lru_cache, partial
from typing import Any, cast

import msgspec
from msgspec import inspect

from acemq.jobs.stores.rules import storable
from acemq.jobs.stores.sagas import as_read, as_stored
from acemq.jobs.values import FencedId, FetchedJob, JobOutcome, JobRecord, NewJob, RateLimit, Snooze, Start, Succeed
from acemq.jobs.values.limits import cost_of, own_group_rate

LARGE_CALL_SIZE = 10_000
"""From this length, a job carries the length of its call, so that a fetch can limit the size of its reply."""

_FIELDS_IF_SET = ("node", "priority", "tags", "max_attempts", "retry_after_crash", "lock", "after_end", "group")

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
MICROSECOND = timedelta(microseconds=1)
MAX_MICROSECONDS = 2**53
"""The numbers of Lua are exact up to here: 285 years, or the year 2255."""
STAMP_LENGTH = 16


class StoredCall(msgspec.Struct, array_like=True, omit_defaults=True, gc=False):
    """The part of a job that the script does not read."""

    payload: str
    content_type: str
    headers: Mapping[str, str] = {}
    original_payload: str | None = None

    def encode(self) -> str:
        return msgspec.json.encode(self).decode()


_decode_call = msgspec.json.Decoder(StoredCall).decode


def large_size(call: str) -> int | None:
    return len(call) if len(call) >= LARGE_CALL_SIZE else None


def new_job(job: NewJob) -> dict[str, Any]:
    """Return the argument of `store_job`."""
    call = StoredCall(job.payload, job.content_type, dict(job.headers)).encode()
    fields: dict[str, object] = {name: value for name in _FIELDS_IF_SET if (value := getattr(job, name))}
    fields.update(id=job.id, task=job.task, queue=job.queue, created_by=job.created_by, large_size=large_size(call))
    if job.headers:
        if (cost := cost_of(job.headers)) > 1:
            fields["cost"] = cost
        if (rate := own_group_rate(job.headers)) is not None:
            fields["group_rate"] = for_lua(rate)
    if job.max_age is not None:
        fields["max_age"] = to_microseconds(job.max_age)
    if job.dedupe is not None:
        fields.update(dedupe_key=job.dedupe.key, dedupe_until=for_lua(job.dedupe.until))
    new: dict[str, Any] = {"job": fields, "call": call}
    if job.dedupe is not None and job.dedupe.replace:
        new["replace"] = True
    if job.aliases:
        new["aliases"] = job.aliases
    if job.delay or job.run_at or job.after:
        new |= for_lua({"delay": job.delay, "run_at": job.run_at, "after": job.after or None})
    return new


class RareFields(msgspec.Struct, frozen=True, gc=False):
    scheduled_for: int | None = None
    occurrence: str | None = None
    tags: tuple[str, ...] = ()
    created_by: str | None = None
    after: tuple[str, ...] = ()
    breaker: int | None = None
    requeued_by: str | None = None


class FetchedRow(msgspec.Struct, array_like=True, gc=False):
    id: str
    fence: int
    task: str
    queue: str
    priority: int
    attempt: int
    max_attempts: int
    """0: no limit."""
    due_at: int
    created_at: int
    is_started: bool
    call: str
    rare: RareFields = RareFields()


class FetchedRows(msgspec.Struct):
    jobs: list[FetchedRow]
    now: int
    contended: bool
    next_due: int | None = None
    is_partial: bool = False


@lru_cache(maxsize=64)
def _shared_time(microseconds: int) -> datetime:
    """The times of a job, and of all jobs of one insert, are mostly the same."""
    return to_datetime(microseconds)


def fetched_job(row: FetchedRow) -> FetchedJob:
    call = _decode_call(row.call)
    rare = row.rare
    return FetchedJob(
        job=FencedId(row.id, row.fence),
        task=row.task,
        queue=row.queue,
        priority=row.priority,
        attempt=row.attempt - row.is_started,
        max_attempts=row.max_attempts or None,
        due_at=_shared_time(row.due_at),
        created_at=_shared_time(row.created_at),
        scheduled_for=_shared_time(rare.scheduled_for or row.created_at),
        occurrence=rare.occurrence,
        payload=call.payload,
        content_type=call.content_type,
        headers=call.headers,
        tags=rare.tags,
        created_by=rare.created_by,
        after=rare.after,
        breaker=rare.breaker,
        is_started=row.is_started,
        is_requeued=rare.requeued_by is not None,
    )


@lru_cache(maxsize=512)
def _times_of_start(lease: timedelta, max_age: timedelta | None, rate: RateLimit | None) -> dict[str, object]:
    return dict(for_lua({"lease": lease, "max_age": max_age, "rate": rate}))


def start_of(start: Start) -> dict[str, object]:
    times = _times_of_start(start.lease, start.max_age, start.rate)
    limits = {"max_attempts": start.max_attempts, "retry_after_crash": start.retry_after_crash}
    if start.cost > 1 or start.group_limit is not None:
        limits |= for_lua({"cost": start.cost, "group_limit": start.group_limit})
    return {"job": start.job, "runs_handler": start.runs_handler, **limits, **times}


def ended_runs(outcomes: Iterable[JobOutcome]) -> list[object]:
    """Return the argument of `steps.settle`."""
    return [each.job if each == Succeed(job=each.job) else _outcome(each) for each in map(as_stored, outcomes)]


def _outcome(outcome: JobOutcome) -> dict[str, object]:
    fields: dict[str, object] = {"kind": type(outcome).__name__, **for_lua(outcome)}
    if isinstance(outcome, Snooze) and (new := outcome.restart) is not None:
        call = StoredCall(new.payload, new.content_type, dict(new.headers)).encode()
        restart = {"call": call, "large_size": large_size(call), "forget": new.forget, "entries": new.entries}
        fields["restart"] = for_lua(restart)
    return fields


def job_record(shown: dict[str, Any]) -> JobRecord:
    """Return the record for a result of `show_job`."""
    return as_read(from_lua(JobRecord, shown | msgspec.structs.asdict(_decode_call(shown["call"]))))


# Single values. In Lua, times and durations are microseconds, and `None` is no field.


def to_microseconds(value: datetime | timedelta) -> int:
    return min((value - EPOCH if isinstance(value, datetime) else value) // MICROSECOND, MAX_MICROSECONDS)


def to_datetime(microseconds: int) -> datetime:
    return EPOCH + MICROSECOND * microseconds


def stamp(moment: datetime) -> str:
    """Return a time as the entries of an index begin with it."""
    return f"{max(0, to_microseconds(moment)):0{STAMP_LENGTH}}"


def for_lua(value: object) -> Any:
    match value:
        case str():
            return storable(value)
        case int() | float() | None:
            return value
        case datetime() | timedelta():
            return to_microseconds(value)
        case msgspec.Struct():
            return for_lua(msgspec.structs.asdict(value))
        case Mapping():
            fields = cast("Mapping[str, object]", value)
            return {name: for_lua(field) for name, field in fields.items() if field is not None}
        case _:
            return [for_lua(item) for item in cast("list[object]", value)]


def from_lua[T](kind: type[T], fields: Mapping[str, Any]) -> T:
    """Return a struct from a table of the script. Other fields of the table are ignored."""
    converters = _converters(cast("type", kind))
    return kind(**{name: convert(fields[name]) for name, convert in converters.items() if name in fields})


@cache
def _converters(kind: type) -> dict[str, Callable[[Any], object]]:
    described = cast("inspect.StructType", inspect.type_info(kind))
    return {field.name: _converter(field.type) for field in described.fields}


def _converter(kind: inspect.Type) -> Callable[[Any], object]:
    match kind:
        case inspect.UnionType():  # The other member of the union is `None`.
            return _converter(kind.types[0])
        case inspect.DateTimeType():
            return to_datetime
        case inspect.TimeDeltaType():
            return MICROSECOND.__mul__
        case inspect.EnumType():
            return kind.cls
        case inspect.VarTupleType():
            return tuple
        case inspect.StructType():
            return partial(from_lua, kind.cls)
        case _:
            return lambda value: value
