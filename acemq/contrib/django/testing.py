"""`TaskHarness`: runs the jobs of a Django project in its tests."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, Self, TypeVar, cast, overload
from unittest.mock import patch

from asgiref.sync import async_to_sync, sync_to_async
from django.conf import settings
from django.utils import timezone

from acemq._util.aio.threads import call_for_future
from acemq.contrib.django.project import DEFAULT_BACKEND, aliases, project_of
from acemq.core.clock import Duration, MovableClock
from acemq.errors import ClosedError, ConfigurationError
from acemq.jobs import ConfiguredTask, JobFilter, JobRecord, Place
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.worker.threads import HandlerThreads
from acemq.testing.jobs_harness import jobs_to_finish, worker_on
from acemq.testing.stepped_worker import NEVER
from acemq.testing.timeline import Timeline

if TYPE_CHECKING:
    from acemq.contrib.django.tasks_api import Task, TaskResult
    from acemq.jobs.stores import JobStore

T = TypeVar("T")


class TaskHarness:
    """Runs waiting jobs in the thread and the transaction of a test, one at a time: `with TaskHarness() as harness:`.

    Jobs run only during `run`, `advance` and `run_until_idle`, also those enqueued before the block. Within the block,
    `django.utils.timezone.now()` stands still until one of these moves it. Time limits end no task.

    `backend` is an entry of `TASKS`. The clock begins `at` the given time. Default: now.
    """

    def __init__(self, backend: str = DEFAULT_BACKEND, *, at: datetime | None = None) -> None:
        self._project, self._at = project_of(backend), at
        self._clock: MovableClock | None = None
        self._exit = ExitStack()

    def __enter__(self) -> Self:
        self._project.import_tasks()
        clock = MovableClock(self._at or datetime.now(UTC))
        with ExitStack() as stack:
            stack.enter_context(self._project.store.on_connection_of_test(clock))
            stack.enter_context(patch.object(timezone, "now", partial(_now, clock)))
            stack.callback(async_to_sync(self._project.jobs.close))
            self._clock, self._exit = clock, stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._clock = None
        self._exit.close()

    def run(self) -> None:
        """Run the jobs that are due, and those that they enqueue. The clock stands still."""
        self.advance(timedelta())

    def advance(self, by: Duration) -> None:
        """Move the clock forward. Jobs, retries and occurrences on the way run in order, each at its own time."""
        self._with_worker(lambda timeline: timeline.advance(by))

    def run_until_idle(self, bound: Duration = timedelta(hours=1)) -> None:
        """Run jobs, and move the clock by `bound` at most, until each job has ended or waits for a signal.

        A wait whose timeout is within `bound` times out. Raises `AssertionError` with the unfinished jobs.
        """
        runtime = self._project.jobs._runtime  # pyright: ignore[reportPrivateUsage]
        self._with_worker(lambda timeline: timeline.finish(partial(jobs_to_finish, runtime), bound))

    @overload
    def enqueued(self, task: ConfiguredTask[..., Any]) -> list[JobRecord]: ...
    @overload
    def enqueued(self, task: Task) -> list[TaskResult]: ...
    def enqueued(self, task: ConfiguredTask[..., Any] | Task) -> list[JobRecord] | list[TaskResult]:
        """Return the jobs of a task in the order of enqueue, each in its present state."""
        if isinstance(task, ConfiguredTask):
            return self._read(tuple(Place), JobFilter(task=task.name))
        if getattr(task, "backend", None) != self._project.alias or self._project.alias not in aliases():
            raise ConfigurationError(
                f"task must be a task of the backend {self._project.alias!r}, and that must be acemq's; see TASKS"
            )
        name = self._project.declared.add(task).job_task.name
        return [task.get_result(job.id) for job in self._read(tuple(Place), JobFilter(task=name))]

    def dead(self) -> list[JobRecord]:
        """Return the dead jobs in the order of enqueue. An exception of a task does not reach the test."""
        return self._read((Place.DEAD,), JobFilter())

    def _read(self, places: tuple[Place, ...], match: JobFilter) -> list[JobRecord]:
        async def read(_: MovableClock) -> list[JobRecord]:
            reader, found = self._project.jobs.read, list[JobRecord]()
            for place in places:
                page = await reader.page(place, match, most=PAGE_LIMIT)
                found += page.rows
                while page.next is not None:
                    page = await reader.page(place, match, after=page.next, most=PAGE_LIMIT)
                    found += page.rows
            return sorted(found, key=lambda job: job.id)

        return self._call(read)

    def _with_worker(self, work: Callable[[Timeline], Awaitable[None]]) -> None:
        """The store has all state, so that each call can have an event loop and a worker of its own."""

        async def run(clock: MovableClock) -> None:
            # One job at a time: the store and the tasks share a connection.
            async with worker_on(self._project.jobs, NEVER, concurrency=1, threads=_ThreadOfTest()) as worker:
                await work(Timeline(clock, [worker]))

        self._call(run)

    def _call(self, work: Callable[[MovableClock], Awaitable[T]]) -> T:
        if (clock := self._clock) is None:
            raise ClosedError("this harness is not open; use it within `with TaskHarness() as harness:`")
        store = self._project.store
        store.database.driver_connection()  # raises Django's own error in a broken transaction

        async def run() -> T:
            runtime = self._project.jobs._runtime  # pyright: ignore[reportPrivateUsage]
            async with runtime.replaced(cast("JobStore", store), clock):
                return await work(clock)

        return async_to_sync(run)()


class _ThreadOfTest(HandlerThreads):
    """Calls plain functions in the thread that waits in `async_to_sync`."""

    def start(self, call: Callable[[], object]) -> asyncio.Future[object]:
        return asyncio.ensure_future(sync_to_async(call_for_future)(call))


def _now(clock: MovableClock) -> datetime:
    now = clock.now()
    return now if getattr(settings, "USE_TZ", True) else timezone.make_naive(now, timezone.get_default_timezone())
