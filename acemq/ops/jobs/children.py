"""The children of a workflow for operators: what its cancel does to them, and their requeue with it."""

from acemq.errors import ConfigurationError
from acemq.jobs import Acted, Actor, JobRecord, Jobs, JobState, JobView
from acemq.jobs.admin.dead_jobs import requeue_family
from acemq.jobs.formats.saga_log import is_saga
from acemq.jobs.jobs import opened_store, runtime_of
from acemq.jobs.tasks.cancels import is_cancelled_with, unfinished_cancel
from acemq.jobs.tasks.children import Children
from acemq.jobs.values import Requeue

_HINDRANCES = {
    JobView.PAUSED: ", which is paused",
    JobView.UNSERVED: ", which has no live worker",
    JobView.HELD: ", which has used up its rate",
}


def counted_children(count: int, kind: str = "") -> str:
    return " ".join(filter(None, (f"{count:,}", kind, "child" if count == 1 else "children")))


async def children_of(jobs: Jobs) -> Children:
    return Children(await opened_store(jobs), runtime_of(jobs).codecs)


async def describe_left(jobs: Jobs, job_id: str) -> str:
    """Say how many children continue after a cancel without them. The text is empty if there are none."""
    job = await jobs.get(job_id)
    children = [] if job is None else await (await children_of(jobs)).of(job)
    left = sum(not child.has_ended for child in children)
    return f"The cancel leaves {counted_children(left, 'unfinished')}." if left else ""


async def describe_cancelled(jobs: Jobs, job_id: str) -> str:
    """Say what a cancel with children has done to them so far."""
    if (job := await jobs.get(job_id)) is None:
        return ""
    if job.finished_at is None:
        return f"Its children are cancelled after its end, by a worker of queue {job.queue}."
    children = await (await children_of(jobs)).of(job)
    unfinished = [child for child in children if not child.has_ended]
    shared = sum(child.dedupe_key is not None for child in unfinished)
    parts = [f"Cancelled: {counted_children(sum(is_cancelled_with(job.id, child) for child in children))}."]
    if stopping := len(unfinished) - shared:
        parts.append(f"Asked to stop: {stopping:,}.")
    if shared:
        parts.append(f"Left because of a dedupe key: {shared:,}.")
    return " ".join(parts)


async def describe_unfinished_cancel(jobs: Jobs, job: JobRecord) -> str | None:
    """Say what a cancel of the children of this job still waits for, if one does."""
    if not (job.finished_at or job.cancel_requested_by or is_saga(job)):
        return None
    if (cancel := await unfinished_cancel(await opened_store(jobs), job)) is None:
        return None
    if cancel.state is JobState.RUNNING:
        return "A worker is cancelling those that are left, at any depth."
    worker = f"a worker of queue {cancel.queue}{_HINDRANCES.get(cancel.view or JobView.READY, '')}"
    if job.finished_at is None:
        return f"It waits for the end of this job, and then for {worker}. Until then, children still start."
    return f"It waits for {worker}. Until then, any child or deeper job that is not cancelled yet continues."


async def describe_left_dead(jobs: Jobs, job_id: str) -> str:
    """Say how many children a requeue without them leaves cancelled. The text is empty if there are none."""
    job = await jobs.get(job_id)
    cancelled = 0 if job is None else await count_cancelled(jobs, job)
    return f"The requeue leaves {counted_children(cancelled, 'cancelled')}." if cancelled else ""


async def count_cancelled(jobs: Jobs, job: JobRecord) -> int:
    """Count the direct children that a requeue of this job can bring back."""
    return 0 if is_saga(job) else len(await (await children_of(jobs)).cancelled_with(job))


async def requeue_with_children(jobs: Jobs, job_id: str, how: Requeue, *, by: Actor) -> Acted:
    if (job := await jobs.dead.get(job_id)) is None:
        raise ConfigurationError(f"there is no dead job {job_id!r}; give the whole id of one")
    return await requeue_family(runtime_of(jobs), job, how, by)
