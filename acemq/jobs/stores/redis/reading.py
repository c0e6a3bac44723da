"""Reads from a job store in Redis. A long read is many short calls, because a script blocks the server."""

import heapq
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from datetime import datetime, timedelta
from typing import Any, Literal

from acemq.jobs.stores.redis.rows import STAMP_LENGTH, from_lua, job_record, stamp, to_datetime
from acemq.jobs.stores.redis.runner import RedisJobRunner
from acemq.jobs.stores.rules import check_page
from acemq.jobs.stores.sagas import as_read, stored_filter
from acemq.jobs.stores.summaries import group_faults, sum_series
from acemq.jobs.values import (
    AttemptRecord,
    AuditRecord,
    BreakerState,
    Count,
    Cursor,
    EncodedResult,
    Fault,
    GroupView,
    JobFilter,
    JobRecord,
    JobState,
    JobStatus,
    Page,
    Place,
    Point,
    QueueView,
    TaskResult,
    WorkerRecord,
)

JOBS_PER_READ = 20
"""One read takes only a few jobs, because each may have a megabyte."""
RECORDS_PER_READ = 200

_PLACES = {JobState.SUCCEEDED: Place.ARCHIVE, JobState.DEAD: Place.DEAD}

_FIELDS = (
    "tag", "schedule", "fault", "reason", "queue", "task", "created_by", "state", "group", "lock", "dedupe_key",
    "error",
)  # fmt: skip


class RedisJobReading:
    _runner: RedisJobRunner

    async def get(self, job_id: str) -> JobRecord | None:
        return next(map(job_record, await self._runner.step("get", ids=[job_id])), None)

    async def state_of_job(self, job_id: str) -> JobState | None:
        return next(map(JobState, await self._runner.step("state", id=job_id)), None)

    async def statuses(self, ids: Sequence[str]) -> dict[str, JobStatus]:
        found = await self._runner.run("statuses", {"ids": ids}, list[JobStatus])
        return {each.id: as_read(each) for each in found}

    async def count_dependencies(self, job_id: str) -> tuple[int, int]:
        unmet, dead = await self._runner.step("count_dependencies", id=job_id)
        return unmet, dead

    async def attempts(self, job_id: str) -> list[AttemptRecord]:
        return [as_read(from_lua(AttemptRecord, each)) for each in await self._runner.step("attempts", id=job_id)]

    async def results(self, ids: Sequence[str]) -> dict[str, TaskResult]:
        found: dict[str, TaskResult] = {}
        first = 0
        while first < len(ids):
            rows, count = await self._runner.step("results", ids=ids[first : first + RECORDS_PER_READ])
            found.update((id, from_lua(TaskResult, result)) for id, result in rows)
            first += count
        return found

    async def steps(self, job_id: str) -> dict[str, EncodedResult]:
        found: dict[str, EncodedResult] = {}
        has_more = True
        while has_more:
            after = next(reversed(found), "")
            rows, has_more = await self._runner.step("recorded_steps", id=job_id, after=after, most=RECORDS_PER_READ)
            found.update((name, from_lua(EncodedResult, each)) for name, each in rows)
        return found

    async def page(self, place: Place, match: JobFilter, after: Cursor | None, most: int) -> Page[JobRecord]:
        check_page(most)
        found = await JobSearch(self._runner, place, match, after).newest(most + 1)
        jobs = [job_record(job) async for job in self._by_ids("get", [each.id for each in found[:most]], JOBS_PER_READ)]
        # A job may have moved on since the search.
        rows = [
            job for job in jobs if _PLACES.get(job.state, Place.ACTIVE) is place and match.state in (None, job.state)
        ]
        return Page(rows, found[most - 1] if len(found) > most else None)

    async def count(self, place: Place, match: JobFilter, ceiling: int) -> Count:
        found = await JobSearch(self._runner, place, match).count(ceiling + 1)
        return Count(min(found, ceiling), found <= ceiling)

    async def faults(self, match: JobFilter, newest: int) -> list[Fault]:
        found = await JobSearch(self._runner, Place.DEAD, match).newest(newest)
        causes = [each async for each in self._by_ids("causes", [each.id for each in found])]
        return group_faults(
            ((fault, reason, error_type or None), Cursor(to_datetime(at), id), text or None)
            for id, at, fault, reason, error_type, text in causes
        )

    async def queues(self) -> list[QueueView]:
        return [from_lua(QueueView, queue) async for _, queue in self._all("queues")]

    async def groups(self, queue: str, most: int) -> list[GroupView]:
        check_page(most)
        largest: list[tuple[str, int, int | Literal[False]]] = []
        after: str | Literal[False] = ""
        while after is not False:
            above = largest[-1][1] if len(largest) == most else 0
            found, after = await self._runner.step("groups", queue=queue, after=after, above=above)
            largest = sorted([*largest, *found], key=lambda group: (-group[1], group[0]))[:most]
        if not largest:
            return []
        # A heartbeat may repeat a job.
        runs = Counter({id: name async for _, (id, of_queue, name) in self._all("runs") if of_queue == queue}.values())
        return [
            GroupView(
                name=name,
                pending=max(0, size - runs[name]),
                running=runs[name],
                held_until=to_datetime(until) if until else None,
            )
            for name, size, until in largest
        ]

    async def breakers(self) -> list[BreakerState]:
        return [from_lua(BreakerState, each) for each in await self._runner.step("breakers")]

    async def workers(self) -> list[WorkerRecord]:
        workers = {worker["id"]: worker async for _, worker in self._all("workers")}  # a heartbeat may repeat one
        return [from_lua(WorkerRecord, workers[id]) for id in sorted(workers)]

    async def live_workers(self) -> list[WorkerRecord]:
        live = set(await self._runner.step("live_workers"))
        return [worker for worker in await self.workers() if worker.id in live]

    async def series(self, since: datetime, step: timedelta, queue: str | None) -> list[Point]:
        points: list[Point] = []
        after: str | Literal[False] = stamp(since)
        while after is not False:
            found, after = await self._runner.step("series", after=after, step=step, queue=queue)
            points += (from_lua(Point, each) for each in found if queue in (None, each["queue"]))
        return sum_series(points, step)

    async def audit(self, after: Cursor | None, most: int, target: str | None = None) -> Page[AuditRecord]:
        check_page(most)
        found = await self._runner.step("audit", before=after and entry_of(after), most=most + 1, target=target)
        rows = [from_lua(AuditRecord, each) for each in found[:most]]
        return Page(rows, Cursor(rows[-1].at, rows[-1].id) if len(found) > most else None)

    async def _by_ids(self, step: str, ids: Sequence[str], size: int = RECORDS_PER_READ) -> AsyncIterator[Any]:
        for first in range(0, len(ids), size):
            for row in await self._runner.step(step, ids=ids[first : first + size]):
                yield row

    async def _all(self, step: str, after: str = "", **arguments: object) -> AsyncIterator[tuple[str, Any]]:
        while True:
            rows = await self._runner.step(step, after=after, most=RECORDS_PER_READ, **arguments)
            for row in rows:
                yield row
            if len(rows) < RECORDS_PER_READ:
                return
            after = rows[-1][0]


def entry_of(cursor: Cursor) -> str:
    return stamp(cursor.at) + cursor.id


def cursor_of(entry: str) -> Cursor:
    return Cursor(to_datetime(int(entry[:STAMP_LENGTH])), entry[STAMP_LENGTH:])


class JobSearch:
    """Finds the jobs of a filter, in steps that each read a bounded part of one list."""

    def __init__(self, runner: RedisJobRunner, place: Place, match: JobFilter, after: Cursor | None = None) -> None:
        self._runner = runner
        self._place = place
        self._match = match
        self._first = stamp(match.since) if match.since else ""
        ends = stamp(match.until) if match.until else None, entry_of(after) if after else None
        self._before = min((end for end in ends if end), default=None)

    async def newest(self, most: int) -> list[Cursor]:
        lists, fields = await self._plan()
        found: list[str] = []
        for name in lists:
            oldest = found[-1] if found and len(found) == most else self._first
            found = heapq.nlargest(most, found + await self._search(name, fields, oldest, most))
        return [cursor_of(entry) for entry in found]

    async def count(self, most: int) -> int:
        """Return the number of jobs. Beyond `most` it may stop counting."""
        lists, fields = await self._plan()
        if fields:
            return len(await self.newest(most))
        return int(await self._runner.step("count", lists=lists, before=self._before, first=self._first))

    async def _plan(self) -> tuple[list[str], dict[str, str]]:
        """Return the lists to read, and the fields that remain to be compared job by job."""
        fields: dict[str, str] = {name: value for name in _FIELDS if (value := getattr(self._match, name)) is not None}
        if self._match.reason is not None and self._place is Place.DEAD:
            fields["reason"], mark, has_mark = stored_filter(self._match.reason)
            if mark:
                fields["mark"] = mark if has_mark else ""
        indexed = ["tag", "schedule"]
        if self._place is Place.DEAD:
            indexed += ["fault", "reason"]
        for name in indexed:
            if name in fields:
                return [f"{self._place}:{name}:{fields.pop(name)}"], fields
        queue = fields.pop("queue", None)
        task = fields.pop("task", None)
        routes = (route.split(" ") for route in await self._runner.step("routes"))
        return [
            f"{self._place}:group:{of_queue} {of_task}"
            for of_queue, of_task in routes
            if queue in (None, of_queue) and task in (None, of_task)
        ], fields

    async def _search(self, name: str, fields: dict[str, str], oldest: str, most: int) -> list[str]:
        found: list[str] = []
        before = self._before
        while len(found) < most:
            entries, before = await self._runner.step(
                "search", list=name, fields=fields, most=most - len(found), before=before, first=oldest
            )
            found += entries
            if not before:
                break
        return found
