"""Reading and changing schedules, where that takes more than one call of `Jobs.schedules`."""

from __future__ import annotations

from datetime import datetime
from typing import NamedTuple

from msgspec.structs import replace

from acemq.errors import ConfigurationError, ScheduleError
from acemq.jobs import Actor, JobHandle, Jobs, Occurrence, Page, ScheduleRecord, Scope
from acemq.jobs.schedules.planning import cron_of


class ScheduleReport(NamedTuple):
    record: ScheduleRecord
    next_due: datetime | None


async def list_all(jobs: Jobs) -> list[ScheduleReport]:
    records: list[ScheduleRecord] = []
    while page := await jobs.schedules.all(records[-1].name if records else None):
        records += page
    now = await jobs.store.now()
    return [_report(record, now) for record in records]


async def find(jobs: Jobs, name: str) -> ScheduleReport:
    return _report(await jobs.schedules.get(name), await jobs.store.now())


async def next_times(jobs: Jobs, name: str, count: int) -> tuple[ScheduleRecord, list[datetime]]:
    """Return a schedule and its next due times, by the store's clock."""
    record = await jobs.schedules.get(name)
    return record, jobs.schedules.next(record, count, after=await jobs.store.now())


async def history(jobs: Jobs, name: str, most: int) -> Page[Occurrence]:
    page = await jobs.schedules.occurrences(name, most=most)
    if not page.rows:
        await jobs.schedules.get(name)  # refuses a misspelt name
    return page


async def trigger(jobs: Jobs, name: str, *, by: Actor, force: bool, node: str | None) -> JobHandle:
    """Enqueue a job of the schedule, also if this program lacks its task."""
    if node is None and (await jobs.schedules.get(name)).scope is Scope.NODE:
        raise ConfigurationError(f"schedule {name!r} runs per node; name one with --node")
    return await jobs.schedules.trigger(name, by=by, force=force, node=node, unchecked=True)


async def set_enabled(jobs: Jobs, name: str, enabled: bool, *, by: Actor) -> bool:
    """Enable or disable a schedule. Returns whether that has changed it."""
    record = await jobs.schedules.get(name)
    if record.enabled != enabled:
        await jobs.schedules.edit(name, revision=record.revision, by=by, enabled=enabled)
    return record.enabled != enabled


async def set_times(jobs: Jobs, name: str, *, cron: str | None, zone: str | None, by: Actor) -> ScheduleRecord:
    revision = (await jobs.schedules.get(name)).revision
    return await jobs.schedules.edit(name, revision=revision, by=by, cron=cron, zone=zone)


def _report(record: ScheduleRecord, now: datetime) -> ScheduleReport:
    try:
        return ScheduleReport(record, cron_of(record).next(now) if record.enabled else None)
    except ScheduleError as error:  # for example a zone that this host lacks
        return ScheduleReport(replace(record, unreadable=str(error)), None)
