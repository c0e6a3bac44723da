"""Stores new jobs, with their dedupe keys and tags."""

from __future__ import annotations

import secrets
from collections.abc import Iterable, Sequence

import sqlalchemy as sa

from acemq.stores.job_values import Inserted, NewJob, Until
from acemq.stores.sql.jobs import waits
from acemq.stores.sql.jobs.rows import UNTIL_DONE, UNTIL_STARTED, Row, Values, dedupe_until, new_row, to_microseconds
from acemq.stores.sql.jobs.tables import MYSQL
from acemq.stores.sql.jobs.transaction import JobTransaction, chunks


def insert(tx: JobTransaction, jobs: Sequence[NewJob], repeated: bool = False) -> list[Inserted]:
    there = stored_ids(tx, [job.id for job in jobs]) if repeated else set[str]()
    is_ordered = any(job.lock is not None or job.after for job in jobs)
    # Before any write, since a caller may commit in spite of the error.
    dependencies = waits.check_dependencies(tx, jobs, there) if is_ordered else {}
    owners = _take_keys(tx, [job for job in jobs if job.dedupe is not None and job.id not in there])
    rows: list[Values] = []
    for job in jobs:
        if job.id not in there and owners.get(job.id, job.id) == job.id:
            rows.append(new_row(job, tx.now))
            there.add(job.id)  # a batch may name one twice
    ensure_subqueues(tx, {(row["queue"], row["task"], row["node"], row["rank_key"]) for row in rows})
    if is_ordered:
        waits.link(tx, jobs, rows, dependencies, owners)
    stored = {row["id"] for row in rows}
    tags = [{"tag": tag, "job_id": job.id} for job in jobs if job.id in stored for tag in set(job.tags)]
    for chunk in chunks(rows):
        # The earlier call may still be under way on the server.
        (tx.insert_missing if repeated else tx.insert)(tx.tables.jobs, chunk)
    for chunk in chunks(tags):
        tx.insert_missing(tx.tables.tags, chunk)
    return [Inserted(owners.get(job.id, job.id), owners.get(job.id, job.id) == job.id) for job in jobs]


def ensure_subqueues(tx: JobTransaction, wanted: Iterable[tuple[str, str, str, int]]) -> None:
    """Create the sub-queues that are missing. No other transaction waits for that: this one may be a caller's."""
    t, missing = tx.tables.subqueue_rows, set(wanted)
    for chunk in chunks({queue for queue, *_ in missing}):
        found = tx.all(sa.select(t).where(t.c.queue.in_(chunk), t.c.nonce >= 0))
        missing -= {(row["queue"], row["task"], row["node"], row["rank_key"]) for row in found}
    tx.insert(t, [dict(zip(t.c.keys(), (*each, secrets.randbits(63)), strict=True)) for each in missing])


def stored_ids(tx: JobTransaction, ids: Sequence[str]) -> set[str]:
    """Return which of the jobs are in the store. One statement sees a job that moves exactly once."""
    found: set[str] = set()
    for chunk in chunks(ids):
        places = (tx.tables.jobs, tx.tables.done, tx.tables.dead)
        found |= set(tx.connection.scalars(sa.union_all(*(sa.select(t.c.id).where(t.c.id.in_(chunk)) for t in places))))
    return found


# Dedupe keys


def _take_keys(tx: JobTransaction, jobs: Sequence[NewJob]) -> dict[str, str]:
    """Return for each job the id of the one that has its key: its own, if the key was free."""
    first: dict[tuple[str, str], NewJob] = {}
    for job in jobs:
        assert job.dedupe is not None
        first.setdefault((job.task, job.dedupe.key), job)
    # In order, since two transactions would otherwise wait for each other's keys.
    owners = {key: take_key(tx, _key_row(first[key], tx.now)) for key in sorted(first)}
    return {job.id: owners[job.task, job.dedupe.key] for job in jobs if job.dedupe is not None}


def _key_row(job: NewJob, now: int) -> Values:
    assert job.dedupe is not None
    until = job.dedupe.until
    return {
        "task": job.task,
        "dedupe_key": job.dedupe.key,
        "job_id": job.id,
        "until": dedupe_until(job),
        "expires_at": None if isinstance(until, Until) else now + to_microseconds(until),
    }


def retake_key(tx: JobTransaction, dead: Row) -> bool:
    """Take the dedupe key that a dead job needs to come back. `False`: another job has it."""
    key = {"task": dead["task"], "dedupe_key": dead["dedupe_key"], "job_id": dead["id"], "until": UNTIL_DONE}
    return bool(dead["dedupe_until"] != UNTIL_DONE or take_key(tx, {**key, "expires_at": None}) == dead["id"])


def take_key(tx: JobTransaction, row: Values) -> str:
    """Take a dedupe key, given as a row. Returns the job that has it: that of `row`, if the key was free."""
    t = tx.tables.dedupe_keys
    is_key = (t.c.task == row["task"]) & (t.c.dedupe_key == row["dedupe_key"])
    changed = ("job_id", "until", "expires_at")
    made = tx.dialect_insert(t).values(row)
    is_expired = t.c.expires_at <= tx.now
    if tx.dialect == "postgresql" and row["until"] != UNTIL_STARTED:
        # Without a lock, for which the end of the job that has the key would wait. Its start is meant to wait.
        held_by = sa.select(t.c.job_id).where(is_key, is_expired.is_not(True))
        taken = tx.connection.scalar(made.on_conflict_do_nothing().returning(t.c.job_id))
        if found := taken or tx.connection.scalar(held_by):
            return str(found)
    while True:
        if tx.dialect in MYSQL:
            # In this order, as each change sees those before it.
            changes = [(name, sa.func.if_(is_expired, row[name], t.c[name])) for name in changed]
            tx.connection.execute(made.on_duplicate_key_update(changes))
        else:
            keys = {"index_elements": ["task", "dedupe_key"], "set_": {name: row[name] for name in changed}}
            tx.connection.execute(made.on_conflict_do_update(**keys, where=is_expired))
        owner: str | None = tx.connection.scalar(sa.select(t.c.job_id).where(is_key).with_for_update())
        if owner is not None:  # otherwise its job has ended between the two statements
            return owner
