"""Collects how runs have ended, and writes all of it at the end of a transaction."""

from __future__ import annotations

import random
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any, Literal
from zlib import crc32

import sqlalchemy as sa
from msgspec.structs import asdict

from acemq.stores.job_values import DeadReason, FailureText, FencedId, JobView, KeptResult
from acemq.stores.jobs.deaths import Death
from acemq.stores.jobs.rules import ATTEMPTS_KEPT, storable
from acemq.stores.jobs.transitions import RunEnd, SeriesOutcome
from acemq.stores.sql.jobs.leases import free_keys
from acemq.stores.sql.jobs.rows import DELAY_VIEWS, PENDING, Row, Values, to_microseconds
from acemq.stores.sql.jobs.tables import KEPT, MYSQL
from acemq.stores.sql.jobs.transaction import JobTransaction, chunks

STRIPES = 16
"""Rows of the series for one minute, so that workers do not wait for each other."""
MINUTE = 60_000_000

DECIDING = (
    *("id", "queue", "task", "fence", "state", "attempt", "interruptions", "worker", "started_at", "eligible_since"),
    *("max_attempts", "max_age", "retry_after_crash", "cancel_at", "due_at", "dedupe_key", "lock_key", "awaited"),
)
"""Columns on which the end of a run depends."""
_WAITING_OF: dict[JobView | None, int] = {None: 0} | {view: number for number, view in DELAY_VIEWS.items()}


class Ends:
    def __init__(self, tx: JobTransaction, *, is_shared: bool = False) -> None:
        """`is_shared`: the transaction is a caller's. It counts in a row of its own, for which no worker waits."""
        self._tx = tx
        self._stripe = random.randrange(STRIPES, 32_768) if is_shared else None
        self._series: defaultdict[tuple[str, str, str, int], list[int]] = defaultdict(lambda: [0, 0, 0])
        self._attempts: list[Values] = []
        self._archived: defaultdict[tuple[str, str | None], list[Row]] = defaultdict(list)
        self._dead: list[tuple[Row, Values]] = []
        self._pending: list[Values] = []
        self._results: list[Values] = []

    def count_run(self, row: Row, outcome: SeriesOutcome) -> None:
        """Count a run in the series."""
        now = self._tx.now
        length = max(0, now - (row["started_at"] or now))
        stripe = crc32((row["worker"] or "").encode()) % STRIPES if self._stripe is None else self._stripe
        entry = self._series[row["queue"], row["task"], outcome, stripe]
        entry[0] += 1
        entry[1] += length
        entry[2] = max(entry[2], length)

    def end_run(self, row: Row, end: RunEnd) -> None:
        """Record a run that has not succeeded, and make its job pending or dead."""
        now, failure = self._tx.now, end.failure
        due = None if end.delay is None else now + to_microseconds(end.delay)
        self.count_run(row, end.in_series)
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
                "error": failure and storable(failure.text),
                "traceback": failure and storable(failure.traceback),
                "retry_at": due,
            }
        )
        if due is None:
            assert end.reason is not None
            self.bury(row, end.reason, failure, abandoned=end.abandoned)
            return
        self.pend(
            row,
            due,
            _WAITING_OF[end.view],
            attempt=row["attempt"] - (not end.is_counted),
            interruptions=row["interruptions"] + end.is_interruption,
            reason=end.reason and str(end.reason),
            error=failure and storable(failure.text),
        )

    def archive(self, row: Row, outcome: Literal["succeeded", "duplicate"], note: str | None) -> None:
        self._archived[outcome, note].append(row)

    def keep(self, row: Row, result: KeptResult) -> None:
        until = self._tx.now + to_microseconds(result.keep)
        self._results.append({"job_id": row["id"], "task": row["task"], "expires_at": until, **asdict(result.value)})

    def bury(
        self, row: Row, reason: DeadReason, failure: FailureText | None = None, *, abandoned: bool = False
    ) -> None:
        details: Values = {
            "moved": row["id"],
            "reason": str(reason),
            "error_type": failure and storable(failure.error_type),
            "error": failure and storable(failure.text),
            "traceback": failure and storable(failure.traceback),
            "fault": failure and failure.fault,
            "abandoned": int(abandoned),
        }
        self._dead.append((row, details))
        run = FencedId(row["id"], row["fence"])
        self._tx.deaths.append(Death(run, row["task"], row["queue"], row["attempt"], reason, details["error"] or ""))

    def pend(self, row: Row, due: int, waiting: int, **changes: Any) -> None:
        """Return a job to its queue."""
        self._tx.wakes.add(row["queue"])
        same = {"attempt": row["attempt"], "interruptions": row["interruptions"]}
        self._pending.append(
            {"moved": row["id"], "due": due, "why": waiting, **same, "reason": None, "error": None, **changes}
        )

    def write(self) -> None:
        tables, tx = self._tx.tables, self._tx
        for chunk in chunks(self._attempts):
            tx.insert(tables.attempts, chunk)
        self._trim_attempts()
        tx.insert(tables.results, self._results)
        self._move()
        if self._pending:
            tx.change(self._to_pending(), sorted(self._pending, key=lambda each: each["moved"]))
        claims = tables.claims.c
        tx.delete(claims.job_id, [row["id"] for row, _ in self._dead if row["fence"]], claims.expires_at.is_(None))
        self._count()

    def _move(self) -> None:
        tx, tables = self._tx, self._tx.tables
        j, now = tables.jobs, self._tx.now
        kept = [j.c[name] for name in KEPT]
        for (outcome, note), rows in self._archived.items():
            length = sa.func.coalesce(now - j.c.started_at, 0)
            values = (_bound("finished_at", now), length, _bound("outcome", outcome), _bound("note", note))
            columns = (*KEPT, "finished_at", "duration", "outcome", "note")
            for chunk in chunks(rows):
                moved = sa.select(*kept, *values).where(tx.by_id(j, (row["id"] for row in chunk)))
                tx.change(sa.insert(tables.done).from_select(columns, tx.through_key(moved)))
        if self._dead:
            details = ("reason", "error_type", "error", "traceback", "fault", "abandoned")
            given = (sa.bindparam(name, type_=tables.dead.c[name].type) for name in details)
            moved = sa.select(*kept, _bound("dead_at", now), *given).where(j.c.id == sa.bindparam("moved"))
            tx.change(
                sa.insert(tables.dead).from_select((*KEPT, "dead_at", *details), moved),
                [each for _, each in self._dead],
            )
        ended = [row for rows in self._archived.values() for row in rows] + [row for row, _ in self._dead]
        free_keys(tx, [row["id"] for row in ended if row["dedupe_key"] is not None])
        tx.delete(j.c.id, (row["id"] for row in ended))
        for row in ended:
            if row["lock_key"] is not None:
                tx.followups["lock"].add(row["lock_key"])
            if row["awaited"]:
                tx.followups["parent"].add(row["id"])

    def _to_pending(self) -> sa.Update:
        j = self._tx.tables.jobs
        bound: dict[str, sa.ColumnElement[Any]] = {
            name: sa.bindparam(parameter, type_=j.c[name].type)
            for name, parameter in {
                **{"due_at": "due", "waiting": "why", "last_reason": "reason", "last_error": "error"},
                **{name: name for name in ("attempt", "interruptions")},
            }.items()
        }
        for name in ("last_reason", "last_error"):  # only a failure has them
            bound[name] = sa.func.coalesce(bound[name], j.c[name])
        nothing = dict.fromkeys(("worker", "fetch_id", "lease_until", "started_at"))
        return sa.update(j).where(j.c.id == sa.bindparam("moved")).values(state=PENDING, **bound, **nothing)

    def _trim_attempts(self) -> None:
        t = self._tx.tables.attempts
        for each in self._attempts:
            if each["fence"] > ATTEMPTS_KEPT:
                mine = t.c.job_id == each["job_id"]
                newest = sa.select(t.c.fence).where(mine).order_by(t.c.fence.desc()).offset(ATTEMPTS_KEPT).limit(1)
                last = self._tx.connection.scalar(newest)
                if last is not None:
                    self._tx.change(sa.delete(t).where(mine, t.c.fence <= last))

    def _count(self) -> None:
        if not self._series:
            return
        t, tx = self._tx.tables.series, self._tx
        made = tx.dialect_insert(t)
        new = made.inserted if tx.dialect in MYSQL else made.excluded
        longest = sa.case((t.c.max_us > new.max_us, t.c.max_us), else_=new.max_us)
        changes = {"n": t.c.n + new.n, "total_us": t.c.total_us + new.total_us, "max_us": longest}
        columns = ("minute", "queue", "task", "outcome", "stripe", "n", "total_us", "max_us")
        rows: list[Values] = [
            dict(zip(columns, (tx.now // MINUTE, *key, *numbers), strict=True))
            for key, numbers in sorted(self._series.items())  # in order, or two transactions would deadlock
        ]
        if tx.dialect in MYSQL:
            tx.connection.execute(made.on_duplicate_key_update(**changes), rows)
        else:
            keys = [column.name for column in t.primary_key]
            tx.connection.execute(made.on_conflict_do_update(index_elements=keys, set_=changes), rows)


def _bound(name: str, value: int | str | None) -> sa.Label[Any]:
    return sa.literal(value, sa.BigInteger() if isinstance(value, int) else sa.Text()).label(name)


def lock_runs(tx: JobTransaction, ids: Iterable[str]) -> Sequence[Row]:
    """Read jobs and keep others from changing them."""
    j = tx.tables.jobs
    return tx.lock(sa.select(*(j.c[name] for name in DECIDING)).where(tx.by_id(j, sorted(set(ids)))).order_by(j.c.id))
