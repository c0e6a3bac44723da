"""Deletes what a store no longer needs: rows that are older than the retention, and unused sub-queues."""

from collections.abc import AsyncGenerator, Iterator, Sequence
from datetime import timedelta
from functools import partial
from itertools import takewhile
from operator import itemgetter
from typing import Any

import sqlalchemy as sa

from acemq.jobs.stores.cancelled import CANCELLED_PER_PAGE, Follower
from acemq.jobs.stores.rules import WORKER_KEPT, describe_keep
from acemq.jobs.stores.sagas import HALF_DONE_FAULT
from acemq.jobs.stores.sql.audit import write_audit
from acemq.jobs.stores.sql.controls import lock_queue
from acemq.jobs.stores.sql.dead import delete_ended
from acemq.jobs.stores.sql.ending import MINUTE
from acemq.jobs.stores.sql.group_rates import AFTER_GROUP_KEYS, is_ahead, purge_idle_groups
from acemq.jobs.stores.sql.groups import holds_key
from acemq.jobs.stores.sql.inserting import ensure_subqueues
from acemq.jobs.stores.sql.rows import Row, maybe_microseconds, to_microseconds
from acemq.jobs.stores.sql.step_runner import Runner
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Actor, DeadReason, Purged, Retention
from acemq.jobs.values.limits import ENDED_HOLD_KEPT, LONGEST_LEAD
from acemq.jobs.values.schedules import NODE_KEPT, Scope

MAX_DETAILS_PER_TRANSACTION = 5_000
"""Steps, attempts and waits of deleted jobs, each. A transaction that exceeds its time limit would delete nothing."""

REPAIR_INTERVAL = 60 * MINUTE
MARKED_ROW_KEPT = 24 * 60 * MINUTE

_KEY = ("queue", "task", "node", "rank_key")
type _Key = tuple[str, str, str, int]


def keep(tx: JobTransaction, queue: str, done: timedelta | None, dead: timedelta | None, actor: Actor) -> None:
    q = tx.tables.queues
    lock_queue(tx, queue)
    keep_done, keep_dead = (None if kept is None else to_microseconds(kept) for kept in (done, dead))
    tx.change(sa.update(q).where(q.c.name == queue).values(keep_done=keep_done, keep_dead=keep_dead))
    write_audit(tx, actor, "keep", queue, detail=describe_keep(done, dead))


def take_lease(tx: JobTransaction, worker: str, lease: timedelta) -> timedelta:
    """Return zero, or the time that the lease of another worker has left."""
    m = tx.tables.maintenance
    own = {"name": "retention", "worker": worker, "lease_until": tx.now + to_microseconds(lease)}
    tx.upsert(m, own, {"name": own["name"]})  # creates the row, or only locks it
    row = tx.lock(sa.select(m).where(m.c.name == own["name"]))[0]
    if row["worker"] != worker and 0 < row["lease_until"] - tx.now <= to_microseconds(LONGEST_LEAD):
        return timedelta(microseconds=row["lease_until"] - tx.now)
    tx.upsert(m, own)
    return timedelta()


def purge_expired(tx: JobTransaction, retention: Retention, most: int) -> Purged:
    """Delete at most `most` rows of each kind."""
    tables = tx.tables
    t = tables.claims.c
    is_orphan = t.expires_at.is_(None) & ~sa.exists().where(tables.jobs.c.id == t.job_id)
    is_orphan &= ~sa.exists().where(tables.dead.c.id == t.job_id)  # one that needs an inspection keeps its claim
    ticks = tables.ticks.c
    is_gone_node = (ticks.scope != Scope.CLUSTER.value) & (ticks.checked_until <= tx.now - to_microseconds(NODE_KEPT))
    old = (
        (tables.audit, tables.audit.c.at, retention.audit),
        (tables.occurrences, tables.occurrences.c.made_at, retention.occurrences),
        (tables.workers, tables.workers.c.heartbeat_at, WORKER_KEPT),
        (tables.results, tables.results.c.expires_at, timedelta()),
        (tables.starts, tables.starts.c.expires_at, timedelta()),
    )
    done, after_done = _purge_ended(tx, tables.done.c.finished_at, tables.queues.c.keep_done, retention.done, most)
    dead, after_dead = _purge_ended(tx, tables.dead.c.dead_at, tables.queues.c.keep_dead, retention.dead, most)
    return Purged(
        done=done,
        dead=dead,
        is_cut_short=after_done or after_dead,
        keys=_purge(tx, tables.dedupe_keys, tables.dedupe_keys.c.expires_at, timedelta(), most)
        + _purge(tx, tables.claims, t.expires_at, timedelta(), most)
        + _delete(tx, tables.claims, is_orphan, most),
        other=sum(_purge(tx, table, at, kept, most) for table, at, kept in old)
        + purge_idle_groups(tx, most)
        + _purge_rates_ahead(tx, most)
        + _delete(tx, tables.ticks, is_gone_node, most)
        + _purge(tx, tables.series, tables.series.c.minute, retention.series, most, unit=MINUTE),
    )


def _purge_rates_ahead(tx: JobTransaction, most: int) -> int:
    """Delete the starts and holds from a clock that has been set back since."""
    s = tx.tables.starts.c
    r = tx.tables.rates
    latest = tx.now + to_microseconds(LONGEST_LEAD)
    # The holds of release 0.9 do not tell their length.
    is_old_hold = s.rate_key.startswith(holds_key("")) & (s.expires_at - s.at == to_microseconds(ENDED_HOLD_KEPT))
    ahead = (s.expires_at > latest) & is_ahead(tx.tables, tx.now) & ~is_old_hold
    deleted = _delete(tx, tx.tables.starts, ahead, most)
    # Readers would go on showing the rate of a task or a queue as used up.
    has_cause = sa.exists().where(s.rate_key == r.c.rate_key, s.expires_at >= r.c.held_until)
    shown = sa.select(r.c.rate_key).where(r.c.rate_key > AFTER_GROUP_KEYS, r.c.held_until > latest, ~has_cause)
    tx.update_each(r, [{"rate_key": row["rate_key"], "held_until": tx.now} for row in tx.lock(shown, skip=True)])
    return deleted


def _purge_ended(tx: JobTransaction, at: Any, own_time: Any, kept: timedelta | None, most: int) -> tuple[int, bool]:
    """Delete jobs that have ended. Returns how many, and whether some were left for their many details."""
    table: sa.Table = at.table
    ids: list[str] = []
    may_go = [sa.func.coalesce(table.c.fault, "") != HALF_DONE_FAULT] if table is tx.tables.dead else []
    for is_expired in _expired(tx, at, own_time, maybe_microseconds(kept)):
        old = sa.select(table.c.id).where(is_expired, *may_go).order_by(at).limit(most - len(ids))
        ids += [row["id"] for row in tx.lock(old, skip=True)]  # another worker may delete at the same time
        if len(ids) >= most:
            break
    chosen = within_detail_limit(tx, sorted(ids))
    delete_ended(tx, table, chosen)
    return len(chosen), len(chosen) < len(ids)


def _expired(tx: JobTransaction, at: Any, own_time: Any, kept: int | None) -> Iterator[sa.ColumnElement[bool]]:
    """Return ranges of an index, so that no job is read that its queue keeps for longer than the others."""
    special = tx.all(sa.select(tx.tables.queues.c.name, own_time.label("kept")).where(own_time.is_not(None)))
    if not special:
        if kept is not None:
            yield at <= tx.now - kept
        return
    times = {row["name"]: row["kept"] for row in special}
    queue = at.table.c.queue
    name = ""
    oldest_of_next = sa.select(queue, at).where(queue > sa.bindparam("after")).order_by(queue, at).limit(1)
    while rows := tx.all(oldest_of_next, {"after": name}):
        name, oldest = rows[0].values()
        if (time := times.get(name, kept)) is not None and oldest <= tx.now - time:
            yield (queue == name) & at.between(oldest, tx.now - time)


def within_detail_limit(tx: JobTransaction, ids: list[str]) -> list[str]:
    """Return the first of these sorted jobs, until the one whose details pass the limit."""
    for t in (tx.tables.steps, tx.tables.attempts, tx.tables.waits):
        details = sa.select(t.c.job_id).where(tx.by_id(t, ids, "job_id")).order_by(t.c.job_id)
        if ids and (last := tx.connection.scalar(details.offset(MAX_DETAILS_PER_TRANSACTION).limit(1))):
            ids = ids[: ids.index(last) + 1]
    return ids


def _purge(tx: JobTransaction, table: sa.Table, at: Any, kept: timedelta | None, most: int, *, unit: int = 1) -> int:
    return 0 if kept is None else _delete(tx, table, at <= (tx.now - to_microseconds(kept)) // unit, most)


def _delete(tx: JobTransaction, table: sa.Table, where: sa.ColumnElement[bool], most: int) -> int:
    rows = tx.lock(sa.select(*table.primary_key).where(where).limit(most), skip=True)
    tx.delete_each(table, rows)
    return len(rows)


class SqlCancelledJobs:
    """The operations of `acemq.jobs.stores.cancelled` in a database."""

    def __init__(self, runner: Runner, kept: timedelta, now: int) -> None:
        self._runner = runner
        self._until = now - to_microseconds(kept)

    async def expired(self) -> AsyncGenerator[Sequence[str]]:
        last: Row | None = None
        while rows := await self._runner.read(partial(self._page, after=last)):
            yield [row["id"] for row in rows]
            last = rows[-1]

    def _page(self, tx: JobTransaction, after: Row | None) -> Sequence[Row]:
        d = tx.tables.dead.c
        q = tx.tables.queues.c
        old = sa.select(d.id, d.dead_at).where(
            d.reason == DeadReason.CANCELLED.value,  # A compensated saga is stored with this reason.
            d.dead_at <= self._until,
            d.queue.not_in(sa.select(q.name).where(q.keep_dead.is_not(None))),
            sa.func.coalesce(d.fault, "") != HALF_DONE_FAULT,
        )
        if after is not None:
            old = old.where(d.dead_at >= after["dead_at"], (d.dead_at > after["dead_at"]) | (d.id > after["id"]))
        return tx.all(old.order_by(d.dead_at, d.id).limit(CANCELLED_PER_PAGE))

    async def followers(self, ids: Sequence[str]) -> Sequence[Follower]:
        return await self._runner.read(partial(self._followers, ids=ids))

    def _followers(self, tx: JobTransaction, ids: Sequence[str]) -> list[Follower]:
        d = tx.tables.dead
        w = tx.tables.waits
        q = tx.tables.queues
        waiting = w.join(d, d.c.id == w.c.job_id).outerjoin(q, q.c.name == d.c.queue)
        found = sa.select(d.c.id, w.c.parent, d.c.reason, d.c.dead_at, q.c.keep_dead).select_from(waiting)
        return [
            Follower(row["id"], row["parent"], row["dead_at"] <= self._until and row["keep_dead"] is None)
            for row in tx.all(found.where(tx.by_id(w, ids, "parent")))
            if row["reason"] == DeadReason.DEPENDENCY  # In the statement, it could make that read all such jobs.
        ]

    async def delete(self, ids: Sequence[str]) -> int:
        return await self._runner.run(partial(self._delete, ids=ids))

    def _delete(self, tx: JobTransaction, ids: Sequence[str]) -> int:
        d = tx.tables.dead
        rows = tx.lock(tx.through_key(sa.select(d.c.id, d.c.dead_at).where(tx.by_id(d, ids))), skip=True)
        expired = {row["id"] for row in rows if row["dead_at"] <= self._until}
        chosen = list(takewhile(expired.__contains__, ids))
        while len(within_detail_limit(tx, sorted(chosen))) < len(chosen):
            del chosen[len(chosen) // 2 :]
        delete_ended(tx, d, chosen)
        return len(chosen)


_key_of = itemgetter(*_KEY)


def in_use(tx: JobTransaction) -> set[_Key]:
    """Return the sub-queues that have jobs. It reads all active jobs."""
    return set(map(_key_of, tx.all(sa.select(*tx.tables.jobs.c[_KEY]).distinct())))


def repair(tx: JobTransaction, used: set[_Key]) -> None:
    """Delete the rows of sub-queues without jobs, and restore those that are missing.

    A row can be missing after a partial restore. Its jobs are not fetched until this hourly pass has restored it.

    An enqueue does not lock the row that it finds, and may commit much later. So an unused row is first only marked,
    with the negative time as its `nonce`. Fetches still read a marked row, but an enqueue adds a new one.
    """
    t = tx.tables.subqueue_rows
    rows = tx.all(sa.select(t).order_by(*t.primary_key))
    ensure_subqueues(tx, used)
    tx.wakes.update(queue for queue, *_ in used - set(map(_key_of, rows)))
    unused = [row for row in rows if row["nonce"] >= 0 and _key_of(row) not in used]
    newer = used | set(map(_key_of, unused))
    marked = [row for row in rows if row["nonce"] < 0]
    old = [row for row in marked if _key_of(row) in newer or -row["nonce"] + MARKED_ROW_KEPT <= tx.now]
    tx.delete_each(t, [*unused, *old])
    tx.insert_missing(t, [{**row, "nonce": -tx.now} for row in unused])
