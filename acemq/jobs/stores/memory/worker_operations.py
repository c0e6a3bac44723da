"""The operations of workers on a job store in memory: fetch, start, heartbeat, settle, recover."""

from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from functools import partial
from itertools import islice

from msgspec.structs import replace

from acemq.jobs.stores.memory.data import JobData, KnownWorker
from acemq.jobs.stores.memory.rates import FetchAllowance
from acemq.jobs.stores.memory.rows import JobRow, new_row
from acemq.jobs.stores.memory.subqueues import ActiveQueue, Subqueue, groups_in_turn
from acemq.jobs.stores.order import stored_dependencies, unknown_dependency
from acemq.jobs.stores.rules import check_new_jobs, needs_room, storable
from acemq.jobs.stores.transitions import (
    REASONS_BEFORE_START,
    StoredBreaker,
    after_lost_lease,
    after_run,
    breaker_after,
)
from acemq.jobs.values import (
    BreakerReport,
    BreakerState,
    Bury,
    DeadReason,
    FencedId,
    Fetched,
    FetchedJob,
    Heartbeat,
    HeartbeatResult,
    Inserted,
    JobClaim,
    JobFetchRequest,
    JobOutcome,
    JobState,
    JobStoreCapabilities,
    NewJob,
    Progress,
    Recovered,
    Snooze,
    Start,
    Succeed,
    Until,
    Watched,
)
from acemq.jobs.values.schedules import NODE_TIMEOUT


class WorkerOperations:
    capabilities: JobStoreCapabilities

    _data: JobData

    async def insert(self, jobs: Sequence[NewJob], *, repeated: bool = False) -> list[Inserted]:
        return self._insert(jobs, repeated=repeated)

    def _insert(self, jobs: Sequence[NewJob], *, repeated: bool = False) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        data = self._data
        now = self._data.now()
        inserted: list[Inserted] = []
        rows: dict[str, JobRow] = {}
        replaced: list[tuple[JobRow, NewJob]] = []
        keys: dict[tuple[str, str], str] = {}
        duplicates: dict[str, str] = {}
        for job_id in stored_dependencies([job for job in jobs if data.find(job.id) is None] if repeated else jobs):
            if data.find(job_id) is None:
                raise unknown_dependency(job_id)
        later = {job.id for job in jobs}
        for job in jobs:
            later.discard(job.id)
            if repeated and data.find(job.id) is not None:
                inserted.append(Inserted(job.id))
                continue
            if job.dedupe is not None:
                holder = data.twin_of(job, keys, now)
                if holder is not None and job.dedupe.replace and holder not in later:
                    old = rows.get(holder) or data.active.rows.get(holder)
                    if old is not None and _may_replace(job, old):
                        replaced.append((old, job))
                    else:
                        holder = None
                if holder is not None:
                    inserted.append(Inserted(holder, was_new=False))
                    duplicates[job.id] = holder
                    continue
                keys[job.task, job.dedupe.key] = job.id
            rows[job.id] = new_row(job, now)
            inserted.append(Inserted(job.id))
        if any(needs_room(job) for job in jobs if job.id in rows):
            data.check_room(len(rows))
        with data.order.changes(now):
            for row in rows.values():
                data.take_dedupe_key(row, now)
                if row.after:
                    data.order.link(row, duplicates)
                data.order.enter(row)
        for old, job in replaced:
            self._replace(old, new_row(job, now))
        data.changes.notify(row.queue for row in rows.values())
        return inserted

    def _replace(self, row: JobRow, new: JobRow) -> None:
        if row.id in self._data.active.rows:  # a job of the same batch is dead at once if its dependency is
            row.payload = new.payload
            row.content_type = new.content_type
            row.headers = new.headers
            row.eligible_since = row.scheduled_for = new.due_at
            row.revision += 1
            self._data.pend(row, new.due_at, new.waiting)
            self._data.changes.notify((row.queue,))

    # Fetching

    async def fetch(self, request: JobFetchRequest) -> Fetched:
        data = self._data
        now = self._data.now()
        seen = data.changes.latest
        queues = [data.active.queue(name) for name in request.queues]
        first = request.rotation % len(queues) if queues else 0
        queues = [queue for queue in (*queues[first:], *queues[:first]) if queue.paused_at is None]
        by_priority: defaultdict[int, dict[ActiveQueue, list[Subqueue]]] = defaultdict(dict)
        for queue in queues:
            for subqueue in queue.subqueues.values():
                if subqueue.first().due_at <= now and self._is_for(request, subqueue):
                    by_priority[subqueue.priority].setdefault(queue, []).append(subqueue)
        jobs: list[FetchedJob] = []
        rates = FetchAllowance(data.starts, request, now)
        limited = {*request.rates, *(task for task, breaker in data.breakers.items() if breaker.is_open)}
        for _, ready in sorted(by_priority.items(), reverse=True):
            # One job from each queue in turn, so that the backlog of one delays no other.
            turns = deque[tuple[ActiveQueue, Iterator[JobRow]]]()
            for queue, each in ready.items():
                has_room = partial(self._has_room, queue, rates, now)
                turns.append((queue, groups_in_turn(queue, each, request, limited, has_room, rates, now)))
            while turns and len(jobs) < request.most:
                queue, rows = turns.popleft()
                if (row := next(rows, None)) is not None:
                    rates.take(queue, row)
                    jobs.append(self._fetch(row, request, now))
                    turns.append((queue, rows))
        return Fetched(jobs=tuple(jobs), next_due=self._next_due(request, queues, rates, now), now=now, seen=seen)

    def _is_for(self, request: JobFetchRequest, subqueue: Subqueue) -> bool:
        return subqueue.task in request.tasks and subqueue.node in ("", request.node)

    def _may_take(self, queue: ActiveQueue, task: str, now: datetime) -> bool:
        breaker = self._data.breakers.get(task)
        if breaker is None or not breaker.is_open:
            return queue.has_room
        return queue.has_room and breaker.is_half_open(now) and self._data.active.of_task.get(task, 0) < breaker.probes

    def _has_room(self, queue: ActiveQueue, rates: FetchAllowance, now: datetime, task: str) -> bool:
        return self._may_take(queue, task, now) and rates.has_room(queue, task)

    def _fetch(self, row: JobRow, request: JobFetchRequest, now: datetime) -> FetchedJob:
        self._data.active.move(row, JobState.FETCHED)
        row.fence += 1
        row.waiting = None
        row.progress = None
        row.progress_note = None
        row.worker = request.worker
        row.fetch_id = request.fetch_id
        row.lease_until = now + request.lease
        breaker = self._data.breakers.get(row.task)
        row.breaker = None if breaker is None else breaker.generation
        return _fetched_job(row)

    def _next_due(
        self, request: JobFetchRequest, queues: Sequence[ActiveQueue], rates: FetchAllowance, now: datetime
    ) -> datetime | None:
        times = (
            rates.next_start(queue, subqueue.task, due)
            for queue in queues
            for subqueue in queue.subqueues.values()
            if self._is_for(request, subqueue) and self._may_take(queue, subqueue.task, now)
            if (due := subqueue.next_due(queue, rates, now)) is not None
        )
        return min(times, default=None)

    async def fetched(self, fetch_id: str) -> list[FetchedJob]:
        self._data.now()
        return [
            _fetched_job(row)
            for row in self._data.active.in_flight.values()
            if row.fetch_id == fetch_id and row.state is JobState.FETCHED
        ]

    async def start(self, starts: Sequence[Start]) -> list[bool]:
        now = self._data.now()
        return [self._start(start, now) for start in starts]

    def _start(self, start: Start, now: datetime) -> bool:
        active = self._data.active
        row = active.fenced(start.job, JobState.FETCHED, JobState.RUNNING)
        if row is None or row.state is JobState.RUNNING:
            return row is not None
        queue = active.queues[row.queue]
        if queue.paused_at is not None:
            return False
        is_limited = start.runs_handler and (queue.limit or start.rate or start.group_limit)
        if is_limited and not self._data.starts.admit(queue, start, now):
            return False
        active.move(row, JobState.RUNNING)
        row.attempt += 1
        row.started_at = now
        row.lease_until = now + start.lease
        row.max_attempts = start.max_attempts
        row.max_age = start.max_age
        row.retry_after_crash = start.retry_after_crash
        if start.runs_handler:
            self._data.free_dedupe_key(row, Until.STARTED)
        return True

    async def hold_group(self, queue: str, group: str, delay: timedelta) -> None:
        self._data.starts.hold_group(queue, group, delay, self._data.now())

    async def release(self, jobs: Sequence[FencedId]) -> list[bool]:
        self._data.now()
        rows = [self._data.active.fenced(job, JobState.FETCHED) for job in jobs]
        return [row is not None and self._release(row) for row in rows]

    def _release(self, row: JobRow) -> bool:
        if row.state is not JobState.FETCHED:  # One call may name a job twice.
            return False
        self._data.pend(row, row.due_at, None)
        self._data.changes.notify((row.queue,))
        return True

    # Heartbeats

    async def heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult:
        data = self._data
        now = self._data.now()
        worker = heartbeat.worker
        for queue in worker.queues:
            data.active.queue(queue)
        data.workers[worker.id] = KnownWorker(replace(worker, heartbeat_at=now), now + heartbeat.lease)
        rows = [row for job in heartbeat.jobs if (row := data.active.running(job)) is not None]
        for row in rows:
            row.lease_until = now + heartbeat.lease
        for job, progress in heartbeat.progress.items():
            row = data.active.running(job)
            if row is not None:
                _set_progress(row, progress)
        cancels = {row.run: row.cancel_requested_by for row in rows if row.cancel_requested_by is not None}
        return HeartbeatResult(kept=frozenset(row.run for row in rows), cancels=cancels, now=now)

    async def watch(self, worker: str, queues: Sequence[str]) -> Watched:
        self._data.now()
        known = self._data.active.queues
        return Watched(
            cancels={
                row.run: row.cancel_requested_by
                for row in self._data.active.in_flight.values()
                if row.cancel_requested_by is not None and row.worker == worker
            },
            paused=frozenset(name for name in queues if name in known and known[name].paused_at is not None),
        )

    async def unregister(self, worker: str) -> None:
        self._data.now()
        self._data.workers.pop(worker, None)

    # Ends of runs

    async def settle(self, outcomes: Sequence[JobOutcome]) -> list[bool]:
        now = self._data.now()
        return [self._settle(outcome, now) for outcome in outcomes]

    def _settle(self, outcome: JobOutcome, now: datetime) -> bool:
        data = self._data
        row = data.active.running(outcome.job)
        if row is None:
            return isinstance(outcome, Bury) and self._bury_unstarted(outcome, now)
        if isinstance(outcome, Succeed):
            self._succeed(row, outcome, now)
        else:
            if isinstance(outcome, Snooze) and any(name in (row.recorded_steps or ()) for name in outcome.unless):
                outcome = replace(outcome, delay=timedelta())
            data.end_run(row, after_run(row.facts(now), outcome), now)
        if (row.state is JobState.PENDING and row.due_at <= now) or data.active.queues[row.queue].cap is not None:
            data.changes.notify((row.queue,))
        return True

    def _succeed(self, row: JobRow, done: Succeed, now: datetime) -> None:
        row.outcome = "succeeded" if done.duplicate_of is None else "duplicate"
        row.note = storable(done.note) or (f"done by {done.duplicate_of}" if done.duplicate_of else None)
        row.result = done.result
        if done.progress is not None:
            _set_progress(row, done.progress)
        if done.completed is not None:
            self._data.complete_claim(row, done.completed, now)
        self._data.count_run(row, row.outcome, now)
        self._data.succeed(row, now)

    def _bury_unstarted(self, outcome: Bury, now: datetime) -> bool:
        row = self._data.active.fenced(outcome.job, JobState.FETCHED)
        if row is None or outcome.reason not in REASONS_BEFORE_START:
            return False
        self._data.bury(row, outcome.reason, now, outcome.failure)
        return True

    async def claim(self, task: str, key: str, job: FencedId) -> JobClaim:
        return await self.claim_with_aliases(task, (), key, job)

    async def claim_with_aliases(self, task: str, aliases: Sequence[str], key: str, job: FencedId) -> JobClaim:
        return self._data.claim(task, aliases, key, job, self._data.now())

    async def report(self, reports: Sequence[BreakerReport]) -> list[BreakerState]:
        now = self._data.now()
        breakers = self._data.breakers
        for report in reports:
            breakers[report.task] = breaker_after(breakers.get(report.task) or StoredBreaker(report.task), report, now)
        return [breakers[report.task].state(now) for report in reports]

    # Recovery

    async def recover(self, most: int) -> Recovered:
        data = self._data
        now = self._data.now()
        expired = [
            row for row in data.active.in_flight.values() if row.lease_until is not None and row.lease_until < now
        ]
        expired.sort(key=lambda row: (row.lease_until or now, row.id))
        counts = Counter(self._recover(row, place, now) for place, row in enumerate(expired[:most]))
        for row in islice(self._of_missing_nodes(now), max(most - len(expired), 0)):
            data.bury(row, DeadReason.NODE_MISSING, now)
            counts["node_missing"] += 1
        data.changes.notify({row.queue for row in expired[:most]})
        return Recovered(**counts)

    def _recover(self, row: JobRow, place: int, now: datetime) -> str:
        data = self._data
        if row.state is JobState.FETCHED:
            data.pend(row, row.due_at, None)
            return "released"
        end = after_lost_lease(row.facts(now), place)
        data.end_run(row, end, now)
        return "retried" if end.reason is None else end.reason.value

    def _of_missing_nodes(self, now: datetime) -> Iterator[JobRow]:
        active = self._data.active
        for queue in active.queues.values():
            for subqueue in [each for each in queue.subqueues.values() if each.node]:
                for row in subqueue.rows():
                    schedule = self._data.schedules.get(row.schedule or "")
                    if row.due_at + (NODE_TIMEOUT if schedule is None else schedule.node_timeout) <= now:
                        yield row


def _fetched_job(row: JobRow) -> FetchedJob:
    return FetchedJob(
        job=row.run,
        task=row.task,
        queue=row.queue,
        priority=row.priority,
        attempt=row.attempt,
        max_attempts=row.max_attempts,
        due_at=row.due_at,
        created_at=row.created_at,
        scheduled_for=row.scheduled_for,
        occurrence=row.occurrence,
        payload=row.payload,
        content_type=row.content_type,
        headers=row.headers,
        tags=row.tags,
        created_by=row.created_by,
        after=row.after,
        breaker=row.breaker,
        is_requeued=row.requeued_by is not None,
    )


def _may_replace(new: NewJob, old: JobRow) -> bool:
    is_waiting = old.dedupe is not None and old.dedupe.until is Until.STARTED and not old.attempt
    return is_waiting and new.lock in (None, old.lock)


def _set_progress(row: JobRow, progress: Progress) -> None:
    row.progress = progress.percent
    row.progress_note = None if progress.note is None else storable(progress.note)
