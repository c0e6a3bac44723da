"""Reads jobs, queues and their history from a job store in memory."""

import heapq
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime, timedelta
from itertools import islice

import msgspec
from msgspec.structs import asdict, replace

from acemq.jobs.stores.memory.data import JobData
from acemq.jobs.stores.memory.rows import JobRow
from acemq.jobs.stores.memory.subqueues import ActiveQueue
from acemq.jobs.stores.rules import check_page, has_error
from acemq.jobs.stores.summaries import group_faults, sum_series
from acemq.jobs.stores.transitions import Surroundings, runnable_from, with_view
from acemq.jobs.values import (
    AttemptRecord,
    AuditRecord,
    Count,
    Cursor,
    Fault,
    GroupView,
    JobFilter,
    JobRecord,
    JobState,
    JobStatus,
    JobView,
    Page,
    Place,
    Point,
    QueueView,
    WorkerRecord,
)


class MemoryReading:
    _data: JobData

    async def get(self, job_id: str) -> JobRecord | None:
        now = self._data.now()
        row = self._data.find(job_id)
        return None if row is None else self._record(row, now)

    async def state_of_job(self, job_id: str) -> JobState | None:
        self._data.now()
        row = self._data.find(job_id)
        return None if row is None else row.state

    async def statuses(self, ids: Sequence[str]) -> dict[str, JobStatus]:
        self._data.now()
        return {row.id: _status_of(row.record()) for job_id in ids if (row := self._data.find(job_id))}

    async def count_dependencies(self, job_id: str) -> tuple[int, int]:
        self._data.now()
        row = self._data.find(job_id)
        return (0, 0) if row is None else (len(row.unmet or ()), len(row.failed or ()))

    async def attempts(self, job_id: str) -> list[AttemptRecord]:
        self._data.now()
        row = self._data.find(job_id)
        return [] if row is None else list(row.attempts)

    async def page(self, place: Place, match: JobFilter, after: Cursor | None, most: int) -> Page[JobRecord]:
        check_page(most)
        now = self._data.now()
        rows = heapq.nlargest(
            most + 1,
            (row for row in self._matching(place, match) if after is None or _position(row) < (after.at, after.id)),
            key=_position,
        )
        last = Cursor(*_position(rows[most - 1])) if len(rows) > most else None
        return Page([self._record(row, now) for row in rows[:most]], last)

    async def count(self, place: Place, match: JobFilter, ceiling: int) -> Count:
        self._data.now()
        found = sum(1 for _ in islice(self._matching(place, match), ceiling + 1))
        return Count(min(found, ceiling), found <= ceiling)

    async def queues(self) -> list[QueueView]:
        now = self._data.now()
        return [self._queue_view(queue, now) for _, queue in sorted(self._data.active.queues.items())]

    async def groups(self, queue: str, most: int) -> list[GroupView]:
        check_page(most)
        now = self._data.now()
        row = self._data.active.queues.get(queue) or ActiveQueue(queue)
        return [
            GroupView(
                name=name,
                pending=size - row.in_flight_of[name],
                running=row.in_flight_of[name],
                held_until=self._data.starts.group_hold(queue, name, now),
            )
            for name, size in heapq.nsmallest(most, row.unfinished_of.items(), key=lambda each: (-each[1], each[0]))
        ]

    async def faults(self, match: JobFilter, newest: int) -> list[Fault]:
        self._data.now()
        rows = heapq.nlargest(newest, self._matching(Place.DEAD, match), key=_position)
        return group_faults(
            ((row.fault or "", row.reason, row.error_type), Cursor(*_position(row)), row.last_error)
            for row in rows
            if row.reason
        )

    async def series(self, since: datetime, step: timedelta, queue: str | None) -> list[Point]:
        self._data.now()
        minutes = (
            Point(at=at, queue=of_queue, task=task, outcome=outcome, **asdict(entry))
            for (at, of_queue, task, outcome), entry in self._data.series.items()
            if at >= since and queue in (None, of_queue)
        )
        return sum_series(minutes, step)

    async def audit(self, after: Cursor | None, most: int, target: str | None = None) -> Page[AuditRecord]:
        check_page(most)
        self._data.now()
        older = (
            record
            for record in self._data.audit
            if target in (None, record.target) and (after is None or (record.at, record.id) < (after.at, after.id))
        )
        records: Sequence[AuditRecord] = heapq.nlargest(most + 1, older, key=lambda record: (record.at, record.id))
        last = Cursor(records[most - 1].at, records[most - 1].id) if len(records) > most else None
        return Page(records[:most], last)

    async def workers(self) -> list[WorkerRecord]:
        self._data.now()
        return [worker.record for _, worker in sorted(self._data.workers.items())]

    async def live_workers(self) -> list[WorkerRecord]:
        return self._live_workers(self._data.now())

    def _live_workers(self, now: datetime) -> list[WorkerRecord]:
        return [worker.record for worker in self._data.workers.values() if worker.alive_until > now]

    def _matching(self, place: Place, match: JobFilter) -> Iterator[JobRow]:
        rows: Iterable[JobRow] = {
            Place.ACTIVE: self._data.active.rows,
            Place.ARCHIVE: self._data.archive,
            Place.DEAD: self._data.dead,
        }[place].values()
        fields = ("queue", "task", "reason", "fault", "created_by", "schedule", "state", "group", "lock", "dedupe_key")
        same = [(field, value) for field in fields if (value := getattr(match, field)) is not None]
        return (
            row
            for row in rows
            if all(getattr(row, field) == value for field, value in same)
            and (match.tag is None or match.tag in row.tags)
            and (
                match.error is None or (place is Place.DEAD and has_error(row.error_type, row.last_error, match.error))
            )
            and (match.since is None or _position(row)[0] >= match.since)
            and (match.until is None or _position(row)[0] < match.until)
        )

    def _record(self, row: JobRow, now: datetime) -> JobRecord:
        job = row.record()
        if row.state is not JobState.PENDING:
            return job
        return with_view(job, row.blocked or row.waiting, now, lambda: self._surroundings(now))

    def _surroundings(self, now: datetime) -> Surroundings:
        data = self._data
        return Surroundings(
            breakers=data.breakers,
            held_until=data.starts.held_until,
            paused={name for name, queue in data.active.queues.items() if queue.paused_at is not None},
            live_workers=self._live_workers(now),
        )

    def _queue_view(self, queue: ActiveQueue, now: datetime) -> QueueView:
        free: list[datetime] = []
        held: list[datetime] = []
        for subqueue in queue.subqueues.values():
            if (row := subqueue.first()).due_at <= now:
                runnable = runnable_from(self._data.starts.held_until, row.queue, row.task, row.group, row.due_at)
                breaker = self._data.breakers.get(subqueue.task)
                if runnable > now or (breaker is not None and breaker.holds_jobs(now)):
                    held.append(row.due_at)
                else:
                    free.append(runnable)
        is_paused = queue.paused_at is not None
        return QueueView(
            name=queue.name,
            pending=queue.counts[JobState.PENDING],
            locked=queue.counts[JobView.LOCKED],
            waiting=queue.counts[JobView.WAITING],
            suspended=sum(due > now for due in queue.wake_times.values()),
            fetched=queue.counts[JobState.FETCHED],
            running=queue.counts[JobState.RUNNING],
            oldest_due=None if is_paused else min(free, default=None),
            oldest_paused=min(free, default=None) if is_paused else None,
            oldest_held=min(held, default=None),
            paused_since=queue.paused_at,
            paused_by=queue.paused_by,
            note=queue.note,
            cap=queue.cap,
            group_cap=queue.group_cap,
            held_groups=self._data.starts.count_held_groups(queue.name, now),
            rate=None if queue.limit is None else queue.limit.rate,
            keep_done=self._data.keep_done.get(queue.name),
            keep_dead=self._data.keep_dead.get(queue.name),
            revision=queue.revision,
        )


def _status_of(job: JobRecord) -> JobStatus:
    status = msgspec.convert(job, JobStatus, from_attributes=True)
    return status if job.state is JobState.DEAD else replace(status, reason=None, error_type=None)


def _position(row: JobRow) -> tuple[datetime, str]:
    return row.finished_at or row.created_at, row.id
