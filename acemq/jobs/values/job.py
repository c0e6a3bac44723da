"""A job on its way into a store, and its states there."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from enum import StrEnum
from typing import TYPE_CHECKING

import msgspec

from acemq.core.clock import Duration, convert_durations
from acemq.errors import ConfigurationError, JobRefusedError

DEDUPE_KEY_LIMIT = 255
GROUP_LIMIT = 128
GROUP_HEADER = "acemq-group"
"""Names the group of a job. As a header, it passes through schedules and dead jobs unchanged."""


class Until(StrEnum):
    """How long a dedupe key belongs to its job."""

    STARTED = "started"
    """The key is free once the job has started."""
    DONE = "done"
    """The key is free once the job has succeeded or is dead."""


class Dedupe(msgspec.Struct, frozen=True):
    """A key that only one job of a task can have at a time. Further jobs with this key are not stored."""

    key: str
    until: Until | timedelta = msgspec.field()
    """Decides when the key is free again. A duration counts from the enqueue, even if the job ends sooner."""
    replace: bool = False
    """Debounce: the job that waits with this key gets the arguments, headers and due time of the new one.

    The job keeps its id, queue, priority, tags, lock and place under that lock. If new calls keep coming within
    `delay`, it never runs. If the job is already running or being fetched, a new one is stored; add `lock=` so that the
    two do not overlap. A new one is also stored if the call names a lock that the job lacks. Both jobs then run, in any
    order.
    """

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(self, key: str, until: Until | Duration, replace: bool = ...) -> None: ...

    def __post_init__(self) -> None:
        if not isinstance(self.key, str) or not 0 < len(self.key) <= DEDUPE_KEY_LIMIT:  # pyright: ignore[reportUnnecessaryIsInstance]
            raise JobRefusedError("dedupe key", self.key, f"must be a text of 1 to {DEDUPE_KEY_LIMIT} characters")
        if not isinstance(self.until, Until):
            if not isinstance(self.until, timedelta | int | float):  # pyright: ignore[reportUnnecessaryIsInstance]
                raise ConfigurationError(
                    f"until={self.until!r} must be Until.STARTED, Until.DONE, a timedelta or a number of seconds"
                )
            convert_durations(self, "until")
        if type(self.replace) is not bool:
            raise ConfigurationError(f"replace={self.replace!r} must be True or False")
        if self.replace and self.until is not Until.STARTED:
            raise ConfigurationError("replace=True changes only a job that has not started; give until=Until.STARTED")


class NewJob(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """A job to be stored."""

    id: str
    """UUIDv7, made by the library."""
    task: str
    queue: str
    node: str = ""
    """The only node that may run it. Empty: any."""
    priority: int = 0
    delay: timedelta = timedelta()
    """Counts on the store's clock."""
    run_at: datetime | None = None
    payload: str
    """The encoded arguments, by parameter name."""
    content_type: str = "application/json"
    headers: Mapping[str, str] = {}
    tags: tuple[str, ...] = ()
    created_by: str | None = None
    dedupe: Dedupe | None = None
    max_attempts: int | None = None
    max_age: timedelta | None = None
    retry_after_crash: bool = False
    lock: str | None = None
    """Jobs with one lock run one at a time, the oldest first. `acemq.jobs.stores.order` has the rules."""
    after: tuple[str, ...] = ()
    """Ids of its dependencies: stored jobs, or earlier ones of its batch. For a duplicate, the key's job counts."""
    after_end: bool = False
    """Whether it runs also if a dependency is dead."""
    aliases: tuple[str, ...] = ()
    """Former names of its task, if it has a dedupe key. A job that has the key under one of them counts too."""

    @property
    def group(self) -> str | None:
        return self.headers.get(GROUP_HEADER)


class Inserted(msgspec.Struct, frozen=True, gc=False):
    id: str
    was_new: bool = True
    """False: `id` is the job that has the dedupe key."""
    created_at: datetime | None = None
    """The time of the insert, by the store's clock. A store need not say it."""


class JobState(StrEnum):
    """The stage that a job has reached. A store keeps exactly one state for each job."""

    PENDING = "pending"
    FETCHED = "fetched"
    """A worker has fetched the job, but not started it."""
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    DEAD = "dead"


class JobView(StrEnum):
    """Why a pending job does not run yet. It is found out when the job is read, and never stored."""

    WAITING = "waiting"
    """A job in its `after` has not ended."""
    LOCKED = "locked"
    """Another job with its lock comes first."""
    DELAYED = "delayed"
    """Due later, and never tried."""
    RETRYING = "retrying"
    """Due later, after a failed attempt."""
    BUSY = "busy"
    """Due later, without a failure: its idempotency key is in use, or its handler has put it off."""
    SUSPENDED = "suspended"
    """Its handler sleeps, or waits for a signal."""
    HELD = "held"
    """The circuit breaker of its task is open, or a rate limit is used up."""
    PAUSED = "paused"
    """Its queue is paused."""
    UNSERVED = "unserved"
    """Due, but no live worker serves its queue and task."""
    READY = "ready"


class DeadReason(StrEnum):
    """Why a job is dead."""

    FATAL = "fatal"
    REJECTED = "rejected"
    UNREADABLE = "unreadable"
    TRANSIENT = "transient"
    THROTTLED = "throttled"
    TIMEOUT = "timeout"
    EXPIRED = "expired"
    EXHAUSTED = "exhausted"
    INTERRUPTED = "interrupted"
    ZOMBIE = "zombie"
    CANCELLED = "cancelled"
    NODE_MISSING = "node_missing"
    DEPENDENCY = "dependency"
    COMPENSATED = "compensated"
    UNRESOLVED = "unresolved"

    @property
    def meaning(self) -> str:
        """The cause, in a few words."""
        return _EXPLAINED[self][0]

    @property
    def next_step(self) -> str:
        """A safe action for an operator."""
        return _EXPLAINED[self][1]


_EXPLAINED = {
    "fatal": ("an error that no retry can repair", "correct the arguments or the code, then requeue"),
    "rejected": ("the handler refused the job", "read its reason in the error"),
    "unreadable": (
        "the arguments or a stored result do not fit the function",
        "deploy a version that fits, or edit the arguments; requeue",
    ),
    "transient": ("every attempt failed", "repair what the task needs, then requeue all jobs with this fault"),
    "throttled": ("the last attempt met a rate limit", "wait, then requeue a few at a time"),
    "timeout": ("the last attempt took too long", "raise the limit or split the work; if abandoned, check its effects"),
    "expired": ("its next run would come after its expiry or maximum age", "requeue if the work is still wanted"),
    "exhausted": ("the last attempt lost its worker, or the limit was lowered", "find what kills the worker"),
    "interrupted": (
        "a stop cut its only attempt, or more than 20 stops interrupted it",
        "check its effects, then requeue it as inspected; give workers a longer drain, or make the work resumable",
    ),
    "zombie": ("its worker was lost; the work may be half done", "check its effects, then requeue it as inspected"),
    "cancelled": ("a person or program cancelled it", "none, or requeue"),
    "node_missing": ("no worker of its node fetched it", "start a worker there and requeue, or purge"),
    "dependency": ("a job that it waited for is dead", "requeue the job that failed first; this one then waits again"),
    "compensated": ("a saga has undone its steps", "none; to try again, enqueue a new job"),
    "unresolved": (
        "a saga could not undo all its steps",
        "repair the cause, then requeue to undo the rest; after an unknown outcome, repair by hand and purge",
    ),
}


class CancelResult(StrEnum):
    """The result of a request to cancel a job."""

    DONE = "done"
    """The job had not started, and is dead now."""
    REQUESTED = "requested"
    """The job is running. Its worker cancels the handler."""
    TOO_LATE = "too_late"
    """The job had ended. With `children=True`, its children are cancelled all the same."""
    UNKNOWN = "unknown"
