"""Limits, checks and audit records that all job stores share, so that they accept the same calls."""

from collections import Counter
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Any, TypedDict, Unpack

from msgspec.structs import replace

from acemq.errors import ConfigurationError, JobRefusedError, StaleRevisionError
from acemq.jobs.stores.signals import BUILT_IN_PURPOSES, CANCEL_TASK
from acemq.jobs.values import Acted, Actor, AuditRecord, DeadReason, JobEdit, NewJob, Place
from acemq.jobs.values.schedules import NewOccurrence, Overlap, ScheduledCall, ScheduleRecord, Tick

PAGE_LIMIT = 200
"""Most rows of a page."""
MAX_JOBS_PER_BATCH = 500
"""Most jobs in a call of `statuses` or `cancel_pending`."""
WORKER_KEPT = timedelta(days=1)
"""How long a worker is listed after its last heartbeat."""
ATTEMPTS_KEPT = 50
"""Most attempt records of a job. The newest are kept."""

# A fencing token is at least the quarter seconds since 2026, so that a server which has lost a fetch does not give its
# token again. Programs keep tokens in columns of their own: these fit into 32 bits until 2043.
# Both times are in microseconds.
FENCE_EPOCH = 1_767_225_600_000_000
FENCE_TICK = 250_000

SAMPLE_SIZE = 10
"""Most ids in the sample of an audit record."""


def check_new_jobs(jobs: Iterable[NewJob], max_payload: int) -> None:
    """Raise `JobRefusedError` for a job that not every store could keep."""
    for job in jobs:
        size = _encoded_size("arguments or headers", job.payload)
        if job.headers:
            size += sum(_encoded_size("arguments or headers", text) for text in _headers(job))
        if job.tags or job.created_by or job.dedupe:
            for text in (*job.tags, job.created_by or "", job.dedupe.key if job.dedupe else ""):
                _encoded_size("tag, key or creator", text)
        if job.lock is not None:
            _encoded_size("lock", job.lock)
        if size > max_payload:
            raise JobRefusedError(
                "payload",
                size,
                f"is the size in bytes, headers included; the limit is {max_payload:,}. Use a claim check",
            )


def needs_room(job: NewJob) -> bool:
    """Whether `max_active` may refuse the job. A full store must take the cancel that would make room in it."""
    return job.task != CANCEL_TASK


def _headers(job: NewJob) -> Iterable[str]:
    return (text for pair in job.headers.items() for text in pair)


def _encoded_size(field: str, text: str) -> int:
    try:
        encoded = text.encode()
    except UnicodeEncodeError:
        raise JobRefusedError(field, text, "has half a surrogate pair, which is no character") from None
    if "\0" in text:
        raise JobRefusedError(field, text, "has a NUL character, which a database cannot store")
    return len(encoded)


def storable(text: str) -> str:
    """Return a text that every database can store. It is for notes and errors, which must not be refused."""
    text = text.replace("\0", "\ufffd")
    return text if text.isascii() else text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def decide_overlap(tick: Tick, known: Container[str], active: str | None) -> list[NewOccurrence]:
    """Return the occurrences that a tick stores. `known`: the ids of stored ones. `active`: a job of its scope."""
    due: list[NewOccurrence] = []
    for each in (each for each in tick.due if each.occurrence.id not in known):
        if each.job is not None and active is not None and tick.overlap is Overlap.SKIP:
            due.append(NewOccurrence(replace(each.occurrence, outcome="skipped", job_id=active), None))
        else:
            due.append(each)
            active = active or each.occurrence.job_id
    return due


def check_page(most: int) -> None:
    if not 0 < most <= PAGE_LIMIT:
        raise ConfigurationError(f"most={most} must be 1 to {PAGE_LIMIT}; read further pages with after=")


def check_cap(most: int | None) -> None:
    if most is not None and most < 0:
        raise ConfigurationError(f"most={most} must be 0 or more, or None for no cap")


def check_revision(what: str, *, seen: int, found: int) -> None:
    if seen != found:
        raise StaleRevisionError(what, seen=seen, found=found)


def check_not_built_in(job_id: str, task: str) -> None:
    """Refuse the cancel or the edit of a job of acemq itself."""
    if task in BUILT_IN_PURPOSES:
        raise built_in_refusal(job_id, task)


def built_in_refusal(job_id: str, task: str) -> JobRefusedError:
    rule = (
        f"belongs to acemq itself, and cannot be cancelled or edited: it {BUILT_IN_PURPOSES[task]}. "
        "Let it run, and change the workflow instead, whose id is the argument job_id"
    )
    return JobRefusedError("job", job_id, rule)


def check_edit_of_dead(edit: JobEdit) -> None:
    if edit.run_at is not None:
        raise ConfigurationError("a dead job has no due time; give one to requeue()")


def check_ended(place: Place) -> None:
    if place is Place.ACTIVE:
        raise ConfigurationError("only jobs that have ended can be deleted; cancel the others")


def needs_inspection(reason: str | None, *, abandoned: bool, retry_after_crash: bool) -> bool:
    """Whether a person must check what a dead job has done, before it runs again."""
    if abandoned and reason not in (DeadReason.CANCELLED, DeadReason.TIMEOUT, DeadReason.ZOMBIE):
        return True  # It has lost the writes of a step, which even a task that is safe to repeat would skip.
    return not retry_after_crash and (reason == DeadReason.ZOMBIE or abandoned)


class AuditDetails(TypedDict, total=False):
    affected: Sequence[str]
    count: int
    """Number of changed items, if `affected` is only a sample of them."""
    skipped: int
    detail: str


def details_of(acted: Acted, detail: str) -> AuditDetails:
    """Return the details of an action outside the store."""
    sample = [storable(each) for each in acted.sample[:SAMPLE_SIZE]]
    return {"affected": sample, "count": acted.affected, "skipped": sum(acted.skipped.values()), "detail": detail}


def audit_record(
    id: str, at: datetime, actor: Actor, action: str, target: str, **details: Unpack[AuditDetails]
) -> AuditRecord:
    affected = details.get("affected", ())
    skipped = details.get("skipped", 0)
    return AuditRecord(
        id=id,
        at=at,
        by=actor.by,
        via=actor.via,
        request=actor.request,
        action=action,
        target=target,
        affected=details.get("count", len(affected) or int(not skipped)),
        skipped=skipped,
        sample=tuple(affected[:SAMPLE_SIZE]),
        detail=storable(details.get("detail", "")) or None,
    )


def audited(
    write_audit: Callable[..., None], place: Place, ids: Sequence[str], affected: Sequence[str], skipped: Counter[str]
) -> Acted:
    """Return the result of an action on several jobs. Only an action that has changed one gets an audit record."""
    if affected:
        write_audit(ids[0] if len(ids) == 1 else place.value, affected=affected, skipped=skipped.total())
    return Acted(affected=len(affected), skipped=dict(+skipped), sample=tuple(affected[:SAMPLE_SIZE]))


def describe_keep(done: timedelta | None, dead: timedelta | None) -> str:
    """Detail of a queue's new retention in the audit."""
    return f"done: {done or 'default'}; dead: {dead or 'default'}"


def describe_edit(before: str, after: str, note: str) -> str:
    """Detail of an edit in the audit: digests of the arguments, which may be secret, and the editor's note."""
    digests = " → ".join(sha256(text.encode()).hexdigest()[:16] for text in (before, after))
    return f"{digests}; {note}" if note else digests


def unreadable_schedule(stored: Mapping[Any, Any], error: Exception) -> ScheduleRecord:
    """Return a record for a schedule that was edited by hand or written by a later acemq, so that the others run."""
    # Its headers say which arguments are secret, and may be the damaged part.
    call = ScheduledCall(task=stored["task"], queue=stored["queue"], payload="")
    plain = {name: stored[name] for name in ("name", "cron", "zone", "version", "declared", "revision")}
    return ScheduleRecord(**plain, call=call, enabled=bool(stored["enabled"]), unreadable=str(error))


def has_error(error_type: str | None, text: str | None, wanted: str) -> bool:
    """Whether the error of a job contains a text, in any case. Its class counts, as lists show `KeyError: 'id'`."""
    return wanted.casefold() in f"{error_type or ''}: {text or ''}".casefold()
