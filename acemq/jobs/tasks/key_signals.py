"""Signals whose sender knows the dedupe key of their job, and not its id."""

from collections.abc import Sequence

from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.errors import CapabilityError, NotWaitingError
from acemq.jobs.limits import KEY_LIMIT, check_text
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.port import JoiningJobStore
from acemq.jobs.stores.signals import has_failed
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.tasks.signals import new_signal, send_signal, transactional
from acemq.jobs.values import Actor, JobFilter, JobRecord, Place, Signal
lazy from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction


class KeySignal:
    """A checked signal for the job that has a key under one of the names of its task."""

    def __init__(
        self,
        runtime: JobRuntime,
        tasks: Sequence[str],
        key: str,
        name: str,
        value: object,
        id: str,
        by: str | Actor | None = None,
    ) -> None:
        self._tasks = tasks
        self._key = check_text("dedupe key", key, KEY_LIMIT)
        self._signal = new_signal(runtime, "unknown", name, value, check_text("signal id", id, KEY_LIMIT), by)

    async def send(self, runtime: JobRuntime) -> bool:
        return await send_signal(runtime, await self._addressed(await runtime.joined()))

    async def send_in(self, runtime: JobRuntime, within: AsyncTransaction) -> bool:
        writer = transactional(runtime.store, "signal_in")
        signal = await _joining(runtime.store, "signal_in").call_in(within, self._addressed)
        return await writer.signal_in(within, signal)

    def send_in_sync(self, runtime: JobRuntime, within: SyncTransaction) -> bool:
        writer = transactional(runtime.store, "signal_in_sync")
        signal = _joining(runtime.store, "signal_in_sync").call_in_sync(within, self._addressed)
        return writer.signal_in_sync(within, signal)

    async def _addressed(self, store: JobStore) -> Signal:
        return replace(self._signal, job_id=await receiver_of(store, self._tasks, self._key, self._signal.name))


async def receiver_of(store: JobStore, tasks: Sequence[str], key: str, name: str) -> str:
    """Return the id of the job that is to get the signal `name`. Raises `NotWaitingError` if no job has had the key.

    A job that no requeue is expected for is returned last. It refuses the signal, and tells its sender of a repeat.
    """
    if (holder := await holder_of(store, tasks, key)) is not None:
        return holder
    dead = _newest(await _last_ended(store, Place.DEAD, tasks, key))
    if dead is not None and has_failed(dead.reason):
        return dead.id
    if (holder := await holder_of(store, tasks, key)) is not None:  # It was requeued between the first two reads.
        return holder
    if (ended := _newest([dead, *await _last_ended(store, Place.ARCHIVE, tasks, key)])) is not None:
        return ended.id
    why = (
        "is not in the store; check the key and the task's name. "
        "A job has its key until its end if you enqueue it with Dedupe(key, until=Until.DONE)"
    )
    raise NotWaitingError(f"{key!r} of task {tasks[0]!r}", name, why)


async def holder_of(store: JobStore, tasks: Sequence[str], key: str) -> str | None:
    """Return the id of the job that has a dedupe key, under one of the names of its task."""
    for task in tasks:
        if (job_id := await store.key_holder(task, key)) is not None:
            return job_id
    return None


async def _last_ended(store: JobStore, place: Place, tasks: Sequence[str], key: str) -> list[JobRecord]:
    """A store that was written before this field of the filter would return the job of another key."""
    pages = [await store.page(place, JobFilter(task=task, dedupe_key=key), None, 1) for task in tasks]
    return [job for page in pages for job in page.rows if job.dedupe_key == key]


def _newest(jobs: Sequence[JobRecord | None]) -> JobRecord | None:
    return max(filter(None, jobs), key=lambda job: (job.finished_at or job.created_at, job.id), default=None)


def _joining(store: JobStore, call: str) -> JoiningJobStore:
    if not implements(store, JoiningJobStore):
        advice = "Use task.find(key), and jobs.signal_in() with its id"
        raise CapabilityError(f"the {store.name} job store", "reads in transactions of the caller", call, advice)
    return store
