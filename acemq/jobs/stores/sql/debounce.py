"""Gives a waiting job the call and the due time of a new job with its dedupe key."""

from collections.abc import Mapping, Sequence, Set

import sqlalchemy as sa
from msgspec import structs

from acemq.jobs.stores.sql.groups import turn_of
from acemq.jobs.stores.sql.rows import PENDING, UNTIL_STARTED, Values, new_row
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks
from acemq.jobs.values import Dedupe, NewJob, Until

_REPLACED = ("payload", "content_type", "headers", "due_at", "eligible_since", "scheduled_for", "waiting")
_NOT_FETCHED = dict.fromkeys(("worker", "fetch_id", "lease_until"))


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
