"""The tasks that each worker has for workflows with children."""

from contextlib import suppress
from itertools import batched
from typing import Any, Protocol

from acemq._util.aio import side_by_side
from acemq.codec import Codecs
from acemq.errors import JobRefusedError, NotWaitingError
from acemq.jobs.formats.ids import derived_job_id
from acemq.jobs.limits import JOB_RETRY, TIMEOUT
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import MAX_JOBS_PER_BATCH
from acemq.jobs.stores.signals import CANCEL_TASK, WAKE_TASK, as_entry
from acemq.jobs.tasks.arguments import Arguments
from acemq.jobs.tasks.calls import TaskOptions
from acemq.jobs.tasks.cancels import CANCEL_RETRY, is_resumed, job_for_children
from acemq.jobs.tasks.child_counts import read_statuses
from acemq.jobs.tasks.children import Children
from acemq.jobs.tasks.context import current_job
from acemq.jobs.tasks.enqueueing import Enqueuer
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import Actor, JobStatus, Signal

MAX_HEAVY_CALLS_AT_ONCE = 4
"""The records of a child may be large."""


class TaskHost(Protocol):
    """The worker that runs these tasks. They read its store at each call, as a test may replace it."""

    store: JobStore
    runtime: JobRuntime


class ChildCancels:
    """Cancels the children of a job that has ended. Each run is safe to repeat."""

    def __init__(self, worker: TaskHost) -> None:
        self._worker = worker

    async def cancel(self, job_id: str, actor: Actor, note: str) -> None:
        """Cancel the direct children, and store a job of this task for each one that may have its own."""
        store = self._worker.store
        if (parent := await store.get(job_id)) is None or is_resumed(parent):
            return
        own = current_job()
        children = Children(store, self._worker.runtime.codecs)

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


def make_cancel_task(worker: TaskHost) -> Task[..., Any]:
    options = TaskOptions(
        queue="default", priority=0, retry=CANCEL_RETRY, max_age=None, timeout=TIMEOUT, retry_after_crash=True
    )
    task: Task[..., Any] = Task(CANCEL_TASK, ChildCancels(worker).cancel, options, Enqueuer(worker.runtime))
    task.arguments = Arguments(CANCEL_TASK, task.function, Codecs.default())
    return task


async def send_wake(store: JobStore, job_id: str, signal: str, number: int) -> None:
    with suppress(NotWaitingError, JobRefusedError):  # The job has ended, or looks by itself after its interval.
        await store.signal(Signal(job_id=job_id, name=signal, value=as_entry(number)))


def make_wake_task(worker: TaskHost) -> Task[..., Any]:
    """Return the task that signals a workflow when the jobs that it awaits have ended."""

    async def wake(job_id: str, signal: str, number: int) -> None:
        await send_wake(worker.store, job_id, signal, number)

    options = TaskOptions(
        queue="default", priority=0, retry=JOB_RETRY, max_age=None, timeout=TIMEOUT, retry_after_crash=True
    )
    return Task(WAKE_TASK, wake, options, Enqueuer(worker.runtime))
