"""Reading and changing schedules, where that takes more than one call of `Jobs.schedules`."""

from contextlib import suppress
from datetime import datetime
from typing import NamedTuple

from msgspec.structs import replace

from acemq.errors import ConfigurationError, ScheduleError, UnknownScheduleError
from acemq.jobs import Actor, JobHandle, Jobs, Occurrence, Page, ScheduleRecord, Scope
from acemq.jobs.formats.headers import QUEUE_OF_TASK_HEADER
from acemq.jobs.jobs import opened_store
from acemq.jobs.schedules.planning import cron_of, overdue_since
from acemq.jobs.tasks.calls import Call, EnqueueOptions
from acemq.jobs.values import AuditRecord
from acemq.jobs.values.schedules import ScheduledCall

MAX_RECENT_OCCURRENCES = 20


class ScheduleReport(NamedTuple):
    record: ScheduleRecord
    next_due: datetime | None
    overdue_since: datetime | None = None
    """The oldest occurrence that no worker has recorded for over a minute."""


async def list_all(jobs: Jobs) -> list[ScheduleReport]:
    records: list[ScheduleRecord] = []
    while page := await jobs.schedules.all(records[-1].name if records else None):
        records += page
    now = await jobs.store.now()
    return [await report(jobs, record, now) for record in records]


async def beginning_with(jobs: Jobs, start: str, after: str | None, most: int) -> list[ScheduleReport]:
    """Return the first schedules whose names begin with `start`, or those that follow the name `after`."""
    records = await jobs.schedules.all(after or start or None, most)
    if start and after is None:
        with suppress(UnknownScheduleError):
            records.insert(0, await jobs.schedules.get(start))
    now = await jobs.store.now()
    return [await report(jobs, record, now) for record in records[:most] if record.name.startswith(start)]


async def find(jobs: Jobs, name: str) -> ScheduleReport:
    return await report(jobs, await jobs.schedules.get(name), await jobs.store.now())


async def next_times(jobs: Jobs, name: str, count: int) -> tuple[ScheduleRecord, list[datetime]]:
    """Return a schedule and its next due times, by the store's clock."""
    record = await jobs.schedules.get(name)
    return record, jobs.schedules.next(record, count, after=await jobs.store.now())


async def history(jobs: Jobs, name: str, most: int) -> Page[Occurrence]:
    page = await jobs.schedules.occurrences(name, most=most)
    if not page.rows:
        await jobs.schedules.get(name)  # This refuses a misspelt name.
    return page


async def trigger(
    jobs: Jobs,
    name: str,
    *,
    by: Actor,
    force: bool,
    node: str | None,
    scheduled_for: datetime | None = None,
    request_id: str | None = None,
) -> JobHandle:
    """Enqueue a job of the schedule, also if this program lacks its task. A time without an offset is in its zone."""
    record = await jobs.schedules.get(name)
    if scheduled_for is not None and scheduled_for.tzinfo is None:
        scheduled_for = scheduled_for.replace(tzinfo=cron_of(record).tzinfo)
    if node is None and record.scope is Scope.NODE:
        raise ConfigurationError(f"schedule {name!r} runs per node; name one with --node")
    return await jobs.schedules.trigger(
        name, by=by, force=force, node=node, unchecked=True, scheduled_for=scheduled_for, request_id=request_id
    )


async def set_enabled(jobs: Jobs, name: str, enabled: bool, *, by: Actor) -> bool:
    """Enable or disable a schedule. Returns whether that has changed it."""
    record = await jobs.schedules.get(name)
    if record.enabled != enabled:
        await jobs.schedules.edit(name, revision=record.revision, by=by, enabled=enabled)
    return record.enabled != enabled


async def set_times(jobs: Jobs, name: str, *, cron: str | None, zone: str | None, by: Actor) -> ScheduleRecord:
    revision = (await jobs.schedules.get(name)).revision
    return await jobs.schedules.edit(name, revision=revision, by=by, cron=cron, zone=zone)


def with_stored_options(call: Call, stored: ScheduledCall) -> Call:
    """Return a call with the options of a schedule's call of the same task, so that new arguments change only these."""
    if stored.task not in (call.task, *call.defaults.aliases):
        return call
    options = EnqueueOptions(
        queue=None if QUEUE_OF_TASK_HEADER in stored.headers else stored.queue,
        priority=stored.priority,
        tags=stored.tags,
        created_by=stored.created_by,
        lock=stored.lock,
        stored_headers=stored.headers,
    )
    return replace(call, options=options)


async def audit_of(jobs: Jobs, name: str, most: int) -> list[AuditRecord]:
    """Return the newest acts of operators on a schedule. A queue may have the same name."""
    acts = (await (await opened_store(jobs)).audit(None, most, name)).rows
    return [act for act in acts if act.action in ("edit_schedule", "remove_schedule", "trigger")]


async def report(jobs: Jobs, record: ScheduleRecord, now: datetime) -> ScheduleReport:
    seen = record.checked_until
    if record.scope is Scope.NODE and record.enabled:
        # Each node has its own `checked_until`. The history tells when the last of them has recorded an occurrence.
        newest = (await jobs.schedules.occurrences(record.name, most=MAX_RECENT_OCCURRENCES)).rows
        recorded = [each.made_at for each in newest if each.triggered_by is None]
        seen = max(*recorded, record.edited_at or recorded[0]) if recorded else None
    try:
        overdue = overdue_since(replace(record, checked_until=seen), now)
        return ScheduleReport(record, cron_of(record).next(now) if record.enabled else None, overdue)
    except ScheduleError as error:  # This host may lack the time zone, for example.
        return ScheduleReport(replace(record, unreadable=str(error)), None)
