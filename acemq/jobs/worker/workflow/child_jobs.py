"""Collects the ends of the jobs that a workflow has started or waits for."""

from collections.abc import Container, Iterator, Sequence
from datetime import datetime, timedelta
from functools import partial
from operator import methodcaller
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq.errors import (
    FatalError,
    JobFailedError,
    StoreFullError,
    UnreadableResultError,
)
from acemq.jobs.formats.ids import digest
from acemq.jobs.formats.notes import WaitEnd
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import PREFIX, WAKE_TASK, as_entry, receipt_of, signal_entry, signals_for
from acemq.jobs.tasks.cancels import CANCELLED_CHILDREN, WITH_CHILDREN, is_cancelled_with
from acemq.jobs.tasks.child_counts import CHILD_DEATH, CHILD_RESULT, wake_job_id, wake_signal
from acemq.jobs.tasks.context import WaitRequest
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.tasks.results import RecordReader, ResultCodec
from acemq.jobs.tasks.telemetry import error_line
from acemq.jobs.values import EncodedResult, JobRecord, JobState, JobView
from acemq.jobs.worker.built_in_tasks import send_wake
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.run_state import RunState
from acemq.jobs.worker.workflow.journal import MAX_CALLS_AT_ONCE, Journal
from acemq.jobs.worker.workflow.step_codec import are_handles, handles_in, with_handles

LONGEST_INTERVAL = timedelta(hours=12)
SHORTEST_INTERVAL = timedelta(seconds=5)
NO_RESULT = EncodedResult("", "none")
_ENDS = (JobState.SUCCEEDED, JobState.DEAD)


class AwaitedJobs:
    """The jobs of one wait. A job of `WAKE_TASK` with `after=` signals when all have ended."""

    def __init__(self, request: WaitRequest, run: RunState, worker: WorkerContext, journal: Journal) -> None:
        wait = request.name
        handles: list[JobHandle] = with_handles(list(request.jobs or ()), worker.runtime)
        self._wait = wait
        self._handles = handles
        self._run = run
        self._worker = worker
        self._journal = journal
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
            await self._journal.ask(lambda store: send_wake(store, parent.job.id, self._signal, self._wakes))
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


class ChildResults:
    """Copies the results of children into their parent's journal, before the retention deletes them.

    Its attributes say what the last call of `collect` has found.
    """

    def __init__(self, handles: Sequence[JobHandle], worker: WorkerContext, journal: Journal) -> None:
        self._handles = handles
        self._worker = worker
        self._journal = journal
        self.has_unfinished = False
        self.dead: list[JobRecord] = []
        self.deleted: list[str] = []
        self.expired: list[JobRecord] = []
        """These jobs have succeeded, but their results are no longer kept."""

    @property
    def left(self) -> list[str]:
        """The ids of the jobs whose success is not recorded."""
        return list(dict.fromkeys(each.id for each in self._handles if not is_collected(each.id, self._journal)))

    @property
    def interval(self) -> timedelta:
        """How often to collect. A job without a result is not read each time, so it must last for several rounds."""
        keeps = filter(None, map(self._keep_of, {each.task for each in self._handles}))
        limits = [LONGEST_INTERVAL, *(keep / 2 for keep in keeps)]
        if (done := self._worker.retention.done) is not None:
            limits.append(done / 4)
        return max(min(limits), SHORTEST_INTERVAL)

    def _keep_of(self, name: str) -> timedelta | None:
        task = self._worker.runtime.tasks.get(name)
        return None if task is None else task.defaults.keep_result

    async def collect(self, now: datetime, *, reads_all: bool) -> None:
        """Copy all kept results. Each other job costs a read, so these end at an unfinished one, unless `reads_all`."""
        await self._copy_results(self.left)
        self.has_unfinished = False
        self.deleted = []
        ended: list[JobRecord] = []
        for ids in _in_growing_parts(self.left):
            jobs = await self._journal.ask_all(partial(_read_if_ended, job_id) for job_id in ids)
            ended += [job for job in jobs if isinstance(job, JobRecord)]
            self.deleted += [job_id for job_id, job in zip(ids, jobs, strict=True) if job is None]
            self.has_unfinished |= any(isinstance(job, JobState) for job in jobs)
            if self.has_unfinished and not reads_all:
                break
        self.dead = [job for job in ended if job.state is JobState.DEAD]
        await self._record_successes([job for job in ended if job.state is JobState.SUCCEEDED], now)

    async def _copy_results(self, ids: Sequence[str]) -> None:
        if ids:
            kept = await self._journal.ask(lambda store: store.results(ids))
            await self._journal.write_all({CHILD_RESULT + job_id: each.value for job_id, each in kept.items()})

    async def _record_successes(self, jobs: Sequence[JobRecord], now: datetime) -> None:
        await self._copy_results([job.id for job in jobs])  # They may have ended since the first read.
        without = [job for job in jobs if not is_collected(job.id, self._journal)]
        self.expired = [job for job in without if self._has_expired(job, now)]
        ids = (job.id for job in without if not self._has_expired(job, now))
        await self._journal.write_all({CHILD_RESULT + job_id: NO_RESULT for job_id in ids})

    def _has_expired(self, job: JobRecord, now: datetime) -> bool:
        keep = self._keep_of(job.task)
        return keep is not None and job.finished_at is not None and job.finished_at + keep <= now


def is_collected(job_id: str, journal: Journal) -> bool:
    return CHILD_RESULT + job_id in journal.entries


def _in_growing_parts(ids: Sequence[str]) -> Iterator[Sequence[str]]:
    """The parts double, so a search that ends early has read at most twice as many jobs as it needed."""
    first = 0
    while part := ids[first : first + min(first + 1, MAX_CALLS_AT_ONCE)]:
        yield part
        first += len(part)


async def _read_if_ended(job_id: str, store: JobStore) -> JobRecord | JobState | None:
    """Return the record of a job that has ended, the state of an unfinished one, or `None` for a deleted one."""
    state = await store.state_of_job(job_id)
    if state not in _ENDS:
        return state
    job = await store.get(job_id)
    return job if job is None or job.state in _ENDS else job.state


class StartedJobs:
    """The children whose handles the steps of a run have returned. A wait for them may come long after their ends.

    It collects their results at each suspension. A dead or deleted child is an error only in a wait for it.
    """

    def __init__(self, created_at: datetime, worker: WorkerContext, journal: Journal) -> None:
        self._created_at = created_at
        self._worker = worker
        self._journal = journal
        self._handles: list[JobHandle] = []

    def note_result(self, result: Any) -> None:
        """Take the result of a step, from any thread."""
        if are_handles(result):
            self._handles.extend(result if result.__class__ is list else [result])

    def note_all_records(self) -> None:
        """A run that stalls does not come to all steps that have started children."""
        runtime = self._worker.runtime
        reader = RecordReader(runtime.codecs)
        for name, entry in self._journal.entries.items():
            if not name.startswith(PREFIX):
                result, _ = reader.read(entry)
                self.note_result(handles_in(result, runtime))

    async def collect(self, awaited: Container[str] = (), *, may_write: bool = True) -> timedelta | None:
        """Return after what time to collect again, if at all. The jobs in `awaited` are left to their waits."""
        left = [each for each in self._handles if each.id not in awaited and not is_collected(each.id, self._journal)]
        if not left:
            return None
        children = ChildResults(left, self._worker, self._journal)
        if not may_write:
            return children.interval
        now = await self._journal.now()
        await children.collect(now, reads_all=await self._is_first_in(children.interval, now))
        if children.has_unfinished:
            return await self._time_to_first_end(children, now)
        return LONGEST_INTERVAL if children.dead else None  # A requeue may let it succeed, and then be deleted.

    async def _time_to_first_end(self, children: ChildResults, now: datetime) -> timedelta:
        """A short interval begins only when the first child is due."""
        soonest = LONGEST_INTERVAL
        for job_id in children.left:
            if soonest <= children.interval:
                break
            job = await self._journal.ask(methodcaller("get", job_id))
            if job is not None and job.finished_at is None:
                soonest = min(soonest, job.due_at - now if job.view is JobView.DELAYED else timedelta())
        return max(soonest, children.interval)

    async def _is_first_in(self, interval: timedelta, now: datetime) -> bool:
        """Whether the job has not been suspended in the present interval of its life. Signals may wake it often."""
        suspensions = (run for run in await self._journal.earlier_runs() if run.outcome == "snoozed")
        last = max((run.started_at or run.ended_at for run in suspensions), default=now)
        return (last - self._created_at) // interval < (now - self._created_at) // interval
