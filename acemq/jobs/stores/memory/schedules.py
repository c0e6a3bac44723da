"""Schedules of a job store in memory."""

import heapq
from collections.abc import Sequence

from msgspec.structs import replace

from acemq.errors import ScheduleBusyError, UnknownScheduleError
from acemq.jobs.stores.memory.controls import Controls
from acemq.jobs.stores.memory.worker_operations import WorkerOperations
from acemq.jobs.stores.rules import check_page, decide_overlap
from acemq.jobs.values import Actor, Cursor, Page
from acemq.jobs.values.schedules import (
    REMOVED_AT,
    NewOccurrence,
    Occurrence,
    Overlap,
    ScheduleChange,
    ScheduleRecord,
    Scope,
    Tick,
)

OCCURRENCES_KEPT = 100_000


class MemorySchedules(WorkerOperations, Controls):
    async def schedule(self, name: str, node: str = "") -> ScheduleRecord | None:
        self._data.now()
        return self._seen_from(node, name) if name in self._data.schedules else None

    async def schedules(self, after: str | None, most: int, node: str = "") -> list[ScheduleRecord]:
        check_page(most)
        self._data.now()
        names = sorted(name for name in self._data.schedules if name > (after or ""))
        return [self._seen_from(node, name) for name in names[:most]]

    def _seen_from(self, node: str, name: str) -> ScheduleRecord:
        record = self._data.schedules[name]
        return replace(record, checked_until=self._data.checked_until.get((name, record.scope.on(node))))

    async def save_schedule(self, change: ScheduleChange) -> bool:
        data = self._data
        now = self._data.now()
        name = change.record.name
        stored = data.schedules.get(name)
        if change.expected_revision != (0 if stored is None else stored.revision):
            return False
        data.schedules[name] = change.record
        if change.restart:
            for key in (*self._scopes(name), (name, Scope.CLUSTER.value)):
                data.checked_until[key] = change.restart_from(data.checked_until.get(key, now), now)
        if change.actor is not None:
            self._write_audit(change.actor, "edit_schedule", name, now, detail=change.detail)
        return True

    async def remove_schedule(self, name: str, revision: int, actor: Actor) -> bool:
        data = self._data
        now = self._data.now()
        if name not in data.schedules or data.schedules[name].revision != revision:
            return False
        del data.schedules[name]
        for key in self._scopes(name):
            del data.checked_until[key]
        self._write_audit(actor, "remove_schedule", name, now, detail=f"{REMOVED_AT}{revision}")
        return True

    def _scopes(self, name: str) -> list[tuple[str, str]]:
        return [key for key in self._data.checked_until if key[0] == name]

    async def tick(self, tick: Tick) -> list[Occurrence] | None:
        data = self._data
        now = self._data.now()
        key = (tick.name, tick.scope)
        stored = data.schedules.get(tick.name)
        if stored is None or not stored.enabled or stored.revision != tick.revision:
            return None
        if data.checked_until.get(key) != tick.seen or tick.until > now:
            return None
        due = decide_overlap(tick, data.occurrences, self._active_job(*key))
        await self._add_occurrences(due)
        data.checked_until[key] = tick.until
        return [each.occurrence for each in due]

    async def trigger(self, run: NewOccurrence, overlap: Overlap, actor: Actor) -> None:
        now = self._data.now()
        occurrence = run.occurrence
        if occurrence.id in self._data.occurrences:
            return
        if occurrence.name not in self._data.schedules:
            raise UnknownScheduleError(occurrence.name)
        if overlap is Overlap.SKIP and (active := self._active_job(occurrence.name, occurrence.scope)):
            raise ScheduleBusyError(occurrence.name, active)
        await self._add_occurrences([run])
        self._write_audit(actor, "trigger", occurrence.name, now, affected=[run.job.id] if run.job else [])

    def _active_job(self, name: str, scope: str) -> str | None:
        return next(iter(self._data.active.of_schedule.get((name, scope), ())), None)

    async def _add_occurrences(self, due: Sequence[NewOccurrence]) -> None:
        data = self._data
        await self.insert([each.job for each in due if each.job])  # This call never suspends, so the step stays atomic.
        for each in due:
            occurrence = data.occurrences[each.occurrence.id] = each.occurrence
            if each.job is not None:
                row = data.active.rows[each.job.id]
                row.schedule = occurrence.name
                row.scope = occurrence.scope
                row.occurrence = occurrence.id
                row.scheduled_for = occurrence.due_at
                data.active.of_schedule[row.schedule, row.scope].add(row.id)
        while len(data.occurrences) > OCCURRENCES_KEPT:
            data.occurrences.popitem(last=False)

    async def occurrences(self, name: str, after: Cursor | None, most: int) -> Page[Occurrence]:
        check_page(most)
        self._data.now()
        keys = ((each.due_at, each.id) for each in self._data.occurrences.values() if each.name == name)
        found = heapq.nlargest(most + 1, (key for key in keys if after is None or key < (after.at, after.id)))
        rows = [self._data.occurrences[id] for _, id in found[:most]]
        return Page(rows, Cursor(*found[most - 1]) if len(found) > most else None)
