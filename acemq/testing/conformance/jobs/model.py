"""A job store in the plainest possible code, with which a random run compares the store under test."""

from collections import Counter
from collections.abc import Sequence
from datetime import datetime, timedelta

import msgspec

from acemq.jobs.values import (
    Bury,
    CancelResult,
    DeadReason,
    Dedupe,
    FencedId,
    GiveBack,
    Inserted,
    JobOutcome,
    JobState,
    NewJob,
    Recovered,
    Retry,
    Snooze,
    Succeed,
    Until,
)

FETCH_LEASE = timedelta(seconds=15)
HEARTBEAT_TIMEOUT = timedelta(minutes=1)
IN_FLIGHT = (JobState.FETCHED, JobState.RUNNING)
ENDED = (JobState.SUCCEEDED, JobState.DEAD)


class ModelJob(msgspec.Struct):
    id: str
    task: str
    queue: str
    priority: int
    due_at: datetime
    created_at: datetime
    eligible_since: datetime
    dedupe: Dedupe | None
    state: JobState = JobState.PENDING
    reason: DeadReason | None = None
    fence: int = 0
    attempt: int = 0
    interruptions: int = 0
    lease_until: datetime | None = None
    is_cancelled: bool = False
    is_idempotent: bool = False
    max_attempts: int | None = None
    max_age: timedelta | None = None

    def wait(self, due_at: datetime) -> bool:
        self.state = JobState.PENDING
        self.due_at = due_at
        return True

    def is_too_late(self, due_at: datetime) -> bool:
        return self.max_age is not None and due_at > self.eligible_since + self.max_age

    @property
    def is_used_up(self) -> bool:
        return self.max_attempts is not None and self.attempt >= self.max_attempts


class Model:
    """Every call looks at all jobs. `now` is set by the caller."""

    def __init__(self, now: datetime) -> None:
        self.now = now
        self.jobs: dict[str, ModelJob] = {}
        self.paused: set[str] = set()
        self.caps: dict[str, int] = {}
        self.keys: dict[tuple[str, str], tuple[str, datetime | None]] = {}

    def insert(self, job: NewJob) -> Inserted:
        if job.dedupe is not None:
            holder = self._holder(job.task, job.dedupe.key)
            if holder is not None:
                return Inserted(holder, was_new=False)
        due = self.now + job.delay
        self.jobs[job.id] = ModelJob(job.id, job.task, job.queue, job.priority, due, self.now, due, job.dedupe)
        self._take_key(self.jobs[job.id])
        return Inserted(job.id)

    def _take_key(self, job: ModelJob) -> None:
        if job.dedupe is not None:
            until = job.dedupe.until
            self.keys[job.task, job.dedupe.key] = job.id, None if isinstance(until, Until) else self.now + until

    def _holder(self, task: str, key: str) -> str | None:
        holder, expires = self.keys.get((task, key), (None, None))
        return None if expires is not None and expires <= self.now else holder

    def _free_key(self, job: ModelJob, *when: Until) -> None:
        if job.dedupe is not None and job.dedupe.until in when and self._holder(job.task, job.dedupe.key) == job.id:
            del self.keys[job.task, job.dedupe.key]

    def _end(self, job: ModelJob, state: JobState, reason: DeadReason | None = None) -> bool:
        self._free_key(job, Until.DONE, Until.STARTED)
        job.state = state
        job.reason = reason
        return True

    def fetch(self, queue: str, tasks: Sequence[str], most: int) -> list[FencedId]:
        active = sum(job.state in IN_FLIGHT for job in self.jobs.values() if job.queue == queue)
        room = max(0, self.caps[queue] - active) if queue in self.caps else most
        due = [
            job
            for job in self.jobs.values()
            if job.state is JobState.PENDING and job.queue == queue and job.task in tasks and job.due_at <= self.now
        ]
        due.sort(key=lambda job: (-job.priority, job.due_at, job.created_at, job.id))
        taken = [] if queue in self.paused else due[: min(most, room)]
        for job in taken:
            job.state = JobState.FETCHED
            job.lease_until = self.now + FETCH_LEASE
            job.fence += 1
        return [FencedId(job.id, job.fence) for job in taken]

    def find(self, run: FencedId, *states: JobState) -> ModelJob | None:
        job = self.jobs.get(run.id)
        return job if job is not None and job.fence == run.fence and job.state in states else None

    def start(self, run: FencedId, *, max_attempts: int, max_age: timedelta, is_idempotent: bool) -> bool:
        job = self.find(run, *IN_FLIGHT)
        if job is None or job.state is JobState.RUNNING:
            return job is not None
        if job.queue in self.paused:
            return False
        self._free_key(job, Until.STARTED)
        job.state = JobState.RUNNING
        job.lease_until = self.now + HEARTBEAT_TIMEOUT
        job.attempt += 1
        job.max_attempts = max_attempts
        job.max_age = max_age
        job.is_idempotent = is_idempotent
        return True

    def release(self, run: FencedId) -> bool:
        job = self.find(run, JobState.FETCHED)
        return job is not None and job.wait(job.due_at)

    def release_all(self, queue: str) -> list[FencedId]:
        """Release the fetched jobs of a queue, and return their runs."""
        fetched = [job for job in self.jobs.values() if job.queue == queue and job.state is JobState.FETCHED]
        return [FencedId(job.id, job.fence) for job in fetched if job.wait(job.due_at)]

    def heartbeat(self, runs: Sequence[FencedId]) -> set[FencedId]:
        kept = {run for run in runs if self.find(run, JobState.RUNNING)}
        for run in kept:
            self.jobs[run.id].lease_until = self.now + HEARTBEAT_TIMEOUT
        return kept

    def settle(self, outcome: JobOutcome) -> bool:
        job = self.find(outcome.job, JobState.RUNNING)
        if job is None:
            return False
        match outcome:
            case Succeed():
                return self._end(job, JobState.SUCCEEDED)
            case Bury(reason=reason):
                return self._end(job, JobState.DEAD, reason)
            case _ if job.is_cancelled:
                return self._end(job, JobState.DEAD, DeadReason.CANCELLED)
            case Retry(reason=reason) if job.is_used_up:
                return self._end(job, JobState.DEAD, reason)
            case Retry(delay=delay) | Snooze(delay=delay) if job.is_too_late(self.now + delay):
                return self._end(job, JobState.DEAD, DeadReason.EXPIRED)
            case GiveBack(most=most) if job.interruptions >= most:
                return self._end(job, JobState.DEAD, DeadReason.INTERRUPTED)
            case Retry(delay=delay):
                return job.wait(self.now + delay)
            case Snooze(delay=delay):
                job.attempt -= 1
                return job.wait(self.now + delay)
            case GiveBack():
                job.attempt -= 1
                job.interruptions += 1
                return job.wait(self.now)

    def recover(self) -> Recovered:
        expired = [job for job in self.jobs.values() if job.state in IN_FLIGHT]
        lost = [job for job in expired if job.lease_until is not None and job.lease_until < self.now]
        return Recovered(**Counter(self._recover(job) for job in lost))

    def _recover(self, job: ModelJob) -> str:
        if job.state is JobState.FETCHED:
            job.wait(job.due_at)
            return "released"
        due = self.now + min(timedelta(seconds=10 * job.attempt), timedelta(minutes=5))
        reasons = {
            DeadReason.ZOMBIE: not job.is_idempotent,
            DeadReason.CANCELLED: job.is_cancelled,
            DeadReason.EXHAUSTED: job.is_used_up,
            DeadReason.EXPIRED: job.is_too_late(due),
        }
        for reason, applies in reasons.items():
            if applies:
                self._end(job, JobState.DEAD, reason)
                return reason.value
        job.wait(due)
        return "retried"

    def cancel(self, job_id: str) -> CancelResult:
        job = self.jobs.get(job_id)
        if job is None:
            return CancelResult.UNKNOWN
        if job.state in ENDED:
            return CancelResult.TOO_LATE
        job.is_cancelled = True
        if job.state is JobState.RUNNING:
            return CancelResult.REQUESTED
        self._end(job, JobState.DEAD, DeadReason.CANCELLED)
        return CancelResult.DONE

    def requeue(self, job_id: str) -> str:
        """Return `requeued`, or why not."""
        job = self.jobs.get(job_id)
        if job is None or job.state is not JobState.DEAD:
            return "gone"
        if job.reason is DeadReason.ZOMBIE and not job.is_idempotent:
            return "needs_inspection"
        if job.dedupe is not None and job.dedupe.until is Until.DONE:
            if self._holder(job.task, job.dedupe.key) is not None:
                return "key_held"
            self._take_key(job)
        job.attempt = job.interruptions = 0
        job.is_cancelled = False
        job.eligible_since = self.now
        job.wait(self.now)
        return "requeued"

    def purge(self, job_id: str) -> int:
        job = self.jobs.get(job_id)
        if job is None or job.state is not JobState.DEAD:
            return 0
        del self.jobs[job_id]
        return 1
