"""The task that cancels the children of a job that has ended. Each run is safe to repeat."""

from itertools import batched
from typing import Any

from acemq._util.aio import side_by_side
from acemq.codec import Codecs
from acemq.jobs.formats.ids import derived_job_id
from acemq.jobs.limits import TIMEOUT
from acemq.jobs.stores.rules import MAX_JOBS_PER_BATCH
from acemq.jobs.stores.signals import CANCEL_TASK
from acemq.jobs.tasks.arguments import Arguments
from acemq.jobs.tasks.cancels import CANCEL_RETRY, is_resumed, job_for_children
from acemq.jobs.tasks.children import Children, read_statuses
from acemq.jobs.tasks.context import current_job
from acemq.jobs.tasks.enqueueing import Enqueuer
from acemq.jobs.tasks.task import Task, TaskOptions
from acemq.jobs.values import Actor, JobStatus
lazy from acemq.jobs.worker.context import WorkerContext

MAX_HEAVY_CALLS_AT_ONCE = 4
"""The records of a child may be large."""


class ChildCancels:
    def __init__(self, worker: WorkerContext) -> None:
        self._worker = worker

    async def cancel(self, job_id: str, actor: Actor, note: str) -> None:
        """Cancel the direct children, and store a job of this task for each one that may have its own."""
        store = self._worker.store
        if (parent := await store.get(job_id)) is None or is_resumed(parent):
            return
        own = current_job()
        children = Children(store, self._worker.runtime)

        def id_for(child: JobStatus) -> str:
            return derived_job_id(f"{own.id} {child.id}", own.created_at)

        async def may_have_children(job: JobStatus) -> bool:
            return not job.has_ended or bool(await children.ids_of(job))

        for batch in batched(await children.cancel(parent, actor, note), MAX_JOBS_PER_BATCH, strict=False):
            # A child may have run between the first read and its cancel.
            found = await read_statuses(store, (job.id for job in batch))
            are_parents = await side_by_side(may_have_children, found, most=MAX_HEAVY_CALLS_AT_ONCE)
            jobs = [
                job_for_children(job, actor, note, id=id_for(job), queue=own.queue)
                for job, is_parent in zip(found, are_parents, strict=True)
                if is_parent
            ]
            if jobs:
                await store.insert(sorted(jobs, key=lambda job: job.id), repeated=True)


def make_cancel_task(worker: WorkerContext) -> Task[..., Any]:
    options = TaskOptions(
        queue="default", priority=0, retry=CANCEL_RETRY, max_age=None, timeout=TIMEOUT, retry_after_crash=True
    )
    task: Task[..., Any] = Task(CANCEL_TASK, ChildCancels(worker).cancel, options, Enqueuer(worker.runtime))
    task.arguments = Arguments(CANCEL_TASK, task.function, Codecs.default())
    return task
