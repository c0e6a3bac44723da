"""Converts between the values of the port and rows.

Damaged times, tags and headers raise no error: one row that was edited by hand would fail each fetch of its queue.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from typing import Any

import msgspec

from acemq.jobs.stores.sagas import as_read
from acemq.jobs.values import (
    DeadReason,
    FencedId,
    FetchedJob,
    JobRecord,
    JobState,
    JobView,
    NewJob,
    Place,
    Until,
)

PENDING = 0
FETCHED = 1
RUNNING = 2

# A pending job has one of these states while it is blocked: behind a lock, or by a dependency.
LOCKED = -1
WAITING = -2


# The column `waiting` says why a pending job is due later. It is 0 if the job has no reason of its own.
DELAYED = 1
RETRYING = 2
BUSY = 3
SUSPENDED = 4

DELAY_VIEWS = {RETRYING: JobView.RETRYING, BUSY: JobView.BUSY, SUSPENDED: JobView.SUSPENDED}

# The column `dedupe_until` says how long a dedupe key is held.
UNTIL_DONE = 0
UNTIL_STARTED = 1
FOR_A_TIME = 2

# A circuit breaker has one of these states.
CLOSED = 0
OPEN = 1


EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_FAR_FUTURE = datetime(9999, 1, 1, tzinfo=UTC)
MICROSECOND = timedelta(microseconds=1)
STATES = {PENDING: JobState.PENDING, FETCHED: JobState.FETCHED, RUNNING: JobState.RUNNING}

type Values = dict[str, Any]
"""The values of a row that is written, by column."""
type Row = Mapping[str, Any]
"""A row that was read, by column."""


def to_microseconds(time: datetime | timedelta) -> int:
    return (time - EPOCH if isinstance(time, datetime) else time) // MICROSECOND


@lru_cache(maxsize=64)  # a job has the same time in several columns, and so have the jobs of a batch
def to_time(microseconds: int) -> datetime:
    try:
        return EPOCH + microseconds * MICROSECOND
    except OverflowError:
        return EPOCH if microseconds < 0 else _FAR_FUTURE


def maybe_microseconds(time: datetime | timedelta | None) -> int | None:
    return None if time is None else to_microseconds(time)


def maybe_time(microseconds: int | None) -> datetime | None:
    return None if microseconds is None else to_time(microseconds)


def to_text(value: object) -> str | None:
    """Return the value as JSON; `None` if it is empty."""
    return msgspec.json.encode(value, enc_hook=_plain_text).decode() if value else None


def _plain_text(text: str) -> str:
    """A key may be of a subclass of `str`. msgspec refuses that, and `str()` names the member of an enum."""
    return str.__str__(text)


def to_tags(text: str | None) -> tuple[str, ...]:
    try:
        return () if text is None else msgspec.json.decode(text, type=tuple[str, ...])
    except msgspec.DecodeError:
        return ()


def to_headers(text: str | None) -> Mapping[str, str]:
    try:
        return {} if text is None else msgspec.json.decode(text, type=dict[str, str])
    except msgspec.DecodeError:
        return {}


def dedupe_until(job: NewJob) -> int | None:
    match job.dedupe and job.dedupe.until:
        case None:
            return None
        case Until.DONE:
            return UNTIL_DONE
        case Until.STARTED:
            return UNTIL_STARTED
        case _:
            return FOR_A_TIME


def new_row(job: NewJob, now: int) -> Values:
    """Return the row of a job that is stored at `now`."""
    due = now + to_microseconds(job.delay) if job.run_at is None else max(now, to_microseconds(job.run_at))
    return {
        "id": job.id,
        "queue": job.queue,
        "task": job.task,
        "node": job.node,
        "rank_key": -job.priority,
        "due_at": due,
        "created_at": now,
        "eligible_since": due,
        "max_attempts": job.max_attempts,
        "max_age": maybe_microseconds(job.max_age),
        "retry_after_crash": int(job.retry_after_crash),
        "scheduled_for": due,
        "dedupe_key": None if job.dedupe is None else job.dedupe.key,
        "dedupe_until": dedupe_until(job),
        "created_by": job.created_by,
        "tags": to_text(job.tags),
        "payload": job.payload,
        "content_type": job.content_type,
        "headers": to_text(job.headers),
        "state": PENDING,
        "waiting": DELAYED if due > now else 0,
    }


def to_fetched(row: Row, breaker: int | None, is_started: bool = False) -> FetchedJob:
    # The arguments go by position. Python would pass so many keywords in a dictionary, which is slow.
    return FetchedJob(
        FencedId(row["id"], row["fence"]),
        row["task"],
        row["queue"],
        -row["rank_key"],
        row["attempt"],
        row["max_attempts"],
        to_time(row["due_at"]),
        to_time(row["created_at"]),
        to_time(row["scheduled_for"]),
        row["payload"],
        row["content_type"],
        to_headers(row["headers"]),
        to_tags(row["tags"]),
        row["created_by"],
        row["occurrence"],
        to_tags(row["after_ids"]),
        breaker,
        is_started,
        row["requeued_by"] is not None,
    )


def to_record(place: Place, row: Row) -> JobRecord:
    values: Values = {
        name: row[name]
        for name in (
            "id",
            "task",
            "queue",
            "node",
            "fence",
            "attempt",
            "max_attempts",
            "interruptions",
            "worker",
            "progress",
            "progress_note",
            "cancel_note",
            "requeued_by",
            "last_error",
            "schedule",
            "occurrence",
            "created_by",
            "dedupe_key",
            "payload",
            "content_type",
            "revision",
        )
    }
    times = ("due_at", "created_at", "eligible_since", "started_at", "scheduled_for")
    values |= {name: maybe_time(row[name]) for name in times}
    reason = row["last_reason"]
    finished_at = None
    match place:
        case Place.ACTIVE:
            state = STATES.get(row["state"], JobState.PENDING)
        case Place.ARCHIVE:
            state = JobState.SUCCEEDED
            finished_at = row["finished_at"]
            values |= {"outcome": row["outcome"], "note": row["note"]}
        case Place.DEAD:
            state = JobState.DEAD
            finished_at = row["dead_at"]
            reason = row["reason"]
            values |= {name: row[name] for name in ("error_type", "traceback", "fault", "original_payload")}
            values |= {"last_error": row["error"], "abandoned": bool(row["abandoned"])}
    record = JobRecord(
        **values,
        priority=-row["rank_key"],
        state=state,
        reason=None if reason is None else DeadReason(reason),
        finished_at=maybe_time(finished_at),
        max_age=None if row["max_age"] is None else timedelta(microseconds=row["max_age"]),
        retry_after_crash=bool(row["retry_after_crash"]),
        cancel_requested_by=row["cancel_by"],
        lock=row["lock_key"],
        after=to_tags(row["after_ids"]),
        after_end=bool(row["after_end"]),
        tags=to_tags(row["tags"]),
        headers=to_headers(row["headers"]),
    )
    return as_read(record)


def sorted_ids(ids: Sequence[str]) -> list[str]:
    """Return each id once, in the order in which every statement locks rows. Otherwise two would deadlock."""
    return sorted(set(ids))


def to_array(values: Sequence[str | int | None]) -> str:
    """Return PostgreSQL's literal for numbers or ids. Drivers test the class of each element, which is slow."""
    return f"{{{msgspec.json.encode(values).decode()[1:-1]}}}"


def to_text_array(items: Sequence[str | int | None]) -> str:
    """Return the literal for any texts. psycopg replaces each quote by itself, which blocks the loop for large JSON."""
    return "{" + ",".join(["NULL" if each is None else _quoted(each) for each in items]) + "}"


def _quoted(item: str | int) -> str:
    text = _plain_text(item) if isinstance(item, str) else str(item)
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{escaped}"'


def to_pending() -> dict[str, Any]:
    """Return the columns of a job that belongs to no worker any more."""
    return {"state": PENDING, "worker": None, "fetch_id": None, "lease_until": None}
