"""Manual runs for a past due time.

Such a run takes the id that a worker would give the occurrence. The store keeps each id once, so two operators and a
worker that returns make one job between them.
"""

from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta

from msgspec.structs import replace

from acemq.errors import ConfigurationError, ScheduleBusyError
from acemq.jobs.schedules.planning import cron_of, occurrence_id
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.values import Cursor
from acemq.jobs.values.schedules import NewOccurrence, Occurrence, ScheduleRecord, Tick

_EARLIEST = datetime(1970, 1, 1, tzinfo=UTC)


def check_past_due(record: ScheduleRecord, at: datetime, now: datetime) -> None:
    cron = cron_of(record)
    if not _EARLIEST < at <= now or not cron.count(at - timedelta.resolution, at):
        latest = cron.last(now - timedelta(days=366), now)
        example = f", such as {latest.astimezone(cron.tzinfo).isoformat()}" if latest else ""
        raise ConfigurationError(
            f"{at.isoformat()} is not a past due time of schedule {record.name!r} "
            f"({record.cron} in {record.zone}); give one{example}"
        )


async def make_up(
    store: JobStore, run: NewOccurrence, write: Callable[[NewOccurrence], Awaitable[None]], *, force: bool
) -> None:
    """Have `write` store the run. Raises `ScheduleBusyError` if its time has a job already, unless `force`."""
    wanted = run.occurrence
    regular = occurrence_id(wanted.name, wanted.due_at, wanted.scope)
    # The second is for a time whose record says `missed` or `skipped`.
    for id in (regular, f"{regular}:manual"):
        recorded = await _recorded(store, wanted.name, wanted.scope, wanted.due_at)
        if _job_among(recorded) is None and all(each.id != id for each in recorded):
            await write(replace(run, occurrence=replace(wanted, id=id)))
    recorded = await _recorded(store, wanted.name, wanted.scope, wanted.due_at)
    if (other := _job_among(recorded)) and all(each.job_id != wanted.job_id for each in recorded):
        if not force:
            raise ScheduleBusyError(wanted.name, other, scheduled_for=wanted.due_at)
        await write(run)


async def pass_made_up(store: JobStore, name: str, node: str) -> None:
    """Move `checked_until` past the oldest overdue occurrences that have a job now.

    They are then no longer overdue, and a record of missed ones does not begin with an id that is taken.
    """
    record = await store.schedule(name, node)
    if record is None or (until := record.checked_until) is None:
        return
    scope = record.scope.on(node)
    for at in cron_of(record).between(until, await store.now()):
        if _job_among(await _recorded(store, name, scope, at)) is None:
            break
        until = at
    if until != (seen := record.checked_until):
        await store.tick(
            Tick(name=name, scope=scope, revision=record.revision, seen=seen, until=until, overlap=record.overlap)
        )


async def _recorded(store: JobStore, name: str, scope: str, at: datetime) -> list[Occurrence]:
    found: list[Occurrence] = []
    after: Cursor | None = Cursor(at + timedelta.resolution, "")
    while after is not None and after.at >= at:
        page = await store.occurrences(name, after, PAGE_LIMIT)
        found += [each for each in page.rows if (each.due_at, each.scope) == (at, scope)]
        after = page.next
    return found


def _job_among(recorded: list[Occurrence]) -> str | None:
    return next((each.job_id for each in recorded if each.outcome == "made"), None)
