"""The data of a job store in memory, and its changes. No operation awaits, so each one is atomic."""

from bisect import bisect_left, insort
from collections import OrderedDict, defaultdict, deque
from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from copy import deepcopy
from datetime import datetime, timedelta
from itertools import count

import msgspec

from acemq.core.clock import Clock
from acemq.errors import StoreFullError, StoreUnavailableError
from acemq.jobs.stores.changes import Changes
from acemq.jobs.stores.deaths import Death, Deaths
from acemq.jobs.stores.memory.rates import StartTimes
from acemq.jobs.stores.memory.rows import JobRow
from acemq.jobs.stores.memory.subqueues import ActiveJobs
from acemq.jobs.stores.order import dependency_failure
from acemq.jobs.stores.rules import ATTEMPTS_KEPT, storable
from acemq.jobs.stores.sagas import HALF_DONE_FAULT, may_be_half_done
from acemq.jobs.stores.transitions import RunEnd, SeriesOutcome, StoredBreaker
from acemq.jobs.values import (
    AttemptRecord,
    AuditRecord,
    CompletedKey,
    DeadReason,
    FailureText,
    FencedId,
    JobClaim,
    JobState,
    JobView,
    NewJob,
    Until,
    WorkerRecord,
)
from acemq.jobs.values.schedules import Occurrence, ScheduleRecord

AUDIT_KEPT = 100_000


class DedupeEntry(msgspec.Struct):
    job_id: str
    expires_at: datetime | None
    """`None`: the key is free when the job has started or ended."""


class ClaimEntry(msgspec.Struct):
    run: FencedId
    completed_until: datetime | None = None
    """`None`: the job has not ended."""


class SeriesEntry(msgspec.Struct):
    count: int = 0
    total: timedelta = timedelta()
    longest: timedelta = timedelta()

    def add(self, length: timedelta) -> None:
        self.count += 1
        self.total += length
        self.longest = max(self.longest, length)


class KnownWorker(msgspec.Struct):
    record: WorkerRecord
    alive_until: datetime


class JobData:
    def __init__(self, clock: Clock, *, max_active: int, max_done: int, max_dead: int) -> None:
        self.clock = clock
        self.max_active = max_active
        self._max_done = max_done
        self._max_dead = max_dead
        self.is_closed = False
        self.active = ActiveJobs(clock.now)
        self.order = JobOrder(self)
        # A plain dict finds its first key more slowly with each one that was deleted before it.
        self.archive: dict[str, JobRow] = OrderedDict()
        self.dead: dict[str, JobRow] = OrderedDict()
        self.dedupe_keys: dict[tuple[str, str], DedupeEntry] = {}
        self.claims: dict[tuple[str, str], ClaimEntry] = {}
        self.breakers: dict[str, StoredBreaker] = {}
        self.starts = StartTimes()
        self.series: defaultdict[tuple[datetime, str, str, SeriesOutcome], SeriesEntry] = defaultdict(SeriesEntry)
        self.workers: dict[str, KnownWorker] = {}
        self.schedules: dict[str, ScheduleRecord] = {}
        self.checked_until: dict[tuple[str, str], datetime] = {}
        """The time up to which occurrences were checked, by schedule and scope."""
        self.occurrences: OrderedDict[str, Occurrence] = OrderedDict()
        self.audit: deque[AuditRecord] = deque(maxlen=AUDIT_KEPT)
        self.audit_ids = count(1)
        self.keep_done: dict[str, timedelta | None] = {}
        self.keep_dead: dict[str, timedelta | None] = {}
        self.retention_lease: tuple[str, datetime] = "", clock.now()
        """The worker that deletes expired rows, and until when."""
        self.changes = Changes(clock)
        self.deaths = Deaths()

    def now(self) -> datetime:
        """Return the time of an operation. Each operation calls this first, and so fails on a closed store."""
        if self.is_closed:
            raise StoreUnavailableError("the job store is closed; open it again", transient=False)
        return self.clock.now()

    def copy(self) -> JobData:
        """Return data that can change on their own. They wake no worker, and announce no death."""
        unchanging = (
            self.clock,
            *self.archive.values(),
            *self.audit,
            *self.schedules.values(),
            *self.occurrences.values(),
        )
        copies: dict[int, object] = {id(each): each for each in unchanging}
        copies[id(self.audit_ids)] = count(next(self.audit_ids))
        copies[id(self.changes)] = Changes(self.clock)
        copies[id(self.deaths)] = Deaths()
        return deepcopy(self, copies)

    def find(self, job_id: str) -> JobRow | None:
        return self.active.rows.get(job_id) or self.archive.get(job_id) or self.dead.get(job_id)

    def check_room(self, more: int) -> None:
        if len(self.active.rows) + more > self.max_active:
            raise StoreFullError(self.max_active)

    # Ends of runs

    def count_run(self, row: JobRow, outcome: SeriesOutcome, now: datetime) -> None:
        """Count a run in the series."""
        length = now - (row.started_at or now)
        self.series[now.replace(second=0, microsecond=0), row.queue, row.task, outcome].add(length)

    def end_run(self, row: JobRow, end: RunEnd, now: datetime) -> None:
        """Record a run that has not succeeded, and make its job pending or dead."""
        due = None if end.delay is None else now + end.delay
        failure = end.failure
        self.count_run(row, end.in_series, now)
        if end.replaces is not None:
            row.attempts = [each for each in row.attempts if each.fence != end.replaces]
        row.attempts.append(
            AttemptRecord(
                fence=row.fence,
                attempt=row.attempt,
                counted=end.is_counted,
                worker=row.worker,
                started_at=row.started_at,
                ended_at=now,
                outcome=end.outcome,
                reason=end.reason,
                error_type=None if failure is None else failure.error_type,
                text=(storable(end.note) or None) if failure is None else failure.text,
                traceback=None if failure is None else failure.traceback,
                retry_at=due,
            )
        )
        del row.attempts[:-ATTEMPTS_KEPT]
        if due is None:
            assert end.reason is not None
            self.bury(row, end.reason, now, failure, abandoned=end.abandoned)
            return
        if end.reason is not None or end.clears_failure:
            self.note_failure(row, end.reason, failure)
        row.attempt -= not end.is_counted
        row.interruptions += end.is_interruption
        if end.restart is not None:
            row.restart(end.restart)
        if end.view is JobView.SUSPENDED:
            row.eligible_since = due
        self.pend(row, due, end.view)

    def pend(self, row: JobRow, due: datetime, waiting: JobView | None) -> None:
        """Return a fetched or running job to its queue."""
        row.worker = row.fetch_id = row.lease_until = row.started_at = row.breaker = None
        self._announce_room(row)
        self.active.take(row)
        row.due_at = due
        row.waiting = waiting
        self.active.put(row, JobState.PENDING)

    def succeed(self, row: JobRow, now: datetime) -> None:
        self._end(row, now)
        self.release_claim(row)
        row.state = JobState.SUCCEEDED
        self.archive[row.id] = row
        self.order.ended(row, now)
        self._drop_oldest(self.archive, self._max_done)

    def bury(
        self,
        row: JobRow,
        reason: DeadReason,
        now: datetime,
        failure: FailureText | None = None,
        *,
        abandoned: bool = False,
    ) -> None:
        self._end(row, now)
        row.state = JobState.DEAD
        row.reason = reason
        row.abandoned = abandoned
        if not row.needs_inspection:
            self.release_claim(row)
        self.note_failure(row, reason, failure)
        has_run = row.attempt or row.interruptions or row.requeued_by or row.attempts
        if may_be_half_done(row.task, reason, failure) and has_run and not (row.max_attempts or row.max_age):
            row.fault = HALF_DONE_FAULT
        self.dead[row.id] = row
        self.deaths.announce([Death(row.run, row.task, row.queue, row.attempt, reason, row.last_error or "")])
        self.order.ended(row, now)
        self._drop_oldest(self.dead, self._max_dead)

    def note_failure(self, row: JobRow, reason: DeadReason | None, failure: FailureText | None) -> None:
        row.reason = reason
        row.error_type = None if failure is None else storable(failure.error_type)
        row.last_error = None if failure is None else storable(failure.text)
        row.traceback = None if failure is None else storable(failure.traceback)
        row.fault = None if failure is None else failure.fault

    def _end(self, row: JobRow, now: datetime) -> None:
        self._announce_room(row)
        self.active.remove(row)
        self.free_dedupe_key(row, Until.DONE, Until.STARTED)
        row.finished_at = now
        row.waiting = None
        row.fetch_id = row.lease_until = None

    def _announce_room(self, row: JobRow) -> None:
        if row.group and row.state is not JobState.PENDING and self.active.queues[row.queue].group_cap is not None:
            self.changes.notify((row.queue,))

    def delete(self, place: dict[str, JobRow], job_id: str) -> bool:
        """Delete a job that has ended."""
        if (row := place.pop(job_id, None)) is not None:
            self.release_claim(row)
        return row is not None

    def _drop_oldest(self, place: dict[str, JobRow], most: int) -> None:
        while len(place) > most:
            self.delete(place, next(iter(place)))

    # Keys

    def holder_of_dedupe_key(self, task: str, key: str, now: datetime) -> str | None:
        """Return the job that has the key."""
        entry = self.dedupe_keys.get((task, key))
        if entry is None or (entry.expires_at is not None and entry.expires_at <= now):
            return None
        return entry.job_id

    def twin_of(self, job: NewJob, earlier: Mapping[tuple[str, str], str], now: datetime) -> str | None:
        """Return the job that has the dedupe key of a new one. `earlier`: the keys of jobs that are not stored yet."""
        keys = [(task, job.dedupe.key) for task in (job.task, *job.aliases)] if job.dedupe else ()
        return next(filter(None, (earlier.get(key) or self.holder_of_dedupe_key(*key, now) for key in keys)), None)

    def take_dedupe_key(self, row: JobRow, now: datetime) -> None:
        if row.dedupe is not None:
            until = row.dedupe.until
            expires = None if isinstance(until, Until) else now + until
            self.dedupe_keys[row.task, row.dedupe.key] = DedupeEntry(row.id, expires)

    def free_dedupe_key(self, row: JobRow, *when: Until) -> None:
        if row.dedupe is not None and row.dedupe.until in when:
            entry = self.dedupe_keys.get((row.task, row.dedupe.key))
            if entry is not None and entry.job_id == row.id:
                del self.dedupe_keys[row.task, row.dedupe.key]

    def claim(self, task: str, aliases: Sequence[str], key: str, run: FencedId, now: datetime) -> JobClaim:
        row = self.active.running(run)
        if row is None:
            return JobClaim("in_progress", run.id)
        self.release_claim(row)
        for name in (task, *aliases):
            entry = self.claims.get((name, key))
            if entry is not None and entry.run.id != run.id:
                if entry.completed_until is not None:
                    if entry.completed_until > now:
                        return JobClaim("duplicate", entry.run.id)
                elif entry.run.id in self.active.rows or entry.run.id in self.dead:
                    return JobClaim("in_progress", entry.run.id)
        self.claims[task, key] = ClaimEntry(run)
        row.claimed_key = key
        return JobClaim("claimed")

    def release_claim(self, row: JobRow) -> None:
        if row.claimed_key is not None:
            entry = self.claims.get((row.task, row.claimed_key))
            if entry is not None and entry.run.id == row.id and entry.completed_until is None:
                del self.claims[row.task, row.claimed_key]
            row.claimed_key = None

    def complete_claim(self, row: JobRow, done: CompletedKey, now: datetime) -> None:
        entry = self.claims.get((row.task, done.key))
        if (
            entry is None
            or entry.run.id == row.id
            or (entry.completed_until is not None and entry.completed_until <= now)
        ):
            self.claims[row.task, done.key] = ClaimEntry(row.run, now + done.retention)


class JobOrder:
    """Locks and dependencies in a job store in memory, by the rules of `acemq.jobs.stores.order`."""

    def __init__(self, data: JobData) -> None:
        self._data = data
        self._lines: dict[str, list[tuple[datetime, str]]] = {}
        """Unfinished jobs of each lock, the oldest first."""
        self._taken: set[str] = set()
        """Locks that a job has."""
        self._undecided: deque[JobRow] = deque()
        self._changed_locks: set[str] = set()
        self._is_collecting = False

    def link(self, row: JobRow, duplicates: Mapping[str, str]) -> None:
        """Make a new job known to its dependencies. `duplicates`: who has the keys of those not stored."""
        row.after = tuple(dict.fromkeys(duplicates.get(each, each) for each in row.after))
        row.unmet = set()
        row.failed = set()
        for job_id in row.after:
            parent = self._data.find(job_id)
            if parent is None or parent.state is JobState.DEAD:
                row.failed.add(job_id)
            if parent is None or parent.state is not JobState.SUCCEEDED:
                row.unmet.add(job_id)
            else:
                parent.keep_result()
            if parent is not None and job_id in row.unmet:
                parent.dependants = parent.dependants or []
                parent.dependants.append(row.id)
                row.created_at = max(row.created_at, parent.created_at + timedelta(microseconds=parent.id > row.id))

    def enter(self, row: JobRow) -> None:
        """Make a new or requeued job pending. Call it within `changes`."""
        if row.lock is not None:
            row.blocked = JobView.LOCKED
            insort(self._lines.setdefault(row.lock, []), (row.created_at, row.id))
            self._changed_locks.add(row.lock)
        if row.unmet:
            row.blocked = JobView.WAITING
            self._undecided.append(row)
        self._data.active.put(row, JobState.PENDING)
        if row.dependants:
            self._update_dependants(row)

    def ended(self, row: JobRow, now: datetime) -> None:
        was_blocked = row.blocked
        row.blocked = None
        if row.lock is None and not row.dependants:
            return
        with self.changes(now):
            if row.lock is not None:
                line = self._lines[row.lock]
                del line[bisect_left(line, (row.created_at, row.id))]
                self._changed_locks.add(row.lock)
                if not was_blocked:
                    self._taken.remove(row.lock)
            self._update_dependants(row)

    def has_dead_dependency(self, row: JobRow) -> bool:
        return not row.after_end and any(each in self._data.dead for each in row.failed or ())

    def forget_deleted(self, row: JobRow) -> None:
        if row.unmet and row.failed:
            row.unmet -= row.failed.difference(self._data.dead)
            row.failed &= row.unmet

    @contextmanager
    def changes(self, now: datetime) -> Generator[None]:
        """Apply the consequences at the end of the outermost block. A long chain would be too deep for recursion."""
        if self._is_collecting:
            yield
            return
        self._is_collecting = True
        try:
            yield
            while self._undecided:
                self._decide(self._undecided.popleft(), now)
            while self._changed_locks:
                self._pass_on(self._changed_locks.pop(), now)
        finally:
            self._is_collecting = False

    def _update_dependants(self, parent: JobRow) -> None:
        if parent.dependants:
            parent.keep_result()
        for row in map(self._data.find, parent.dependants or ()):
            if row is None or row.unmet is None or row.failed is None:
                continue
            if parent.state is JobState.DEAD:
                row.failed.add(parent.id)
            else:
                row.failed.discard(parent.id)
            if parent.state is JobState.SUCCEEDED:
                row.unmet.discard(parent.id)
            self._undecided.append(row)

    def _decide(self, row: JobRow, now: datetime) -> None:
        if row.blocked is not JobView.WAITING:
            if row.id in self._data.dead and row.reason is DeadReason.DEPENDENCY and not row.failed:
                self._revive(row, now)
        elif row.failed and not row.after_end:
            failed = min(row.failed)
            failure = dependency_failure(failed, is_deleted=self._data.find(failed) is None)
            self._data.bury(row, DeadReason.DEPENDENCY, now, failure)
        elif len(row.unmet or ()) == len(row.failed or ()):
            row.unmet = row.failed = None
            self._move(row, None if row.lock is None else JobView.LOCKED, now)
            if row.lock is not None:
                self._changed_locks.add(row.lock)

    def _revive(self, row: JobRow, now: datetime) -> None:
        data = self._data
        if row.dedupe is not None and row.dedupe.until is Until.DONE:
            if data.holder_of_dedupe_key(row.task, row.dedupe.key, now) is not None:
                return
            data.take_dedupe_key(row, now)
        del data.dead[row.id]
        row.finished_at = row.reason = row.last_error = None
        row.due_at = row.eligible_since = max(row.due_at, now)
        self.enter(row)
        data.changes.notify((row.queue,))

    def _pass_on(self, lock: str, now: datetime) -> None:
        line = self._lines[lock]
        if not line:
            del self._lines[lock]
        elif lock not in self._taken and (row := self._data.active.rows[line[0][1]]).blocked is JobView.LOCKED:
            self._taken.add(lock)
            self._move(row, None, now)

    def _move(self, row: JobRow, blocked: JobView | None, now: datetime) -> None:
        self._data.active.take(row)
        row.blocked = blocked
        row.due_at = row.eligible_since = max(row.due_at, now)
        self._data.active.put(row, JobState.PENDING)
        self._data.changes.notify((row.queue,))
