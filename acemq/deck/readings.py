"""The reading of the overview, which all browsers of one process share."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from functools import partial

import msgspec
from msgspec.structs import replace

from acemq.jobs import Jobs
from acemq.jobs.jobs import opened_store
from acemq.jobs.values import WorkerRecord
from acemq.ops.attention.entries import Entry, Findings, Overview
from acemq.ops.attention.jobs import RECENT
from acemq.ops.attention.overview import read_overview
from acemq.ops.attention.schedules import schedule_findings
from acemq.ops.base.sources import SOURCE_LIMIT, Reading, SourceName, Sources, read_each
from acemq.ops.jobs.jobs import QueueReport, list_queues
from acemq.ops.processes.broker_survey import BrokerQueue, ordered_queues
from acemq.ops.processes.control import Processes

SHARED_SECONDS = 5.0
SCHEDULES_KEPT_SECONDS = 60.0
COUNTS_KEPT_SECONDS = 60.0
"""Longest age of the counts behind the marks in the navigation. No view waits for them."""


class Snapshot(msgspec.Struct, frozen=True):
    overview: Overview
    job_queues: Sequence[QueueReport]
    taken: float
    """Time of the snapshot on the monotonic clock."""
    asked_at: datetime
    """The time at which the sources were asked. Their trends end with this minute."""
    pipelines: Mapping[str, tuple[str, ...]] = {}
    """The queues of the steps of each pipeline that the `App` has, or that a process reports."""
    ordered: Mapping[str, tuple[str, ...]] = {}
    """The partitions' queues of each ordered queue that the `App` has, or that a process reports."""
    service: str | None = None
    """The one of several services that has these queues. The attention list is that of all."""

    @property
    def age(self) -> float:
        return time.monotonic() - self.taken

    @property
    def processes(self) -> Processes:
        return Processes() if self.overview.broker is None else self.overview.broker.processes

    @property
    def broker_queues(self) -> dict[str, BrokerQueue]:
        return {} if self.overview.broker is None else {each.queue: each for each in self.overview.broker.queues}

    @property
    def own_entries(self) -> list[Entry]:
        return [each for each in self.overview.entries if each.service == self.service]

    def silence_of(self, source: SourceName) -> list[Entry]:
        return [each for each in self.own_entries if each.what == "no answer" and each.source == source]


class SharedReadings:
    """Reads only while a request waits, so the Deck has no task to start or stop."""

    def __init__(self) -> None:
        self.absent: frozenset[SourceName] = frozenset()
        """Stores whose database does not have their tables."""
        self._last: Snapshot | None = None
        self._answers = 1
        """Number of processes that a reading expects."""
        self._schedules: dict[Jobs, tuple[float, Findings]] = {}
        self._changed = 0.0
        self._locks: dict[tuple[asyncio.AbstractEventLoop, str], asyncio.Lock] = {}

    def recent(self, seconds: float) -> Snapshot | None:
        last = self._last
        return last if last is not None and last.age < seconds and last.taken > self._changed else None

    def marked_entries(self) -> Sequence[Entry]:
        """Return the entries behind the marks of the navigation. They outlast an act, as no mark means all is well."""
        return self._last.overview.entries if self._last is not None and self._last.age < COUNTS_KEPT_SECONDS else ()

    def forget(self) -> None:
        """Outdate the readings after an act. A reading that has begun before the act is not kept."""
        self._schedules.clear()
        self._changed = time.monotonic()

    def turn(self, name: str) -> asyncio.Lock:
        """Return the lock of this name in this event loop."""
        loop = asyncio.get_running_loop()
        self._locks = {key: lock for key, lock in self._locks.items() if not key[0].is_closed()}
        return self._locks.setdefault((loop, name), asyncio.Lock())

    def for_page(self, sources: Sources) -> Sources:
        """Return the sources for a page that an operator waits for. Only a missing process gets the whole wait."""
        return replace(sources, expected_answers=self._answers)

    async def read(self, sources: Sources, *, is_awaited: bool) -> Snapshot:
        """`is_awaited`: by an operator, who does not queue behind the slower reading of a refresh."""
        async with self.turn("page" if is_awaited else "refresh"):
            is_renewed = is_awaited and self.turn("refresh").locked()
            if found := self.recent(SHARED_SECONDS + (SOURCE_LIMIT.total_seconds() if is_renewed else 0)):
                return found
            began = time.monotonic()
            found = await self._read(self.for_page(sources) if is_awaited else sources)
            if began > self._changed:
                self._keep(found)
            return found

    async def schedule_entries(self, jobs: Jobs) -> Sequence[Entry]:
        """Return the part of the attention list that is about schedules, without waiting for other sources."""
        store = await opened_store(jobs)
        now = await store.now()
        return (await self._check_schedules(jobs, await store.live_workers(), now - RECENT, now)).entries

    async def _read(self, sources: Sources) -> Snapshot:
        asked_at = datetime.now(UTC)
        overview, job_queues = await asyncio.gather(
            read_overview(sources, check_schedules=self._check_schedules, waits_in_full=True),
            read_each(sources, {"job store": partial(list_queues, sources.jobs)} if sources.jobs else {}, SOURCE_LIMIT),
        )
        for reading in job_queues:
            overview = _with_silence(overview, reading, sources.service)
        queues = [queue for each in job_queues for queue in each.value or ()]
        found = Snapshot(overview, queues, time.monotonic(), asked_at, service=sources.service)
        return replace(
            found,
            pipelines=_pipelines_of(sources, found.processes),
            ordered={} if overview.broker is None else ordered_queues(overview.broker, sources),
        )

    async def _check_schedules(
        self, jobs: Jobs, workers: Sequence[WorkerRecord], since: datetime, now: datetime
    ) -> Findings:
        began = time.monotonic()
        kept = self._schedules.get(jobs)
        if kept is None or kept[0] < max(began - SCHEDULES_KEPT_SECONDS, self._changed):
            kept = self._schedules[jobs] = began, await schedule_findings(jobs, workers, since, now)
        return kept[1]

    def _keep(self, found: Snapshot) -> None:
        self._last = found
        own = (each for each in found.overview.sources if each.service == found.service)
        self.absent = frozenset(each.name for each in own if each.state == "absent")
        if found.overview.broker is not None:
            self._answers = len(found.processes.answers)


def _with_silence(overview: Overview, queues: Reading[list[QueueReport]], service: str | None) -> Overview:
    """Add that the job queues were not read, unless the whole store is known to be silent."""
    store = [each for each in overview.sources if (each.name, each.service) == ("job store", service)]
    if queues.status.is_whole or store[0].state == "no answer":
        return overview
    statuses = tuple(each.in_part() if each in store else each for each in overview.sources)
    note = f"The job queues were not read: {queues.status.detail}"
    return replace(overview, sources=statuses, notes=(*overview.notes, note))


def _pipelines_of(sources: Sources, processes: Processes) -> dict[str, tuple[str, ...]]:
    found = dict[str, tuple[str, ...]]()
    for answer in processes.answers:
        found.update(answer.pipelines)
    for part in () if sources.program is None else sources.program.parts:
        found.update(part.pipelines())
    return found
