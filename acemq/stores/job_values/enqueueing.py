"""Jobs on their way into a store."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from enum import StrEnum

import msgspec

from acemq.clock import check_duration
from acemq.errors import ConfigurationError, JobRefusedError

DEDUPE_KEY_LIMIT = 255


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
    """When the key is free again. A timedelta counts from the enqueue, even if the job ends sooner."""

    def __post_init__(self) -> None:
        if not isinstance(self.key, str) or not 0 < len(self.key) <= DEDUPE_KEY_LIMIT:  # pyright: ignore[reportUnnecessaryIsInstance]
            raise JobRefusedError("dedupe key", self.key, f"must be a text of 1 to {DEDUPE_KEY_LIMIT} characters")
        if not isinstance(self.until, Until):
            if not isinstance(self.until, timedelta):  # pyright: ignore[reportUnnecessaryIsInstance]
                raise ConfigurationError(f"until={self.until!r} must be Until.STARTED, Until.DONE or a timedelta")
            check_duration("until", self.until)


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
    """Jobs with one lock run one at a time, the oldest first. `acemq.stores.job_order` has the rules."""
    after: tuple[str, ...] = ()
    """Ids of its dependencies: stored jobs, or earlier ones of its batch. For a duplicate, the key's job counts."""
    after_end: bool = False
    """Whether it runs also if a dependency is dead."""


class Inserted(msgspec.Struct, frozen=True, gc=False):
    id: str
    was_new: bool = True
    """False: `id` is the job that has the dedupe key."""
