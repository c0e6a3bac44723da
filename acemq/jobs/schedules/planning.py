"""Decides which occurrences of a schedule get a job. It needs no store and no clock."""

from datetime import datetime, timedelta
from functools import lru_cache
from itertools import islice
from uuid import NAMESPACE_URL, uuid5

from msgspec.structs import asdict, replace

from acemq.errors import ScheduleError
from acemq.jobs.cron import Cron
from acemq.jobs.formats.headers import QUEUE_OF_TASK_HEADER
from acemq.jobs.formats.ids import new_job_id
from acemq.jobs.values import JobRecord, JobView, NewJob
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
