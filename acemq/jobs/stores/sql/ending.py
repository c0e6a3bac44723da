"""Collects how runs have ended, and writes all of it at the end of a transaction."""

import random
import secrets
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import lru_cache
from operator import itemgetter
from typing import Any, Literal
from zlib import crc32

import sqlalchemy as sa
from msgspec.structs import asdict

from acemq.jobs.stores.deaths import Death
from acemq.jobs.stores.rules import ATTEMPTS_KEPT, needs_inspection, storable
from acemq.jobs.stores.sagas import HALF_DONE_FAULT, may_be_half_done
from acemq.jobs.stores.sql.leases import free_keys
from acemq.jobs.stores.sql.rows import (
    DELAY_VIEWS,
    PENDING,
    SUSPENDED,
    UNTIL_DONE,
    UNTIL_STARTED,
    Row,
    Values,
    to_microseconds,
)
from acemq.jobs.stores.sql.tables import KEPT, JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks, clock_of
from acemq.jobs.stores.transitions import RunEnd, SeriesOutcome
from acemq.jobs.values import CompletedKey, DeadReason, FailureText, FencedId, JobView, KeptResult, Progress, Restart

STRIPES = 16
"""Rows of the series for one minute, so that workers do not wait for each other."""
MINUTE = 60_000_000
_FOUND_BY_POLLS = MINUTE
"""A suspension of this length is not announced. Its worker fetches anyway, and others learn its end from a poll."""

DECIDING = (
    "id",
    "queue",
    "task",
    "fence",
    "state",
    "attempt",
    "interruptions",
    "worker",
    "started_at",
    "eligible_since",
    "max_attempts",
    "max_age",
    "retry_after_crash",
    "cancel_at",
    "due_at",
    "lock_key",
    "awaited",
    "dedupe_key",
    "dedupe_until",
    "requeued_by",
)
"""Columns on which the end of a run depends."""
_WAITING_OF: dict[JobView | None, int] = {None: 0} | {view: number for number, view in DELAY_VIEWS.items()}


class Ends:
    def __init__(self, tx: JobTransaction) -> None:
        self._tx = tx
        self._series: defaultdict[tuple[str, str, str, int], list[int]] = defaultdict(lambda: [0, 0, 0])
        self._attempts: list[Values] = []
        self._replaced_attempts: list[Values] = []
        self._with_many_attempts: list[str] = []
        self._archived: defaultdict[tuple[str, str | None], list[Row]] = defaultdict(list)
        self._dead: list[tuple[Row, Values]] = []
        self._pending: defaultdict[tuple[str, ...], list[Values]] = defaultdict(list)
        """The updates of pending jobs, grouped by the columns that change."""
        self._results: list[Values] = []
        self._progress: list[Values] = []
        self._completed: list[Values] = []
        self._restarts: dict[str, Restart] = {}

    def count_run(self, row: Row, outcome: SeriesOutcome) -> None:
        """Count a run in the series."""
        now = self._tx.now
        length = max(0, now - (row["started_at"] or now))
        entry = self._series[row["queue"], row["task"], outcome, self._stripe_of(row)]
        entry[0] += 1
        entry[1] += length
        entry[2] = max(entry[2], length)

    def _stripe_of(self, row: Row) -> int:
        if self._tx.is_callers:
            return stripe_of_caller(self._tx.connection, self._tx.now)
        return crc32((row["worker"] or "").encode()) % STRIPES

    def end_run(self, row: Row, end: RunEnd) -> None:
        """Record a run that has not succeeded, and make its job pending or dead. `row` has `count_of_attempts`."""
        now = self._tx.now
        failure = end.failure
        due = None if end.delay is None else now + to_microseconds(end.delay)
        self.count_run(row, end.in_series)
        if end.replaces is not None:
            self._replaced_attempts.append({"job_id": row["id"], "fence": end.replaces})
        if row["attempts"] >= ATTEMPTS_KEPT:
            self._with_many_attempts.append(row["id"])
        self._attempts.append(
            {
                "job_id": row["id"],
                "fence": row["fence"],
                "attempt": row["attempt"],
                "counted": int(end.is_counted),
                "worker": row["worker"],
                "started_at": row["started_at"],
                "ended_at": now,
                "outcome": end.outcome,
                "reason": end.reason,
                "error_type": failure and storable(failure.error_type),
                "error": storable(failure.text) if failure else storable(end.note) or None,
                "traceback": failure and storable(failure.traceback),
                "retry_at": due,
            }
        )
        if due is None:
            assert end.reason is not None
            self.bury(row, end.reason, failure, abandoned=end.abandoned)
            return
        changes: Values = {
            "attempt": row["attempt"] - (not end.is_counted),
            "interruptions": row["interruptions"] + end.is_interruption,
        }
        if end.restart is not None:
            self._restarts[row["id"]] = end.restart
            changes |= {"attempt": 0, "interruptions": 0}
        if end.view is JobView.SUSPENDED:
            changes["eligible_since"] = due
        if failure is not None or end.clears_failure:  # Otherwise the last failure stays.
            changes["last_reason"] = end.reason and str(end.reason)
            changes["last_error"] = failure and storable(failure.text)
        self.pend(row, due, _WAITING_OF[end.view], **changes)

    def archive(self, row: Row, outcome: Literal["succeeded", "duplicate"], note: str | None) -> None:
        self._archived[outcome, note].append(row)

    def keep(self, row: Row, result: KeptResult) -> None:
        until = self._tx.now + to_microseconds(result.keep)
        self._results.append({"job_id": row["id"], "task": row["task"], "expires_at": until, **asdict(result.value)})

    def set_progress(self, row: Row, progress: Progress) -> None:
        note = progress.note and storable(progress.note)
        self._progress.append({"id": row["id"], "progress": progress.percent, "progress_note": note})

    def complete(self, row: Row, done: CompletedKey) -> None:
        """Record that the work under an idempotency key is done."""
        claim = {"task": row["task"], "idempotency_key": done.key, "job_id": row["id"], "fence": row["fence"]}
        self._completed.append({**claim, "state": 1, "expires_at": self._tx.now + to_microseconds(done.retention)})

    def bury(
        self,
        row: Row,
        reason: DeadReason,
        failure: FailureText | None = None,
        *,
        abandoned: bool = False,
        **changes: Any,
    ) -> None:
        """`changes` are new values of the job's columns. All jobs that die together name the same ones."""
        details: Values = {
            "dead_at": self._tx.now,
            "reason": str(reason),
            "error_type": failure and storable(failure.error_type),
            "error": failure and storable(failure.text),
            "traceback": failure and storable(failure.traceback),
            "fault": HALF_DONE_FAULT if _is_half_done(self._tx, row, reason, failure) else failure and failure.fault,
            "abandoned": int(abandoned),
            **changes,
        }
        self._dead.append((row, details))
        run = FencedId(row["id"], row["fence"])
        self._tx.deaths.append(Death(run, row["task"], row["queue"], row["attempt"], reason, details["error"] or ""))

    def pend(self, row: Row, due: int, waiting: int, **changes: Any) -> None:
        """Return a job to its queue."""
        if waiting != SUSPENDED or due < self._tx.now + _FOUND_BY_POLLS:
            self._tx.wakes.add(row["queue"])
        same = {"id": row["id"], "attempt": row["attempt"], "interruptions": row["interruptions"]}
        nothing = dict.fromkeys(("worker", "fetch_id", "lease_until", "started_at"))
        values = {**same, **nothing, "state": PENDING, "due_at": due, "waiting": waiting, **changes}
        self._pending[tuple(values)].append(values)

    def write(self) -> None:
        """A job that was stored twice may have rows of its first life. They must not make its end fail."""
        tables = self._tx.tables
        tx = self._tx
        claims = tables.claims
        # Another job may have taken a key over, if this one seemed lost.
        tx.insert_or_replace(
            claims,
            sorted(self._completed, key=itemgetter("task", "idempotency_key")),
            lambda new: (claims.c.job_id == new.job_id) | tx.has_expired(claims),
        )
        tx.insert_missing(tables.attempts, self._attempts)
        self._trim_attempts()
        tx.insert_missing(tables.results, self._results)
        tx.update_each(tables.jobs, self._progress)
        self._move()
        self._restart()
        for rows in self._pending.values():
            tx.update_each(tables.jobs, rows)
        released = [row["id"] for row, details in self._dead if row["fence"] and not _is_in_doubt(row, details)]
        tx.delete(claims.c.job_id, released, claims.c.expires_at.is_(None))
        self._count()

    def _restart(self) -> None:
        tx = self._tx
        j = tx.tables.jobs
        for job_id, new in self._restarts.items():
            entries = [{"job_id": job_id, "name": name, **asdict(entry)} for name, entry in new.entries.items()]
            tx.delete_each(tx.tables.steps, [{"job_id": job_id, "name": name} for name in new.forget])
            tx.insert(tx.tables.steps, entries)
            changes = {"payload": new.payload, "content_type": new.content_type, "revision": j.c.revision + 1}
            tx.change(sa.update(j).where(j.c.id == job_id).values(changes))

    def _move(self) -> None:
        tx = self._tx
        tables = self._tx.tables
        j = tables.jobs
        keys = tables.dedupe_keys
        for (outcome, note), rows in self._archived.items():
            length = sa.func.coalesce(tx.now - j.c.started_at, 0)
            values = _bound("finished_at", tx.now), _bound("outcome", outcome), _bound("note", note)
            self._copy(rows, tables.done, length.label("duration"), *values)
        if dead := [row for row, _ in self._dead]:
            self._copy_dead(dead)
        ended = [row for rows in self._archived.values() for row in rows] + dead
        # The keys are deleted by name, because a search in a caller's snapshot could miss one.
        held = [row for row in ended if row["dedupe_until"] == UNTIL_DONE]
        tx.delete_each(keys, [{"task": r["task"], "dedupe_key": r["dedupe_key"], "job_id": r["id"]} for r in held])
        free_keys(tx, [row["id"] for row in ended if row["dedupe_until"] == UNTIL_STARTED])
        tx.delete(j.c.id, (row["id"] for row in ended))
        for row in ended:
            if row["lock_key"] is not None:
                tx.followups["lock"].add(row["lock_key"])
            if row["awaited"]:
                tx.followups["parent"].add(row["id"])

    def _copy_dead(self, rows: Sequence[Row]) -> None:
        """Jobs that die alike, as in a cancel, are written once."""
        tx = self._tx
        _, first = self._dead[0]
        if all(details == first for _, details in self._dead):
            self._copy(rows, tx.tables.dead, *(_bound(name, value) for name, value in first.items()))
        else:
            self._copy(rows, tx.tables.dead, _bound("dead_at", tx.now), _bound("reason", ""))
            tx.update_each(tx.tables.dead, [{"id": row["id"], **details} for row, details in self._dead])

    def _copy(self, rows: Sequence[Row], to: sa.Table, *values: sa.Label[Any]) -> None:
        tx = self._tx
        j = self._tx.tables.jobs
        given = [each.name for each in values]
        kept = tuple(name for name in KEPT if name not in given)
        for chunk in chunks(rows):
            moved = sa.select(*j.c[kept], *values).where(tx.by_id(j, (row["id"] for row in chunk)))
            insert = tx.dialect_insert(to).from_select((*kept, *given), tx.through_key(moved))
            # Only on PostgreSQL does an insert commit by itself, so that it may arrive late.
            if tx.dialect == "postgresql" and to is tx.tables.dead:
                latest = {name: insert.excluded[name] for name in given}
                insert = insert.on_conflict_do_update(index_elements=[to.c.id], set_=latest)
            elif tx.dialect == "postgresql":
                insert = insert.on_conflict_do_nothing()
            tx.change(insert)

    def _trim_attempts(self) -> None:
        tx = self._tx
        t = self._tx.tables.attempts
        tx.delete_each(t, self._replaced_attempts)
        for chunk in chunks(self._with_many_attempts):
            place = sa.func.row_number().over(partition_by=t.c.job_id, order_by=t.c.fence.desc()).label("place")
            runs = sa.select(t.c.job_id, t.c.fence, place).where(tx.by_id(t, chunk, "job_id")).subquery()
            tx.delete_each(t, tx.all(sa.select(runs.c.job_id, runs.c.fence).where(runs.c.place > ATTEMPTS_KEPT)))

    def _count(self) -> None:
        if not self._series:
            return
        t = self._tx.tables.series
        tx = self._tx

        def sums(new: Any) -> Values:
            longest = sa.case((t.c.max_us > new.max_us, t.c.max_us), else_=new.max_us)
            return {"n": t.c.n + new.n, "total_us": t.c.total_us + new.total_us, "max_us": longest}

        columns = ("minute", "queue", "task", "outcome", "stripe", "n", "total_us", "max_us")
        rows: list[Values] = [
            dict(zip(columns, (tx.now // MINUTE, *key, *numbers), strict=True))
            for key, numbers in sorted(self._series.items())  # Without a fixed order, two transactions would deadlock.
        ]
        tx.insert_or_change(t, rows, sums)


def stripe_of_caller(connection: sa.Connection, now: int) -> int:
    """A caller's transaction may stay open. It counts in a row of its connection, for which no other waits."""
    seed = connection.info.setdefault("acemq.stripe", secrets.token_hex(8))
    return random.Random(f"{seed} {now // MINUTE}").randrange(STRIPES, 32_768)


def _bound(name: str, value: int | str | None) -> sa.Label[Any]:
    return sa.literal(value, sa.BigInteger() if isinstance(value, int) else sa.Text()).label(name)


def _is_in_doubt(row: Row, dead: Values) -> bool:
    return needs_inspection(dead["reason"], abandoned=dead["abandoned"], retry_after_crash=row["retry_after_crash"])


def _is_half_done(tx: JobTransaction, row: Row, reason: DeadReason, failure: FailureText | None) -> bool:
    if not may_be_half_done(row["task"], reason, failure) or row["max_attempts"] or row["max_age"]:
        return False
    runs = tx.tables.attempts  # one that has ended in a wait has used no attempt
    has_run = any(row[name] for name in ("attempt", "interruptions", "requeued_by"))
    return has_run or tx.first(sa.select(runs.c.fence).where(runs.c.job_id == row["id"]).limit(1)) is not None


def lock_runs(tx: JobTransaction, ids: Iterable[str], *more_columns: sa.Label[Any]) -> Sequence[Row]:
    """Read jobs and keep others from changing them."""
    j = tx.tables.jobs
    columns = sa.select(*j.c[DECIDING], clock_of(tx.tables), *more_columns)
    return tx.lock(columns.where(tx.by_id(j, sorted(set(ids)))).order_by(j.c.id))


@lru_cache(maxsize=8)
def count_of_attempts(tables: JobTables) -> sa.Label[int]:
    """A column for a select of jobs. It spares the end of a run a statement that looks for old attempts."""
    t = tables.attempts
    return sa.select(sa.func.count()).where(t.c.job_id == tables.jobs.c.id).scalar_subquery().label("attempts")
