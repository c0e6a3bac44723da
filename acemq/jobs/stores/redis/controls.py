"""The changes that operators and the retention make to a job store in Redis."""

from collections import Counter
from collections.abc import AsyncGenerator, Sequence
from datetime import timedelta
from typing import Literal

from acemq.errors import StaleRevisionError
from acemq.jobs.stores.cancelled import CANCELLED_PER_PAGE, Follower, purge_cancelled
from acemq.jobs.stores.redis.reading import RedisJobReading
from acemq.jobs.stores.redis.rows import StoredCall, from_lua, job_record, large_size
from acemq.jobs.stores.redis.runner import RedisJobRunner
from acemq.jobs.stores.rules import (
    SAMPLE_SIZE,
    WORKER_KEPT,
    check_cap,
    check_edit_of_dead,
    check_ended,
    check_revision,
    describe_edit,
    describe_keep,
    details_of,
)
from acemq.jobs.values import (
    Acted,
    Actor,
    BreakerState,
    CancelResult,
    FencedId,
    JobEdit,
    JobRecord,
    JobState,
    JobStoreCapabilities,
    Place,
    Purged,
    Rate,
    Requeue,
    Retention,
)
from acemq.jobs.values.schedules import NODE_KEPT


class RedisJobControls(RedisJobReading):
    capabilities: JobStoreCapabilities

    async def record_act(self, actor: Actor, action: str, target: str, acted: Acted, detail: str = "") -> None:
        await self._runner.step("record_act", actor=actor, action=action, target=target, **details_of(acted, detail))

    # Queues and circuit breakers

    async def create_queue(self, name: str) -> None:
        await self._runner.step("create_queue", queue=name)

    async def pause(self, queue: str, actor: Actor, note: str = "") -> bool:
        return bool(await self._runner.step("pause", queue=queue, actor=actor, detail=note or None))

    async def resume(self, queue: str, actor: Actor) -> bool:
        return bool(await self._runner.step("resume", queue=queue, actor=actor))

    async def cap(self, queue: str, most: int | None, revision: int, actor: Actor) -> int:
        check_cap(most)
        texts = {"what": f"the cap of queue {queue!r}", "detail": "no cap" if most is None else str(most)}
        return int(await self._runner.step("cap", queue=queue, most=most, revision=revision, actor=actor, **texts))

    async def cap_groups(self, queue: str, most: int | None, actor: Actor) -> bool:
        check_cap(most)
        detail = "no cap" if most is None else str(most)
        return bool(await self._runner.step("cap_groups", queue=queue, most=most, actor=actor, detail=detail))

    async def reset_group(self, queue: str, group: str, actor: Actor) -> bool:
        (was_held,) = await self._runner.step("reset_group", queue=queue, group=group, actor=actor, detail=group)
        return bool(was_held)

    async def limit(self, queue: str, rate: Rate | None, actor: Actor) -> bool:
        detail = str(rate or "no limit")
        return bool(await self._runner.step("limit", queue=queue, rate=rate, actor=actor, detail=detail))

    async def force_breaker(self, task: str, open_: bool, actor: Actor) -> BreakerState:
        detail = "open" if open_ else "closed"
        shown = await self._runner.step("force_breaker", task=task, open=open_, actor=actor, detail=detail)
        return from_lua(BreakerState, shown)

    # Jobs

    async def cancel(self, job_id: str, actor: Actor, note: str = "") -> CancelResult:
        return CancelResult(await self._runner.step("cancel", id=job_id, actor=actor, detail=note or None))

    async def cancel_pending(self, jobs: Sequence[FencedId], actor: Actor, note: str) -> list[str]:
        return list(await self._runner.step("cancel_pending", jobs=jobs, actor=actor, detail=note or None))

    async def reveal(self, job_id: str, actor: Actor) -> JobRecord | None:
        shown = await self._runner.step("reveal", id=job_id, actor=actor)
        return None if shown is None else job_record(shown)

    async def edit(self, edit: JobEdit, actor: Actor) -> JobRecord:
        return await self._edit(edit, actor, JobState.PENDING, f"job {edit.id}")

    async def edit_dead(self, edit: JobEdit, actor: Actor) -> JobRecord:
        check_edit_of_dead(edit)
        return await self._edit(edit, actor, JobState.DEAD, f"dead job {edit.id}")

    async def _edit(self, edit: JobEdit, actor: Actor, state: JobState, what: str) -> JobRecord:
        """The new call is made from the stored one. The step checks state and revision again."""
        job = await self.get(edit.id)
        if job is None or job.state is not state:
            raise StaleRevisionError(what, seen=edit.revision, found=None)
        check_revision(what, seen=edit.revision, found=job.revision)
        payload = job.payload if edit.payload is None else edit.payload
        original = job.original_payload
        if state is JobState.DEAD and edit.payload is not None and original is None:
            original = job.payload
        call = StoredCall(payload, edit.content_type or job.content_type, job.headers, original).encode()
        shown = await self._runner.step(
            "edit",
            id=edit.id,
            state=state,
            revision=edit.revision,
            what=what,
            call=call,
            large_size=large_size(call),
            priority=edit.priority,
            run_at=edit.run_at,
            actor=actor,
            detail=describe_edit(job.payload, payload, edit.note),
        )
        return job_record(shown)

    async def requeue(self, ids: Sequence[str], how: Requeue, actor: Actor) -> Acted:
        most = self.capabilities.max_active
        return await self._act("requeue", place=Place.DEAD, ids=ids, how=how, max_active=most, actor=actor)

    async def purge(self, place: Place, ids: Sequence[str], actor: Actor) -> Acted:
        check_ended(place)
        return await self._act("purge", place=place, ids=ids, actor=actor)

    async def _act(self, step: str, **arguments: object) -> Acted:
        ids, skipped = await self._runner.step(step, **arguments)
        return Acted(affected=len(ids), skipped=dict(+Counter[str](skipped)), sample=tuple(ids[:SAMPLE_SIZE]))

    # Retention

    async def keep(self, queue: str, done: timedelta | None, dead: timedelta | None, actor: Actor) -> None:
        detail = describe_keep(done, dead)
        await self._runner.step("keep", queue=queue, done=done, dead=dead, actor=actor, detail=detail)

    async def lease_retention(self, worker: str, lease: timedelta) -> timedelta:
        return timedelta(microseconds=await self._runner.step("lease_retention", worker=worker, lease=lease))

    async def purge_expired(self, retention: Retention, most: int) -> Purged:
        kept = {"retention": retention, "scopes": NODE_KEPT, "workers": WORKER_KEPT}
        purged = Purged(**await self._runner.step("purge_expired", most=most, **kept))
        if retention.cancelled is None:
            return purged
        return await purge_cancelled(RedisCancelledJobs(self._runner, retention.cancelled), purged, most)


class RedisCancelledJobs:
    """The operations of `acemq.jobs.stores.cancelled` in Redis."""

    def __init__(self, runner: RedisJobRunner, kept: timedelta) -> None:
        self._runner = runner
        self._kept = kept

    async def expired(self) -> AsyncGenerator[Sequence[str]]:
        after: str | Literal[False] = ""
        while after is not False:
            ids, after = await self._runner.step("cancelled", kept=self._kept, after=after, most=CANCELLED_PER_PAGE)
            yield ids

    async def followers(self, ids: Sequence[str]) -> Sequence[Follower]:
        followers: list[Follower] = []
        after = ""
        while ids:
            found, searched, after = await self._runner.step(
                "followers", ids=ids, kept=self._kept, after=after, most=CANCELLED_PER_PAGE
            )
            followers += (Follower(*each) for each in found)
            ids = ids[searched:]
        return followers

    async def delete(self, ids: Sequence[str]) -> int:
        deleted: int = await self._runner.step("delete_expired", ids=ids, kept=self._kept)
        return deleted
