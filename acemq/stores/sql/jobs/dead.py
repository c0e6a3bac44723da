"""What operators do with jobs that have ended."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial

import sqlalchemy as sa

from acemq.errors import StaleRevisionError
from acemq.stores.job_values import Acted, Actor, JobEdit, JobRecord, Place, Requeue
from acemq.stores.jobs.rules import (
    audited,
    check_edit_of_dead,
    check_ended,
    needs_inspection,
)
from acemq.stores.sql.jobs import waits
from acemq.stores.sql.jobs.controls import edit_row, write_audit
from acemq.stores.sql.jobs.inserting import ensure_subqueues, retake_key
from acemq.stores.sql.jobs.rows import (
    DELAYED,
    Row,
    Values,
    sorted_ids,
    to_microseconds,
    to_record,
)
from acemq.stores.sql.jobs.tables import KEPT
from acemq.stores.sql.jobs.transaction import JobTransaction, chunks

_ANEW = {
    **dict.fromkeys(("attempt", "interruptions"), 0),
    **dict.fromkeys(("worker", "started_at", "cancel_at", "cancel_by", "cancel_note", "progress", "progress_note")),
}
"""Columns that a requeued job begins anew."""


def edit_dead(tx: JobTransaction, edit: JobEdit, actor: Actor) -> JobRecord:
    check_edit_of_dead(edit)
    d = tx.tables.dead
    rows = tx.lock(sa.select(d).where(d.c.id == edit.id))
    if not rows:
        raise StaleRevisionError(f"dead job {edit.id}", seen=edit.revision, found=None)
    changes = edit_row(tx, rows[0], edit, actor, "edit_dead")
    if "payload" in changes and rows[0]["original_payload"] is None:
        changes["original_payload"] = rows[0]["payload"]
    tx.change(sa.update(d).where(d.c.id == edit.id).values(**changes, edited_by=actor.by))
    return to_record(Place.DEAD, {**rows[0], **changes})


def requeue(tx: JobTransaction, ids: Sequence[str], how: Requeue, actor: Actor) -> Acted:
    d = tx.tables.dead
    names = ("id", "queue", "task", "node", "rank_key", "reason", "abandoned", "retry_after_crash", "error")
    columns = [
        d.c[name] for name in (*names, "dedupe_key", "dedupe_until", "created_at", "lock_key", "after_end", "awaited")
    ]
    rows: dict[str, Row] = {}
    for chunk in chunks(sorted_ids(ids)):
        rows |= {row["id"]: row for row in tx.lock(sa.select(*columns).where(tx.by_id(d, chunk)).order_by(d.c.id))}
    skipped = Counter({"gone": len(ids) - len(rows)})
    affected: list[str] = []
    found = [rows[job_id] for job_id in dict.fromkeys(ids) if job_id in rows]
    # Each after its dependencies.
    for row in sorted(found, key=lambda row: () if row["after_end"] is None else (row["created_at"], row["id"])):
        if not how.inspected and needs_inspection(
            row["reason"], abandoned=row["abandoned"], retry_after_crash=row["retry_after_crash"]
        ):
            skipped["needs_inspection"] += 1
        elif waits.has_dead_dependency(tx, row):
            skipped["dependency"] += 1
        elif not retake_key(tx, row):
            skipped["key_held"] += 1
        else:
            spread = round(len(affected) / how.per_second * 1_000_000) if how.per_second else 0
            _requeue(tx, row, how, tx.now + to_microseconds(how.delay) + spread, actor)
            affected.append(row["id"])
    return audited(partial(write_audit, tx, actor, "requeue"), Place.DEAD, ids, affected, skipped)


def _requeue(tx: JobTransaction, row: Row, how: Requeue, due: int, actor: Actor) -> None:
    d, j = tx.tables.dead, tx.tables.jobs
    rank_key = row["rank_key"] if how.priority is None else -how.priority
    changes: Values = {
        **_ANEW,
        "rank_key": rank_key,
        "due_at": due,
        "eligible_since": due,
        "requeued_by": actor.by,
        "last_error": row["error"],
        "last_reason": row["reason"],
    }
    waits.renew_waits(tx, row)
    more: Values = {"state": waits.come_back(tx, row), "waiting": DELAYED if due > tx.now else 0}
    ensure_subqueues(tx, [(row["queue"], row["task"], row["node"], rank_key)])
    tx.wakes.add(row["queue"])
    kept = [sa.literal(changes[name], j.c[name].type) if name in changes else d.c[name] for name in KEPT]
    values = [sa.literal(value, j.c[name].type) for name, value in more.items()]
    tx.change(sa.insert(j).from_select([*KEPT, *more], sa.select(*kept, *values).where(d.c.id == row["id"])))
    tx.change(sa.delete(d).where(d.c.id == row["id"]))


def purge(tx: JobTransaction, place: Place, ids: Sequence[str], actor: Actor) -> Acted:
    check_ended(place)
    table = tx.tables.dead if place is Place.DEAD else tx.tables.done
    there: set[str] = set()
    for chunk in chunks(sorted_ids(ids)):
        there |= {
            row["id"] for row in tx.lock(sa.select(table.c.id).where(tx.by_id(table, chunk)).order_by(table.c.id))
        }
    delete_ended(tx, table, sorted(there))
    affected = [job_id for job_id in dict.fromkeys(ids) if job_id in there]
    skipped = Counter({"gone": len(ids) - len(affected)})
    return audited(partial(write_audit, tx, actor, "purge"), place, ids, affected, skipped)


def delete_ended(tx: JobTransaction, table: sa.Table, ids: Sequence[str]) -> None:
    """Delete jobs that have ended, with their attempts, tags, results, steps and waits."""
    for column in (
        table.c.id,
        tx.tables.attempts.c.job_id,
        tx.tables.tags.c.job_id,
        tx.tables.results.c.job_id,
        tx.tables.steps.c.job_id,
        tx.tables.waits.c.job_id,
    ):
        tx.delete(column, ids)
