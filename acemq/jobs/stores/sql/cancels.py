"""Cancels jobs.

A caller's transaction may stay open for long. If it locked a job that a worker has fetched, that worker would wait to
record its start or end, and all others with it. So it leaves a follow-up, which takes author and note from the audit.

A saga that has begun must undo its steps. Its cancel in a caller's transaction or a follow-up therefore requeues it.
"""

from collections.abc import Iterable, Sequence

import sqlalchemy as sa

from acemq.jobs.stores.rules import check_not_built_in, storable
from acemq.jobs.stores.sagas import SAGA_HEADER, has_begun
from acemq.jobs.stores.sql import dead, reading
from acemq.jobs.stores.sql.audit import audit_row, write_audit
from acemq.jobs.stores.sql.duplicates import put_off_ends
from acemq.jobs.stores.sql.ending import DECIDING, Ends, lock_runs
from acemq.jobs.stores.sql.rows import PENDING, RUNNING, Row, Values, to_headers
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.stores.sql.waits import find_jobs
from acemq.jobs.values import Actor, CancelResult, DeadReason, FencedId, Requeue


def cancel(tx: JobTransaction, job_id: str, actor: Actor, note: str) -> CancelResult:
    j = tx.tables.jobs
    seen = None
    if tx.is_callers and tx.dialect != "sqlite":
        seen = tx.first(sa.select(j.c.task, j.c.cancel_at, j.c.state, j.c.fence).where(j.c.id == job_id))
    row = seen if seen is not None and seen["state"] > PENDING else None
    is_left = row is not None
    if (row := row or next(iter(lock_runs(tx, [job_id])), None)) is None:
        return CancelResult.TOO_LATE if find_jobs(tx, [job_id]) else CancelResult.UNKNOWN
    check_not_built_in(job_id, row["task"])
    if row["cancel_at"] is None:
        write_audit(tx, actor, "cancel", job_id, affected=[job_id], detail=note)
    if is_left:
        tx.followups["cancel"].add(job_id)
        return CancelResult.REQUESTED
    result = _cancel_locked(tx, row, actor.by, note)
    if result is CancelResult.DONE and tx.is_callers:
        # The snapshot of a caller lacks the runs that have begun since.
        is_stale = tx.dialect != "sqlite" and (seen is None or seen["fence"] != row["fence"])
        if _requeue_saga(tx, job_id, actor, may_have_unseen_runs=is_stale):
            return CancelResult.REQUESTED
    return result


def cancel_pending(tx: JobTransaction, jobs: Sequence[FencedId], actor: Actor, note: str) -> list[str]:
    """Locked rows are skipped, as a wait would keep the others locked."""
    j = tx.tables.jobs
    fences = {job.id: job.fence for job in jobs}
    found = tx.lock(tx.through_key(sa.select(*j.c[*DECIDING]).where(tx.by_id(j, fences))), skip=True)
    pending = (row for row in found if row["state"] <= PENDING and row["fence"] == fences[row["id"]])
    rows = [row for row in pending if row["cancel_at"] is None]
    if cancelled := [row["id"] for row in rows]:
        acts = [audit_row(tx, actor, "cancel", job_id, affected=[job_id], detail=note) for job_id in cancelled]
        tx.insert(tx.tables.audit, acts)
        ends, request = Ends(tx), _request(tx, actor.by, note)
        for row in rows:
            ends.bury(row, DeadReason.CANCELLED, **request)
        ends.write()
    return cancelled


def follow_up(tx: JobTransaction, ids: Iterable[str]) -> set[str]:
    """Cancel the jobs that callers have left. Returns those whose row or key another transaction has locked."""
    j = tx.tables.jobs
    busy = set[str]()
    for job_id in sorted(ids):
        named = sa.select(*j.c[*DECIDING]).where(j.c.id == job_id)
        if (rows := tx.lock(tx.through_key(named), skip=True)) and not put_off_ends(tx, rows):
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
    if _cancel_locked(tx, row, act["by"], act["detail"] or "") is CancelResult.DONE:
        _requeue_saga(tx, row["id"], Actor(by=act["by"]))


def _requeue_saga(tx: JobTransaction, job_id: str, actor: Actor, *, may_have_unseen_runs: bool = False) -> bool:
    """Bring a job back that this transaction has just cancelled, if it is a saga that has begun."""
    d = tx.tables.dead
    buried = tx.first(sa.select(d.c.headers).where(d.c.id == job_id))
    if buried is None or SAGA_HEADER not in to_headers(buried["headers"]):
        return False
    if not (may_have_unseen_runs or has_begun(reading.attempts(tx, job_id))):
        return False
    return dead.requeue(tx, [job_id], Requeue(), actor).affected > 0


def _request(tx: JobTransaction, by: str, note: str) -> Values:
    return {"cancel_at": tx.now, "cancel_by": by, "cancel_note": storable(note) or None}


def _cancel_locked(tx: JobTransaction, row: Row, by: str, note: str) -> CancelResult:
    j = tx.tables.jobs
    if row["cancel_at"] is None:
        tx.change(sa.update(j).where(j.c.id == row["id"]).values(_request(tx, by, note)))
    if row["state"] == RUNNING:
        return CancelResult.REQUESTED
    ends = Ends(tx)
    ends.bury(row, DeadReason.CANCELLED)
    ends.write()
    return CancelResult.DONE
