"""Harness for tests of jobs: your `Jobs` on a memory store, with a clock that only the test moves."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from datetime import UTC, datetime, timedelta
from typing import Any, Self
from weakref import WeakSet

from acemq._checks import check_kind
from acemq.clock import MovableClock
from acemq.errors import ClosedError, ConfigurationError
from acemq.jobs import ConfiguredTask, JobHandle, Jobs
from acemq.jobs.limits import check_span
from acemq.jobs.records import readable
from acemq.stores.job_values import JobRecord, Place
from acemq.stores.jobs import JobStore
from acemq.stores.jobs.rules import PAGE_LIMIT
from acemq.testing.stepped_worker import HarnessStore, SteppedWorker

MAX_JOBS_IN_ERROR = 10

_in_a_harness: WeakSet[Jobs] = WeakSet()


class JobsHarness:
    """Runs your jobs and schedules in a test, without a server and without waiting for their due times.

    Within `async with JobsHarness(jobs) as h:`, `jobs` has an empty memory store. Jobs of all queues run, but only
    during `advance`, `run` and `run_until_idle`. Afterwards `jobs` has its own store again.

    `clock` replaces `at`, to share the clock of a `MessageHarness`. `store` replaces the memory store, for `enqueue_in`
    and `finish_in`; give it the same `clock`. The clock stands while a handler runs, for `patience` of real time at
    most. Then it moves on, so that the handler's `timeout` can end it.
    """

    def __init__(
        self,
        jobs: Jobs,
        *,
        at: datetime = datetime(2027, 1, 1, tzinfo=UTC),
        clock: MovableClock | None = None,
        store: JobStore | None = None,
        patience: timedelta = timedelta(seconds=10),
    ) -> None:
        check_kind("jobs", jobs, Jobs)
        self.clock = MovableClock(at) if clock is None else clock
        check_kind("clock", self.clock, MovableClock)
        if store is not None and not hasattr(store, "capabilities"):
            raise ConfigurationError(f"store= must be a job store, not {type(store).__name__}")
        self._jobs, self._patience = jobs, check_span("patience", patience)
        self._runtime = jobs._runtime  # pyright: ignore[reportPrivateUsage]
        self._store = HarnessStore(clock=self.clock) if store is None else store
        self._worker: SteppedWorker | None = None
        self._exit = AsyncExitStack()

    async def __aenter__(self) -> Self:
        jobs = self._jobs
        workers, middlewares, schedules = jobs._workers, jobs._middlewares, jobs._declared  # pyright: ignore[reportPrivateUsage]
        if jobs in _in_a_harness:
            raise ConfigurationError("these jobs are in a JobsHarness already; use one at a time")
        if workers:
            raise ConfigurationError("a worker runs on the real store of these jobs; enter the JobsHarness first")
        async with AsyncExitStack() as stack:
            _in_a_harness.add(jobs)
            stack.callback(_in_a_harness.remove, jobs)
            stack.callback(setattr, schedules, "node", schedules.node)
            schedules.node = schedules.node or "harness"
            await stack.enter_async_context(self._runtime.replaced(self._store, self.clock))
            if await self._store.now() != self.clock.now():
                raise ConfigurationError("the store has another clock; give one MovableClock to both as clock=")
            worker = SteppedWorker(self._runtime, middlewares, schedules, self._patience)
            stack.push_async_callback(worker.close)
            await worker.open()
            self._worker, self._exit = worker, stack.pop_all()
        return self

    async def __aexit__(self, *_: object) -> None:
        self._worker = None
        await self._exit.aclose()

    async def advance(self, by: timedelta) -> None:
        """Move the clock forward. Jobs, retries and occurrences on the way run in order, each at its own time."""
        end, worker = self._after("by", by), await self._opened()
        while await self._move(await worker.run_due(), end):
            pass

    async def run_until_idle(self, bound: timedelta = timedelta(seconds=10)) -> None:
        """Run jobs, and move the clock by `bound` at most, until each job has succeeded or is dead.

        Raises `AssertionError` with the unfinished jobs.
        """

        async def unfinished() -> Sequence[JobRecord]:
            return (await self._jobs.read.page(Place.ACTIVE, most=MAX_JOBS_IN_ERROR)).rows

        await self._finish(unfinished, bound)

    async def run(self, handle: JobHandle, bound: timedelta = timedelta(days=7)) -> JobRecord:
        """Run jobs, and move the clock by `bound` at most, until this job has succeeded or is dead. Return it.

        Raises `AssertionError` with the reason why it has not ended.
        """

        async def read() -> JobRecord:
            if (job := await self._jobs.get(handle.id)) is None:
                raise AssertionError(f"{handle!r} is not in the store of this harness; enqueue it within the block")
            return job

        async def unfinished() -> Sequence[JobRecord]:
            return [] if (job := await read()).finished_at else [job]

        check_kind("handle", handle, JobHandle)
        await self._finish(unfinished, bound)
        return await read()

    def enqueued(self, task: ConfiguredTask[..., Any]) -> list[JobRecord]:
        """Return the jobs of a task in the order of enqueue, each in its present state."""
        check_kind("task", task, ConfiguredTask)
        if not isinstance(self._store, HarnessStore):
            raise ConfigurationError("enqueued() cannot read the store given as store=; use jobs.read.page()")
        return [readable(job, self._runtime.tasks) for job in self._store.of_task(task.name)]

    async def dead(self) -> list[JobRecord]:
        """Return the dead jobs, in the order of their ends."""
        await self._opened()
        pages = [await self._jobs.dead.page(most=PAGE_LIMIT)]
        while pages[-1].next is not None:
            pages.append(await self._jobs.dead.page(after=pages[-1].next, most=PAGE_LIMIT))
        return [job for page in pages for job in page.rows][::-1]

    async def _opened(self) -> SteppedWorker:
        if self._worker is None:
            raise ClosedError("this harness is not open; use it within `async with JobsHarness(jobs) as h:`")
        await self._runtime.opened(hold=True)  # the program may have closed its jobs
        return self._worker

    def _after(self, option: str, span: timedelta) -> datetime:
        return self.clock.now() + check_span(option, span, zero=True)

    async def _finish(self, unfinished: Callable[[], Awaitable[Sequence[JobRecord]]], bound: timedelta) -> None:
        end, worker = self._after("bound", bound), await self._opened()
        due = await worker.run_due()
        while left := await unfinished():
            if not await self._move(due, end):
                raise AssertionError(f"unfinished after bound={bound}: {'; '.join(map(_describe, left))}")
            due = await worker.run_due()

    async def _move(self, due: datetime | None, end: datetime) -> bool:
        """Move the clock to the next instant at which something can happen. `False`: it is at `end` already."""
        now = self.clock.now()
        if now >= end:
            return False
        ahead = min(due or end, end) - now
        await self.clock.advance(min(ahead, self.clock.next() or ahead))
        return True


def _describe(job: JobRecord) -> str:
    until = f" until {job.until:%Y-%m-%d %H:%M:%S} UTC" if job.until else ""
    error = f" ({job.last_error})" if job.last_error else ""
    return f"job {job.id} of {job.task!r} is {job.view or job.state}{until}{error}"
