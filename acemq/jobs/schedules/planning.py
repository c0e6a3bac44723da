"""Decides which occurrences of a schedule get a job. It needs no store and no clock."""

from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from itertools import islice
from uuid import NAMESPACE_URL, uuid5

from msgspec.structs import asdict, replace

from acemq.errors import ConfigurationError, ScheduleBusyError, ScheduleError
from acemq.jobs.cron import Cron
from acemq.jobs.formats.headers import QUEUE_OF_TASK_HEADER
from acemq.jobs.formats.ids import new_job_id
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.values import Cursor, JobRecord, JobView, NewJob
from acemq.jobs.values.schedules import Misfire, NewOccurrence, Occurrence, Overlap, ScheduleRecord, Scope, Tick

MAX_JOBS_PER_TICK = 100
MAX_TICK_INTERVAL = timedelta(days=1)
"""A tick without an occurrence shows the retention that a node still exists."""
OVERDUE_AFTER = timedelta(seconds=60)
NO_WORKER_DECLARES = "no running worker declares it; import its module in a worker's program, or remove it"
_MAX_KEPT_TIMES = 2_000
_KEPT_SPAN_OF_NODES = timedelta(days=32)
_TIME_TO_SAVE = timedelta(minutes=1)
"""An occurrence can come due between the plan of a change and its save."""
_MICROSECOND = timedelta.resolution
_parsed = lru_cache(maxsize=1_024)(Cron)


def check_readable(record: ScheduleRecord) -> None:
    if record.unreadable is not None:
        raise ScheduleError(
            f"the stored options of schedule {record.name!r} do not decode: {record.unreadable}; "
            "declare a higher version, save it anew, or remove it",
            expression=record.cron,
        )


def cron_of(record: ScheduleRecord) -> Cron:
    """Raises `ScheduleError` for a stored schedule that this process cannot read."""
    check_readable(record)
    return _parsed(record.cron, record.zone)


def next_tick(record: ScheduleRecord, after: datetime) -> datetime:
    latest = after + MAX_TICK_INTERVAL
    return next(cron_of(record).between(after, latest), latest)


def plan_tick(record: ScheduleRecord, node: str, now: datetime) -> Tick:
    """Return the tick that records all occurrences until `now`, or until the 100th job."""
    cron = cron_of(record)
    seen = record.checked_until or now
    missed_until = _missed_until(record, seen, now)
    wanted = list(islice(cron.between(missed_until, now), MAX_JOBS_PER_TICK))
    due = [_with_job(record, node, _occurrence(record, node, at, now)) for at in wanted]
    if missed_until > seen and (first := next(cron.between(seen, missed_until), None)):
        missed = replace(_occurrence(record, node, first, now), outcome="missed", count=cron.count(seen, missed_until))
        due.insert(0, NewOccurrence(missed, None))
    return Tick(
        name=record.name,
        scope=record.scope.on(node),
        revision=record.revision,
        seen=record.checked_until,
        until=wanted[-1] if len(wanted) == MAX_JOBS_PER_TICK else max(seen, now),
        overlap=record.overlap,
        due=tuple(due),
    )


def overdue_since(record: ScheduleRecord, now: datetime) -> datetime | None:
    """Return the oldest occurrence that has had no record for over a minute. Only a worker records occurrences."""
    oldest = next(cron_of(record).between(record.checked_until or now, now), now)
    return oldest if record.enabled and now - oldest > OVERDUE_AFTER else None


def unrecorded_times(record: ScheduleRecord, now: datetime) -> tuple[datetime, ...]:
    """Return the due times that a scope may not have recorded yet, the oldest first."""
    try:
        cron = cron_of(record)
    except ScheduleError:  # A change may mend an expression that cannot be read.
        return ()
    since = record.checked_until or now
    until = now + _TIME_TO_SAVE
    if record.scope is Scope.NODE:  # The record does not tell how far the other nodes have come.
        since = now - _KEPT_SPAN_OF_NODES
        while cron.count(since, until) > _MAX_KEPT_TIMES:
            since += (until - since) / 2
    return tuple(islice(cron.between(since, until), _MAX_KEPT_TIMES))


def passed_over_text(old: ScheduleRecord, new: ScheduleRecord, now: datetime) -> str:
    """Say so if the new version has fewer times than the old one, counted from the first overdue time of that."""
    first = next(iter(unrecorded_times(old, now)), None) if old.scope is Scope.CLUSTER else None
    if first is None or first > now:
        return ""
    overdue = cron_of(old).count(first - _MICROSECOND, now)
    kept = cron_of(new).count(first - _MICROSECOND, now)
    if kept >= overdue:
        return ""
    return (
        f"{old.cron!r} was overdue at {first:%Y-%m-%d %H:%M:%S} UTC, "
        f"and {new.cron!r} has {kept} due times since then, not {overdue}"
    )


def occurrence_id(name: str, at: datetime, scope: str) -> str:
    return f"{name}:{at:%Y%m%d%H%M%S}:{scope}"


def plan_manual_run(
    record: ScheduleRecord,
    node: str,
    now: datetime,
    by: str,
    scheduled_for: datetime | None = None,
    request_id: str | None = None,
) -> NewOccurrence:
    job = replace(_job(record, node), created_by=by)
    if request_id is not None:
        job = replace(job, id=str(uuid5(NAMESPACE_URL, f"acemq:{record.name} {node} {request_id}")))
    occurrence = _occurrence(record, node, scheduled_for or now, now)
    return NewOccurrence(replace(occurrence, id=f"{record.name}:manual:{job.id}", job_id=job.id, triggered_by=by), job)


def _missed_until(record: ScheduleRecord, seen: datetime, now: datetime) -> datetime:
    """Return the instant after which each occurrence gets a job."""
    late_until = max(seen, now - min(record.tolerance, now - seen) - _MICROSECOND)
    too_old_until = max(seen, now - min(record.window, now - seen) - _MICROSECOND)
    if record.misfire is Misfire.SKIP or too_old_until >= late_until:
        return late_until
    if record.misfire is Misfire.ALL:
        return too_old_until
    cron = cron_of(record)
    if record.overlap is Overlap.SKIP and cron.count(late_until, now):
        return late_until  # the job of a late occurrence would displace that of the punctual one
    newest = cron.last(too_old_until, late_until)
    return late_until if newest is None else newest - _MICROSECOND


def _occurrence(record: ScheduleRecord, node: str, at: datetime, now: datetime) -> Occurrence:
    scope = record.scope.on(node)
    id = occurrence_id(record.name, at, scope)
    return Occurrence(id=id, name=record.name, scope=scope, due_at=at, outcome="made", made_at=now)


def _with_job(record: ScheduleRecord, node: str, occurrence: Occurrence) -> NewOccurrence:
    job = _job(record, node)
    return NewOccurrence(replace(occurrence, job_id=job.id), job)


def _job(record: ScheduleRecord, node: str) -> NewJob:
    call = asdict(record.call)
    call["headers"] = {name: value for name, value in record.call.headers.items() if name != QUEUE_OF_TASK_HEADER}
    return NewJob(id=new_job_id(), node=node if record.scope is Scope.NODE else "", **call)


def unserved_text(job: JobRecord | None) -> str | None:
    """Return why a schedule stands still, if no worker runs this job of it."""
    if job is None or job.view is not JobView.UNSERVED:
        return None
    return (
        f"its job {job.id} waits in queue {job.queue!r}, where no live worker has task {job.task!r}; start one. "
        "If the task has moved to another queue, cancel the job, and save or declare the schedule anew"
    )


# Manual runs for a past due time.
#
# Such a run takes the id that a worker would give the occurrence. The store keeps each id once, so two operators and a
# worker that returns make one job between them.


_EARLIEST = datetime(1970, 1, 1, tzinfo=UTC)


def check_past_due(record: ScheduleRecord, at: datetime, now: datetime) -> None:
    cron = cron_of(record)
    if not _EARLIEST < at <= now or not cron.count(at - _MICROSECOND, at):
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
    after: Cursor | None = Cursor(at + _MICROSECOND, "")
    while after is not None and after.at >= at:
        page = await store.occurrences(name, after, PAGE_LIMIT)
        found += [each for each in page.rows if (each.due_at, each.scope) == (at, scope)]
        after = page.next
    return found


def _job_among(recorded: list[Occurrence]) -> str | None:
    return next((each.job_id for each in recorded if each.outcome == "made"), None)
