"""The children of a workflow for operators: what its cancel does to them, and their requeue with it."""

from collections import Counter
from collections.abc import Sequence
from itertools import batched

from acemq.errors import ConfigurationError
from acemq.jobs import Acted, Actor, JobRecord, Jobs, JobState, JobView
from acemq.jobs.admin.dead_jobs import JOBS_PER_TRANSACTION, spread
from acemq.jobs.formats.saga_log import is_saga
from acemq.jobs.jobs import opened_store, runtime_of
from acemq.jobs.stores import JobStore
from acemq.jobs.tasks.cancels import is_cancelled_with, unfinished_cancel
from acemq.jobs.tasks.children import AnyJob, Children
from acemq.jobs.values import Requeue

_HINDRANCES = {
    JobView.PAUSED: ", which is paused",
    JobView.UNSERVED: ", which has no live worker",
    JobView.HELD: ", which has used up its rate",
}


def counted_children(count: int, kind: str = "") -> str:
    return " ".join(filter(None, (f"{count:,}", kind, "child" if count == 1 else "children")))


async def children_of(jobs: Jobs) -> Children:
    return Children(await opened_store(jobs), runtime_of(jobs))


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


async def requeue_with_children(jobs: Jobs, job_id: str, how: Requeue, *, by: Actor) -> Acted:
    """Requeue the jobs that the cancel of a workflow has ended, at any depth, and then the workflow. Safe to repeat."""
    if (job := await jobs.dead.get(job_id)) is None:
        raise ConfigurationError(f"there is no dead job {job_id!r}; give the whole id of one")
    requeue = _FamilyRequeue(await opened_store(jobs), await children_of(jobs), how, by)
    await requeue.run([job])
    return Acted(affected=requeue.affected, skipped=dict(requeue.skipped))


class _FamilyRequeue:
    def __init__(self, store: JobStore, children: Children, how: Requeue, actor: Actor) -> None:
        self._store = store
        self._children = children
        self._how = how
        self._actor = actor
        self.affected = 0
        self.skipped = Counter[str]()

    async def run(self, jobs: Sequence[AnyJob]) -> bool:
        """Return whether all are back. A job stays dead if one of its children does, as it would only die again."""
        ready = [job.id for job in jobs if await self.run(await self._children.cancelled_with(job))]
        back = 0
        for ids in batched(ready, JOBS_PER_TRANSACTION, strict=False):
            acted = await self._store.requeue(ids, spread(self._how, self.affected), self._actor)
            self.affected += acted.affected
            self.skipped.update(acted.skipped)
            back += acted.affected + acted.skipped.get("gone", 0)
        self.skipped += Counter(children=len(jobs) - len(ready))
        return back == len(jobs)
