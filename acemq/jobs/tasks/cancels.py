"""The cancel of one job, and the job that cancels its children."""

import msgspec

from acemq.core.retry import RetryPolicy
from acemq.jobs.formats.saga_log import is_saga
from acemq.jobs.limits import NOTE_LIMIT, PRIORITIES, cut
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.stores.sagas import has_begun
from acemq.jobs.stores.signals import CANCEL_TASK
from acemq.jobs.values import (
    Actor,
    CancelResult,
    DeadReason,
    JobFilter,
    JobRecord,
    JobState,
    JobStatus,
    NewJob,
    Place,
    Requeue,
)

CANCEL_RETRY = RetryPolicy.exponential(1_000, first=1, ceiling=60)
"""Only the store can fail such a job, and the children would run on without it."""
CANCELLED_CHILDREN = "the cancel of this job has also cancelled"
WITH_CHILDREN = "requeue it with its children (--children, or children=True)"


async def cancel_now(store: JobStore, job_id: str, actor: Actor, note: str) -> CancelResult:
    result = await store.cancel(job_id, actor, note)
    if result is CancelResult.DONE and await _has_begun_saga(store, job_id):
        # A worker undoes a saga that comes back from a cancel.
        return CancelResult.REQUESTED if (await store.requeue([job_id], Requeue(), actor)).affected else result
    return result


async def _has_begun_saga(store: JobStore, job_id: str) -> bool:
    job = await store.get(job_id)
    return job is not None and is_saga(job) and has_begun(await store.attempts(job_id))


async def was_cancelled(store: JobStore, job_id: str) -> bool:
    """Whether the job was ever cancelled. After a requeue, only the audit has that."""
    acts = await store.audit(None, PAGE_LIMIT, job_id)
    return any(act.action == "cancel" for act in acts.rows)


def job_for_children(parent: JobRecord | JobStatus, actor: Actor, note: str, *, id: str, queue: str) -> NewJob:
    """Return a job of `CANCEL_TASK`. It waits for the end of the parent, which then can add no further child.

    Its arguments are plain JSON, so that programs without the codec of the workers can write them.
    """
    after = () if parent.state in (JobState.SUCCEEDED, JobState.DEAD) else (parent.id,)
    return NewJob(
        id=id,
        task=CANCEL_TASK,
        queue=queue,
        priority=max(PRIORITIES),
        payload=msgspec.json.encode({"job_id": parent.id, "actor": actor, "note": note}).decode(),
        tags=(parent.id,),
        max_attempts=CANCEL_RETRY.max_attempts,
        retry_after_crash=True,
        after=after,
        after_end=bool(after),
    )


async def unfinished_cancel(store: JobStore, parent: JobRecord) -> JobRecord | None:
    """Return a job of `job_for_children` that has not ended."""
    match = JobFilter(task=CANCEL_TASK, tag=parent.id, since=parent.created_at)
    return next(iter((await store.page(Place.ACTIVE, match, None, 1)).rows), None)


def is_resumed(parent: JobRecord) -> bool:
    """Whether a requeue has taken back the cancel of a job that had ended. A saga comes back only to be undone."""
    return parent.finished_at is None and not is_saga(parent)


def note_for_children(parent_id: str, note: str) -> str:
    """The note names the parent, because a store writes it together with the cancel, and clears it at a requeue."""
    mark = f"with its parent {parent_id}"
    return f"{mark}: {cut(note, NOTE_LIMIT - len(mark) - 2)}" if note else mark


def is_cancelled_with(parent_id: str, job: JobRecord | JobStatus) -> bool:
    return job.reason is DeadReason.CANCELLED and _has_note_of(parent_id, job)


def is_stopping_with(parent_id: str, job: JobStatus) -> bool:
    return not job.has_ended and _has_note_of(parent_id, job)


def _has_note_of(parent_id: str, job: JobRecord | JobStatus) -> bool:
    return (job.cancel_note or "").startswith(note_for_children(parent_id, ""))
