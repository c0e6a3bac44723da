"""What can be read from the tables."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from functools import cached_property
from typing import Any

import sqlalchemy as sa

from acemq.stores.job_values import AttemptRecord, DeadReason, JobRecord, JobView, Place
from acemq.stores.sql.jobs.ending import ATTEMPTS_KEPT
from acemq.stores.sql.jobs.fetching import CLOSED
from acemq.stores.sql.jobs.rates import RateHolds
from acemq.stores.sql.jobs.rows import BUSY, LOCKED, PENDING, RETRYING, Row, maybe_time, to_record, to_time
from acemq.stores.sql.jobs.transaction import JobTransaction

_WAITING = {BUSY: JobView.BUSY, RETRYING: JobView.RETRYING}


def get(tx: JobTransaction, job_id: str) -> JobRecord | None:
    tables = tx.tables
    places = {Place.ACTIVE: tables.jobs, Place.ARCHIVE: tables.done, Place.DEAD: tables.dead}
    # One statement sees a job that moves exactly once. The place alone is read so, as the tables differ.
    while True:
        where = (
            sa.select(sa.literal_column(f"'{place}'", sa.Text)).where(table.c.id == job_id)
            for place, table in places.items()
        )
        found = tx.connection.scalar(sa.union_all(*where))
        if found is None:
            return None
        table = places[Place(found)]
        row = tx.first(sa.select(table).where(table.c.id == job_id))
        if row is not None:  # otherwise it has moved between the two
            return records(tx, Place(found), [row])[0]


def attempts(tx: JobTransaction, job_id: str) -> list[AttemptRecord]:
    t = tx.tables.attempts
    rows = tx.all(sa.select(t).where(t.c.job_id == job_id).order_by(t.c.fence.desc()).limit(ATTEMPTS_KEPT))
    same = ("fence", "attempt", "worker", "outcome", "error_type", "traceback")
    return [
        AttemptRecord(
            **{name: row[name] for name in same},
            reason=row["reason"] and DeadReason(row["reason"]),
            counted=bool(row["counted"]),
            started_at=maybe_time(row["started_at"]),
            ended_at=to_time(row["ended_at"]),
            text=row["error"],
            retry_at=maybe_time(row["retry_at"]),
        )
        for row in reversed(rows)
    ]


def records(tx: JobTransaction, place: Place, rows: Sequence[Row]) -> list[JobRecord]:
    if place is not Place.ACTIVE:
        return [to_record(place, row) for row in rows]
    views = _Views(tx)
    return [to_record(place, row, *(views.of(row) if row["state"] <= PENDING else (None, None))) for row in rows]


class _Views:
    """Tells why pending jobs do not run yet. Reads what surrounds them once, if a job needs it."""

    def __init__(self, tx: JobTransaction) -> None:
        self._tx = tx
        self._surroundings: tuple[set[str], dict[str, int | None], Sequence[Any]] | None = None

    def of(self, row: Row) -> tuple[JobView, datetime | None]:
        """Return why the job does not run, and until when. Of several reasons, the first counts."""
        if row["state"] < PENDING:
            return JobView.LOCKED if row["state"] == LOCKED else JobView.WAITING, None
        if row["due_at"] > self._tx.now:
            return _WAITING.get(row["waiting"], JobView.DELAYED), to_time(row["due_at"])
        paused, held, workers = self._read()
        if row["task"] in held:
            return JobView.HELD, maybe_time(held[row["task"]])
        if (until := self._holds.runnable_from(row["queue"], row["task"], row["due_at"])) > self._tx.now:
            return JobView.HELD, to_time(until)
        if row["queue"] in paused:
            return JobView.PAUSED, None
        is_served = any(
            row["queue"] in worker["queues"].split("\n") and row["task"] in worker["tasks"].split("\n")
            for worker in workers
            if row["node"] in ("", worker["node"])
        )
        return JobView.READY if is_served else JobView.UNSERVED, None

    @cached_property
    def _holds(self) -> RateHolds:
        return RateHolds(self._tx)

    def _read(self) -> tuple[set[str], dict[str, int | None], Sequence[Any]]:
        if self._surroundings is None:
            tx, q, b, w = self._tx, self._tx.tables.queues, self._tx.tables.breakers, self._tx.tables.workers
            paused = set(tx.connection.scalars(sa.select(q.c.name).where(q.c.paused_at.is_not(None))))
            is_open = (b.c.state != CLOSED) & (b.c.until.is_(None) | (b.c.until > tx.now))
            held = {row["task"]: row["until"] for row in tx.all(sa.select(b).where(is_open))}
            workers = tx.all(sa.select(w.c.node, w.c.queues, w.c.tasks).where(w.c.alive_until > tx.now))
            self._surroundings = paused, held, workers
        return self._surroundings
