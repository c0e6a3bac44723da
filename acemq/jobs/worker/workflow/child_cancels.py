"""The task that cancels the children of a job that has ended. Each run is safe to repeat."""

from collections.abc import Sequence
from itertools import batched
from typing import Any

from acemq._util.aio import side_by_side
from acemq._util.inspection import implements
from acemq.codec import Codecs
from acemq.jobs.formats.ids import derived_job_id
from acemq.jobs.formats.saga_log import is_saga, log_of
from acemq.jobs.limits import TIMEOUT
from acemq.jobs.stores import BatchCanceller
from acemq.jobs.stores.signals import CANCEL_TASK, PREFIX
from acemq.jobs.tasks.arguments import Arguments
from acemq.jobs.tasks.cancels import CANCEL_RETRY, cancel_now, job_for_children, note_for_children
from acemq.jobs.tasks.child_records import enqueued_by, enqueued_ids, unpack_handles
from acemq.jobs.tasks.context import JobContext, current_job
from acemq.jobs.tasks.enqueueing import Enqueuer, JobHandle
from acemq.jobs.tasks.record_reader import RecordReader
from acemq.jobs.tasks.task import Task, TaskOptions
from acemq.jobs.values import Actor, JobRecord
from acemq.jobs.worker.workflow.journal import MAX_CALLS_AT_ONCE
lazy from acemq.jobs.worker.context import WorkerContext

MAX_HEAVY_CALLS_AT_ONCE = 4
"""Each cancel takes a connection, and the records of a child may be large."""


class ChildCancels:
    def __init__(self, worker: WorkerContext) -> None:
        self._worker = worker
        self._reader = RecordReader(worker.runtime.codecs)

    async def cancel(self, job_id: str, actor: Actor, note: str) -> None:
        if (parent := await self._worker.store.get(job_id)) is not None:
            for ids in batched(await self._children_of(parent), MAX_CALLS_AT_ONCE, strict=False):
                await self._cancel_some(ids, job_id, current_job(), actor, note)

    async def _cancel_some(self, ids: Sequence[str], parent_id: str, own: JobContext, actor: Actor, note: str) -> None:
        store = self._worker.store
        why = note_for_children(parent_id, note)
        # Another workflow may have got a child with a dedupe key as its own.
        children = [job for job in await self._read(ids) if job.dedupe_key is None]
        unfinished = [job.id for job in children if job.finished_at is None]
        if unfinished and implements(store, BatchCanceller):
            cancelled = set(await store.cancel_unstarted(unfinished, actor, why))
            unfinished = [job_id for job_id in unfinished if job_id not in cancelled]
        await side_by_side(lambda each: cancel_now(store, each, actor, why), unfinished, most=MAX_HEAVY_CALLS_AT_ONCE)
        # A child may have run between the first read and its cancel.
        children = [*(job for job in children if job.finished_at), *await self._read(unfinished)]
        are_parents = await side_by_side(self._may_have_children, children, most=MAX_HEAVY_CALLS_AT_ONCE)
        jobs = [
            job_for_children(job, actor, note, id=derived_job_id(f"{own.id} {job.id}", own.created_at), queue=own.queue)
            for job, is_parent in zip(children, are_parents, strict=True)
            if is_parent
        ]
        if jobs:
            await store.insert(sorted(jobs, key=lambda job: job.id), repeated=True)

    async def _read(self, ids: Sequence[str]) -> list[JobRecord]:
        return [job for job in await side_by_side(self._worker.store.get, ids, most=MAX_CALLS_AT_ONCE) if job]

    async def _may_have_children(self, job: JobRecord) -> bool:
        return job.finished_at is None or (job.fence > 0 and bool(await self._children_of(job)))

    async def _children_of(self, job: JobRecord) -> list[str]:
        """Return the ids of the jobs that its steps have enqueued. Those of an undo must run, and are left out.

        The newest come first, as the cancel of an older one could release those behind its lock or after its end.
        """
        entries = await self._worker.store.steps(job.id)
        log = log_of(entries) if is_saga(job) else []
        undos = {each.name for each in log if each.state in ("undone", "unresolved")}
        of_undos = {enqueued_by(name) for name in (*undos, *(f"acemq.saga {each.step}/undo" for each in log))}
        found = {each for step, ids in enqueued_ids(entries).items() if step not in of_undos for each in ids}
        for name in entries.keys() - undos:
            if not name.startswith(PREFIX):
                result, stamp = self._reader.read(entries[name])
                returned = unpack_handles(result, self._worker.runtime) or []
                handles = [returned] if isinstance(returned, JobHandle) else returned
                found.update((each.id for each in handles if each.was_new), stamp.children if stamp else ())
        return sorted(found, reverse=True)


def make_cancel_task(worker: WorkerContext) -> Task[..., Any]:
    options = TaskOptions(
        queue="default", priority=0, retry=CANCEL_RETRY, max_age=None, timeout=TIMEOUT, retry_after_crash=True
    )
    task: Task[..., Any] = Task(CANCEL_TASK, ChildCancels(worker).cancel, options, Enqueuer(worker.runtime))
    task.arguments = Arguments(CANCEL_TASK, task.function, Codecs.default())
    return task
