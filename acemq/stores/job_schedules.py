"""The part of the port to a job store that keeps schedules. A store reads no CRON expression."""

from __future__ import annotations

from typing import Protocol

from acemq.stores.job_values import Actor, Cursor, Page
from acemq.stores.job_values.schedules import NewOccurrence, Occurrence, Overlap, ScheduleChange, ScheduleRecord, Tick


class JobSchedules(Protocol):
    """Each write is atomic, and the writes of one schedule exclude each other."""

    async def schedule(self, name: str, node: str = "") -> ScheduleRecord | None:
        """Return a schedule, with the `checked_until` of `record.scope.on(node)` from the same moment."""
        ...

    async def schedules(self, after: str | None, most: int, node: str = "") -> list[ScheduleRecord]:
        """Return schedules in the same form, in the order of their names."""
        ...

    async def save_schedule(self, change: ScheduleChange) -> bool:
        """Store the record if the stored revision is the one before it. A missing schedule has revision 0."""
        ...

    async def remove_schedule(self, name: str, revision: int, actor: Actor) -> bool:
        """Delete a schedule of this revision with its scopes, and audit that. Its jobs and occurrences stay."""
        ...

    async def tick(self, tick: Tick) -> list[Occurrence] | None:
        """Move `checked_until`, and store the occurrences with their jobs, in order. Returns those it has stored.

        `None`, and no change: the schedule is missing, disabled or of another revision, `checked_until` is not `seen`,
        or `until` is later than the store's time.

        An occurrence whose id is stored already is left out, with its job. With `Overlap.SKIP`, an occurrence with a
        job is stored as skipped instead while a job of this schedule and scope is active, also one of this tick.
        """
        ...

    async def trigger(self, run: NewOccurrence, overlap: Overlap, actor: Actor) -> None:
        """Store a manual run with its job, and audit that. Safe to repeat: a known occurrence changes nothing.

        Raises `UnknownScheduleError`, and `ScheduleBusyError` where a tick would skip.
        """
        ...

    async def occurrences(self, name: str, after: Cursor | None, most: int) -> Page[Occurrence]:
        """Return occurrences of all scopes, descending by due time and id."""
        ...
