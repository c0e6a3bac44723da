"""The records that operators read, and their requests for changes."""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Literal

import msgspec

from acemq.errors import ConfigurationError
from acemq.jobs.values.job import GROUP_HEADER, DeadReason, JobState, JobView
from acemq.jobs.values.limits import Rate


class Place(StrEnum):
    """The three places where a store keeps jobs."""

    ACTIVE = "active"
    ARCHIVE = "archive"
    DEAD = "dead"


type HoldCause = Literal["breaker", "throttled", "group_rate", "task_rate", "queue_rate"]


class JobRecord(msgspec.Struct, frozen=True, kw_only=True):
    """A job as the store has it."""

    id: str
    task: str
    queue: str
    node: str = ""
    priority: int
    state: JobState
    view: JobView | None = None
    """Only a pending job has a view."""
    until: datetime | None = None
    """When the reason in `view` ends, if that is known."""
    held_by: HoldCause | None = None
    """The cause of the view `held`: an open breaker, or else the rate or throttled failure whose hold ends last."""
    reason: DeadReason | None = None
    """Why it is dead. In any other state, why an earlier attempt has failed, or why it was dead before a requeue."""
    due_at: datetime
    created_at: datetime
    eligible_since: datetime
    """First due time since the enqueue or the last requeue. The maximum age counts from it."""
    started_at: datetime | None = None
    finished_at: datetime | None = None
    fence: int
    attempt: int
    max_attempts: int | None = None
    max_age: timedelta | None = None
    retry_after_crash: bool = False
    interruptions: int = 0
    worker: str | None = None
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
    """Note of a succeeded job, for example which other job had already done its work."""
    scheduled_for: datetime | None = None
    schedule: str | None = None
    occurrence: str | None = None
    tags: tuple[str, ...] = ()
    created_by: str | None = None
    dedupe_key: str | None = None
    lock: str | None = None
    after: tuple[str, ...] = ()
    """Ids of its dependencies, also of those that have ended."""
    after_end: bool = False
    arguments: Mapping[str, object] | None = None
    """The arguments by parameter name, with `•••` for redacted values.

    `None`: they do not decode. `Jobs` sets it, not the store.
    """
    payload: str
    """The arguments as they are stored. `Jobs` shows `•••` if the task redacts any."""
    content_type: str
    headers: Mapping[str, str] = {}
    original_payload: str | None = None
    """The arguments before the first edit of a dead job."""
    revision: int = 1

    @property
    def group(self) -> str | None:
        return self.headers.get(GROUP_HEADER)


class JobStatus(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """A few fields of a `JobRecord`, for reading thousands of jobs."""

    id: str
    task: str
    state: JobState
    fence: int
    attempt: int
    dedupe_key: str | None = None
    cancel_note: str | None = None
    reason: DeadReason | None = None
    error_type: str | None = None
    """Only a dead job has a `reason` and an `error_type` here."""

    @property
    def has_ended(self) -> bool:
        return self.state in (JobState.SUCCEEDED, JobState.DEAD)


class AttemptRecord(msgspec.Struct, frozen=True, kw_only=True):
    """A run that did not end in the archive."""

    fence: int
    attempt: int
    counted: bool
    worker: str | None
    started_at: datetime | None
    ended_at: datetime
    outcome: Literal["retried", "given_back", "snoozed", "dead", "lost"]
    reason: DeadReason | None = None
    error_type: str | None = None
    text: str | None = None
    traceback: str | None = None
    retry_at: datetime | None = None


class JobFilter(msgspec.Struct, frozen=True, kw_only=True):
    """Selects jobs. All given fields must match. `since` is inclusive, `until` is not."""

    queue: str | None = None
    task: str | None = None
    reason: DeadReason | None = None
    fault: str | None = None
    tag: str | None = None
    created_by: str | None = None
    schedule: str | None = None
    since: datetime | None = None
    until: datetime | None = None
    state: JobState | None = None
    group: str | None = None
    lock: str | None = None
    dedupe_key: str | None = None
    """The key with which a job was enqueued, even if it has freed that since."""
    error: str | None = None
    """Only dead jobs with this text in their error or its class, in any case. Some stores fold only ASCII letters."""


class Cursor(msgspec.Struct, frozen=True):
    """Position of the last row of a page."""

    at: datetime
    id: str


class Page[T](msgspec.Struct, frozen=True):
    """A part of a list, which stays in order while jobs come and go."""

    rows: Sequence[T]
    next: Cursor | None = None
    """Pass it as `after` for the next page. `None`: this is the last."""


class Count(msgspec.Struct, frozen=True):
    """A number of jobs, or its lower bound."""

    value: int
    exact: bool = True
    """False: there are at least `value`."""


class QueueView(msgspec.Struct, frozen=True, kw_only=True):
    """A queue: its counts, its oldest due jobs, its pause and its cap."""

    name: str
    pending: int = 0
    is_exact: bool = True
    """False: at least so many jobs are pending. A database stops counting at 10,000."""
    locked: int = 0
    """The number of pending jobs that are behind another job with their lock. They cause no lag."""
    waiting: int = 0
    """The number of pending jobs that wait for a dependency. They cause no lag."""
    suspended: int = 0
    """The number of pending jobs that sleep, or wait for a signal or for children. They cause no lag."""
    fetched: int = 0
    running: int = 0
    oldest_due: datetime | None = None
    """Due time of the oldest job that could run now. After a hold by a rate limit, the end of that hold."""
    oldest_paused: datetime | None = None
    """Due time of the oldest job that waits because the queue is paused."""
    oldest_held: datetime | None = None
    """Due time of the oldest job that waits for a circuit breaker or a rate limit."""
    paused_since: datetime | None = None
    paused_by: str | None = None
    note: str | None = None
    cap: int | None = None
    group_cap: int | None = None
    held_groups: int = 0
    """The number of groups that have used up their rate, or that a throttled failure holds."""
    rate: Rate | None = None
    keep_done: timedelta | None = None
    """Retention of its succeeded jobs. `None`: that of `Retention`."""
    keep_dead: timedelta | None = None
    revision: int = 1


class GroupView(msgspec.Struct, frozen=True, kw_only=True):
    """The jobs of one group in a queue."""

    name: str
    pending: int
    """The number of pending jobs, including those that are due later, suspended or blocked."""
    running: int
    """Fetched or running."""
    held_until: datetime | None = None
    """The end of the group's wait for its rate, or of its hold after a throttled failure."""


class Fault(msgspec.Struct, frozen=True, kw_only=True):
    """Dead jobs with one cause."""

    fault: str
    reason: DeadReason
    error_type: str | None
    text: str | None
    """Their error. If their errors differ, it is the first line, with `#` for each word that differs."""
    count: int
    first: datetime
    last: datetime
    sample: str
    """Id of one of these jobs."""


class Point(msgspec.Struct, frozen=True, kw_only=True):
    """Runs of one outcome that ended within one step of time."""

    at: datetime
    queue: str
    task: str
    outcome: str
    count: int
    total: timedelta
    longest: timedelta


class Actor(msgspec.Struct, frozen=True, kw_only=True):
    """Who changes something, and through what."""

    by: str
    via: Literal["cli", "deck", "admin", "api", "code"] = "code"
    request: str | None = None
    """What was asked for, in at most 255 characters. Unless you give it, a requeue or purge puts its filter here."""

    def __post_init__(self) -> None:
        if not isinstance(self.by, str) or not 0 < len(self.by) <= 128:  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(f"by={self.by!r} must name who does this, in 1 to 128 characters")


class JobEdit(msgspec.Struct, frozen=True, kw_only=True):
    """Changes to a pending or dead job. A field that is `None` stays as it is."""

    id: str
    revision: int
    """Revision that the editor has seen. The edit fails if the job has been changed since."""
    payload: str | None = None
    content_type: str | None = None
    priority: int | None = None
    run_at: datetime | None = None
    note: str = ""


class JobRepair(msgspec.Struct, frozen=True, kw_only=True):
    """An entry that a dead job gets among its recorded steps, together with its requeue."""

    fence: int
    """A job that has run since it had this fencing token is skipped as `gone`."""
    name: str
    payload: str
    content_type: str
    detail: str
    """The detail of the audit record."""


SLOWEST_PER_SECOND = 0.001
"""The lowest rate of a requeue."""


class Requeue(msgspec.Struct, frozen=True, kw_only=True):
    """The options with which dead jobs are requeued."""

    inspected: bool = False
    """Whether a person has checked what the lost or abandoned run has done."""
    delay: timedelta = timedelta()
    priority: int | None = None
    per_second: float | None = None
    """Spreads their due times."""
    repair: JobRepair | None = None
    """It is given only with a single job."""


class Acted(msgspec.Struct, frozen=True, kw_only=True):
    """The result of an operator's call on several jobs."""

    affected: int = 0
    skipped: Mapping[str, int] = {}
    """Unchanged jobs by reason: `gone`, `key_held`, `dependency`, `needs_inspection`, `cancelled` or `over_cap`.

    A requeue with children also has `children` and `other_dead`.
    """
    sample: tuple[str, ...] = ()


class AuditRecord(msgspec.Struct, frozen=True, kw_only=True):
    """One action of an operator."""

    id: str
    at: datetime
    by: str
    via: str
    request: str | None = None
    action: str
    """The method of the store: `pause`, `resume`, `cap`, `cancel`, `edit`, `requeue`, `purge`, `reveal` and so on."""
    target: str
    """A queue, a task or the id of a job. Of several jobs, the place where they were."""
    affected: int = 0
    skipped: int = 0
    sample: tuple[str, ...] = ()
    detail: str | None = None
