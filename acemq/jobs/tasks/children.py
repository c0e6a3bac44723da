"""The children of a job, as its records name them."""

import zlib
from base64 import b85decode, b85encode
from collections import defaultdict
from collections.abc import Sequence
from itertools import batched
from typing import Any, NamedTuple

import msgspec

from acemq.codec import Codecs
from acemq.jobs.formats.ids import digest
from acemq.jobs.formats.saga_log import log_of
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import MAX_JOBS_PER_BATCH
from acemq.jobs.stores.sagas import SAGA_PREFIX
from acemq.jobs.stores.signals import ENQUEUED, PREFIX, Entries
from acemq.jobs.tasks.cancels import cancel_now, is_cancelled_with, note_for_children, was_cancelled
from acemq.jobs.tasks.child_counts import CHILD_DEATH, CHILD_RESULT, read_statuses
from acemq.jobs.tasks.results import RecordReader
from acemq.jobs.values import Actor, CancelResult, EncodedResult, FencedId, JobRecord, JobState, JobStatus

type AnyJob = JobRecord | JobStatus

_HANDLE = "acemq.job"
"""The only key of a recorded handle."""
_HANDLES = "acemq.jobs"
"""The only key of a recorded list of handles. It is compressed, so that the largest batch fits into a result."""


class Children:
    """The children of a job are those that its steps have enqueued, apart from the steps that undo a saga."""

    def __init__(self, store: JobStore, codecs: Codecs) -> None:
        self._store = store
        self._reader = RecordReader(codecs)

    async def ids_of(self, job: AnyJob) -> list[str]:
        """The newest come first, as the cancel of an older one could release those behind its lock or after its end."""
        if not job.fence:
            return []
        entries = await self._store.steps(job.id)
        log = log_of(entries) if _is_saga(job) else []
        undos = {each.name for each in log if each.state in ("undone", "unresolved")}
        of_undos = {enqueued_by(name) for name in (*undos, *(f"acemq.saga {each.step}/undo" for each in log))}
        found = {each for step, ids in enqueued_ids(entries).items() if step not in of_undos for each in ids}
        for name in entries.keys() - undos:
            if not name.startswith(PREFIX):
                found |= self._returned_in(entries[name])
        return sorted(found, reverse=True)

    def _returned_in(self, entry: EncodedResult) -> set[str]:
        result, stamp = self._reader.read(entry)
        returned = unpack_handles(result) or []
        handles = [returned] if isinstance(returned, RecordedHandle) else returned
        return {each.id for each in handles if each.was_new}.union(stamp.children if stamp else ())

    async def lost_among(self, job: AnyJob, deleted: set[str]) -> set[str]:
        """Return the deleted children that the job can wait for, and whose ends it has not recorded."""
        entries = await self._store.steps(job.id) if deleted else {}
        returned = {
            each for name in entries if not name.startswith(PREFIX) for each in self._returned_in(entries[name])
        }
        recorded = {name.rpartition(" ")[2] for name in entries if name.startswith((CHILD_RESULT, CHILD_DEATH))}
        return (deleted & returned) - recorded

    async def of(self, job: AnyJob) -> list[JobStatus]:
        return await read_statuses(self._store, await self.ids_of(job))

    async def cancel(self, parent: AnyJob, actor: Actor, note: str) -> list[JobStatus]:
        """Cancel the direct children. Returns those that a cancel concerns, as they were before it."""
        why = note_for_children(parent.id, note)
        found: list[JobStatus] = []
        for ids in batched(await self.ids_of(parent), MAX_JOBS_PER_BATCH, strict=False):
            # Another workflow may have got a child with a dedupe key as its own.
            children = [job for job in await read_statuses(self._store, ids) if job.dedupe_key is None]
            await self._cancel_batch(children, actor, why)
            found += children
        return found

    async def _cancel_batch(self, jobs: Sequence[JobStatus], actor: Actor, note: str) -> None:
        """A job that a worker has fetched takes a call of its own. So does a saga that may have steps to undo."""
        while jobs := [job for job in jobs if not job.has_ended]:
            pending = (job for job in jobs if job.state is JobState.PENDING)
            batch = [FencedId(job.id, job.fence) for job in pending if not (job.fence and _is_saga(job))]
            cancelled = set(await self._store.cancel_pending(batch, actor, note) if batch else ())
            left = (job for job in jobs if job.id not in cancelled)
            for job in left:
                if _is_saga(job) and await was_cancelled(self._store, job.id):
                    continue  # It undoes its steps, which another cancel would interrupt.
                if await cancel_now(self._store, job.id, actor, note) is CancelResult.TOO_LATE:
                    break  # The caller and a worker may cancel the same batch, so the others may have ended too.
            jobs = await read_statuses(self._store, (job.id for job in left))

    async def cancel_waiting_levels(self, parent: AnyJob, actor: Actor, note: str) -> None:
        """Cancel the children, and then those of each child that was waiting and has now ended."""
        waiting = [job.id for job in await self.cancel(parent, actor, note) if job.fence and not job.has_ended]
        for child in await read_statuses(self._store, waiting):
            if child.has_ended:
                await self.cancel_waiting_levels(child, actor, note)

    async def cancelled_with(self, parent: AnyJob) -> list[JobStatus]:
        """Return the direct children that the cancel of this job has ended, in the order of their enqueue."""
        return [child for child in reversed(await self.of(parent)) if is_cancelled_with(parent.id, child)]


def _is_saga(job: AnyJob) -> bool:
    return job.task.startswith(SAGA_PREFIX)


# The stored forms of children. Workers write them, and the timeline reads them too.


class RecordedHandle(NamedTuple):
    """A `JobHandle` as the record of a step has it."""

    id: str
    task: str
    queue: str
    was_new: bool


def enqueued_by(step: str) -> str:
    """Return how the names begin of the entries with the calls that a step has enqueued."""
    return f"{ENQUEUED}{digest(step)} "


def enqueued_ids(entries: Entries) -> dict[str, list[str]]:
    """Return the ids of the calls that each step has recorded, by the `enqueued_by` of that step."""
    found: defaultdict[str, list[str]] = defaultdict(list)
    for name in sorted(name for name in entries if name.startswith(ENQUEUED)):
        calls: list[list[Any]] = msgspec.json.decode(entries[name].payload) or []
        found[f"{name.rpartition(' ')[0]} "] += [call[0] for call in calls]
    return found


def pack_handles(value: RecordedHandle | list[RecordedHandle]) -> dict[str, object]:
    if isinstance(value, RecordedHandle):
        return {_HANDLE: list(value)}
    columns = list(zip(*value, strict=True))
    return {_HANDLES: b85encode(zlib.compress(msgspec.json.encode(columns))).decode()}


def unpack_handles(value: Any) -> RecordedHandle | list[RecordedHandle] | None:
    """Return the handles that a decoded result stands for, or `None` if it is an ordinary one."""
    if value.__class__ is dict and _HANDLE in value:
        return RecordedHandle(*value[_HANDLE])
    if value.__class__ is dict and _HANDLES in value:
        columns: list[list[Any]] = msgspec.json.decode(zlib.decompress(b85decode(value[_HANDLES])))
        return [RecordedHandle(*fields) for fields in zip(*columns, strict=True)]
    return None
