"""Writes what a new or requeued job waits for."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

import sqlalchemy as sa

from acemq._drivers.sql.borrowed_connection import isolation_of
from acemq.jobs.stores.order import stored_dependencies, unknown_dependency
from acemq.jobs.stores.sql.rows import LOCKED, PENDING, WAITING, Row, Values, to_text
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks
from acemq.jobs.values import NewJob, Place


def find_jobs(tx: JobTransaction, ids: Iterable[str]) -> dict[str, Row]:
    """Return place and creation time of those that are in the store. One statement sees a job that moves once."""
    found: dict[str, Row] = {}
    for chunk in chunks(ids):
        parts = (
            sa.select(t.c.id, t.c.created_at, sa.literal_column(f"'{place}'", sa.Text).label("place")).where(
                tx.by_id(t, chunk)
            )
            for place, t in tx.tables.places.items()
        )
        found |= {row["id"]: row for row in tx.all(sa.union_all(*parts))}
    return found


def check_dependencies(tx: JobTransaction, jobs: Sequence[NewJob], stored: set[str]) -> dict[str, Row]:
    """Return the stored jobs that new ones name. Raises `JobRefusedError` for one that is missing."""
    named = set(stored_dependencies(job for job in jobs if job.id not in stored))
    found = find_jobs(tx, named)
    if (missing := named - found.keys()) and not _may_miss_jobs(tx):
        raise unknown_dependency(min(missing))
    return found


def _may_miss_jobs(tx: JobTransaction) -> bool:
    """Whether the transaction reads from a snapshot. The follow-up then finds out whether a dependency exists."""
    return tx.is_callers and tx.dialect != "sqlite" and isolation_of(tx.connection) != "READ COMMITTED"


def link(
    tx: JobTransaction,
    jobs: Sequence[NewJob],
    rows: Sequence[Values],
    found: Mapping[str, Row],
    owners: Mapping[str, str],
) -> None:
    """Block the rows of a batch, before they are stored. `owners`: which job has the dedupe key of which."""
    known: dict[str, Row] = {**found, **{row["id"]: row for row in rows}}
    known |= find_jobs(tx, set(owners.values()) - known.keys())
    waits: list[Values] = []
    by_id = {job.id: job for job in jobs}
    for row in rows:
        job = by_id[row["id"]]
        after = list(dict.fromkeys(owners.get(each, each) for each in job.after))
        unmet = [each for each in after if each not in known or known[each].get("place") != Place.ARCHIVE]
        tx.followups["parent"].update(after)  # For one that has succeeded, the follow-up keeps its result.
        for each in unmet:
            waits.append({"job_id": row["id"], "parent": each, "failed": 0})
            if each in known:  # the clock may have gone back
                row["created_at"] = max(row["created_at"], known[each]["created_at"] + (each > row["id"]))
        row.update(lock_key=job.lock, after_ids=to_text(after), after_end=int(job.after_end) if after else None)
        row["state"] = WAITING if unmet else join_lock(tx, row)
    tx.insert_missing(tx.tables.waits, waits)


def join_lock(tx: JobTransaction, row: Row) -> int:
    """Return the state of a job that waits for no dependency."""
    if row["lock_key"] is None:
        return PENDING
    tx.followups["lock"].add(row["lock_key"])
    return LOCKED


def read_dependencies(tx: JobTransaction, rows: Sequence[Row]) -> dict[str, dict[str, Place | None]]:
    """Return for each job where the jobs are that it waits for. `None`: deleted."""
    w = tx.tables.waits
    ids = [row["id"] for row in rows if row["after_end"] is not None]
    waits = [wait for chunk in chunks(ids) for wait in tx.all(sa.select(w).where(tx.by_id(w, chunk, "job_id")))]
    places = {id: Place(row["place"]) for id, row in find_jobs(tx, {wait["parent"] for wait in waits}).items()}
    found: dict[str, dict[str, Place | None]] = {row["id"]: {} for row in rows}
    for wait in waits:
        found[wait["job_id"]][wait["parent"]] = places.get(wait["parent"])
    return found


def count_dependencies(tx: JobTransaction, job_id: str) -> tuple[int, int]:
    return count_dependencies_of_each(tx, [job_id])[0]


def count_dependencies_of_each(tx: JobTransaction, ids: Sequence[str]) -> list[tuple[int, int]]:
    w = tx.tables.waits
    found = sa.select(w.c.job_id, w.c.failed, sa.func.count().label("jobs")).where(tx.by_id(w, set(ids), "job_id"))
    rows = tx.all(found.group_by(w.c.job_id, w.c.failed))
    counts = Counter({(row["job_id"], row["failed"]): row["jobs"] for row in rows})
    return [(counts[job_id, 0] + counts[job_id, 1], counts[job_id, 1]) for job_id in ids]


def renew_waits(tx: JobTransaction, dependencies: Mapping[str, Mapping[str, Place | None]]) -> None:
    """Forget the deleted dependencies of jobs, and look at the others again: one may have been committed late."""
    waits = [(job, parent, place) for job, places in dependencies.items() for parent, place in places.items()]
    tx.delete_each(tx.tables.waits, [{"job_id": job, "parent": parent} for job, parent, place in waits if not place])
    if stored := {parent for _, parent, place in waits if place}:
        tx.followups["parent"].update(stored)


def come_back(tx: JobTransaction, row: Row) -> int:
    """Return the state in which a dead job becomes active again."""
    if row["awaited"]:
        tx.followups["parent"].add(row["id"])
    if row["after_end"] is None:
        return join_lock(tx, row)
    tx.followups["dependant"].add(row["id"])
    return WAITING
