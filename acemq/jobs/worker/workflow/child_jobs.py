"""The wait for the ends of other jobs."""

from contextlib import suppress
from datetime import datetime, timedelta
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq.errors import (
    FatalError,
    JobFailedError,
    JobRefusedError,
    NotWaitingError,
    StoreFullError,
    UnreadableResultError,
)
from acemq.jobs.formats.ids import digest
from acemq.jobs.formats.notes import WaitEnd
from acemq.jobs.limits import JOB_RETRY, TIMEOUT
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import WAKE_TASK, as_entry, receipt_of, signal_entry, signals_for
from acemq.jobs.tasks.cancels import CANCELLED_CHILDREN, WITH_CHILDREN, is_cancelled_with
from acemq.jobs.tasks.child_counts import wake_job_id, wake_signal
from acemq.jobs.tasks.child_records import CHILD_DEATH, CHILD_RESULT, with_handles
from acemq.jobs.tasks.context import WaitRequest
from acemq.jobs.tasks.deaths import error_line
from acemq.jobs.tasks.enqueueing import Enqueuer, JobHandle
from acemq.jobs.tasks.results import ResultCodec
from acemq.jobs.tasks.task import Task, TaskOptions
from acemq.jobs.values import JobRecord, JobState, Signal
from acemq.jobs.worker.workflow.child_results import NO_RESULT, SHORTEST_INTERVAL, ChildResults
from acemq.jobs.worker.workflow.journal import Journal
lazy from acemq.jobs.worker.context import WorkerContext
lazy from acemq.jobs.worker.handling.job_run import JobRun


class AwaitedJobs:
    """The jobs of one wait. A job of `WAKE_TASK` with `after=` signals when all have ended."""

    def __init__(self, request: WaitRequest, run: JobRun, worker: WorkerContext, journal: Journal) -> None:
        wait = request.name
        handles: list[JobHandle] = with_handles(list(request.jobs or ()), worker.runtime)
        self._wait, self._handles, self._run, self._worker, self._journal = wait, handles, run, worker, journal
        self._signal = wake_signal(wait, journal.entries)
        self._returns_exceptions = request.returns_exceptions
        self._wakes = 0
        self.end: WaitEnd | None = None
        self.children = ChildResults(handles, worker, journal)
        self.interval = self.children.interval

    @property
    def ended_at(self) -> datetime | None:
        return receipt_of(signal_entry(self._signal, self._wakes), self._journal.entries).at if self._wakes else None

    async def collect(self, now: datetime, since: datetime) -> None:
        """Record the jobs that have succeeded, and set `end` if no job is unfinished."""
        self._wakes = len(signals_for(self._signal, self._journal.entries))
        children = self.children
        await children.collect(now, reads_all=now - since >= children.interval)
        if children.deleted:
            raise UnreadableResultError(
                f"wait {self._wait!r}: job {children.deleted[0]} is not in the store, so its end is unknown; "
                "enqueue jobs in a step that returns their handles, so that their ends are kept"
            )
        if children.expired:
            raise UnreadableResultError(
                f"wait {self._wait!r}: the result of job {children.expired[0].id} is no longer kept; "
                f"give task {children.expired[0].task!r} a longer keep_result="
            )
        if children.has_unfinished:
            self.end = None
        elif not children.dead:
            self.end = WaitEnd()
        elif cancelled := sum(is_cancelled_with(self._journal.job.id, job) for job in children.dead):
            # If they counted as outcomes, a requeued workflow would finish with only some of its results.
            raise FatalError(
                f"wait {self._wait!r}: {CANCELLED_CHILDREN} {cancelled:,} of its children; {WITH_CHILDREN}"
            )
        elif self._returns_exceptions:
            self.end = WaitEnd(deaths=await self._record_deaths())
        else:
            self.end = WaitEnd(dead_job=_death_of(children.dead[0]))

    async def _record_deaths(self) -> str:
        """The end names its deaths by their digest. Others may be stored, from before the requeue of a job."""
        deaths = [_death_of(job) for job in self.children.dead]
        key = digest(deaths)
        entries = {f"{CHILD_DEATH}{key} {death[0]}": as_entry(death) for death in deaths}
        await self._journal.write_all(
            {name: each for name, each in entries.items() if name not in self._journal.entries}
        )
        return key

    async def check_lock(self) -> None:
        """Raise if an awaited job needs the lock that this one keeps while it waits."""
        own = await self._get(self._journal.job.id)
        if own is None or own.lock is None:
            return
        for job_id in self.children.left:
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
        job_id = wake_job_id(parent.job.id, parent.created_at, self._signal, self._wakes)
        if parent.is_requeued and (earlier := await self._get(job_id)) and earlier.state is not JobState.PENDING:
            # It has run while this job was dead, and its id is used up. Its signal starts a run that asks for the next.
            await self._journal.ask(lambda store: _send_wake(store, parent.job.id, self._signal, self._wakes))
            return self._signal
        task = self._worker.built_in_tasks[WAKE_TASK].options(queue=parent.queue, priority=parent.priority)
        job = task.call(parent.job.id, self._signal, self._wakes).job(job_id, {})
        job = replace(job, after=tuple(self.children.left), after_end=True)
        if len(signals_for(self._signal, self._journal.entries)) > self._wakes:  # It has come since `collect`.
            self.interval = timedelta()
        try:
            await self._journal.ask(lambda store: store.insert([job], repeated=True))
        except StoreFullError:
            self.interval = SHORTEST_INTERVAL
        return self._signal

    def outcomes(self, end: WaitEnd) -> list[object] | JobFailedError:
        """A job that was dead at the end of this wait stays so for it, even if a later wait has got its result."""
        errors = self._errors_of(end.deaths) if end.deaths else {}
        if errors and not self._returns_exceptions:  # A deploy has removed the option.
            return next(iter(errors.values()))
        if left := [job_id for job_id in self.children.left if job_id not in errors]:
            raise UnreadableResultError(
                f"wait {self._wait!r} has ended without job {left[0]}; enqueue the jobs in a step that returns them"
            )
        return [errors.get(handle.id) or self._result_of(handle) for handle in self._handles]

    def _errors_of(self, deaths: str) -> dict[str, JobFailedError]:
        entries = (self._journal.entries.get(f"{CHILD_DEATH}{deaths} {handle.id}") for handle in self._handles)
        found = (msgspec.json.decode(entry.payload, type=tuple[str, str, str]) for entry in entries if entry)
        return {death[0]: JobFailedError(*death) for death in found}

    def _result_of(self, handle: JobHandle) -> object:
        if (entry := self._journal.entries[CHILD_RESULT + handle.id]) == NO_RESULT:
            return None
        task = self._worker.runtime.tasks.get(handle.task)
        codec = (task and task.codec_of_result) or ResultCodec(Any, self._worker.runtime.codecs)
        return codec.decode(entry, f"the result of job {handle.id}")


def _death_of(job: JobRecord) -> tuple[str, str, str]:
    return job.id, str(job.reason), error_line(job.error_type, job.last_error)


async def _send_wake(store: JobStore, job_id: str, signal: str, number: int) -> None:
    with suppress(NotWaitingError, JobRefusedError):  # The job has ended, or looks by itself after its interval.
        await store.signal(Signal(job_id=job_id, name=signal, value=as_entry(number)))


def make_wake_task(worker: WorkerContext) -> Task[..., Any]:
    async def wake(job_id: str, signal: str, number: int) -> None:
        await _send_wake(worker.store, job_id, signal, number)

    options = TaskOptions(
        queue="default", priority=0, retry=JOB_RETRY, max_age=None, timeout=TIMEOUT, retry_after_crash=True
    )
    return Task(WAKE_TASK, wake, options, Enqueuer(worker.runtime))
