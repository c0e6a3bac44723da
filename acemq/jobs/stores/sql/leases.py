"""Starts jobs, renews their leases, and tells workers what they must react to."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

import sqlalchemy as sa

from acemq.jobs.stores.rules import storable
from acemq.jobs.stores.sql.duplicates import OpenDuplicates
from acemq.jobs.stores.sql.group_rates import QueueGroup
from acemq.jobs.stores.sql.groups import turn_of
from acemq.jobs.stores.sql.rates import Demand, admit, queue_limit
from acemq.jobs.stores.sql.rows import (
    FETCHED,
    RUNNING,
    UNTIL_STARTED,
    Row,
    Values,
    maybe_microseconds,
    sorted_ids,
    to_microseconds,
    to_time,
)
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import FencedId, Heartbeat, HeartbeatResult, RateLimit, Start, Watched, WorkerRecord


def start(tx: JobTransaction, starts: Sequence[Start], duplicates: OpenDuplicates) -> list[bool]:
    j = tx.tables.jobs
    locked = tx.lock(
        sa.select(j.c.id, j.c.fence, j.c.state, j.c.queue, j.c.dedupe_until)
        .where(tx.by_id(j, sorted_ids([start.job.id for start in starts])))
        .order_by(j.c.id)
    )
    rows = {FencedId(row["id"], row["fence"]): row for row in locked}
    held_up = duplicates.held_up(tx, [rows[each.job] for each in starts if each.runs_handler and each.job in rows])
    queues = {job: row["queue"] for job, row in rows.items() if row["state"] == FETCHED and job.id not in held_up}
    started = _allowed(tx, starts, queues)
    groups: defaultdict[tuple[int | None, ...], list[str]] = defaultdict(list)
    results: list[bool] = []
    for each in starts:
        row = rows.get(each.job)
        allowed = row is not None and row["id"] in started
        if allowed:
            terms = (to_microseconds(each.lease), each.max_attempts, maybe_microseconds(each.max_age))
            groups[*terms, int(each.retry_after_crash)].append(each.job.id)
        results.append(allowed or (row is not None and row["state"] == RUNNING))
    for (lease, max_attempts, max_age, retry_after_crash), ids in groups.items():
        changes: Values = {
            "state": RUNNING,
            "attempt": j.c.attempt + 1,
            "started_at": tx.now,
            "lease_until": tx.now + (lease or 0),
            "max_attempts": max_attempts,
            "max_age": max_age,
            "retry_after_crash": retry_after_crash,
        }
        tx.change(sa.update(j).where(tx.by_id(j, ids)).values(changes))
    handled = started & {each.job.id for each in starts if each.runs_handler}
    free_keys(tx, [row["id"] for row in locked if row["dedupe_until"] == UNTIL_STARTED and row["id"] in handled])
    return results


def _allowed(tx: JobTransaction, starts: Sequence[Start], queues: Mapping[FencedId, str]) -> set[str]:
    """Return the jobs that no pause and no rate limit stops. `queues`: those of the fetched jobs."""
    q = tx.tables.queues.c
    # Read after the jobs are locked: a pause that has returned by then is seen.
    rows = tx.all(sa.select(q.name, q.paused_at, q.rate_starts, q.rate_per).where(q.name.in_(set(queues.values()))))
    paused = {row["name"] for row in rows if row["paused_at"] is not None}
    rates = {row["name"]: queue_limit(row["name"], row) for row in rows}
    demands = {
        each.job.id: _demand_of(each, queue, rates.get(queue))
        for each in starts
        if (queue := queues.get(each.job)) and queue not in paused
    }
    return admit(tx, demands) if any(each.amounts or each.of_group for each in demands.values()) else set(demands)


def _demand_of(start: Start, queue: str, of_queue: RateLimit | None) -> Demand:
    if not start.runs_handler:
        return Demand()
    amounts = [(limit, amount) for limit, amount in ((of_queue, 1), (start.rate, start.cost)) if limit is not None]
    limit = start.group_limit
    return Demand(amounts, None if limit is None else (QueueGroup(queue, turn_of(limit.group)), limit.rate), start.cost)


def free_keys(tx: JobTransaction, ids: Sequence[str]) -> None:
    """Free the dedupe keys of these jobs, except those that are held for a time."""
    keys = tx.tables.dedupe_keys.c
    tx.delete(keys.job_id, ids, keys.expires_at.is_(None))


def heartbeat(tx: JobTransaction, heartbeat: Heartbeat) -> HeartbeatResult:
    _register(tx, heartbeat)
    return _renew(tx, heartbeat)


def standby_heartbeat(tx: JobTransaction, heartbeat: Heartbeat) -> HeartbeatResult:
    """Wait for no lock, as the overdue heartbeat may hold it."""
    w = tx.tables.workers
    if tx.lock(sa.select(w.c.id).where(w.c.id == heartbeat.worker.id), skip=True):
        _register(tx, heartbeat)
    return _renew(tx, heartbeat)


def _renew(tx: JobTransaction, heartbeat: Heartbeat) -> HeartbeatResult:
    j = tx.tables.jobs
    wanted = set(heartbeat.jobs)
    ids = sorted_ids([job.id for job in (*wanted, *heartbeat.progress)])
    if not ids:
        return HeartbeatResult(kept=frozenset(), cancels={}, now=to_time(tx.now))
    running = sa.select(j.c.id, j.c.fence, j.c.cancel_by).where(tx.by_id(j, ids), j.c.state == RUNNING)
    # To wait for one locked job would cost all others their leases.
    locked = _cancelled_by(tx.lock(tx.through_key(running), skip=True))
    if renewed := sorted(job.id for job in wanted & locked.keys()):
        tx.change(
            sa.update(j).where(tx.by_id(j, renewed)).values(lease_until=tx.now + to_microseconds(heartbeat.lease))
        )
    progress = [
        {"id": job.id, "progress": each.percent, "progress_note": each.note and storable(each.note)}
        for job, each in heartbeat.progress.items()
        if job in locked
    ]
    tx.update_each(j, progress)
    # A skipped job is the worker's until its lease ends. After that, the lock may be that of a recovery.
    leased = locked if len(renewed) == len(wanted) else _cancelled_by(tx.all(running.where(j.c.lease_until >= tx.now)))
    kept = {job: by for job, by in leased.items() if job in wanted}
    cancels = {job: by for job, by in kept.items() if by is not None}
    return HeartbeatResult(kept=frozenset(kept), cancels=cancels, now=to_time(tx.now))


def _cancelled_by(rows: Sequence[Row]) -> dict[FencedId, Any]:
    return {FencedId(row["id"], row["fence"]): row["cancel_by"] for row in rows}


def _register(tx: JobTransaction, heartbeat: Heartbeat) -> None:
    worker = heartbeat.worker
    q = tx.tables.queues
    known = set(tx.connection.scalars(sa.select(q.c.name).where(q.c.name.in_(worker.queues))))
    tx.insert_missing(q, [{"name": name} for name in sorted(set(worker.queues) - known)])
    tx.upsert(tx.tables.workers, _worker_row(worker, tx.now, tx.now + to_microseconds(heartbeat.lease)))


def _worker_row(worker: WorkerRecord, now: int, alive_until: int) -> Values:
    same = ("id", "node", "host", "pid", "version", "concurrency", "in_flight", "state")
    return {
        **{name: getattr(worker, name) for name in same},
        "queues": "\n".join(worker.queues),
        "tasks": "\n".join(worker.tasks),
        "started_at": to_microseconds(worker.started_at),
        "heartbeat_at": now,
        "alive_until": alive_until,
        "longest_block": to_microseconds(worker.longest_block),
    }


def watch(tx: JobTransaction, worker: str, queues: Sequence[str]) -> Watched:
    j = tx.tables.jobs
    q = tx.tables.queues
    cancels = tx.all(
        sa.select(j.c.id, j.c.fence, j.c.cancel_by).where(j.c.worker == worker, j.c.cancel_at.is_not(None))
    )
    paused = tx.connection.scalars(sa.select(q.c.name).where(q.c.name.in_(queues), q.c.paused_at.is_not(None)))
    return Watched(cancels=_cancelled_by(cancels), paused=frozenset(paused))


def unregister(tx: JobTransaction, worker: str) -> None:
    tx.change(sa.delete(tx.tables.workers).where(tx.tables.workers.c.id == worker))
