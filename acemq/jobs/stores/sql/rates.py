"""Rate limits, exact for all workers.

The starts of a limit are numbered. Under a limit of 100, start number 350 needs number 250 to be a period old. So a
check reads as many rows as there are jobs to start, however high the limit is.

A start with a cost takes so many numbers, and has one row, with the first. If it exceeds the rate, the row that the
next check reads gets a later time, which prolongs the hold. `group_rates.py` has the rates of groups.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Any

import msgspec
import sqlalchemy as sa

from acemq.core.clock import Clock
from acemq.jobs.stores.sql.group_rates import AFTER_GROUP_KEYS, GroupStarts, QueueGroup, end_of_excess, is_ahead
from acemq.jobs.stores.sql.groups import holds_key, throttles_key, turn_of
from acemq.jobs.stores.sql.rows import Row, to_microseconds, to_time
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Fetched, JobFetchRequest, Rate, RateLimit, queue_rate_key
from acemq.jobs.values.limits import group_rate_key, throttle_key

HOLD_REMEMBERED_SECONDS = 1.0
"""A busy worker notices so much later that an operator has raised a limit."""


class Allowance(msgspec.Struct, frozen=True):
    starts: int
    """How many jobs may start now."""
    next_start: int | None = None
    """The time at which one more job may start, if that is known."""


class Demand(msgspec.Struct, frozen=True):
    """What the start of one job counts toward."""

    amounts: Sequence[tuple[RateLimit, int]] = ()
    """The limits of its queue and its task, each with the amount that the start takes of it."""
    of_group: tuple[QueueGroup, Rate] | None = None
    cost: int = 1


def queue_rate(row: Row) -> Rate | None:
    return None if row["rate_starts"] is None else Rate(row["rate_starts"], timedelta(microseconds=row["rate_per"]))


def queue_limit(queue: str, row: Row) -> RateLimit | None:
    rate = queue_rate(row)
    return None if rate is None else RateLimit(queue_rate_key(queue), rate)


def allowance(tx: JobTransaction, limit: RateLimit, wanted: int) -> Allowance:
    """Return how many of the wanted starts the limit allows. Locks and reserves nothing."""
    wanted = min(wanted, limit.rate.starts)
    per = to_microseconds(limit.rate.per)
    values = {"key": limit.key, "starts": limit.rate.starts, "wanted": wanted, "since": tx.now - per, "now": tx.now}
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
        .where(s.rate_key == sa.bindparam("key"), s.at > sa.bindparam("since"), ~is_ahead(tables))
        .where(s.number > before, s.number <= before + sa.bindparam("wanted", type_=sa.Integer))
        .order_by(s.number)
        .limit(1)
    )


def admit(tx: JobTransaction, jobs: Mapping[str, Demand]) -> set[str]:
    """Count the starts of those jobs that all their limits allow, the first ones first. Returns their ids."""
    limits = {limit.key: limit for job in jobs.values() for limit, _ in job.amounts}
    all_costs = sum(job.cost for job in jobs.values())
    of_groups = Counter[QueueGroup]()
    for job in jobs.values():
        if job.of_group is not None:
            of_groups[job.of_group[0]] += job.cost
    # Without a fixed order of the locks, two transactions would deadlock.
    groups = GroupStarts(tx, {job.of_group: of_groups[job.of_group[0]] for job in jobs.values() if job.of_group})
    started = {key: _lock(tx, key) for key in sorted(limits)}
    room = {key: allowance(tx, limit, all_costs).starts for key, limit in limits.items()}
    used: Counter[str] = Counter()
    numbers: defaultdict[str, list[int]] = defaultdict(list)
    admitted: set[str] = set()
    for job_id, job in jobs.items():
        if job.of_group is not None and not groups.has_room(*job.of_group):
            continue
        if all(used[limit.key] < room[limit.key] for limit, _ in job.amounts):
            for limit, amount in job.amounts:
                numbers[limit.key].append(started[limit.key] + used[limit.key] + 1)
                used[limit.key] += amount
            if job.of_group is not None:
                groups.count(*job.of_group, job.cost)
            admitted.add(job_id)
    groups.write()
    for key, amount in used.items():
        _record(tx, limits[key], numbers[key], started[key] + amount, amount - room[key])
    return admitted


def _lock(tx: JobTransaction, key: str) -> int:
    """Return the number of the last start."""
    r = tx.tables.rates
    last = sa.select(r.c.started).where(r.c.rate_key == key)
    while not (rows := tx.lock(last)):
        tx.upsert(r, {"rate_key": key}, {"rate_key": key})
    return int(rows[0]["started"])


def _record(tx: JobTransaction, limit: RateLimit, numbers: Sequence[int], last: int, excess: int) -> None:
    s = tx.tables.starts
    per = to_microseconds(limit.rate.per)
    most = limit.rate.starts
    start = {"rate_key": limit.key, "at": tx.now, "expires_at": tx.now + per}
    tx.insert(s, [{**start, "number": number} for number in numbers])
    if excess > 0:
        end = end_of_excess(tx, limit, last, excess)
        tx.upsert(s, {"rate_key": limit.key, "number": last - most + 1, "at": end - per, "expires_at": end})
    tx.change(sa.delete(s).where(s.c.rate_key == limit.key, s.c.number.between(numbers[0] - most, last - most)))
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


def rate_holds(tx: JobTransaction, groups: Collection[tuple[str, str]] = ()) -> dict[str, datetime]:
    """Return until when each limit was last used up. It is for readers, who may not know the rates of tasks.

    Of the groups, it reads only the given ones, each named with its queue.
    """
    r = tx.tables.rates.c
    s = tx.tables.starts.c
    keys = {(holds_key(queue), turn_of(group)): group_rate_key(queue, group) for queue, group in groups}
    keys |= {(throttles_key(queue), turn_of(group)): throttle_key(queue, group) for queue, group in groups}
    found: list[Any] = [
        sa.select(r.rate_key, r.held_until, sa.null().label("turn")).where(r.rate_key > AFTER_GROUP_KEYS)
    ]
    if keys:
        queues, turns = map(set, zip(*keys, strict=True))
        found.append(sa.select(s.rate_key, s.at, s.number).where(s.rate_key.in_(queues), s.number.in_(turns)))
    return {
        keys.get((row["rate_key"], row["turn"])) or str(row["rate_key"]): to_time(row["held_until"] or 0)
        for row in tx.all(sa.union_all(*found))
    }
