"""Enqueues the jobs of due schedules. Every worker does so, and the store lets one of them win.

A declared schedule belongs to the programs that declare it. Other workers only report it if it is overdue.
"""

import asyncio
import logging
from collections.abc import Generator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from math import inf

from msgspec.structs import replace

from acemq._util.aio import Pauses
from acemq.core.clock import InterruptibleSleep
from acemq.errors import ConfigurationError, StoreError
from acemq.jobs.schedules.declaring import DeclaredSchedules
from acemq.jobs.schedules.planning import NO_WORKER_DECLARES, next_tick, overdue_since, plan_tick, unserved_text
from acemq.jobs.values.schedules import ScheduleChange, ScheduleRecord
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.settling.reporter import JobReporter
from acemq.jobs.worker.upkeep.heartbeats import Heartbeats

log = logging.getLogger("acemq")

HEARTBEATS_PER_REFRESH = 2
"""How often a worker reads the schedules, which other programs may change."""
_FIRST_BACK_OFF_SECONDS = 1.0
_AGAIN_SECONDS = 0.1
"""Pause after a tick that came too early by the store's clock."""

# A schedule whose tick the store has refused waits as long as it is late, within these limits.
_SHORTEST_RETRY = timedelta(seconds=1)
_LONGEST_RETRY = timedelta(seconds=20)

_AT_ONCE = datetime.min.replace(tzinfo=UTC)


class Ticker:
    """The schedules of one worker. Between two reads, it calls the store only when one of them is due."""

    def __init__(self, worker: WorkerContext, declared: DeclaredSchedules) -> None:
        self._store = worker.store
        self._clock = worker.clock
        self._declared = declared
        self._reporter = JobReporter(worker.runtime)
        self._unserved: dict[str, str] = {}
        """The last job of each schedule that was reported as having no worker."""
        self._due: dict[str, tuple[datetime, ScheduleRecord]] = {}
        self._applied = set[str]()
        self._stored = set[str]()
        """Declarations that the store has accepted, and that no operator has removed since."""
        self._changes_seen = -1
        self._read_at = -inf
        self._sleep = InterruptibleSleep(self._clock)
        self._is_stopped = False
        declared.pauses[self._sleep] = asyncio.get_running_loop()

    @property
    def next_due(self) -> datetime | None:
        """The next time at which `tick` has work, by the store's clock.

        It may be in the past. `None`: there is no schedule.
        """
        return _AT_ONCE if self._is_outdated else min((at for at, _ in self._due.values()), default=None)

    @property
    def _is_outdated(self) -> bool:
        return self._changes_seen != self._declared.changes

    async def refresh(self) -> None:
        """Apply the program's new declarations, and read the schedules."""
        declared = self._declared
        changes = self._declared.changes
        found = await declared.read_all()
        if await self._apply_new(found):
            found = await declared.read_all()
        is_starting = self._changes_seen < 0
        if await self._restore_lost(found) or await declared.store_task_options(found, is_starting=is_starting):
            found = await declared.read_all()
        records = {record.name: record for record in found if declared.is_watched(record)}
        known, self._due = self._due, {}
        for name, record in records.items():
            if (entry := known.get(name)) and entry[1] == record:  # thousands would block the event loop
                self._due[name] = entry
            else:
                self._remember(record)
        declared.stalled = {name: stall for name, stall in declared.stalled.items() if name in records}
        if undeclared := [each for each in records.values() if declared.is_undeclared(each)]:
            self._report_overdue(undeclared, await self._store.now())
        self._changes_seen = changes
        self._read_at = self._clock.monotonic()

    def _report_overdue(self, undeclared: list[ScheduleRecord], now: datetime) -> None:
        for record in undeclared:
            if self._declared.obstacle(record):
                continue
            if overdue_since(record, now) is None:
                self._declared.stalled.pop(record.name, None)
            elif self._note_stall(record, NO_WORKER_DECLARES):
                self._reporter.schedule_stands_still(record, NO_WORKER_DECLARES)

    async def _apply_new(self, found: list[ScheduleRecord]) -> bool:
        """Store the new declarations that differ from `found`. Returns whether there were any.

        All are checked before any is stored: a build that cannot start must not change the running one.
        """
        declared = self._declared
        stored = {record.name: record for record in found}
        new = sorted(declared.records.keys() - self._applied)
        changes: dict[str, ScheduleChange] = {}
        for name in new:
            with self._dropping_if_refused(name):
                if change := await declared.change_for(declared.records[name], stored.get(name)):
                    changes[name] = change
        for name, change in changes.items():
            with self._dropping_if_refused(name):
                await declared.apply(declared.records[name], change)
        self._applied.update(new)
        self._stored.update(new)
        return bool(changes)

    @contextmanager
    def _dropping_if_refused(self, name: str) -> Generator[None]:
        try:
            yield
        except ConfigurationError:
            self._applied.add(name)  # a worker that runs already goes on with the others
            raise

    async def _restore_lost(self, found: list[ScheduleRecord]) -> bool:
        """Apply the declarations again that an emptied or replaced server lacks. Returns whether there were any."""
        versions = {record.name: inf if record.unreadable else record.version for record in found}
        restored = 0
        for name in [name for name in self._stored if versions.get(name, 0) < self._declared.records[name].version]:
            if await self._declared.was_removed(name):
                self._stored.discard(name)
            else:
                own = self._declared.records[name]
                await self._declared.apply(own, await self._declared.change_for(own, await self._store.schedule(name)))
                restored += 1
        if restored:
            log.warning("the job store has lost %d schedules of this program; they were stored again", restored)
        return restored > 0

    async def tick(self) -> None:
        """Tick each due schedule once. A schedule with more than 100 jobs to catch up on stays due."""
        if self._is_outdated:
            await self.refresh()
        now = await self._store.now()
        for record in [record for at, record in self._due.values() if at <= now]:
            if not self._is_stopped:
                await self._tick(record, now)

    async def _tick(self, record: ScheduleRecord, now: datetime) -> None:
        current = self._declared.with_task_options(record)
        tick = plan_tick(current, self._declared.node, now)
        try:
            recorded = await self._store.tick(tick)
        except (StoreError, ConfigurationError) as error:
            await self._postpone(record, error)
            return
        self._declared.stalled.pop(record.name, None)
        if recorded is not None:
            self._remember(replace(record, checked_until=tick.until))
            for occurrence in recorded:
                self._reporter.occurred(occurrence, current.call)
            if recorded and recorded[-1].outcome == "skipped" and (job_id := recorded[-1].job_id):
                await self._report_if_unserved(record, job_id)
            return
        # Another worker has won, or the schedule was changed.
        stored = await self._store.schedule(record.name, self._declared.node)
        del self._due[record.name]
        if stored is not None and self._declared.is_watched(stored):
            self._remember(stored)

    async def _report_if_unserved(self, record: ScheduleRecord, job_id: str) -> None:
        """The schedule skips all occurrences until this job has ended."""
        if self._unserved.get(record.name) != job_id and (cause := unserved_text(await self._store.get(job_id))):
            self._unserved[record.name] = job_id
            self._reporter.schedule_stands_still(record, cause)

    async def _postpone(self, record: ScheduleRecord, error: Exception) -> None:
        """Let the other schedules go on. The cause may be this one alone, such as its size or a lock on its row."""
        now = await self._store.now()  # raises in an outage, so that not every schedule waits for its own failure
        late = now - next_tick(record, record.checked_until or now)
        self._due[record.name] = now + min(max(late, _SHORTEST_RETRY), _LONGEST_RETRY), record
        if self._note_stall(record, str(error)):
            self._reporter.tick_refused(record, error)

    def _remember(self, record: ScheduleRecord) -> None:
        if obstacle := self._declared.obstacle(record):
            if self._note_stall(record, obstacle):
                self._reporter.schedule_left_out(record, obstacle)
        elif not self._declared.is_undeclared(record):
            due = _AT_ONCE if record.checked_until is None else next_tick(record, record.checked_until)
            self._due[record.name] = due, record

    def _note_stall(self, record: ScheduleRecord, cause: str) -> bool:
        """Return whether no worker of this program has reported it yet."""
        known = self._declared.stalled.get(record.name)
        self._declared.stalled[record.name] = record.revision, cause
        return known is None or known[0] != record.revision

    def stop(self) -> None:
        """Begin no further tick, and let `run` return."""
        self._is_stopped = True
        self._sleep.end()

    async def run(self, heartbeats: Heartbeats, heartbeat: timedelta) -> None:
        """Tick until the stop. The heartbeats tell the store's time."""
        refresh = HEARTBEATS_PER_REFRESH * heartbeat.total_seconds()
        pauses = Pauses(_FIRST_BACK_OFF_SECONDS, refresh)
        while not self._is_stopped:
            try:
                pause = await self._turn(heartbeats, refresh)
                pauses.reset()
            except (StoreError, ConfigurationError) as error:
                pause = pauses.next()
                # A long outage is in the log already.
                if isinstance(error, ConfigurationError) or not heartbeats.problem:
                    log.warning("the worker could not tick its schedules, and goes on in %g s: %s", pause, error)
            await (self._sleep.pause(pause) if pause > 0 else asyncio.sleep(0))  # a store in memory never yields

    async def _turn(self, heartbeats: Heartbeats, refresh: float) -> float:
        """Return the seconds until the next turn."""
        if self._clock.monotonic() >= self._read_at + refresh or self._is_outdated:
            await self.refresh()
        if self._seconds_left(heartbeats) <= 0:
            due = self.next_due
            await self.tick()
            if self.next_due == due:
                return _AGAIN_SECONDS
        return min(self._seconds_left(heartbeats), self._read_at + refresh - self._clock.monotonic())

    def _seconds_left(self, heartbeats: Heartbeats) -> float:
        due = self.next_due
        return inf if due is None else (due - heartbeats.store_time()).total_seconds()
