"""What operators read and change in a job store in a database."""

from __future__ import annotations

from collections.abc import Sequence
from copy import deepcopy
from datetime import datetime, timedelta
from functools import partial

from acemq.stores.job_values import (
    Acted,
    Actor,
    AttemptRecord,
    AuditRecord,
    BreakerState,
    CancelResult,
    Count,
    Cursor,
    Fault,
    JobEdit,
    JobFilter,
    JobRecord,
    Page,
    Place,
    Point,
    Purged,
    QueueView,
    Rate,
    Requeue,
    Retention,
    WorkerRecord,
)
from acemq.stores.sql.jobs import (
    breakers,
    controls,
    dead,
    followups,
    listing,
    reading,
    retaining,
    start_permits,
    subqueues,
)
from acemq.stores.sql.jobs.step_runner import Runner


class Operating:
    _runner: Runner
    _next_repair = 0

    # Readers

    async def get(self, job_id: str) -> JobRecord | None:
        return await self._runner.read(partial(reading.get, job_id=job_id))

    async def attempts(self, job_id: str) -> list[AttemptRecord]:
        return await self._runner.read(partial(reading.attempts, job_id=job_id))

    async def page(self, place: Place, match: JobFilter, after: Cursor | None, most: int) -> Page[JobRecord]:
        return await self._runner.read(partial(listing.page, place=place, match=match, after=after, most=most))

    async def count(self, place: Place, match: JobFilter, ceiling: int) -> Count:
        return await self._runner.read(partial(listing.count, place=place, match=match, ceiling=ceiling))

    async def queues(self) -> list[QueueView]:
        return await self._runner.read(listing.queues)

    async def faults(self, match: JobFilter, newest: int) -> list[Fault]:
        return await self._runner.read(partial(listing.faults, match=match, newest=newest))

    async def series(self, since: datetime, step: timedelta, queue: str | None) -> list[Point]:
        return await self._runner.read(partial(listing.series, since=since, step=step, queue=queue))

    async def breakers(self) -> list[BreakerState]:
        return await self._runner.read(breakers.breakers)

    async def workers(self) -> list[WorkerRecord]:
        return await self._runner.read(listing.workers)

    async def audit(self, after: Cursor | None, most: int, target: str | None = None) -> Page[AuditRecord]:
        return await self._runner.read(partial(listing.audit, after=after, most=most, target=target))

    # Operators

    async def pause(self, queue: str, actor: Actor, note: str = "") -> bool:
        is_new = await self._runner.run(partial(controls.pause, queue=queue, actor=actor, note=note))
        if self._runner.dialect == "postgresql":  # where a fetch from before the pause may still start jobs
            # One at a time: while this waits for one worker, it must not block the heartbeats of others.
            for worker in await self._runner.read(partial(start_permits.holders, queue=queue)):
                await self._runner.run(partial(start_permits.revoke, worker=worker))
        await self._runner.run(partial(controls.release_fetched, queue=queue))
        return is_new

    async def resume(self, queue: str, actor: Actor) -> bool:
        return await self._runner.run(partial(controls.resume, queue=queue, actor=actor))

    async def cap(self, queue: str, most: int | None, revision: int, actor: Actor) -> int:
        return await self._runner.run(partial(controls.cap, queue=queue, most=most, revision=revision, actor=actor))

    async def limit(self, queue: str, rate: Rate | None, actor: Actor) -> bool:
        return await self._runner.run(partial(controls.limit, queue=queue, rate=rate, actor=actor))

    async def cancel(self, job_id: str, actor: Actor, note: str = "") -> CancelResult:
        return await self._runner.run(partial(controls.cancel, job_id=job_id, actor=actor, note=note))

    async def edit(self, edit: JobEdit, actor: Actor) -> JobRecord:
        return await self._runner.run(partial(controls.edit, edit=edit, actor=actor))

    async def force_breaker(self, task: str, open_: bool, actor: Actor) -> BreakerState:
        return await self._runner.run(partial(breakers.force, task=task, open_=open_, actor=actor))

    async def edit_dead(self, edit: JobEdit, actor: Actor) -> JobRecord:
        return await self._runner.run(partial(dead.edit_dead, edit=edit, actor=actor))

    async def requeue(self, ids: Sequence[str], how: Requeue, actor: Actor) -> Acted:
        return await self._runner.run(partial(dead.requeue, ids=ids, how=how, actor=actor))

    async def purge(self, place: Place, ids: Sequence[str], actor: Actor) -> Acted:
        return await self._runner.run(partial(dead.purge, place=place, ids=ids, actor=actor))

    async def reveal(self, job_id: str, actor: Actor) -> JobRecord | None:
        if (record := await self.get(job_id)) is not None:
            await self._runner.run(lambda tx: controls.write_audit(tx, actor, "reveal", job_id, affected=[job_id]))
        return record

    # Retention

    async def keep(self, queue: str, done: timedelta | None, dead: timedelta | None, actor: Actor) -> None:
        await self._runner.run(partial(retaining.keep, queue=queue, done=done, dead=dead, actor=actor))

    async def lease_retention(self, worker: str, lease: timedelta) -> timedelta:
        return await self._runner.run(partial(retaining.take_lease, worker=worker, lease=lease))

    async def purge_expired(self, retention: Retention, most: int) -> Purged:
        purged = await self._runner.run(partial(retaining.purge_expired, retention=retention, most=most))
        if (now := await self._runner.read(lambda tx: tx.now)) >= self._next_repair:
            self._next_repair = now + subqueues.REPAIR_INTERVAL
            used = await self._runner.read(subqueues.in_use)  # apart, so that SQLite's writers need not wait
            await self._runner.run(partial(subqueues.repair, used=used))
            if missed := await self._runner.read(followups.find_missed):
                await self._runner.run(lambda tx: tx.followups.update(deepcopy(missed)))  # a try uses its sets up
        return purged
