"""Copies the results of children into their parent's journal, before the retention deletes them."""

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from functools import partial

from acemq.jobs.stores import JobStore
from acemq.jobs.tasks.child_records import CHILD_RESULT
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.values import EncodedResult, JobRecord, JobState
from acemq.jobs.worker.workflow.journal import MAX_CALLS_AT_ONCE, Journal
lazy from acemq.jobs.worker.context import WorkerContext

LONGEST_INTERVAL = timedelta(hours=12)
SHORTEST_INTERVAL = timedelta(seconds=5)
NO_RESULT = EncodedResult("", "none")
_ENDS = (JobState.SUCCEEDED, JobState.DEAD)


class ChildResults:
    """One collection for some jobs. Its attributes say what the last call of `collect` has found."""

    def __init__(self, handles: Sequence[JobHandle], worker: WorkerContext, journal: Journal) -> None:
        self._handles, self._worker, self._journal = handles, worker, journal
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
