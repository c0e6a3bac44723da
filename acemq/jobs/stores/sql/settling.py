"""Settles runs, recovers the jobs of lost workers, and keeps idempotency claims."""

import secrets
import time
from collections import Counter
from collections.abc import Sequence
from datetime import timedelta
from operator import itemgetter
from typing import Literal

import sqlalchemy as sa
from msgspec.structs import replace

from acemq._drivers.sql.compiled import execute_compiled
from acemq.jobs.stores.changes import ANY_QUEUE
from acemq.jobs.stores.rules import storable
from acemq.jobs.stores.sagas import as_stored
from acemq.jobs.stores.sql import fetching
from acemq.jobs.stores.sql.duplicates import put_off_ends
from acemq.jobs.stores.sql.ending import DECIDING, Ends, count_of_attempts, lock_runs, stripe_of_caller
from acemq.jobs.stores.sql.postgresql_statements import FINISH, statement_for
from acemq.jobs.stores.sql.rows import FETCHED, MICROSECOND, PENDING, RUNNING, Row, to_microseconds
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.stores.sql.waking import with_one_of
from acemq.jobs.stores.transitions import REASONS_BEFORE_START, RunFacts, after_lost_lease, after_run
from acemq.jobs.values import Bury, DeadReason, FencedId, JobClaim, JobOutcome, Recovered, Snooze, Succeed
from acemq.jobs.values.schedules import NODE_TIMEOUT


def settle(tx: JobTransaction, outcomes: Sequence[JobOutcome]) -> list[bool]:
    more_columns = [] if all(isinstance(each, Succeed) for each in outcomes) else [count_of_attempts(tx.tables)]
    locked = lock_runs(tx, (each.job.id for each in outcomes), *more_columns)
    rows = {FencedId(row["id"], row["fence"]): row for row in locked}
    ends = Ends(tx)
    awaited = [(each.job.id, name) for each in outcomes if isinstance(each, Snooze) for name in each.unless]
    # The signals are read after the lock, so that a later one finds the job suspended.
    if signalled := with_one_of(tx, awaited):
        outcomes = [_due_now(each) if each.job.id in signalled else each for each in outcomes]
    unstarted = [row for each in outcomes if (row := rows.get(each.job)) and _ends_before_start(row, each)]
    if held_up := put_off_ends(tx, unstarted):
        fetching.release(tx, [job for job in rows if job.id in held_up])
        rows = {job: row for job, row in rows.items() if job.id not in held_up}
    # Each run ends once, also if a batch names it twice.
    results = [
        (row := rows.pop(each.job, None)) is not None and _settle(tx, ends, row, each)
        for each in map(as_stored, outcomes)
    ]
    ends.write()
    return results


def _due_now(outcome: JobOutcome) -> JobOutcome:
    return replace(outcome, delay=timedelta()) if isinstance(outcome, Snooze) else outcome


def finish(tx: JobTransaction, done: Succeed) -> bool:
    """Settle a run in the caller's transaction, which may stay open for long."""
    if finish_plain_job(tx, done):
        return True
    if _has_lost(tx, done.job):  # The check comes first, so that a run that has lost its job locks nothing.
        return False
    rows = [row for row in lock_runs(tx, [done.job.id]) if row["fence"] == done.job.fence]
    ends = Ends(tx)
    is_done = bool(rows) and _settle(tx, ends, rows[0], done)
    ends.write()
    return is_done


def _has_lost(tx: JobTransaction, run: FencedId) -> bool:
    """Whether the job has moved on. A caller's snapshot may be from before the run, and then proves nothing."""
    j = tx.tables.jobs
    row = tx.first(sa.select(j.c.fence, j.c.state).where(j.c.id == run.id))
    return row is not None and (row["fence"] > run.fence or (row["fence"] == run.fence and row["state"] <= PENDING))


def _ends_before_start(row: Row, outcome: JobOutcome) -> bool:
    return row["state"] == FETCHED and isinstance(outcome, Bury) and outcome.reason in REASONS_BEFORE_START


def _settle(tx: JobTransaction, ends: Ends, row: Row, outcome: JobOutcome) -> bool:
    if row["state"] != RUNNING:
        if not (isinstance(outcome, Bury) and _ends_before_start(row, outcome)):
            return False
        ends.bury(row, outcome.reason, outcome.failure)
    elif isinstance(outcome, Succeed):
        _succeed(ends, row, outcome)
    else:
        ends.end_run(row, after_run(_facts_of(row, tx.now), outcome))
    return True


def _succeed(ends: Ends, row: Row, done: Succeed) -> None:
    if done.result is not None:
        ends.keep(row, done.result)
    if done.progress is not None:
        ends.set_progress(row, done.progress)
    if done.completed is not None:
        ends.complete(row, done.completed)
    outcome: Literal["succeeded", "duplicate"] = "succeeded" if done.duplicate_of is None else "duplicate"
    ends.count_run(row, outcome)
    ends.archive(row, outcome, storable(done.note) or (f"done by {done.duplicate_of}" if done.duplicate_of else None))


def _facts_of(row: Row, now: int) -> RunFacts:
    return RunFacts(
        attempt=row["attempt"],
        max_attempts=row["max_attempts"],
        age=(now - row["eligible_since"]) * MICROSECOND,
        max_age=None if row["max_age"] is None else row["max_age"] * MICROSECOND,
        interruptions=row["interruptions"],
        retry_after_crash=bool(row["retry_after_crash"]),
        is_cancelled=row["cancel_at"] is not None,
    )


# Recovery


def recover(tx: JobTransaction, most: int) -> Recovered:
    j = tx.tables.jobs
    columns = [*j.c[DECIDING], count_of_attempts(tx.tables)]
    # `lease_until` is set while a job is fetched or running. The first condition is that of the index.
    is_lost = (j.c.state > sa.literal_column("0")) & (j.c.lease_until < tx.now)
    lost = tx.lock(sa.select(*columns).where(is_lost).order_by(j.c.lease_until, j.c.id).limit(most), skip=True)
    ends = Ends(tx)
    counts = Counter(_recover(tx, ends, row, place) for place, row in enumerate(sorted(lost, key=itemgetter("id"))))
    if len(lost) < most:
        for row in _of_missing_nodes(tx, most - len(lost)):
            ends.bury(row, DeadReason.NODE_MISSING)
            counts["node_missing"] += 1
    ends.write()
    return Recovered(**counts)


def _recover(tx: JobTransaction, ends: Ends, row: Row, place: int) -> str:
    if row["state"] == FETCHED:
        ends.pend(row, row["due_at"], 0)
        return "released"
    end = after_lost_lease(_facts_of(row, tx.now), place)
    ends.end_run(row, end)
    return "retried" if end.reason is None else end.reason.value


def _of_missing_nodes(tx: JobTransaction, most: int) -> Sequence[Row]:
    j = tx.tables.jobs
    s = tx.tables.subqueues
    of_schedule = sa.select(tx.tables.schedules.c.node_timeout).where(tx.tables.schedules.c.name == j.c.schedule)
    timeout = sa.func.coalesce(of_schedule.scalar_subquery(), to_microseconds(NODE_TIMEOUT))
    found: list[Row] = []
    for subqueue in tx.all(sa.select(s).where(s.c.node != "").order_by(s.c.queue, s.c.task, s.c.node, s.c.rank_key)):
        if len(found) >= most:
            break
        is_in = [j.c[name] == value for name, value in subqueue.items()]
        is_old = (j.c.state == sa.literal_column(str(PENDING)), j.c.due_at <= tx.now - timeout)
        wanted = sa.select(*(j.c[name] for name in DECIDING)).where(*is_old, *is_in)
        found += tx.lock(wanted.order_by(j.c.due_at).limit(most - len(found)), skip=True)
    return found


# Idempotency claims


def claim(tx: JobTransaction, names: Sequence[str], key: str, job: FencedId) -> JobClaim:
    t = tx.tables.claims
    new = {"job_id": job.id, "fence": job.fence, "state": 0, "expires_at": None}
    for name in sorted(names):  # changes no row, but one of two at once waits here
        tx.upsert(t, {"task": name, "idempotency_key": key, **new}, {"job_id": t.c.job_id})
    is_key = t.c.task.in_(names) & (t.c.idempotency_key == key)
    found = tx.lock(sa.select(t).where(is_key))
    is_own = is_key & (t.c.job_id == job.id) & t.c.expires_at.is_(None)
    if not _runs(tx, job):
        tx.change(sa.delete(t).where(is_own, t.c.fence == job.fence))
        return JobClaim("in_progress", job.id)
    for row in found:
        if row["job_id"] != job.id and (answer := _answer_of(tx, row)):
            if len(found) > 1:
                tx.change(sa.delete(t).where(is_own))
            return answer
    tx.change(sa.update(t).where(is_key).values(new))
    return JobClaim("claimed")


def _answer_of(tx: JobTransaction, claim: Row) -> JobClaim | None:
    """Return what the claim of another job means. `None`: it is over."""
    j = tx.tables.jobs
    other = claim["job_id"]
    if claim["expires_at"] is not None:
        return JobClaim("duplicate", other) if claim["expires_at"] > tx.now else None
    # One statement sees a job that moves exactly once. The death of any other job has released its claim.
    d = tx.tables.dead
    found = sa.union_all(sa.select(j.c.id).where(j.c.id == other), sa.select(d.c.id).where(d.c.id == other))
    return JobClaim("in_progress", other) if tx.first(found) else None


def _runs(tx: JobTransaction, job: FencedId) -> bool:
    j = tx.tables.jobs
    is_run = (j.c.id == job.id) & (j.c.fence == job.fence) & (j.c.state == RUNNING)
    return tx.first(sa.select(j.c.id).where(is_run)) is not None


def finish_plain_job(tx: JobTransaction, done: Succeed) -> bool:
    """End one plain job on PostgreSQL in one statement of the caller's transaction, as under `once`.

    `False`: nothing was written, and the general statements have to decide.
    """
    if tx.dialect != "postgresql" or done.completed or done.duplicate_of or done.note or done.progress:
        return False
    values = {
        "job": done.job.id,
        "run": done.job.fence,
        "given_now": tx.given_now,
        "stripe": stripe_of_caller(tx.connection, tx.given_now or time.time_ns() // 1_000),
        "nonce": secrets.randbits(63),
        "result": done.result and done.result.value.payload,
        "result_type": done.result and done.result.value.content_type,
        "keep": done.result and to_microseconds(done.result.keep),
    }
    ended = execute_compiled(tx.connection, statement_for(tx.tables, FINISH), values).first()
    if ended is not None and ended.lock_key is not None:
        tx.wakes.add(ANY_QUEUE)
    return ended is not None
