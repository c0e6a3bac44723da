"""The actions of operators on jobs that have ended."""

from collections import Counter, defaultdict
from collections.abc import Container, Mapping, Sequence
from functools import partial
from typing import Any

import sqlalchemy as sa

from acemq.errors import StaleRevisionError
from acemq.jobs.stores.rules import (
    audited,
    check_edit_of_dead,
    check_ended,
    needs_inspection,
)
from acemq.jobs.stores.sql import waits
from acemq.jobs.stores.sql.audit import write_audit
from acemq.jobs.stores.sql.controls import edit_row
from acemq.jobs.stores.sql.groups import restore_turns
from acemq.jobs.stores.sql.inserting import ensure_subqueues, retake_keys
from acemq.jobs.stores.sql.leases import free_keys
from acemq.jobs.stores.sql.rows import (
    DELAYED,
    Row,
    Values,
    sorted_ids,
    to_microseconds,
    to_record,
)
from acemq.jobs.stores.sql.tables import KEPT
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks
from acemq.jobs.values import Acted, Actor, JobEdit, JobRecord, Place, Requeue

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
    names = ("id", "fence", "queue", "task", "node", "rank_key", "reason", "abandoned", "retry_after_crash", "headers")
    columns = [
        d.c[name] for name in (*names, "dedupe_key", "dedupe_until", "created_at", "lock_key", "after_end", "awaited")
    ]
    rows: dict[str, Row] = {}
    for chunk in chunks(sorted_ids(ids)):
        rows |= {row["id"]: row for row in tx.lock(sa.select(*columns).where(tx.by_id(d, chunk)).order_by(d.c.id))}
    if (repair := how.repair) is not None:
        rows = {job_id: row for job_id, row in rows.items() if row["fence"] == repair.fence}
    found = [rows[job_id] for job_id in dict.fromkeys(ids) if job_id in rows]
    # Dependencies come first.
    found.sort(key=lambda row: () if row["after_end"] is None else (row["created_at"], row["id"]))
    dependencies = waits.read_dependencies(tx, found)
    hopeful, _ = _choose(found, how, dependencies, held=())
    chosen, skipped = _choose(found, how, dependencies, held=retake_keys(tx, hopeful))
    affected = [row["id"] for row in chosen]
    free_keys(tx, list({row["id"] for row in hopeful}.difference(affected)))
    waits.renew_waits(tx, {job_id: dependencies[job_id] for job_id in affected})
    _requeue(tx, chosen, how, actor)
    if repair is not None:
        entry = {"name": repair.name, "payload": repair.payload, "content_type": repair.content_type}
        tx.insert_missing(tx.tables.steps, [{"job_id": job_id, **entry} for job_id in affected])
    skipped["gone"] = len(ids) - len(rows)
    write = partial(write_audit, tx, actor, "requeue", detail=repair.detail if repair else "")
    return audited(write, Place.DEAD, ids, affected, skipped)


def _choose(
    rows: Sequence[Row], how: Requeue, dependencies: Mapping[str, Mapping[str, Place | None]], held: Container[str]
) -> tuple[list[Row], Counter[str]]:
    """Return the jobs that may come back, and why the others may not. `held`: jobs whose key another one has."""
    chosen: dict[str, Row] = {}
    skipped = Counter({"gone": 0})
    for row in rows:
        dead = (parent for parent, place in dependencies[row["id"]].items() if place is Place.DEAD)
        if not how.inspected and needs_inspection(
            row["reason"], abandoned=row["abandoned"], retry_after_crash=row["retry_after_crash"]
        ):
            skipped["needs_inspection"] += 1
        elif not row["after_end"] and any(parent not in chosen for parent in dead):
            skipped["dependency"] += 1
        elif row["id"] in held:
            skipped["key_held"] += 1
        else:
            chosen[row["id"]] = row
    return list(chosen.values()), skipped


def _requeue(tx: JobTransaction, rows: Sequence[Row], how: Requeue, actor: Actor) -> None:
    d = tx.tables.dead
    j = tx.tables.jobs
    due = tx.now + to_microseconds(how.delay)
    rank: Values = {} if how.priority is None else {"rank_key": -how.priority}
    changes: Values = {**_ANEW, **rank, **_due(tx, due), "requeued_by": actor.by}
    by_state: defaultdict[int, list[str]] = defaultdict(list)
    for row in rows:
        by_state[waits.come_back(tx, row)].append(row["id"])
    shared = ensure_subqueues(
        tx, {(row["queue"], row["task"], row["node"], {**row, **rank}["rank_key"]) for row in rows}
    )
    tx.wakes.update(row["queue"] for row in rows)
    for state, ids in by_state.items():
        values: dict[str, sa.ColumnElement[Any]] = {name: d.c[name] for name in KEPT}
        values |= {name: sa.literal(value, j.c[name].type) for name, value in {**changes, "state": state}.items()}
        values |= {"last_error": d.c.error, "last_reason": d.c.reason}
        for chunk in chunks(ids):
            moved = sa.select(*values.values()).where(tx.by_id(d, chunk))
            tx.change(sa.insert(j).from_select(list(values), tx.through_key(moved)))
    restore_turns(tx, rows, shared)
    if how.per_second:
        spread = {row["id"]: round(place / how.per_second * 1_000_000) for place, row in enumerate(rows)}
        tx.update_each(j, [{"id": job_id, **_due(tx, due + later)} for job_id, later in spread.items()])
    tx.delete(d.c.id, (row["id"] for row in rows))


def _due(tx: JobTransaction, at: int) -> Values:
    return {"due_at": at, "eligible_since": at, "waiting": DELAYED if at > tx.now else 0}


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
