"""Rate limits, exact for all workers.

The starts of a limit are numbered. Under a limit of 100, start number 350 needs number 250 to be a period old. So a
check reads as many rows as there are jobs to start, however high the limit is.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from functools import lru_cache

import msgspec
import sqlalchemy as sa

from acemq.core.clock import Clock
from acemq.jobs.stores.sql.rows import Row, to_microseconds, to_time
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Fetched, JobFetchRequest, Rate, RateLimit, queue_rate_key

HOLD_REMEMBERED_SECONDS = 1.0
"""A busy worker notices so much later that an operator has raised a limit."""


class Allowance(msgspec.Struct, frozen=True):
    starts: int
    """How many jobs may start now."""
    next_start: int | None = None
    """The time at which one more job may start, if that is known."""


def queue_rate(row: Row) -> Rate | None:
    return None if row["rate_starts"] is None else Rate(row["rate_starts"], timedelta(microseconds=row["rate_per"]))


def queue_limit(queue: str, row: Row) -> RateLimit | None:
    rate = queue_rate(row)
    return None if rate is None else RateLimit(queue_rate_key(queue), rate)


def allowance(tx: JobTransaction, limit: RateLimit, wanted: int) -> Allowance:
    """Return how many of the wanted starts the limit allows. Locks and reserves nothing."""
    wanted = min(wanted, limit.rate.starts)
    per = to_microseconds(limit.rate.per)
    values = {"key": limit.key, "starts": limit.rate.starts, "wanted": wanted, "since": tx.now - per}
    rows = tx.all(_select_first_recent(tx.tables), values)
    return Allowance(rows[0]["place"] - 1, rows[0]["at"] + per) if rows else Allowance(wanted)


@lru_cache(maxsize=8)
def _select_first_recent(tables: JobTables) -> sa.Executable:
    r = tables.rates.c
    s = tables.starts.c
    started = sa.select(r.started).where(r.rate_key == sa.bindparam("key")).scalar_subquery()
    before = started - sa.bindparam("starts", type_=sa.Integer)
    return (
        sa.select((s.number - before).label("place"), s.at)
        .where(s.rate_key == sa.bindparam("key"), s.at > sa.bindparam("since"))
        .where(s.number > before, s.number <= before + sa.bindparam("wanted", type_=sa.Integer))
        .order_by(s.number)
        .limit(1)
    )


def admit(tx: JobTransaction, jobs: Mapping[str, Sequence[RateLimit]]) -> set[str]:
    """Count the starts of those jobs that all their limits allow, the first ones first. Returns their ids."""
    limits = {limit.key: limit for of_job in jobs.values() for limit in of_job}
    started = {key: _lock(tx, key) for key in sorted(limits)}  # Without a fixed order, two transactions would deadlock.
    room = {key: allowance(tx, limit, len(jobs)).starts for key, limit in limits.items()}
    used: Counter[str] = Counter()
    admitted: set[str] = set()
    for job_id, of_job in jobs.items():
        if all(used[limit.key] < room[limit.key] for limit in of_job):
            used.update(limit.key for limit in of_job)
            admitted.add(job_id)
    for key, count in used.items():
        _record(tx, limits[key], started[key] + 1, started[key] + count)
    return admitted


def _lock(tx: JobTransaction, key: str) -> int:
    """Return the number of the last start."""
    r = tx.tables.rates
    last = sa.select(r.c.started).where(r.c.rate_key == key)
    while not (rows := tx.lock(last)):
        tx.upsert(r, {"rate_key": key}, {"rate_key": key})
    return int(rows[0]["started"])


def _record(tx: JobTransaction, limit: RateLimit, first: int, last: int) -> None:
    s = tx.tables.starts
    most = limit.rate.starts
    start = {"rate_key": limit.key, "at": tx.now, "expires_at": tx.now + to_microseconds(limit.rate.per)}
    tx.insert(s, [{**start, "number": number} for number in range(first, last + 1)])
    tx.change(sa.delete(s).where(s.c.rate_key == limit.key, s.c.number.between(first - most, last - most)))
    _update(tx, limit.key, started=last)
    if until := allowance(tx, limit, 1).next_start:
        _update(tx, limit.key, held_until=until)


def _update(tx: JobTransaction, key: str, **changes: int | None) -> None:
    tx.change(sa.update(tx.tables.rates).where(tx.tables.rates.c.rate_key == key).values(changes))


def limit_changed(tx: JobTransaction, queue: str, rate: Rate | None) -> None:
    key = queue_rate_key(queue)
    _update(tx, key, held_until=None if rate is None else allowance(tx, RateLimit(key, rate), 1).next_start)


class UsedUpLimits:
    """The limits that a fetch has found used up.

    The fast fetch on PostgreSQL declines if a limited job is due. It leaves these limits out, so that a held backlog
    does not slow down the worker's other jobs.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._until: dict[str, float] = {}

    def note(self, found: Fetched) -> None:
        if found.next_due is not None:
            seconds = min((found.next_due - found.now).total_seconds(), HOLD_REMEMBERED_SECONDS)
            self._until.update(dict.fromkeys(found.used_up, self._clock.monotonic() + seconds))

    def leave_out(self, request: JobFetchRequest) -> JobFetchRequest:
        """Return the request without the queues and tasks that are held; the same object if there are none."""
        if not self._until:
            return request
        now = self._clock.monotonic()
        self._until = {key: until for key, until in self._until.items() if until > now}
        queues = tuple(queue for queue in request.queues if queue_rate_key(queue) not in self._until)
        held = {task for task, limit in request.rates.items() if limit.key in self._until}
        if queues == request.queues and not held:
            return request
        return msgspec.structs.replace(request, queues=queues, tasks=request.tasks - held)


def rate_holds(tx: JobTransaction) -> dict[str, datetime]:
    """Return until when each limit was last used up. It is for readers, who may not know the rates of tasks."""
    return {row["rate_key"]: to_time(row["held_until"] or 0) for row in tx.all(sa.select(tx.tables.rates))}
