"""Schedules and their occurrences."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Literal

import msgspec

from acemq.jobs.values.job import NewJob
from acemq.jobs.values.records import Actor

REMOVED_AT = "its last revision was "
"""Begins the detail of a removal in the audit. A new schedule of that name counts on from the number that follows."""
NODE_TIMEOUT = timedelta(days=1)
"""Time after which a due job that its node has not fetched is dead, unless its schedule has another."""
NODE_KEPT = timedelta(days=90)
"""Age of a node's `checked_until` at which the retention deletes it. A live node moves it at least daily."""


class Misfire(StrEnum):
    """Decides which occurrences of a schedule still get a job when they are late, for example after an outage."""

    SKIP = "skip"
    """No late occurrence gets a job."""
    LATEST = "latest"
    """The newest occurrence within the window gets a job."""
    ALL = "all"
    """Each occurrence within the window gets a job, the oldest first."""


class Overlap(StrEnum):
    """Whether an occurrence gets a job while an earlier job of its schedule has not ended."""

    SKIP = "skip"
    ALLOW = "allow"


class Scope(StrEnum):
    """Whether an occurrence gets one job in all, or one for each node."""

    CLUSTER = "cluster"
    NODE = "node"

    def on(self, node: str) -> str:
        """Return the scope of the occurrences that this node records: `cluster` or `node/{node}`."""
        return f"node/{node}" if self is Scope.NODE else self.value


class ScheduledCall(msgspec.Struct, frozen=True, kw_only=True):
    """The values that all jobs of a schedule have in common. The fields are those of `NewJob`."""

    task: str
    queue: str
    priority: int = 0
    payload: str
    content_type: str = "application/json"
    headers: Mapping[str, str] = {}
    tags: tuple[str, ...] = ()
    created_by: str | None = None
    max_attempts: int | None = None
    max_age: timedelta | None = None
    retry_after_crash: bool = False
    lock: str | None = None


class ScheduleRecord(msgspec.Struct, frozen=True, kw_only=True):
    """A schedule as the store has it."""

    name: str
    cron: str
    zone: str = "UTC"
    call: ScheduledCall
    misfire: Misfire = Misfire.LATEST
    window: timedelta = timedelta(days=1)
    tolerance: timedelta = timedelta(seconds=60)
    overlap: Overlap = Overlap.SKIP
    scope: Scope = Scope.CLUSTER
    node_timeout: timedelta = NODE_TIMEOUT
    enabled: bool = True
    version: int = 1
    """Version of the declaration in code."""
    declared: str = ""
    """Digest of that declaration. Edits leave it unchanged."""
    revision: int = 1
    """Grows with each change."""
    edited_by: str | None = None
    edited_at: datetime | None = None
    checked_until: datetime | None = None
    """All occurrences until then are recorded, in the reader's scope. `None`: the reader's node has not begun."""
    unreadable: str | None = None
    """Why the stored options do not decode. The record then has default options, and the schedule makes no jobs."""


class ScheduleChange(msgspec.Struct, frozen=True, kw_only=True):
    record: ScheduleRecord
    """The schedule with its new revision. Its `checked_until` is ignored."""
    restart: bool
    """Advance `checked_until` of every scope to now, never back. The scope `cluster` is created if it is missing."""
    kept_times: tuple[datetime, ...] = ()
    """Occurrences that `restart` does not pass, the oldest first. See `restart_from`."""
    actor: Actor | None = None
    """With an actor, the change is audited as `edit_schedule`."""
    detail: str = ""
    follows_removal: bool = False
    """The name must be free, although the revision is not 1. Only a store that audits `REMOVED_AT` gets this."""

    @property
    def expected_revision(self) -> int:
        """The revision that the store must have for this change. A missing schedule has 0."""
        return 0 if self.follows_removal else self.record.revision - 1

    def restart_from(self, checked_until: datetime, now: datetime) -> datetime:
        """Return the new `checked_until` of a scope: now, or just before the first kept time that it has not seen."""
        kept = (each - timedelta.resolution for each in self.kept_times if checked_until < each <= now)
        return next(kept, max(checked_until, now))


class Occurrence(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of one due instant of a schedule, or of a manual run."""

    id: str
    """`{name}:{UTC yyyymmddHHMMSS}:{scope}`, or `{name}:manual:{job id}`.

    A manual run for a due time has the first form, with `:manual` added if that id is taken.
    """
    name: str
    scope: str
    """`cluster` or `node/{node}`."""
    due_at: datetime
    outcome: Literal["made", "skipped", "missed"]
    job_id: str | None = None
    """The job that was made. If skipped, the job that had not ended."""
    count: int = 1
    """Missed occurrences in a row have one record, and `due_at` is the first."""
    made_at: datetime
    triggered_by: str | None = None


class NewOccurrence(msgspec.Struct, frozen=True):
    """An occurrence to be recorded. Its job takes `schedule`, `occurrence` and `scheduled_for` from it."""

    occurrence: Occurrence
    job: NewJob | None
    """`None` if it was missed. A job has no dedupe key, and waits for no other job."""


class Tick(msgspec.Struct, frozen=True, kw_only=True):
    """Moves `checked_until` of one scope of a schedule from `seen` to `until`, and records the occurrences between."""

    name: str
    scope: str
    revision: int
    seen: datetime | None
    """`None`: the scope is new."""
    until: datetime
    overlap: Overlap
    due: tuple[NewOccurrence, ...] = ()
