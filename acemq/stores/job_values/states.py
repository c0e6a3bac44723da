"""The states of a job, and the reasons for them."""

from __future__ import annotations

from enum import StrEnum


class JobState(StrEnum):
    """Where a job is. A store keeps exactly one state for each job."""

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
    """Due later, without a failure: its idempotency key is in use, or its handler released it."""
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

    @property
    def meaning(self) -> str:
        """What has happened."""
        return _EXPLAINED[self][0]

    @property
    def next_step(self) -> str:
        """What an operator can safely do."""
        return _EXPLAINED[self][1]


_EXPLAINED = {
    "fatal": ("an error that no retry can repair", "correct the arguments or the code, then requeue"),
    "rejected": ("the handler refused the job", "read its reason in the error"),
    "unreadable": (
        "the arguments or a stored result do not fit the function",
        "edit the arguments or deploy a version that reads them; requeue",
    ),
    "transient": ("every attempt failed", "repair what the task needs, then requeue all jobs with this fault"),
    "throttled": ("the last attempt met a rate limit", "wait, then requeue a few at a time"),
    "timeout": ("the last attempt took too long", "raise the limit or split the work; if abandoned, check its effects"),
    "expired": ("the next attempt would come after the maximum age", "requeue if the work is still wanted"),
    "exhausted": ("the last attempt lost its worker, or the limit was lowered", "find what kills the worker"),
    "interrupted": ("more than 20 stops interrupted it", "give workers a longer drain, or make the work resumable"),
    "zombie": ("its worker was lost; the work may be half done", "check its effects, then requeue with inspected=True"),
    "cancelled": ("a person or program cancelled it", "none, or requeue"),
    "node_missing": ("no worker of its node fetched it", "start a worker there and requeue, or purge"),
    "dependency": ("a job that it waited for is dead", "requeue the job that failed first; this one then waits again"),
}


class CancelResult(StrEnum):
    """What a request to cancel a job has achieved."""

    DONE = "done"
    """The job had not started, and is dead now."""
    REQUESTED = "requested"
    """The job is running. Its worker cancels the handler."""
    TOO_LATE = "too_late"
    """The job has ended."""
    UNKNOWN = "unknown"
