"""Stores new jobs, with their dedupe keys and tags."""

import secrets
from collections.abc import Iterable, Mapping, Sequence, Set
from contextlib import nullcontext
from functools import lru_cache
from itertools import groupby
from operator import itemgetter
from typing import Any

import sqlalchemy as sa
from msgspec import structs

from acemq.jobs.stores.sql import waits
from acemq.jobs.stores.sql.groups import select_in, turn_of, turns_of
from acemq.jobs.stores.sql.put_off import were_put_off
from acemq.jobs.stores.sql.rows import (
    PENDING,
    UNTIL_DONE,
    UNTIL_STARTED,
    Row,
    Values,
    dedupe_until,
    new_row,
    to_microseconds,
)
from acemq.jobs.stores.sql.tables import MYSQL, JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks, clock_of, latest_rows
from acemq.jobs.values import Dedupe, Inserted, NewJob, Until

type _Key = tuple[str, str]
"""A task, and one of its dedupe keys."""

_REPLACED = ("payload", "content_type", "headers", "due_at", "eligible_since", "scheduled_for", "waiting")
_NOT_FETCHED = dict.fromkeys(("worker", "fetch_id", "lease_until"))


def insert_and_wake(tx: JobTransaction, jobs: Sequence[NewJob], repeated: bool = False) -> list[Inserted]:
    changes_jobs = tx.is_callers and any(job.dedupe is not None and job.dedupe.replace for job in jobs)
    with latest_rows(tx.connection) if changes_jobs else nullcontext():
        inserted = insert(tx, jobs, repeated)
    tx.wakes.update(job.queue for job, result in zip(jobs, inserted, strict=True) if result.was_new)
    return inserted


def insert(tx: JobTransaction, jobs: Sequence[NewJob], repeated: bool = False) -> list[Inserted]:
    there = set(waits.find_jobs(tx, (job.id for job in jobs))) if repeated else set[str]()
    is_ordered = any(job.lock is not None or job.after for job in jobs)
    # The check comes before any write, since a caller may commit in spite of the error.
    dependencies = waits.check_dependencies(tx, jobs, there) if is_ordered else {}
    # This comes first, as it also tells the time.
    shared = ensure_subqueues(tx, {(job.queue, job.task, job.node, -job.priority) for job in jobs})
    keyed = keyed_jobs(jobs, there)
    owners = _take_keys(tx, keyed)
    rows: list[Values] = []
    for job in jobs:
        if job.id not in there and owners.get(job.id, job.id) == job.id:
            rows.append(new_row(job, tx.now))
            there.add(job.id)  # a batch may name one twice
    for row, turn in zip(rows, turns_of(rows, shared), strict=True):
        row["turn"] = turn
    if is_ordered:
        waits.link(tx, jobs, rows, dependencies, owners)
    stored = {row["id"] for row in rows}
    tags = [{"tag": tag, "job_id": job.id} for job in jobs if job.id in stored for tag in set(job.tags)]
    for chunk in chunks(rows):
        # The earlier call may still be under way on the server.
        (tx.insert_missing if repeated else tx.insert)(tx.tables.jobs, chunk)
    for chunk in chunks(tags):
        tx.insert_missing(tx.tables.tags, chunk)
    replace(tx, keyed, owners)
    return [Inserted(owners.get(job.id, job.id), owners.get(job.id, job.id) == job.id) for job in jobs]


def ensure_subqueues(tx: JobTransaction, wanted: Iterable[tuple[str, str, str, int]]) -> set[str]:
    """Create the sub-queues that are missing. No other transaction waits for that: this one may be a caller's.

    Returns those of their queues in which jobs take turns. MySQL need not know: its fetch finds jobs without a turn.
    """
    t = tx.tables.subqueue_rows
    missing = set(wanted)
    shared = set[str]()
    for chunk in chunks({queue for queue, *_ in missing}):
        found = tx.all(_select_subqueues(tx.tables), {"queues": chunk})
        shared |= {row["queue"] for row in found if row.get("turn") is not None}
        missing -= {(row["queue"], row["task"], row["node"], row["rank_key"]) for row in found}
    tx.insert(t, [dict(zip(t.c.keys(), (*each, secrets.randbits(63)), strict=True)) for each in missing])
    return shared


@lru_cache(maxsize=8)
def _select_subqueues(tables: JobTables) -> sa.Executable:
    t = tables.subqueue_rows
    found = sa.select(t, clock_of(tables)).where(t.c.queue.in_(sa.bindparam("queues")), t.c.nonce >= 0)
    if tables.dialect in MYSQL:
        return found
    return found.add_columns(
        select_in(tables, "turns", {"queue": t.c.queue}, tables.jobs.c.turn).limit(1).label("turn")
    )


# Dedupe keys


def _take_keys(tx: JobTransaction, jobs: Sequence[NewJob]) -> dict[str, str]:
    """Return for each job the id of the one that has its key: its own, if the key was free."""
    first: dict[_Key, NewJob] = {}
    former = _find_under_aliases(tx, jobs)
    for job in jobs:
        assert job.dedupe is not None
        first.setdefault((job.task, job.dedupe.key), job)
    owners = former | _take(tx, {key: key_row(job, tx.now) for key, job in first.items() if key not in former})
    replaceable = lock_waiting(tx, jobs, owners)
    held_up = _held_up_owners(tx, first, owners)
    found: dict[str, str] = {}
    taken_over: dict[_Key, Values] = {}
    for job in jobs:
        assert job.dedupe is not None
        key = job.task, job.dedupe.key
        is_replaceable = owners[key] in replaceable and job.lock in (None, replaceable[owners[key]])
        if not is_replaceable if job.dedupe.replace else owners[key] in held_up:
            owners[key] = job.id
            taken_over[key] = key_row(job, tx.now)
        found[job.id] = owners[key]
    tx.insert_missing(tx.tables.dedupe_keys, [taken_over[key] for key in sorted(taken_over) if key in former])
    tx.update_each(tx.tables.dedupe_keys, [taken_over[key] for key in sorted(taken_over)])
    return found


def _held_up_owners(tx: JobTransaction, jobs: Mapping[_Key, NewJob], owners: Mapping[_Key, str]) -> set[str]:
    """Return the jobs that a caller's transaction has held up, and that this one must not hold up again."""
    if not tx.is_callers or tx.dialect == "sqlite":
        return set()
    merging = (key for key, job in jobs.items() if dedupe_until(job) == UNTIL_STARTED and owners[key] != job.id)
    return were_put_off(tx, [owners[key] for key in merging])


def _find_under_aliases(tx: JobTransaction, jobs: Sequence[NewJob]) -> dict[_Key, str]:
    """Return the jobs that have these keys under a former name of their task, unless one has it under today's."""
    t = tx.tables.dedupe_keys
    found = dict[_Key, str]()
    names = {(job.task, job.dedupe.key): job.aliases for job in jobs if job.dedupe and job.aliases}
    for chunk in chunks(sorted({(name, key) for (task, key), aliases in names.items() for name in (task, *aliases)})):
        found |= _by_key(tx.lock(_select_owners(t, chunk).where(tx.has_expired(t).is_not(True))))
    former = ((key, (alias, key[1])) for key, aliases in names.items() if key not in found for alias in aliases)
    return {key: found[old] for key, old in former if old in found}


def key_row(job: NewJob, now: int) -> Values:
    assert job.dedupe is not None
    until = job.dedupe.until
    return {
        "task": job.task,
        "dedupe_key": job.dedupe.key,
        "job_id": job.id,
        "until": dedupe_until(job),
        "expires_at": None if isinstance(until, Until) else now + to_microseconds(until),
    }


def retake_keys(tx: JobTransaction, dead: Sequence[Row]) -> set[str]:
    """Take the dedupe keys that dead jobs need to come back. Returns the jobs whose key another one has."""
    keyed = {row["id"]: (row["task"], row["dedupe_key"]) for row in dead if row["dedupe_until"] == UNTIL_DONE}
    rows: dict[_Key, Values] = {}
    for job_id, (task, key) in keyed.items():
        row = {"task": task, "dedupe_key": key, "job_id": job_id, "until": UNTIL_DONE, "expires_at": None}
        rows.setdefault((task, key), row)
    owners = _take(tx, rows)
    return {job_id for job_id, key in keyed.items() if owners[key] != job_id}


def lock_keys(tx: JobTransaction, ids: Iterable[str], *, skip: bool) -> set[str]:
    """Lock the dedupe keys of these jobs. Returns the jobs whose key was skipped, or is gone meanwhile."""
    t = tx.tables.dedupe_keys
    missed = set[str]()
    for chunk in chunks(ids):
        found = sa.select(*t.c["task", "dedupe_key", "job_id"]).where(tx.by_id(t, chunk, "job_id"))
        if owners := _by_key(tx.all(found)):
            locked = _by_key(tx.lock(tx.through_key(_select_owners(t, sorted(owners))), skip=skip))
            missed |= {owners[key] for key in owners.keys() - locked.keys()}
    return missed


def _take(tx: JobTransaction, rows: Mapping[_Key, Values]) -> dict[_Key, str]:
    """Take dedupe keys. Returns the job that has each: that of its row, if the key was free."""
    t = tx.tables.dedupe_keys
    owners: dict[_Key, str] = {}
    keys = sorted(rows)  # two transactions would otherwise wait for each other's keys
    if tx.dialect == "postgresql" and (unlocked := [key for key in keys if rows[key]["until"] != UNTIL_STARTED]):
        # Without a lock, for which the end of the job that has the key would wait. Its start is meant to wait.
        if tx.connection.dialect.insert_executemany_returning:
            new = tx.dialect_insert(t).on_conflict_do_nothing().returning(*t.c["task", "dedupe_key", "job_id"])
            owners = _by_key(tx.all(new, [rows[key] for key in keys]))
        else:  # The engine has `use_insertmanyvalues=False`.
            tx.insert_missing(t, [rows[key] for key in keys])
        for chunk in chunks(key for key in unlocked if key not in owners):
            owners |= _by_key(tx.all(_select_owners(t, chunk).where(tx.has_expired(t).is_not(True))))
    while keys := [key for key in keys if key not in owners]:  # again if a job has ended between the two statements
        for chunk in chunks(keys):
            tx.insert_or_replace(t, [rows[key] for key in chunk], lambda new: tx.has_expired(t))
            owners |= _by_key(tx.lock(_select_owners(t, chunk)))
    return owners


def _select_owners(t: sa.Table, keys: Sequence[_Key]) -> sa.Select[*tuple[Any, ...]]:
    tasks = groupby(keys, itemgetter(0))
    named = ((t.c.task == task) & t.c.dedupe_key.in_([key for _, key in alike]) for task, alike in tasks)
    return sa.select(*t.c["task", "dedupe_key", "job_id"]).where(sa.or_(*named))


def _by_key(rows: Sequence[Row]) -> dict[_Key, str]:
    return {(row["task"], row["dedupe_key"]): row["job_id"] for row in rows}


# Debounce: a waiting job gets the call and the due time of a new job with its dedupe key


def keyed_jobs(jobs: Sequence[NewJob], stored: Set[str]) -> list[NewJob]:
    """Return the jobs of a batch that still need their dedupe key. None replaces a later one that is `stored`."""
    taken = set[tuple[str, str]]()
    keyed = list[NewJob]()
    for job in reversed(jobs):
        if job.dedupe is None:
            continue
        if job.id in stored:
            taken.add((job.task, job.dedupe.key))
        elif (job.task, job.dedupe.key) in taken:
            keyed.append(structs.replace(job, dedupe=Dedupe(job.dedupe.key, job.dedupe.until)))
        else:
            keyed.append(job)
    return keyed[::-1]


def lock_waiting(
    tx: JobTransaction, jobs: Sequence[NewJob], owners: Mapping[tuple[str, str], str]
) -> dict[str, str | None]:
    """Return the `lock` of each job that may be replaced, stored or of this batch. `owners`: the job of each key.

    It skips a job that another transaction has locked. A start locks the job and then its key, so to wait with the
    key in this transaction would deadlock.
    """
    j = tx.tables.jobs
    wanted = {owners[job.task, job.dedupe.key] for job in jobs if job.dedupe and job.dedupe.replace}
    found = {job.id: job.lock for job in jobs if job.dedupe and job.dedupe.until is Until.STARTED}
    for chunk in chunks(wanted - found.keys()):
        waiting = sa.select(j.c.id, j.c.lock_key).where(
            tx.by_id(j, chunk), j.c.dedupe_until == UNTIL_STARTED, j.c.attempt == 0
        )
        found.update((row["id"], row["lock_key"]) for row in tx.lock(tx.through_key(waiting), skip=True))
    return found


def replace(tx: JobTransaction, jobs: Sequence[NewJob], owners: Mapping[str, str]) -> None:
    """Change the jobs that this transaction has locked or stored. `owners`: which job has the dedupe key of which."""
    j = tx.tables.jobs
    latest = {owners[job.id]: job for job in jobs if job.dedupe and job.dedupe.replace and owners[job.id] != job.id}
    for chunk in chunks(latest):
        changes: list[Values] = []
        # With a lock, as a caller's snapshot may be older than the job.
        columns = j.c["id", "queue", "state", "revision", "turn"]
        for old in tx.lock(sa.select(*columns).where(tx.by_id(j, chunk))):
            new = new_row(latest[old["id"]], tx.now)
            # The start of a fetched job now fails. A blocked job stays blocked.
            kept = {"id": old["id"], "state": min(old["state"], PENDING), "revision": old["revision"] + 1}
            group = latest[old["id"]].group
            kept["turn"] = None if group is None and old["turn"] is None else turn_of(group)
            changes.append({**kept, **_NOT_FETCHED, **{name: new[name] for name in _REPLACED}})
            tx.wakes.add(old["queue"])
        tx.update_each(j, changes)
