"""How a run of a job ends."""

from __future__ import annotations

from datetime import timedelta
from typing import Literal, TypeAlias

import msgspec

from acemq.stores.job_values.results import KeptResult
from acemq.stores.job_values.running import (
    FencedId,
)
from acemq.stores.job_values.states import DeadReason


class FailureText(msgspec.Struct, frozen=True, kw_only=True):
    """A failure as text, cut to the limits."""

    error_type: str
    text: str
    traceback: str = ""
    fault: str = ""
    """Hash of reason, error type and place in the user's code. Failures with one cause have the same."""


class CompletedKey(msgspec.Struct, frozen=True):
    """An idempotency key whose work is done, and how long that is remembered."""

    key: str
    retention: timedelta


class Succeed(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    job: FencedId
    completed: CompletedKey | None = None
    duplicate_of: str | None = None
    """The job that had completed the idempotency key. This one did not run."""
    note: str = ""
    result: KeptResult | None = None


class Retry(msgspec.Struct, frozen=True, kw_only=True):
    """Run the job again after `delay`. Beyond its limit of attempts or its maximum age, the store makes it dead."""

    job: FencedId
    delay: timedelta
    reason: DeadReason
    """Why the job is dead if this was its last attempt."""
    failure: FailureText


class GiveBack(msgspec.Struct, frozen=True, kw_only=True):
    """Return a job that a shutdown has interrupted. The attempt does not count."""

    job: FencedId
    most: int = 20
    """After this many interruptions the job is dead."""


class Snooze(msgspec.Struct, frozen=True, kw_only=True):
    """Run the job later. The attempt does not count."""

    job: FencedId
    delay: timedelta


class Bury(msgspec.Struct, frozen=True, kw_only=True):
    """Make the job dead."""

    job: FencedId
    reason: DeadReason
    failure: FailureText | None = None
    abandoned: bool = False
    """The handler ignored its cancellation, and may still run."""


JobOutcome: TypeAlias = Succeed | Retry | GiveBack | Snooze | Bury


class Recovered(msgspec.Struct, frozen=True, kw_only=True):
    """How many jobs of lost workers one call has recovered, by what happened to them."""

    released: int = 0
    retried: int = 0
    zombie: int = 0
    exhausted: int = 0
    expired: int = 0
    cancelled: int = 0
    node_missing: int = 0

    @property
    def total(self) -> int:
        return sum(msgspec.structs.astuple(self))


class JobClaim(msgspec.Struct, frozen=True):
    """Answer to a claim of an idempotency key."""

    answer: Literal["claimed", "duplicate", "in_progress"]
    job_id: str | None = None
    """The job that has completed the key, or is working on it."""
