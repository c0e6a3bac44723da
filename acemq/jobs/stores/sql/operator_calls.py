"""The calls of a job store in a database that need only a transaction: reads, schedules and the acts of operators."""

from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from functools import partial
from typing import Protocol

from acemq.jobs.stores.rules import check_page, details_of
from acemq.jobs.stores.sql import cancels, controls, dead, groups, listing, reading, retaining, schedules, start_permits
from acemq.jobs.stores.sql.audit import write_audit
from acemq.jobs.stores.sql.results import read_results
from acemq.jobs.stores.sql.rows import to_time
from acemq.jobs.stores.sql.transaction import JobTransaction, latest_rows
from acemq.jobs.stores.sql.waits import count_dependencies
from acemq.jobs.values import (
    Acted,
    Actor,
    AttemptRecord,
    AuditRecord,
    BreakerState,
    CancelResult,
    Count,
    Cursor,
    Fault,
    FencedId,
    GroupView,
    JobEdit,
    JobFilter,
    JobRecord,
    JobState,
    JobStatus,
    Page,
    Place,
    Point,
    QueueView,
    Rate,
    Requeue,
    TaskResult,
    WorkerRecord,
)
from acemq.jobs.values.schedules import NewOccurrence, Occurrence, Overlap, ScheduleChange, ScheduleRecord, Tick


class StepRunner(Protocol):
    @property
    def dialect(self) -> str: ...
    async def run[R](self, work: Callable[[JobTransaction], R]) -> R: ...
    async def read[R](self, work: Callable[[JobTransaction], R]) -> R: ...


class SqlOperatorCalls[AnyRunner: StepRunner]:
    """The calls of operators. They need only a transaction, so they also run on the connection of a web request."""

    _runner: AnyRunner

    async def now(self) -> datetime:
        return to_time(await self._runner.read(lambda tx: tx.now))

    async def results(self, ids: Sequence[str]) -> dict[str, TaskResult]:
        return await self._runner.read(partial(read_results, ids=ids))

    # Schedules

    async def schedule(self, name: str, node: str = "") -> ScheduleRecord | None:
        return await self._runner.read(partial(schedules.get, name=name, node=node))

    async def schedules(self, after: str | None, most: int, node: str = "") -> list[ScheduleRecord]:
        check_page(most)
        return await self._runner.read(partial(schedules.page, after=after, most=most, node=node))

    async def save_schedule(self, change: ScheduleChange) -> bool:
        return await self._runner.run(partial(schedules.save, change=change))

    async def remove_schedule(self, name: str, revision: int, actor: Actor) -> bool:
        return await self._runner.run(partial(schedules.remove, name=name, revision=revision, actor=actor))

    async def tick(self, tick: Tick) -> list[Occurrence] | None:
        return await self._runner.run(partial(schedules.tick, tick=tick))

    async def trigger(self, run: NewOccurrence, overlap: Overlap, actor: Actor) -> None:
        await self._runner.run(partial(schedules.trigger, run=run, overlap=overlap, actor=actor))

    async def occurrences(self, name: str, after: Cursor | None, most: int) -> Page[Occurrence]:
        check_page(most)
        return await self._runner.read(partial(schedules.occurrences, name=name, after=after, most=most))

    # Readers

    async def get(self, job_id: str) -> JobRecord | None:
        return await self._runner.read(partial(reading.get, job_id=job_id))

    async def state_of_job(self, job_id: str) -> JobState | None:
        return await self._runner.read(partial(reading.state, job_id=job_id))

    async def statuses(self, ids: Sequence[str]) -> dict[str, JobStatus]:
        return await self._runner.read(partial(reading.statuses, ids=ids))

    async def count_dependencies(self, job_id: str) -> tuple[int, int]:
        return await self._runner.read(partial(count_dependencies, job_id=job_id))

    async def key_holder(self, task: str, key: str) -> str | None:
        return await self._runner.read(partial(reading.key_holder, task=task, key=key))

    async def attempts(self, job_id: str) -> list[AttemptRecord]:
        return await self._runner.read(partial(reading.attempts, job_id=job_id))

    async def page(self, place: Place, match: JobFilter, after: Cursor | None, most: int) -> Page[JobRecord]:
        return await self._runner.read(partial(listing.page, place=place, match=match, after=after, most=most))

    async def count(self, place: Place, match: JobFilter, ceiling: int) -> Count:
        return await self._runner.read(partial(listing.count, place=place, match=match, ceiling=ceiling))

    async def queues(self) -> list[QueueView]:
        return await self._runner.read(listing.queues)

    async def groups(self, queue: str, most: int) -> list[GroupView]:
        check_page(most)
        return await self._runner.read(partial(groups.largest, queue=queue, most=most))

    async def faults(self, match: JobFilter, newest: int) -> list[Fault]:
        return await self._runner.read(partial(listing.faults, match=match, newest=newest))

    async def series(self, since: datetime, step: timedelta, queue: str | None) -> list[Point]:
        return await self._runner.read(partial(listing.series, since=since, step=step, queue=queue))

    async def breakers(self) -> list[BreakerState]:
        return await self._runner.read(controls.breakers)

    async def workers(self) -> list[WorkerRecord]:
        return await self._runner.read(reading.workers)

    async def live_workers(self) -> list[WorkerRecord]:
        return await self._runner.read(reading.live_workers)

    async def audit(self, after: Cursor | None, most: int, target: str | None = None) -> Page[AuditRecord]:
        return await self._runner.read(partial(listing.audit, after=after, most=most, target=target))

    # Operators

    async def pause(self, queue: str, actor: Actor, note: str = "") -> bool:
        is_new = await self._runner.run(partial(controls.pause, queue=queue, actor=actor, note=note))
        await self._take_back_fetched(queue)
        return is_new

    async def _take_back_fetched(self, queue: str) -> None:
        if self._runner.dialect == "postgresql":  # On PostgreSQL, a fetch from before the pause may still start jobs.
            # One at a time: while this waits for one worker, it must not block the heartbeats of others.
            for worker in await self._runner.read(partial(start_permits.holders, queue=queue)):
                await self._runner.run(partial(start_permits.revoke, worker=worker))
        await self._runner.run(partial(controls.release_fetched, queue=queue))

    async def resume(self, queue: str, actor: Actor) -> bool:
        return await self._runner.run(partial(controls.resume, queue=queue, actor=actor))

    async def cap(self, queue: str, most: int | None, revision: int, actor: Actor) -> int:
        return await self._runner.run(partial(controls.cap, queue=queue, most=most, revision=revision, actor=actor))

    async def cap_groups(self, queue: str, most: int | None, actor: Actor) -> bool:
        return await self._runner.run(partial(controls.cap_groups, queue=queue, most=most, actor=actor))

    async def reset_group(self, queue: str, group: str, actor: Actor) -> bool:
        return await self._runner.run(partial(controls.reset_group, queue=queue, group=group, actor=actor))

    async def limit(self, queue: str, rate: Rate | None, actor: Actor) -> bool:
        return await self._runner.run(partial(controls.limit, queue=queue, rate=rate, actor=actor))

    async def cancel(self, job_id: str, actor: Actor, note: str = "") -> CancelResult:
        return await self._runner.run(partial(cancels.cancel, job_id=job_id, actor=actor, note=note))

    async def cancel_pending(self, jobs: Sequence[FencedId], actor: Actor, note: str) -> list[str]:
        return await self._runner.run(partial(cancels.cancel_pending, jobs=jobs, actor=actor, note=note))

    async def edit(self, edit: JobEdit, actor: Actor) -> JobRecord:
        return await self._runner.run(partial(controls.edit, edit=edit, actor=actor))

    async def force_breaker(self, task: str, open_: bool, actor: Actor) -> BreakerState:
        return await self._runner.run(partial(controls.force, task=task, open_=open_, actor=actor))

    async def edit_dead(self, edit: JobEdit, actor: Actor) -> JobRecord:
        return await self._runner.run(partial(dead.edit_dead, edit=edit, actor=actor))

    async def requeue(self, ids: Sequence[str], how: Requeue, actor: Actor) -> Acted:
        return await self._runner.run(partial(dead.requeue, ids=ids, how=how, actor=actor))

    async def purge(self, place: Place, ids: Sequence[str], actor: Actor) -> Acted:
        return await self._runner.run(partial(dead.purge, place=place, ids=ids, actor=actor))

    async def reveal(self, job_id: str, actor: Actor) -> JobRecord | None:
        if (record := await self.get(job_id)) is not None:
            await self._runner.run(lambda tx: write_audit(tx, actor, "reveal", job_id, affected=[job_id]))
        return record

    async def record_act(self, actor: Actor, action: str, target: str, acted: Acted, detail: str = "") -> None:
        await self._runner.run(lambda tx: write_audit(tx, actor, action, target, **details_of(acted, detail)))

    async def create_queue(self, name: str) -> None:
        await self._runner.run(lambda tx: tx.insert_missing(tx.tables.queues, [{"name": name}]))

    async def keep(self, queue: str, done: timedelta | None, dead: timedelta | None, actor: Actor) -> None:
        await self._runner.run(partial(retaining.keep, queue=queue, done=done, dead=dead, actor=actor))


# Calls in the transaction of their caller


class Join(Protocol):
    """Runs a step at once, on the caller's connection."""

    def __call__[R](self, work: Callable[[JobTransaction], R], /) -> R: ...


class _JoinedSteps:
    def __init__(self, dialect: str, join: Join) -> None:
        self.dialect = dialect
        self._join = join

    async def run[R](self, work: Callable[[JobTransaction], R]) -> R:
        def write(tx: JobTransaction) -> R:
            with latest_rows(tx.connection):
                return work(tx)

        return self._join(write)

    async def read[R](self, work: Callable[[JobTransaction], R]) -> R:
        return self._join(work)


class JoinedStore(SqlOperatorCalls[_JoinedSteps]):
    """The calls of a store, made in the transaction of their caller. They never suspend.

    A list of jobs needs a dedupe key, or it changes the settings of the planner.
    """

    def __init__(self, dialect: str, join: Join) -> None:
        self._runner = _JoinedSteps(dialect, join)
