"""The wait for the ends of other jobs."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, cast

from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.errors import (
    FatalError,
    JobRefusedError,
    NotWaitingError,
    StoreFullError,
    UnreadableResultError,
)
from acemq.jobs.formats.ids import derived_job_id, digest
from acemq.jobs.formats.notes import WaitEnd
from acemq.jobs.limits import JOB_RETRY, TIMEOUT
from acemq.jobs.stores import JobStateReader, JobStore, SignalReceiver
from acemq.jobs.stores.signals import PREFIX, WAKE_TASK, as_entry, receipt_of, signal_entry, signals_for
from acemq.jobs.tasks.child_records import CHILD_RESULT, with_handles
from acemq.jobs.tasks.deaths import error_line
from acemq.jobs.tasks.enqueueing import Enqueuer, JobHandle
from acemq.jobs.tasks.results import ResultCodec
from acemq.jobs.tasks.task import Task, TaskOptions
from acemq.jobs.values import EncodedResult, JobRecord, JobState, Signal
from acemq.jobs.worker.workflow.journal import Journal

if TYPE_CHECKING:
    from acemq.jobs.worker.context import WorkerContext
    from acemq.jobs.worker.handling.job_run import JobRun

LONGEST_INTERVAL = timedelta(hours=12)
"""How often a waiting job collects the ends so far. The retention must not delete an early child before that."""
_SHORTEST_INTERVAL = timedelta(seconds=5)
_NO_RESULT = EncodedResult("", "none")


class AwaitedJobs:
    """Copies the results of jobs into the journal. A job of `WAKE_TASK` with `after=` signals when all have ended."""

    def __init__(self, wait: str, jobs: Sequence[object], run: JobRun, worker: WorkerContext, journal: Journal) -> None:
        handles: list[JobHandle] = with_handles(list(jobs), worker.runtime)
        self._wait, self._handles, self._run, self._worker, self._journal = wait, handles, run, worker, journal
        self._signal = f"{PREFIX}jobs {digest(wait)}"
        self._wakes = 0
        self.end: WaitEnd | None = None
        keeps = filter(None, (self._keep_of(task) for task in {each.task for each in handles}))
        self.interval = max(min((LONGEST_INTERVAL, *(keep / 2 for keep in keeps))), _SHORTEST_INTERVAL)

    def _keep_of(self, name: str) -> timedelta | None:
        task = self._worker.runtime.tasks.get(name)
        return None if task is None else task.defaults.keep_result

    def _left(self) -> list[str]:
        return list(
            dict.fromkeys(each.id for each in self._handles if CHILD_RESULT + each.id not in self._journal.entries)
        )

    @property
    def ended_at(self) -> datetime | None:
        return receipt_of(signal_entry(self._signal, self._wakes), self._journal.entries).at if self._wakes else None

    async def collect(self, now: datetime, since: datetime) -> None:
        """Record the jobs that have succeeded, and set `end` if no job is unfinished."""
        self._wakes = len(signals_for(self._signal, self._journal.entries))
        await self._copy_results(self._left())
        ended: list[JobRecord] = []
        for job_id in (left := self._left()):
            if (job := await self._journal.ask(partial(self._read_if_ended, job_id))) is not None:
                ended.append(job)
            elif now - since < LONGEST_INTERVAL:  # The others cost a read each, and will not be deleted so soon.
                break
        await self._record_successes([job for job in ended if job.state is JobState.SUCCEEDED], now)
        if len(ended) < len(left):
            self.end = None
        elif dead := next((job for job in ended if job.state is JobState.DEAD), None):
            self.end = WaitEnd(dead_job=(dead.id, str(dead.reason), error_line(dead.error_type, dead.last_error)))
        else:
            self.end = WaitEnd()

    async def _read_if_ended(self, job_id: str, store: JobStore) -> JobRecord | None:
        ends = (JobState.SUCCEEDED, JobState.DEAD)
        if implements(store, JobStateReader) and await store.state_of_job(job_id) not in (None, *ends):
            return None
        if (job := await store.get(job_id)) is None:
            raise UnreadableResultError(
                f"wait {self._wait!r}: job {job_id} is not in the store, so its end is unknown; "
                "wait for jobs before they are deleted"
            )
        return job if job.state in ends else None

    async def _copy_results(self, ids: Sequence[str]) -> None:
        if ids:
            kept = await self._journal.ask(lambda store: store.results(ids))
            await self._journal.write_all({CHILD_RESULT + job_id: each.value for job_id, each in kept.items()})

    async def _record_successes(self, jobs: Sequence[JobRecord], now: datetime) -> None:
        await self._copy_results([job.id for job in jobs])  # They may have ended since the first read.
        without = [job for job in jobs if CHILD_RESULT + job.id not in self._journal.entries]
        for job in without:
            if (keep := self._keep_of(job.task)) and job.finished_at and job.finished_at + keep <= now:
                raise UnreadableResultError(
                    f"wait {self._wait!r}: the result of job {job.id} is no longer kept; "
                    f"give task {job.task!r} a longer keep_result="
                )
        await self._journal.write_all({CHILD_RESULT + job.id: _NO_RESULT for job in without})

    async def check_lock(self) -> None:
        """Raise if an awaited job needs the lock that this one keeps while it waits."""
        own = await self._get(self._journal.job.id)
        if own is None or own.lock is None:
            return
        for job_id in self._left():
            job = await self._get(job_id)
            if job is not None and job.lock == own.lock and job.finished_at is None:
                raise FatalError(
                    f"wait {self._wait!r} would never end: job {job_id} of {job.task!r} needs the lock {own.lock!r}, "
                    f"which job {own.id} keeps while it waits. Enqueue that task without the lock, or do its work in "
                    "a step; requeue this job to let it continue after the other one"
                )

    async def _get(self, job_id: str) -> JobRecord | None:
        return await self._journal.ask(lambda store: store.get(job_id))

    async def ask_for_wake(self) -> str:
        """Store the job that will wake this one, unless it exists. Returns the name of its signal."""
        parent = self._run.job
        # After a wake, a dead job may be requeued, and then needs another one.
        job_id = derived_job_id(f"{parent.job.id} {self._signal} {self._wakes}", parent.created_at)
        task = self._worker.wake_task.options(queue=parent.queue, priority=parent.priority)
        job = task.call(parent.job.id, self._signal, self._wakes).job(job_id, {})
        job = replace(job, after=tuple(self._left()), after_end=True)
        if len(signals_for(self._signal, self._journal.entries)) > self._wakes:  # It has come since `collect`.
            self.interval = timedelta()
        try:
            await self._journal.ask(lambda store: store.insert([job], repeated=True))
        except StoreFullError:
            self.interval = _SHORTEST_INTERVAL
        return self._signal

    def results(self) -> list[object]:
        if left := self._left():
            raise UnreadableResultError(
                f"wait {self._wait!r} has ended without job {left[0]}; enqueue the jobs in a step that returns them"
            )
        return [self._result_of(handle) for handle in self._handles]

    def _result_of(self, handle: JobHandle) -> object:
        if (entry := self._journal.entries[CHILD_RESULT + handle.id]) == _NO_RESULT:
            return None
        task = self._worker.runtime.tasks.get(handle.task)
        codec = (task and task.result_codec) or ResultCodec(Any, self._worker.runtime.codecs)
        return codec.decode(entry, f"the result of job {handle.id}")


def make_wake_task(worker: WorkerContext) -> Task[..., Any]:
    async def wake(job_id: str, signal: str, number: int) -> None:
        with suppress(NotWaitingError, JobRefusedError):  # The job has ended, or looks by itself after its interval.
            await cast("SignalReceiver", worker.store).signal(
                Signal(job_id=job_id, name=signal, value=as_entry(number))
            )

    options = TaskOptions(
        queue="default", priority=0, retry=JOB_RETRY, max_age=None, timeout=TIMEOUT, retry_after_crash=True
    )
    return Task(WAKE_TASK, wake, options, Enqueuer(worker.runtime))
