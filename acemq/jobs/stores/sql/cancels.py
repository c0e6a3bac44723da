"""Cancels jobs.

A caller's transaction may stay open for long. If it locked a job that a worker has fetched, that worker would wait to
record its start or end, and all others with it. So it leaves a follow-up, which takes author and note from the audit.
"""

from collections.abc import Iterable

import sqlalchemy as sa

from acemq.jobs.stores.rules import storable
from acemq.jobs.stores.sql.audit import write_audit
from acemq.jobs.stores.sql.ending import DECIDING, Ends, lock_runs
from acemq.jobs.stores.sql.rows import PENDING, RUNNING, Row
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.stores.sql.waits import find_jobs
from acemq.jobs.values import Actor, CancelResult, DeadReason


def cancel(tx: JobTransaction, job_id: str, actor: Actor, note: str) -> CancelResult:
    j = tx.tables.jobs
    row = None
    if tx.is_callers and tx.dialect != "sqlite":
        row = tx.first(sa.select(j.c.cancel_at).where(j.c.id == job_id, j.c.state > PENDING))
    is_left = row is not None
    if (row := row or next(iter(lock_runs(tx, [job_id])), None)) is None:
        return CancelResult.TOO_LATE if find_jobs(tx, [job_id]) else CancelResult.UNKNOWN
    if row["cancel_at"] is None:
        write_audit(tx, actor, "cancel", job_id, affected=[job_id], detail=note)
    if is_left:
        tx.followups["cancel"].add(job_id)
        return CancelResult.REQUESTED
    return _cancel_locked(tx, row, actor.by, note)


def follow_up(tx: JobTransaction, ids: Iterable[str]) -> set[str]:
    """Cancel the jobs that callers have left. Returns those that another transaction has locked."""
    j = tx.tables.jobs
    busy = set[str]()
    for job_id in sorted(ids):
        named = sa.select(*j.c[*DECIDING]).where(j.c.id == job_id)
        if rows := tx.lock(tx.through_key(named), skip=True):
            _cancel_as_audited(tx, rows[0])
        elif tx.first(named) is not None:
            busy.add(job_id)
    return busy


def follow_up_now(tx: JobTransaction, job_id: str) -> None:
    """Follow up a cancel after the caller's commit. A worker whose threads are all busy makes no fetch to do that."""
    t = tx.tables.followups
    left = tx.lock(sa.select(t.c.at, t.c.nonce).where(t.c.kind == "cancel", t.c.name == job_id), skip=True)
    tx.delete_each(t, left)
    for row in lock_runs(tx, [job_id]) if left else ():
        _cancel_as_audited(tx, row)


def _cancel_as_audited(tx: JobTransaction, row: Row) -> None:
    a = tx.tables.audit.c
    found = sa.select(a.by, a.detail).where(a.target == row["id"], a.action == "cancel")
    act = tx.first(found.order_by(a.at.desc()).limit(1)) or {"by": "unknown", "detail": ""}
    _cancel_locked(tx, row, act["by"], act["detail"] or "")


def _cancel_locked(tx: JobTransaction, row: Row, by: str, note: str) -> CancelResult:
    j = tx.tables.jobs
    if row["cancel_at"] is None:
        request = {"cancel_at": tx.now, "cancel_by": by, "cancel_note": storable(note) or None}
        tx.change(sa.update(j).where(j.c.id == row["id"]).values(request))
    if row["state"] == RUNNING:
        return CancelResult.REQUESTED
    ends = Ends(tx)
    ends.bury(row, DeadReason.CANCELLED)
    ends.write()
    return CancelResult.DONE
