"""Schedules of a job store in Redis."""

from typing import Any

import msgspec
from msgspec.structs import asdict, replace

from acemq.jobs.stores.redis.reading import entry_of
from acemq.jobs.stores.redis.rows import from_lua, new_job, to_datetime
from acemq.jobs.stores.redis.runner import RedisJobRunner
from acemq.jobs.stores.rules import check_new_jobs, check_page, unreadable_schedule
from acemq.jobs.values import Actor, Cursor, JobStoreCapabilities, Page
from acemq.jobs.values.schedules import (
    REMOVED_AT,
    NewOccurrence,
    Occurrence,
    Overlap,
    ScheduleChange,
    ScheduleRecord,
    Tick,
)


class RedisSchedules:
    capabilities: JobStoreCapabilities

    _runner: RedisJobRunner

    async def schedule(self, name: str, node: str = "") -> ScheduleRecord | None:
        shown = await self._runner.step("schedule", name=name, node=node)
        return None if shown is None else _record(shown)

    async def schedules(self, after: str | None, most: int, node: str = "") -> list[ScheduleRecord]:
        check_page(most)
        return [_record(each) for each in await self._runner.step("schedules", after=after or "", most=most, node=node)]

    async def save_schedule(self, change: ScheduleChange) -> bool:
        record = change.record
        schedule = {name: getattr(record, name) for name in ("revision", "enabled", "scope", "node_timeout")}
        schedule["json"] = msgspec.json.encode(record).decode()
        how = {
            "expected": change.expected_revision,
            "restart": change.restart,
            "kept_times": change.kept_times,
            "actor": change.actor,
            "detail": change.detail,
        }
        return bool(await self._runner.step("save_schedule", name=record.name, schedule=schedule, **how))

    async def remove_schedule(self, name: str, revision: int, actor: Actor) -> bool:
        how = {"actor": actor, "detail": f"{REMOVED_AT}{revision}"}
        return bool(await self._runner.step("remove_schedule", name=name, revision=revision, **how))

    async def tick(self, tick: Tick) -> list[Occurrence] | None:
        request = asdict(tick) | {"due": [self._with_job(each) for each in tick.due]}
        stored = await self._runner.step("tick", max_active=self.capabilities.max_active, **request)
        return None if stored is None else [from_lua(Occurrence, each) for each in stored]

    async def trigger(self, run: NewOccurrence, overlap: Overlap, actor: Actor) -> None:
        most = self.capabilities.max_active
        await self._runner.step("trigger", overlap=overlap, actor=actor, max_active=most, **self._with_job(run))

    async def occurrences(self, name: str, after: Cursor | None, most: int) -> Page[Occurrence]:
        check_page(most)
        found = await self._runner.step("occurrences", name=name, before=after and entry_of(after), most=most + 1)
        rows = [from_lua(Occurrence, each) for each in found[:most]]
        return Page(rows, Cursor(rows[-1].due_at, rows[-1].id) if len(found) > most else None)

    def _with_job(self, due: NewOccurrence) -> dict[str, object]:
        if due.job is None:
            return {"occurrence": due.occurrence}
        check_new_jobs([due.job], self.capabilities.max_payload)
        return {"occurrence": due.occurrence, "new": new_job(due.job)}


def _record(shown: dict[str, Any]) -> ScheduleRecord:
    checked_until = to_datetime(shown["checked_until"]) if "checked_until" in shown else None
    try:
        return replace(msgspec.json.decode(shown["json"], type=ScheduleRecord), checked_until=checked_until)
    except msgspec.ValidationError as error:
        stored = msgspec.json.decode(shown["json"])
        return unreadable_schedule(stored["call"] | stored, error)
