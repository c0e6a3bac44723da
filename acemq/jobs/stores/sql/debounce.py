"""Gives a waiting job the call and the due time of a new job with its dedupe key."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import sqlalchemy as sa

from acemq.jobs.stores.sql.groups import turn_of
from acemq.jobs.stores.sql.rows import PENDING, UNTIL_STARTED, Values, new_row
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks
from acemq.jobs.values import NewJob, Until

_REPLACED = ("payload", "content_type", "headers", "due_at", "eligible_since", "scheduled_for", "waiting")
_NOT_FETCHED = dict.fromkeys(("worker", "fetch_id", "lease_until"))


def lock_waiting(tx: JobTransaction, jobs: Sequence[NewJob], owners: Mapping[tuple[str, str], str]) -> set[str]:
    """Return the jobs that may be replaced, stored or of this batch. `owners`: the job that has each dedupe key.

    It skips a job that another transaction has locked. A start locks the job and then its key, so to wait with the
    key in this transaction would deadlock.
    """
    j = tx.tables.jobs
    wanted = {owners[job.task, job.dedupe.key] for job in jobs if job.dedupe and job.dedupe.replace}
    found = {job.id for job in jobs if job.dedupe and job.dedupe.until is Until.STARTED}
    for chunk in chunks(wanted - found):
        waiting = sa.select(j.c.id).where(tx.by_id(j, chunk), j.c.dedupe_until == UNTIL_STARTED, j.c.attempt == 0)
        found.update(row["id"] for row in tx.lock(tx.through_key(waiting), skip=True))
    return found


def replace(tx: JobTransaction, jobs: Sequence[NewJob], owners: Mapping[str, str]) -> None:
    """Change the jobs that this transaction has locked or stored. `owners`: which job has the dedupe key of which."""
    j = tx.tables.jobs
    latest = {owners[job.id]: job for job in jobs if job.dedupe and job.dedupe.replace and owners[job.id] != job.id}
    for chunk in chunks(latest):
        changes: list[Values] = []
        # With a lock, as a caller's snapshot may be older than the job.
        columns = [j.c[name] for name in ("id", "queue", "state", "revision", "turn") if name in j.c]
        for old in tx.lock(sa.select(*columns).where(tx.by_id(j, chunk))):
            new = new_row(latest[old["id"]], tx.now)
            # The start of a fetched job now fails. A blocked job stays blocked.
            kept = {"id": old["id"], "state": min(old["state"], PENDING), "revision": old["revision"] + 1}
            if "turn" in old:
                group = latest[old["id"]].group
                kept["turn"] = None if group is None and old["turn"] is None else turn_of(group)
            changes.append({**kept, **_NOT_FETCHED, **{name: new[name] for name in _REPLACED}})
            tx.wakes.add(old["queue"])
        tx.update_each(j, changes)
