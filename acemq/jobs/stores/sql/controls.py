"""The controls of queues, jobs and tasks. Each call of an operator leaves an audit record in the same transaction."""

from collections.abc import Sequence

import sqlalchemy as sa

from acemq.errors import StaleRevisionError, UnknownQueueError
from acemq.jobs.stores.changes import ANY_QUEUE
from acemq.jobs.stores.rules import check_cap, check_revision, describe_edit, storable
from acemq.jobs.stores.sql.audit import write_audit
from acemq.jobs.stores.sql.group_rates import QueueGroup, reset_rate
from acemq.jobs.stores.sql.groups import turn_of
from acemq.jobs.stores.sql.inserting import ensure_subqueues
from acemq.jobs.stores.sql.rates import limit_changed, queue_rate
from acemq.jobs.stores.sql.reading import BREAKER_COLUMNS, records, to_breaker
from acemq.jobs.stores.sql.rows import (
    CLOSED,
    DELAYED,
    FETCHED,
    OPEN,
    PENDING,
    SUSPENDED,
    Row,
    Values,
    maybe_microseconds,
    to_microseconds,
    to_pending,
    to_time,
)
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.stores.transitions import StoredBreaker, breaker_after, breaker_forced
from acemq.jobs.values import Actor, BreakerReport, BreakerState, JobEdit, JobRecord, Place, Rate

# Queues


def pause(tx: JobTransaction, queue: str, actor: Actor, note: str) -> bool:
    row = lock_queue(tx, queue)
    if row["paused_at"] is not None:
        return False
    _change_queue(tx, queue, {"paused_at": tx.now, "paused_by": actor.by, "note": storable(note) or None})
    write_audit(tx, actor, "pause", queue, detail=note)
    return True


def release_fetched(tx: JobTransaction, queue: str) -> None:
    """Return the fetched jobs of a queue that was paused.

    In a transaction of its own: a start that began before the pause either ends before this one, or is refused.
    """
    j = tx.tables.jobs
    is_fetched = (j.c.state > sa.literal_column("0")) & (j.c.state == FETCHED) & (j.c.queue == queue)
    fetched = sa.select(j.c.id).where(is_fetched)
    ids = [row["id"] for row in tx.lock(fetched.where(tx.by_id(j, tx.connection.scalars(fetched))).order_by(j.c.id))]
    if ids:
        tx.change(sa.update(j).where(tx.by_id(j, ids)).values(to_pending()))


def resume(tx: JobTransaction, queue: str, actor: Actor) -> bool:
    if lock_queue(tx, queue)["paused_at"] is None:
        return False
    _change_queue(tx, queue, {"paused_at": None, "paused_by": None, "note": None})
    write_audit(tx, actor, "resume", queue)
    return True


def cap(tx: JobTransaction, queue: str, most: int | None, revision: int, actor: Actor) -> int:
    check_cap(most)
    row = lock_queue(tx, queue)
    check_revision(f"the cap of queue {queue!r}", seen=revision, found=row["revision"])
    _change_queue(tx, queue, {"cap": most, "revision": revision + 1})
    write_audit(tx, actor, "cap", queue, detail="no cap" if most is None else str(most))
    return revision + 1


def cap_groups(tx: JobTransaction, queue: str, most: int | None, actor: Actor) -> bool:
    check_cap(most)
    if lock_queue(tx, queue)["group_cap"] == most:
        return False
    _change_queue(tx, queue, {"group_cap": most})
    write_audit(tx, actor, "cap_groups", queue, detail="no cap" if most is None else str(most))
    return True


def reset_group(tx: JobTransaction, queue: str, group: str, actor: Actor) -> bool:
    lock_queue(tx, queue)
    was_held = reset_rate(tx, QueueGroup(queue, turn_of(group)))
    write_audit(tx, actor, "reset_group", queue, detail=group)
    tx.wakes.add(queue)
    return was_held


def limit(tx: JobTransaction, queue: str, rate: Rate | None, actor: Actor) -> bool:
    if queue_rate(lock_queue(tx, queue)) == rate:
        return False
    _change_queue(tx, queue, {"rate_starts": rate and rate.starts, "rate_per": rate and to_microseconds(rate.per)})
    limit_changed(tx, queue, rate)
    write_audit(tx, actor, "limit", queue, detail=str(rate or "no limit"))
    return True


def lock_queue(tx: JobTransaction, name: str) -> Row:
    """Return the row of a queue. One that only has jobs so far gets its row here."""
    q = tx.tables.queues
    s = tx.tables.subqueues
    named = sa.select(q).where(q.c.name == name)
    if tx.first(named) is None:
        if tx.first(sa.select(s).where(s.c.queue == name)) is None:
            raise UnknownQueueError(name)
        tx.upsert(q, {"name": name}, {"name": name})
    return tx.lock(named)[0]


def _change_queue(tx: JobTransaction, name: str, changes: Values) -> None:
    q = tx.tables.queues
    tx.change(sa.update(q).where(q.c.name == name).values(changes))
    tx.wakes.add(name)


# Jobs that have not ended


def edit(tx: JobTransaction, edit: JobEdit, actor: Actor) -> JobRecord:
    j = tx.tables.jobs
    rows = tx.lock(sa.select(j).where(j.c.id == edit.id))
    if not rows or rows[0]["state"] > PENDING:
        raise StaleRevisionError(f"job {edit.id}", seen=edit.revision, found=None)
    row = rows[0]
    changes = edit_row(tx, row, edit, actor, "edit")
    if edit.run_at is not None:
        changes["due_at"] = max(to_microseconds(edit.run_at), tx.now)
        # Without a reason to wait, the job would stay among the due jobs of its group.
        changes["waiting"] = row["waiting"] or DELAYED
        if not row["attempt"]:
            changes["eligible_since"] = changes["due_at"]
            changes["waiting"] = SUSPENDED if row["waiting"] == SUSPENDED else DELAYED
    if "rank_key" in changes:
        ensure_subqueues(tx, [(row["queue"], row["task"], row["node"], changes["rank_key"])])
    tx.change(sa.update(j).where(j.c.id == edit.id).values(changes))
    tx.wakes.add(row["queue"])
    return records(tx, Place.ACTIVE, [{**row, **changes}])[0]


def edit_row(tx: JobTransaction, row: Row, edit: JobEdit, actor: Actor, action: str) -> Values:
    """Check the revision and write the audit record. Returns the changes of a pending or dead job."""
    check_revision(f"job {edit.id}", seen=edit.revision, found=row["revision"])
    given = {"payload": edit.payload, "content_type": edit.content_type}
    changes: Values = {name: value for name, value in given.items() if value is not None}
    if edit.priority is not None:
        changes["rank_key"] = -edit.priority
    before: str = row["payload"]
    detail = describe_edit(before, before if edit.payload is None else edit.payload, edit.note)
    write_audit(tx, actor, action, edit.id, affected=[edit.id], detail=detail)
    return {**changes, "revision": row["revision"] + 1}


# Circuit breakers of tasks, which all workers share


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
