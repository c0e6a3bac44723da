"""The circuit breakers of tasks, which all workers share."""

from collections.abc import Sequence

import sqlalchemy as sa

from acemq.jobs.stores.changes import ANY_QUEUE
from acemq.jobs.stores.sql.audit import write_audit
from acemq.jobs.stores.sql.fetching import CLOSED, OPEN
from acemq.jobs.stores.sql.reading import BREAKER_COLUMNS, to_breaker
from acemq.jobs.stores.sql.rows import Values, maybe_microseconds, to_time
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.stores.transitions import StoredBreaker, breaker_after, breaker_forced
from acemq.jobs.values import Actor, BreakerReport, BreakerState


def report(tx: JobTransaction, reports: Sequence[BreakerReport]) -> list[BreakerState]:
    made: dict[int, BreakerState] = {}
    # The rows are locked, so all transactions take them in the same order.
    for place, each in sorted(enumerate(reports), key=lambda pair: pair[1].task):
        before = _lock(tx, each.task)
        made[place] = _write(tx, before, breaker_after(before, each, to_time(tx.now)))
    return [made[place] for place in range(len(reports))]


def force(tx: JobTransaction, task: str, open_: bool, actor: Actor) -> BreakerState:
    before = _lock(tx, task)
    after = breaker_forced(before, open_, actor.by)
    if after is not before:
        write_audit(tx, actor, "force_breaker", task, detail="open" if open_ else "closed")
    return _write(tx, before, after)


def breakers(tx: JobTransaction) -> list[BreakerState]:
    b = tx.tables.breakers
    return [to_breaker(row).state(to_time(tx.now)) for row in tx.all(sa.select(b).order_by(b.c.task))]


def _lock(tx: JobTransaction, task: str) -> StoredBreaker:
    b = tx.tables.breakers
    tx.upsert(b, {"task": task}, {"task": task})  # INSERT IGNORE would share its lock, and two would deadlock below
    (row,) = tx.lock(sa.select(b).where(b.c.task == task))
    return to_breaker(row)


def _write(tx: JobTransaction, before: StoredBreaker, after: StoredBreaker) -> BreakerState:
    b = tx.tables.breakers
    if (after.is_open, after.generation) != (before.is_open, before.generation):
        tx.wakes.add(ANY_QUEUE)
    if after != before:
        row: Values = {name: getattr(after, name) for name in BREAKER_COLUMNS}
        row |= {"until": maybe_microseconds(after.until), "window_at": maybe_microseconds(after.window_since) or 0}
        tx.change(sa.update(b).where(b.c.task == after.task).values(state=OPEN if after.is_open else CLOSED, **row))
    return after.state(to_time(tx.now))
