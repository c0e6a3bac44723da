"""The controls of operators, and the retention, in a job store in memory."""

from collections import Counter
from collections.abc import AsyncGenerator, Callable, Sequence
from datetime import datetime, timedelta
from functools import partial
from itertools import islice
from typing import Unpack

from acemq.errors import StaleRevisionError, UnknownQueueError
from acemq.jobs.stores.cancelled import Follower, purge_cancelled
from acemq.jobs.stores.memory.data import JobData
from acemq.jobs.stores.memory.results import purge_results
from acemq.jobs.stores.memory.rows import JobRow
from acemq.jobs.stores.memory.subqueues import ActiveQueue
from acemq.jobs.stores.rules import (
    WORKER_KEPT,
    AuditDetails,
    audit_record,
    audited,
    check_cap,
    check_edit_of_dead,
    check_ended,
    check_not_built_in,
    check_revision,
    describe_edit,
    describe_keep,
    storable,
)
from acemq.jobs.stores.sagas import HALF_DONE_FAULT
from acemq.jobs.stores.transitions import StoredBreaker, breaker_forced
from acemq.jobs.values import (
    Acted,
    Actor,
    BreakerState,
    CancelResult,
    DeadReason,
    EncodedResult,
    FencedId,
    JobEdit,
    JobRecord,
    JobState,
    JobView,
    Place,
    Purged,
    Rate,
    RateLimit,
    Requeue,
    Retention,
    Until,
    queue_rate_key,
)
from acemq.jobs.values.limits import LONGEST_LEAD, group_rate_key
from acemq.jobs.values.schedules import NODE_KEPT, Scope


class Controls:
    _data: JobData

    # Queues and circuit breakers

    async def pause(self, queue: str, actor: Actor, note: str = "") -> bool:
        now = self._data.now()
        row = self._queue(queue)
        if row.paused_at is not None:
            return False
        row.paused_at = now
        row.paused_by = actor.by
        row.note = storable(note) or None
        self._write_audit(actor, "pause", queue, now, detail=note)
        return True

    async def resume(self, queue: str, actor: Actor) -> bool:
        now = self._data.now()
        row = self._queue(queue)
        if row.paused_at is None:
            return False
        row.paused_at = row.paused_by = row.note = None
        self._write_audit(actor, "resume", queue, now)
        self._data.changes.notify((queue,))
        return True

    async def cap(self, queue: str, most: int | None, revision: int, actor: Actor) -> int:
        check_cap(most)
        now = self._data.now()
        row = self._queue(queue)
        check_revision(f"the cap of queue {queue!r}", seen=revision, found=row.revision)
        row.cap = most
        row.revision += 1
        self._write_audit(actor, "cap", queue, now, detail="no cap" if most is None else str(most))
        self._data.changes.notify((queue,))
        return row.revision

    async def cap_groups(self, queue: str, most: int | None, actor: Actor) -> bool:
        check_cap(most)
        now = self._data.now()
        row = self._queue(queue)
        if row.group_cap == most:
            return False
        row.group_cap = most
        self._write_audit(actor, "cap_groups", queue, now, detail="no cap" if most is None else str(most))
        self._data.changes.notify((queue,))
        return True

    async def reset_group(self, queue: str, group: str, actor: Actor) -> bool:
        now = self._data.now()
        row = self._queue(queue)
        was_held = self._data.starts.group_hold(queue, group, now) is not None
        self._data.starts.reset(group_rate_key(queue, group), now)
        self._forget_holds(row)
        self._write_audit(actor, "reset_group", queue, now, detail=group)
        return was_held

    def _forget_holds(self, queue: ActiveQueue) -> None:
        for subqueue in queue.subqueues.values():
            subqueue.forget_holds()
        self._data.changes.notify((queue.name,))

    async def limit(self, queue: str, rate: Rate | None, actor: Actor) -> bool:
        now = self._data.now()
        row = self._queue(queue)
        limit = None if rate is None else RateLimit(queue_rate_key(queue), rate)
        if row.limit == limit:
            return False
        row.limit = limit
        self._data.starts.limit_changed(row, now)
        self._write_audit(actor, "limit", queue, now, detail=str(rate or "no limit"))
        self._data.changes.notify((queue,))
        return True

    async def create_queue(self, name: str) -> None:
        self._data.active.queue(name)

    def _queue(self, name: str) -> ActiveQueue:
        queue = self._data.active.queues.get(name)
        if queue is None:
            raise UnknownQueueError(name)
        return queue

    async def force_breaker(self, task: str, open_: bool, actor: Actor) -> BreakerState:
        now = self._data.now()
        before = self._data.breakers.get(task) or StoredBreaker(task)
        after = self._data.breakers[task] = breaker_forced(before, open_, actor.by)
        if after is not before:
            self._write_audit(actor, "force_breaker", task, now, detail="open" if open_ else "closed")
            if not open_:
                self._data.changes.notify(self._data.active.queues)
        return after.state(now)

    async def breakers(self) -> list[BreakerState]:
        now = self._data.now()
        return [row.state(now) for _, row in sorted(self._data.breakers.items())]

    # Jobs that have not ended

    async def cancel(self, job_id: str, actor: Actor, note: str = "") -> CancelResult:
        return self._cancel(job_id, actor, note)

    async def cancel_pending(self, jobs: Sequence[FencedId], actor: Actor, note: str) -> list[str]:
        self._data.now()
        cancelled: list[str] = []
        for job in jobs:
            row = self._data.active.rows.get(job.id)
            if row is not None and row.state is JobState.PENDING and row.fence == job.fence:
                self._cancel(job.id, actor, note)
                cancelled.append(job.id)
        return cancelled

    def _cancel(self, job_id: str, actor: Actor, note: str) -> CancelResult:
        data = self._data
        now = self._data.now()
        row = data.active.rows.get(job_id)
        if row is None:
            return CancelResult.UNKNOWN if data.find(job_id) is None else CancelResult.TOO_LATE
        check_not_built_in(row.id, row.task)
        if row.cancel_requested_by is None:
            row.cancel_requested_by = actor.by
            row.cancel_note = storable(note) or None
            self._write_audit(actor, "cancel", job_id, now, affected=(job_id,), detail=note)
        if row.state is JobState.RUNNING:
            return CancelResult.REQUESTED
        data.bury(row, DeadReason.CANCELLED, now)
        return CancelResult.DONE

    async def edit(self, edit: JobEdit, actor: Actor) -> JobRecord:
        data = self._data
        now = self._data.now()
        row = data.active.rows.get(edit.id)
        if row is None or row.state is not JobState.PENDING:
            raise StaleRevisionError(f"job {edit.id}", seen=edit.revision, found=None)
        check_revision(f"job {edit.id}", seen=edit.revision, found=row.revision)
        data.active.take(row)
        self._change(row, edit, actor, now, "edit")
        if edit.run_at is not None:
            row.due_at = max(edit.run_at.astimezone(now.tzinfo), now)
            if row.waiting is JobView.SUSPENDED:  # a signal must still wake it
                row.eligible_since = row.due_at
            elif not row.attempt:
                row.eligible_since = row.due_at
                row.waiting = JobView.DELAYED
        data.active.put(row, JobState.PENDING)
        data.changes.notify((row.queue,))
        return row.record()

    def _change(self, row: JobRow, edit: JobEdit, actor: Actor, now: datetime, action: str) -> None:
        before = row.payload
        if edit.payload is not None:
            row.payload = edit.payload
        if edit.content_type is not None:
            row.content_type = edit.content_type
        if edit.priority is not None:
            row.priority = edit.priority
        row.revision += 1
        detail = describe_edit(before, row.payload, edit.note)
        self._write_audit(actor, action, row.id, now, affected=(row.id,), detail=detail)

    # Jobs that have ended

    async def edit_dead(self, edit: JobEdit, actor: Actor) -> JobRecord:
        now = self._data.now()
        row = self._data.dead.get(edit.id)
        check_edit_of_dead(edit)
        if row is None:
            raise StaleRevisionError(f"dead job {edit.id}", seen=edit.revision, found=None)
        check_revision(f"job {edit.id}", seen=edit.revision, found=row.revision)
        if edit.payload is not None and row.original_payload is None:
            row.original_payload = row.payload
        self._change(row, edit, actor, now, "edit_dead")
        return row.record()

    async def requeue(self, ids: Sequence[str], how: Requeue, actor: Actor) -> Acted:
        data = self._data
        now = self._data.now()
        skipped: Counter[str] = Counter()
        affected: list[str] = []
        data.check_room(sum(1 for job_id in set(ids) if job_id in data.dead))
        rows = [data.dead[job_id] for job_id in dict.fromkeys(ids) if job_id in data.dead]
        if how.repair is not None:
            rows = [row for row in rows if row.fence == how.repair.fence]
        skipped["gone"] = len(ids) - len(rows)
        # Each job comes after its dependencies.
        rows.sort(key=lambda row: (row.created_at, row.id) if row.after else ())
        with data.order.changes(now):
            for row in rows:
                if row.needs_inspection and not how.inspected:
                    skipped["needs_inspection"] += 1
                elif data.order.has_dead_dependency(row):
                    skipped["dependency"] += 1
                elif _key_is_held(data, row, now):
                    skipped["key_held"] += 1
                else:
                    later = len(affected) / how.per_second if how.per_second else 0
                    self._requeue(row, how, now, now + how.delay + timedelta(seconds=later), actor)
                    affected.append(row.id)
        write = partial(self._write_audit, actor, "requeue", now=now, detail=how.repair.detail if how.repair else "")
        return audited(write, Place.DEAD, ids, affected, skipped)

    def _requeue(self, row: JobRow, how: Requeue, now: datetime, due: datetime, actor: Actor) -> None:
        data = self._data
        del data.dead[row.id]
        if (repair := how.repair) is not None:
            entry = EncodedResult(repair.payload, repair.content_type)
            row.recorded_steps = {repair.name: entry} | (row.recorded_steps or {})
        row.attempt = row.interruptions = 0
        row.due_at = row.eligible_since = due
        row.waiting = JobView.DELAYED if due > now else None
        row.started_at = row.finished_at = row.worker = row.cancel_requested_by = row.cancel_note = None
        row.abandoned = False
        row.requeued_by = actor.by
        row.priority = row.priority if how.priority is None else how.priority
        if _needs_key(row):
            data.take_dedupe_key(row, now)
        data.order.forget_deleted(row)
        data.order.enter(row)
        data.changes.notify((row.queue,))

    async def purge(self, place: Place, ids: Sequence[str], actor: Actor) -> Acted:
        check_ended(place)
        now = self._data.now()
        rows = self._data.dead if place is Place.DEAD else self._data.archive
        affected = [job_id for job_id in ids if self._data.delete(rows, job_id)]
        skipped = Counter({"gone": len(ids) - len(affected)})
        return audited(partial(self._write_audit, actor, "purge", now=now), place, ids, affected, skipped)

    def _write_audit(
        self, actor: Actor, action: str, target: str, now: datetime, **details: Unpack[AuditDetails]
    ) -> None:
        id = f"{next(self._data.audit_ids):012}"
        self._data.audit.append(audit_record(id, now, actor, action, target, **details))

    # Retention

    async def keep(self, queue: str, done: timedelta | None, dead: timedelta | None, actor: Actor) -> None:
        now = self._data.now()
        name = self._queue(queue).name
        self._data.keep_done[name] = done
        self._data.keep_dead[name] = dead
        self._write_audit(actor, "keep", name, now, detail=describe_keep(done, dead))

    async def lease_retention(self, worker: str, lease: timedelta) -> timedelta:
        now = self._data.now()
        (holder, until) = self._data.retention_lease
        if holder != worker and now < until <= now + LONGEST_LEAD:
            return until - now
        self._data.retention_lease = worker, now + lease
        return timedelta()

    async def purge_expired(self, retention: Retention, most: int) -> Purged:
        data = self._data
        now = self._data.now()
        if data.starts.reset_rates_ahead(now):
            for queue in data.active.queues.values():
                self._forget_holds(queue)

        def delete[K, V](rows: dict[K, V], kept: timedelta | None, ended: Callable[[K, V], datetime | None]) -> int:
            if kept is None:
                return 0
            expired = (key for key, row in rows.items() if (at := ended(key, row)) is not None and at + kept <= now)
            old = list(islice(expired, most))
            for key in old:
                del rows[key]
            return len(old)

        def delete_jobs(rows: dict[str, JobRow], of_queue: dict[str, timedelta | None], kept: timedelta | None) -> int:
            expired = (row.id for row in rows.values() if _is_expired(row, of_queue.get(row.queue) or kept, now))
            return sum(data.delete(rows, job_id) for job_id in list(islice(expired, most)))

        none = timedelta()
        old_records = 0
        while retention.audit and data.audit and old_records < most and data.audit[0].at + retention.audit <= now:
            data.audit.popleft()
            old_records += 1
        purged = Purged(
            done=delete_jobs(data.archive, data.keep_done, retention.done),
            dead=delete_jobs(data.dead, data.keep_dead, retention.dead),
            keys=delete(data.dedupe_keys, none, lambda _, key: key.expires_at)
            + delete(data.claims, none, lambda _, claim: claim.completed_until),
            other=old_records
            + purge_results(data, now, most)
            + data.starts.purge_idle_groups(now, most)
            + delete(data.series, retention.series, lambda key, _: key[0])
            + delete(data.occurrences, retention.occurrences, lambda _, occurrence: occurrence.made_at)
            + delete(data.checked_until, NODE_KEPT, lambda key, at: None if key[1] == Scope.CLUSTER else at)
            + delete(data.workers, WORKER_KEPT, lambda _, worker: worker.record.heartbeat_at),
        )
        if retention.cancelled is None:
            return purged
        return await purge_cancelled(MemoryCancelledJobs(data, now - retention.cancelled), purged, most)


def _is_expired(row: JobRow, kept: timedelta | None, now: datetime) -> bool:
    is_kept = row.state is JobState.DEAD and row.fault == HALF_DONE_FAULT
    return not is_kept and kept is not None and row.finished_at is not None and row.finished_at + kept <= now


def _key_is_held(data: JobData, row: JobRow, now: datetime) -> bool:
    key = row.dedupe_key
    return key is not None and _needs_key(row) and data.holder_of_dedupe_key(row.task, key, now) is not None


def _needs_key(row: JobRow) -> bool:
    return row.dedupe is not None and row.dedupe.until is Until.DONE


class MemoryCancelledJobs:
    """The operations of `acemq.jobs.stores.cancelled` in memory.

    No operation waits, so no job changes between two of them.
    """

    def __init__(self, data: JobData, until: datetime) -> None:
        self._data = data
        self._until = until

    def _is_expired(self, row: JobRow) -> bool:
        is_old = row.finished_at is not None and row.finished_at <= self._until
        return is_old and self._data.keep_dead.get(row.queue) is None

    async def expired(self) -> AsyncGenerator[Sequence[str]]:
        rows = (row for row in self._data.dead.values() if row.reason in (DeadReason.CANCELLED, DeadReason.COMPENSATED))
        yield [row.id for row in rows if row.fault != HALF_DONE_FAULT and self._is_expired(row)]

    async def followers(self, ids: Sequence[str]) -> Sequence[Follower]:
        dead = self._data.dead
        return [
            Follower(row.id, job_id, self._is_expired(row))
            for job_id in ids
            for row in map(dead.get, dead[job_id].dependants or ())
            if row is not None and row.reason is DeadReason.DEPENDENCY
        ]

    async def delete(self, ids: Sequence[str]) -> int:
        return sum(self._data.delete(self._data.dead, job_id) for job_id in ids)
