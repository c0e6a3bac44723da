"""Keeps a worker from a job that a higher version of its task has enqueued or run."""

from typing import Any

from acemq.errors import StoreError
from acemq.jobs.formats.builds import version_of
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import GUARDS_PAST, VERSION
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import Bury, DeadReason, EncodedResult, FetchedJob, Snooze
from acemq.jobs.worker.settling.failures import BUSY_DELAY, describe


def refusal_of_version(job: FetchedJob, task: Task[..., Any], version: int) -> Bury | None:
    if version <= task.defaults.version:
        return None
    why = f"the job needs version {version} of its task, and this build has version {task.defaults.version}"
    return Bury(job=job.job, reason=DeadReason.UNREADABLE, failure=describe(task, DeadReason.UNREADABLE, why))


async def take_over(
    store: JobStore, job: FetchedJob, task: Task[..., Any], entries: dict[str, EncodedResult]
) -> Bury | Snooze | None:
    """Raise the version of a workflow to that of its task. Returns the outcome if the handler is not to run.

    `entries` gets the records that this reads, so that the replay need not read them again.
    """
    own = task.defaults.version
    try:
        if _may_have_run(job, store):
            entries.update(await store.steps(job.job.id))
        if (version := version_of(job.headers, entries)) >= own:
            return refusal_of_version(job, task, version)
        if await store.record_step(job.job, name := f"{VERSION}{own}", GUARDS_PAST):
            if entries:
                entries[name] = GUARDS_PAST
            return None
    except StoreError:  # A failure of the store is not a failure of the job.
        pass
    return Snooze(job=job.job, delay=BUSY_DELAY)


def _may_have_run(job: FetchedJob, store: JobStore) -> bool:
    """Saves a read for each new job. A durable store does not count its fencing tokens from 1."""
    if store.capabilities.durable:
        return job.attempt > 0 or job.due_at != job.scheduled_for
    return job.job.fence > 1
