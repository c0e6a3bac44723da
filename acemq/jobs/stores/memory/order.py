"""Locks and dependencies in a job store in memory, by the rules of `acemq.jobs.stores.order`."""

from bisect import bisect_left, insort
from collections import deque
from collections.abc import Generator, Mapping
from contextlib import contextmanager
from datetime import datetime, timedelta

from acemq.jobs.stores.memory.rows import JobRow
from acemq.jobs.stores.order import dependency_failure
from acemq.jobs.values import DeadReason, JobState, JobView, Until
lazy from acemq.jobs.stores.memory.data import JobData


class JobOrder:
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
        was_blocked, row.blocked = row.blocked, None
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
