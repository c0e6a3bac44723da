"""Reads the records of jobs, attempts, workers and circuit breakers."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import timedelta
from functools import cache, lru_cache
from typing import Any

import sqlalchemy as sa

from acemq.jobs.stores.rules import ATTEMPTS_KEPT
from acemq.jobs.stores.sagas import as_read
from acemq.jobs.stores.sql.groups import group_of
from acemq.jobs.stores.sql.rates import rate_holds
from acemq.jobs.stores.sql.results import to_result
from acemq.jobs.stores.sql.rows import (
    CLOSED,
    DELAY_VIEWS,
    LOCKED,
    PENDING,
    STATES,
    WAITING,
    Row,
    Values,
    maybe_time,
    to_record,
    to_time,
)
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction, clock_of
from acemq.jobs.stores.transitions import StoredBreaker, Surroundings, with_view
from acemq.jobs.values import (
    AttemptRecord,
    DeadReason,
    JobRecord,
    JobState,
    JobStatus,
    JobView,
    Place,
    TaskResult,
    WorkerRecord,
)

MAX_SHARED_READS = 100
"""Most jobs in a read that several callers share."""
BREAKER_COLUMNS = ("generation", "probes", "forced_by", "failures", "ended", "good")
"""Columns that `StoredBreaker` has with the same name and type."""
_BLOCKED_VIEWS = {LOCKED: JobView.LOCKED, WAITING: JobView.WAITING}
_SUCCEEDED = 100
_DEAD = 101
_ALL_STATES = {**STATES, _SUCCEEDED: JobState.SUCCEEDED, _DEAD: JobState.DEAD}


def get(tx: JobTransaction, job_id: str) -> JobRecord | None:
    found = find(tx, job_id)
    return None if found is None else records(tx, found[0], [found[1]])[0]


def get_each(tx: JobTransaction, ids: Sequence[str]) -> list[JobRecord | None]:
    """Several jobs take a statement for each place. One that moves in between may be missed, and is read alone."""
    found: dict[str, JobRecord] = {}
    if len(ids) > 1:
        for place, t in tx.tables.places.items():
            found |= {job.id: job for job in records(tx, place, tx.all(sa.select(t).where(tx.by_id(t, ids))))}
    return [found.get(job_id) or get(tx, job_id) for job_id in ids]


def find(tx: JobTransaction, job_id: str) -> tuple[Place, Row, TaskResult | None] | None:
    """Return the place, the row and the kept result of a job. One statement sees a job that moves exactly once."""
    (row,) = tx.all(_select_job(tx.tables), {"job": job_id})
    if row["place"] is None:
        return None
    result = {column.name: row[f"result_{column.name}"] for column in tx.tables.results.c}
    return Place(row["place"]), row, result["job_id"] and to_result(tx, result)


@lru_cache(maxsize=8)
def _select_job(tables: JobTables) -> sa.Executable:
    """A job is in one place, so the columns of one name are merged. A driver describes each column at each call."""
    asked = sa.select(sa.bindparam("job", type_=sa.Text).label("job"), clock_of(tables)).subquery()
    joined: sa.FromClause = asked
    by_name = defaultdict[str, list[sa.ColumnElement[Any]]](list)
    for table in tables.places.values():
        joined = joined.outerjoin(table, table.c.id == asked.c.job)
        for column in table.c:
            by_name[column.name].append(column)
    places = [
        (table.c.id.is_not(None), sa.literal_column(f"'{place}'", sa.Text)) for place, table in tables.places.items()
    ]
    return sa.select(
        asked.c.clock,
        sa.case(*places).label("place"),
        sa.exists().where(tables.attempts.c.job_id == asked.c.job).label("has_attempts"),
        *((sa.func.coalesce(*each) if len(each) > 1 else each[0]).label(name) for name, each in by_name.items()),
        *(column.label(f"result_{column.name}") for column in tables.results.c),
    ).select_from(joined.outerjoin(tables.results, tables.results.c.job_id == asked.c.job))


def state(tx: JobTransaction, job_id: str) -> JobState | None:
    return state_of_each(tx, [job_id])[0]


def state_of_each(tx: JobTransaction, ids: Sequence[str]) -> list[JobState | None]:
    states = _state_columns(tx.tables)
    # One statement sees a job that moves exactly once.
    rows = tx.all(sa.union_all(*(sa.select(t.c.id, of).where(tx.by_id(t, ids)) for t, of in states.items())))
    found = {row["id"]: _ALL_STATES.get(row["state"], JobState.PENDING) for row in rows}
    return [found.get(job_id) for job_id in ids]


def statuses(tx: JobTransaction, ids: Sequence[str]) -> dict[str, JobStatus]:
    def select(t: sa.Table, state: sa.ColumnElement[int]) -> sa.Select[*tuple[Any, ...]]:
        of_death = ((t.c[name] if t is tx.tables.dead else sa.null()).label(name) for name in ("reason", "error_type"))
        same = t.c["id", "task", "fence", "attempt", "dedupe_key", "cancel_note"]
        return sa.select(*same, state.label("state"), *of_death).where(tx.by_id(t, ids))

    rows = tx.all(sa.union_all(*(select(t, state) for t, state in _state_columns(tx.tables).items())))
    return {row["id"]: _to_status(row) for row in rows}


def statuses_of_each(tx: JobTransaction, batches: Sequence[tuple[str, ...]]) -> list[dict[str, JobStatus]]:
    """The watches of one workflow all ask for the same batches."""
    found = {ids: statuses(tx, ids) for ids in set(batches)}
    return [dict(found[ids]) for ids in batches]


def _to_status(row: Row) -> JobStatus:
    state = _ALL_STATES.get(row["state"], JobState.PENDING)
    values: Values = {**row, "state": state, "reason": row["reason"] and DeadReason(row["reason"])}
    return as_read(JobStatus(**values))


def _state_columns(tables: JobTables) -> dict[sa.Table, sa.ColumnElement[int]]:
    succeeded, died = (sa.literal_column(str(each), sa.Integer) for each in (_SUCCEEDED, _DEAD))
    return {tables.jobs: tables.jobs.c.state, tables.done: succeeded, tables.dead: died}


def key_holder(tx: JobTransaction, task: str, key: str) -> str | None:
    t = tx.tables.dedupe_keys
    row = tx.first(sa.select(t.c.job_id).where(t.c.task == task, t.c.dedupe_key == key, tx.has_expired(t).is_not(True)))
    return None if row is None else str(row["job_id"])


def attempts(tx: JobTransaction, job_id: str) -> list[AttemptRecord]:
    return attempts_of_each(tx, [job_id])[0]


def attempts_of_each(tx: JobTransaction, ids: Sequence[str]) -> list[list[AttemptRecord]]:
    t = tx.tables.attempts
    same = ("fence", "attempt", "worker", "outcome", "error_type", "traceback")
    found: defaultdict[str, list[AttemptRecord]] = defaultdict(list)
    for row in tx.all(sa.select(t).where(tx.by_id(t, ids, "job_id")).order_by(t.c.job_id, t.c.fence)):
        run = AttemptRecord(
            **{name: row[name] for name in same},
            reason=row["reason"] and DeadReason(row["reason"]),
            counted=bool(row["counted"]),
            started_at=maybe_time(row["started_at"]),
            ended_at=to_time(row["ended_at"]),
            text=row["error"],
            retry_at=maybe_time(row["retry_at"]),
        )
        found[row["job_id"]].append(as_read(run))
    return [found[job_id][-ATTEMPTS_KEPT:] for job_id in ids]


def records(tx: JobTransaction, place: Place, rows: Sequence[Row]) -> list[JobRecord]:
    if place is not Place.ACTIVE:
        return [to_record(place, row) for row in rows]
    surroundings = cache(lambda: _surroundings(tx, rows))

    def record(row: Row) -> JobRecord:
        job = to_record(place, row)
        if row["state"] > PENDING:
            return job
        stored = _BLOCKED_VIEWS.get(row["state"]) or DELAY_VIEWS.get(row["waiting"])
        return with_view(job, stored, to_time(tx.now), surroundings)

    return [record(row) for row in rows]


def _surroundings(tx: JobTransaction, rows: Sequence[Row]) -> Surroundings:
    q = tx.tables.queues
    return Surroundings(
        breakers=open_breakers(tx),
        held_until=rate_holds(tx, {(row["queue"], group) for row in rows if (group := group_of(row))}),
        paused=set(tx.connection.scalars(sa.select(q.c.name).where(q.c.paused_at.is_not(None)))),
        live_workers=live_workers(tx),
    )


def live_workers(tx: JobTransaction) -> list[WorkerRecord]:
    return workers(tx, tx.tables.workers.c.alive_until > tx.now)


def workers(tx: JobTransaction, *conditions: sa.ColumnElement[bool]) -> list[WorkerRecord]:
    w = tx.tables.workers
    same = ("id", "node", "host", "pid", "version", "concurrency", "in_flight", "state")
    return [
        WorkerRecord(
            **{name: row[name] for name in same},
            queues=tuple(row["queues"].split("\n")) if row["queues"] else (),
            tasks=tuple(row["tasks"].split("\n")) if row["tasks"] else (),
            started_at=to_time(row["started_at"]),
            heartbeat_at=to_time(row["heartbeat_at"]),
            longest_block=timedelta(microseconds=row["longest_block"]),
        )
        for row in tx.all(sa.select(w).where(*conditions).order_by(w.c.id))
    ]


def open_breakers(tx: JobTransaction) -> dict[str, StoredBreaker]:
    """Return the breakers that are open or half-open, by task."""
    b = tx.tables.breakers
    return {row["task"]: to_breaker(row) for row in tx.all(sa.select(b).where(b.c.state != CLOSED))}


def to_breaker(row: Row) -> StoredBreaker:
    return StoredBreaker(
        task=row["task"],
        is_open=row["state"] != CLOSED,
        until=maybe_time(row["until"]),
        window_since=to_time(row["window_at"]),
        **{name: row[name] for name in BREAKER_COLUMNS},
    )
