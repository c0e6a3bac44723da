"""Harness for tests of jobs: your `Jobs` on a memory store, with a clock that only the test moves."""

from collections.abc import AsyncGenerator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any, Self
from weakref import WeakSet

from acemq._util.checks import check_kind
from acemq.core.clock import Duration, MovableClock
from acemq.errors import ClosedError, ConfigurationError
from acemq.jobs import ConfiguredTask, JobHandle, Jobs
from acemq.jobs.admin.readers import JobReader
from acemq.jobs.jobs import runtime_of, workers_of
from acemq.jobs.limits import check_span
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.registry import check_job_store
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.tasks.client_runtime import ClientRuntime
from acemq.jobs.tasks.records import readable
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import JobFilter, JobRecord, JobState, JobView, Place
from acemq.testing.crashes import Crashes
from acemq.testing.stand_in_store import StandInStore
from acemq.testing.stepped_worker import HarnessStore, SteppedWorker, deleted_jobs
from acemq.testing.timeline import Timeline, awaited_signal

MAX_JOBS_IN_ERROR = 10

_in_a_harness: WeakSet[Jobs] = WeakSet()


class JobsHarness:
    """Runs your jobs and schedules in a test, without a server and without waiting for their due times.

    Within `async with JobsHarness(jobs) as h:`, `jobs` has an empty memory store. Jobs of all queues run, but only
    during `advance`, `run` and `run_until_idle`. Afterwards `jobs` has its own store again. `enqueue_in`,
    `finish_in` and `signal_in` take effect when your SQLAlchemy transaction commits.

    `clock` replaces `at`, to share the clock of a `MessageHarness`. `store` replaces the memory store, for transactions
    on a driver's own connection; give it the same `clock`. The clock stands while a handler waits for anything else,
    for `patience` of real time at most. Then it moves on, so that the handler's `timeout` can end it.

    A `Jobs` can be in one harness at a time, and the harness replaces no other store. Enter it before your program
    starts a worker. Its memory store keeps only the newest 100,000 jobs that have succeeded.

    It applies the `Retention` of the jobs, up to a hundredth of `done` later than a worker would. `run`, `enqueued` and
    `dead` still show the deleted jobs, unless you give `store`.

    With `crashes`, a job meets a simulated crash before its first direct send, enqueue or signal, before the record of
    each step, and before those of its first restart and its success. It then runs again, and uses no attempt. A task
    with one attempt and without `retry_after_crash` meets none. Leaving the block raises `AssertionError` if work has
    succeeded and its repeat has failed, or if a replay has left out the lost step.
    """

    def __init__(
        self,
        jobs: Jobs,
        *,
        at: datetime = datetime(2027, 1, 1, tzinfo=UTC),
        clock: MovableClock | None = None,
        store: JobStore | None = None,
        patience: Duration = timedelta(seconds=10),
        crashes: bool = False,
    ) -> None:
        check_kind("jobs", jobs, Jobs)
        self.clock = MovableClock(at) if clock is None else clock
        check_kind("clock", self.clock, MovableClock)
        if store is not None:
            check_job_store(store)
        self._jobs = jobs
        self._crashes = Crashes.of(crashes)
        self._patience = check_span("patience", patience)
        self._runtime = runtime_of(jobs)
        self._store = StandInStore(self.clock, self._runtime.own_store) if store is None else store
        self._worker: SteppedWorker | None = None
        self._exit = AsyncExitStack()

    async def __aenter__(self) -> Self:
        jobs = self._jobs
        if jobs in _in_a_harness:
            raise ConfigurationError("these jobs are in a JobsHarness already; use one at a time")
        check_no_worker(jobs, "JobsHarness")
        async with AsyncExitStack() as stack:
            _in_a_harness.add(jobs)
            stack.callback(_in_a_harness.remove, jobs)
            await stack.enter_async_context(self._runtime.replaced(self._store, self.clock))
            if await self._store.now() != self.clock.now():
                raise ConfigurationError("the store has another clock; give one MovableClock to both as clock=")
            self._worker = await stack.enter_async_context(worker_on(jobs, self._patience, crashes=self._crashes))
            self._exit = stack.pop_all()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        self._worker = None
        await self._exit.aclose()
        if self._crashes is not None:
            self._crashes.report(error)

    async def advance(self, by: Duration) -> None:
        """Move the clock forward. Jobs, retries and occurrences on the way run in order, each at its own time."""
        await (await self._timeline()).advance(by)

    async def run_until_idle(self, bound: Duration = timedelta(seconds=10)) -> None:
        """Run jobs, and move the clock by `bound` at most, until each job has ended or waits for a signal.

        A wait whose timeout is within `bound` times out. Raises `AssertionError` with the unfinished jobs.
        """
        await (await self._timeline()).finish(partial(jobs_to_finish, self._runtime), bound)

    async def run(self, handle: JobHandle, bound: Duration = timedelta(days=7)) -> JobRecord:
        """Run jobs, and move the clock by `bound` at most, until this job has succeeded or is dead. Return it.

        Raises `AssertionError` with the reason why it has not ended.
        """
        return await (await self._timeline()).run(handle, bound)

    def enqueued(self, task: ConfiguredTask[..., Any]) -> list[JobRecord]:
        """Return the jobs of a task in the order of enqueue, each in its present state."""
        check_kind("task", task, ConfiguredTask)
        return jobs_of_task(self._store, self._runtime, task.name)

    async def dead(self) -> list[JobRecord]:
        """Return the dead jobs, in the order of their ends."""
        await self._timeline()
        return await dead_jobs(self._runtime)

    async def _timeline(self) -> Timeline:
        if self._worker is None:
            raise ClosedError("this harness is not open; use it within `async with JobsHarness(jobs) as h:`")
        await self._runtime.opened(hold=True)  # the program may have closed its jobs
        return Timeline(self.clock, [self._worker])


def check_no_worker(jobs: Jobs, harness: str) -> None:
    if workers_of(jobs):
        raise ConfigurationError(f"a worker runs on the real store of these jobs; enter the {harness} first")


@asynccontextmanager
async def worker_on(
    jobs: Jobs, patience: timedelta, kind: type[SteppedWorker] = SteppedWorker, **options: Any
) -> AsyncGenerator[SteppedWorker]:
    """Open a `SteppedWorker` with these `options`. The store of the jobs must be replaced."""
    runtime = runtime_of(jobs)
    middlewares = workers_of(jobs).middlewares
    schedules = workers_of(jobs).schedules
    async with AsyncExitStack() as stack:
        stack.callback(setattr, schedules, "node", schedules.node)
        schedules.node = schedules.node or "harness"
        worker = kind(runtime, middlewares, schedules, jobs.retention, patience, **options)
        stack.push_async_callback(worker.close)
        await worker.open()
        yield worker


def jobs_of_task(store: JobStore, runtime: ClientRuntime, task: str) -> list[JobRecord]:
    if not isinstance(store, HarnessStore):
        raise ConfigurationError("enqueued() cannot read the store given as store=; use jobs.read.page()")
    return [readable(job, runtime.tasks) for job in store.of_task(task)]


async def unfinished_jobs(runtime: JobRuntime, queue: str | None = None) -> Sequence[JobRecord]:
    return (await JobReader(runtime).page(Place.ACTIVE, JobFilter(queue=queue), most=MAX_JOBS_IN_ERROR)).rows


async def jobs_to_finish(runtime: JobRuntime, end: datetime) -> Sequence[JobRecord]:
    """Return some unfinished jobs. Those that need a signal before `end` do not count, nor do those behind them."""
    reader = JobReader(runtime)
    after = None
    blocked = list[JobRecord]()
    needs_signal = False
    while True:
        page = await reader.page(Place.ACTIVE, after=after, most=PAGE_LIMIT if after else MAX_JOBS_IN_ERROR)
        left = list[JobRecord]()
        for job in page.rows:
            if await awaited_signal(reader, job, end):
                needs_signal = True
            else:
                (blocked if await _is_behind_others(reader, job, end) else left).append(job)
        if left or (after := page.next) is None:
            return [*left, *blocked][:MAX_JOBS_IN_ERROR] if left or not needs_signal else []


async def _is_behind_others(reader: JobReader, job: JobRecord, end: datetime) -> bool:
    if job.view is JobView.SUSPENDED and job.due_at > end:
        return any(wait.jobs for wait in await reader.waits(job.id))
    return job.view in (JobView.LOCKED, JobView.WAITING)


async def dead_jobs(runtime: JobRuntime) -> list[JobRecord]:
    reader = JobReader(runtime)
    pages = [await reader.page(Place.DEAD, most=PAGE_LIMIT)]
    while pages[-1].next is not None:
        pages.append(await reader.page(Place.DEAD, after=pages[-1].next, most=PAGE_LIMIT))
    deleted = [readable(job, runtime.tasks) for job in deleted_jobs(runtime).values() if job.state is JobState.DEAD]
    return deleted + [job for page in pages for job in page.rows][::-1]
