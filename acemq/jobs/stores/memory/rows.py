"""The rows of a job store in memory: one for each job, and one for each queue."""

from collections import Counter
from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, Literal

import msgspec

from acemq.jobs.stores.rules import needs_inspection
from acemq.jobs.stores.transitions import RunFacts
from acemq.jobs.values import (
    AttemptRecord,
    DeadReason,
    Dedupe,
    EncodedResult,
    FencedId,
    JobRecord,
    JobState,
    JobView,
    KeptResult,
    NewJob,
    RateLimit,
    Restart,
)
from acemq.jobs.values.limits import LONGEST_RETENTION


class JobRow(msgspec.Struct, kw_only=True):
    """A job. Fields that `JobRecord` has too have the same name there."""

    id: str
    task: str
    queue: str
    node: str
    priority: int
    state: JobState = JobState.PENDING
    waiting: JobView | None = None
    """Why the job is due later."""
    reason: DeadReason | None = None
    due_at: datetime
    created_at: datetime
    eligible_since: datetime
    scheduled_for: datetime
    schedule: str | None = None
    scope: str = ""
    occurrence: str | None = None
    started_at: datetime | None = None
    finished_at: datetime | None = None
    fence: int = 0
    attempt: int = 0
    max_attempts: int | None
    max_age: timedelta | None
    retry_after_crash: bool
    interruptions: int = 0
    worker: str | None = None
    fetch_id: str | None = None
    lease_until: datetime | None = None
    breaker: int | None = None
    progress: int | None = None
    progress_note: str | None = None
    cancel_requested_by: str | None = None
    cancel_note: str | None = None
    requeued_by: str | None = None
    last_error: str | None = None
    error_type: str | None = None
    traceback: str | None = None
    fault: str | None = None
    abandoned: bool = False
    outcome: Literal["succeeded", "duplicate"] | None = None
    note: str | None = None
    tags: tuple[str, ...]
    created_by: str | None
    dedupe: Dedupe | None
    lock: str | None = None
    after: tuple[str, ...] = ()
    after_end: bool = False
    blocked: JobView | None = None
    """`LOCKED` or `WAITING`: the job is pending, but in no sub-queue."""
    unmet: set[str] | None = None
    """Dependencies that have not succeeded, until its wait ends."""
    failed: set[str] | None = None
    """The jobs in `unmet` that are dead."""
    dependants: list[str] | None = None
    claimed_key: str | None = None
    """Idempotency key that the job has claimed."""
    payload: str
    content_type: str
    headers: Mapping[str, str]
    original_payload: str | None = None
    revision: int = 1
    attempts: list[AttemptRecord] = msgspec.field(default_factory=list[AttemptRecord])
    result: KeptResult | None = None
    recorded_steps: dict[str, EncodedResult] | None = None
    ticket: int = 0
    """Number of the job's entry in the heap of its sub-queue. Entries with another number are outdated."""
    group: str = ""
    """The group under which the indexes have the job. A debounce may change the header before they follow."""
    is_later: bool = False
    """The job has a group, and is not among the due jobs of that group yet."""

    @property
    def needs_inspection(self) -> bool:
        return needs_inspection(self.reason, abandoned=self.abandoned, retry_after_crash=self.retry_after_crash)

    @property
    def dedupe_key(self) -> str | None:
        return None if self.dedupe is None else self.dedupe.key

    @property
    def run(self) -> FencedId:
        return FencedId(self.id, self.fence)

    def keep_result(self) -> None:
        """Let the result last as long as the job."""
        if self.result is not None:
            self.result = KeptResult(self.result.value, LONGEST_RETENTION)

    def restart(self, new: Restart) -> None:
        forgotten = set(new.forget)
        kept = {name: entry for name, entry in (self.recorded_steps or {}).items() if name not in forgotten}
        self.recorded_steps = kept | dict(new.entries)
        self.payload = new.payload
        self.content_type = new.content_type
        self.original_payload = None
        self.revision += 1
        self.attempt = self.interruptions = 0

    def has_expired_result(self, now: datetime) -> bool:
        return self.result is not None and self.finished_at is not None and self.finished_at + self.result.keep <= now

    def facts(self, now: datetime) -> RunFacts:
        return RunFacts(
            attempt=self.attempt,
            max_attempts=self.max_attempts,
            age=now - self.eligible_since,
            max_age=self.max_age,
            interruptions=self.interruptions,
            retry_after_crash=self.retry_after_crash,
            is_cancelled=self.cancel_requested_by is not None,
        )

    def record(self) -> JobRecord:
        shared: dict[str, Any] = {name: getattr(self, name) for name in _SHARED}
        # As in a database, only the attempts have these fields until the job is dead.
        if self.state is not JobState.DEAD:
            shared.update(error_type=None, traceback=None, fault=None)
        return JobRecord(dedupe_key=self.dedupe_key, **shared)


_SHARED = tuple(name for name in JobRecord.__struct_fields__ if name in JobRow.__struct_fields__)


def new_row(job: NewJob, now: datetime) -> JobRow:
    due = now + job.delay if job.run_at is None else max(job.run_at.astimezone(now.tzinfo), now)
    return JobRow(
        id=job.id,
        task=job.task,
        queue=job.queue,
        node=job.node,
        priority=job.priority,
        waiting=JobView.DELAYED if due > now else None,
        due_at=due,
        created_at=now,
        eligible_since=due,
        scheduled_for=due,
        max_attempts=job.max_attempts,
        max_age=job.max_age,
        retry_after_crash=job.retry_after_crash,
        tags=job.tags,
        created_by=job.created_by,
        dedupe=job.dedupe,
        lock=job.lock,
        after=job.after,
        after_end=job.after_end,
        payload=job.payload,
        content_type=job.content_type,
        headers=dict(job.headers),
    )


class JobQueueRow:
    """A queue: its controls, and how many jobs it has in each state."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.cap: int | None = None
        self.group_cap: int | None = None
        self.limit: RateLimit | None = None
        self.paused_at: datetime | None = None
        self.paused_by: str | None = None
        self.note: str | None = None
        self.revision = 1
        self.counts: Counter[JobState | JobView] = Counter()
        self.wake_times: dict[str, datetime] = {}
        """The due time of each job that was suspended and has not been fetched since."""
        self.unfinished_of: Counter[str] = Counter()
        self.in_flight_of: Counter[str] = Counter()
        """This counter and `unfinished_of` count the jobs of each group."""

    def count(self, row: JobRow, change: int) -> None:
        self.counts[row.state] += change
        if change > 0 and row.waiting is JobView.SUSPENDED and row.state is JobState.PENDING:
            self.wake_times[row.id] = row.due_at
        elif row.id in self.wake_times:
            del self.wake_times[row.id]
        if row.blocked is not None:
            self.counts[row.blocked] += change
        if row.group:
            self.unfinished_of[row.group] += change
            self.in_flight_of[row.group] += 0 if row.state is JobState.PENDING else change
            if not self.unfinished_of[row.group]:
                del self.unfinished_of[row.group], self.in_flight_of[row.group]

    @property
    def in_flight(self) -> int:
        return self.counts[JobState.FETCHED] + self.counts[JobState.RUNNING]

    @property
    def has_room(self) -> bool:
        return self.cap is None or self.in_flight < self.cap
