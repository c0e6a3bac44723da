"""Runs jobs in the caller's thread and on its connections, for `TaskHarness` and the option `eager`."""

import asyncio
from collections.abc import Awaitable, Callable, Generator, Sequence
from contextlib import contextmanager, nullcontext
from contextvars import Context
from datetime import UTC, datetime, timedelta
from typing import cast
from unittest.mock import patch

from asgiref.sync import async_to_sync, sync_to_async
from django.db import connections
from msgspec.structs import replace

from acemq._util.aio.threads import call_for_future
from acemq.contrib.django.autocommit import as_in_autocommit
from acemq.core.clock import MovableClock
from acemq.errors import StoreError
from acemq.jobs import JobFilter, JobRecord, Place
from acemq.jobs.admin.readers import JobReader
from acemq.jobs.jobs import runtime_of
from acemq.jobs.schedules.declaring import DeclaredSchedules
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.tasks.context import Middleware
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import Actor, JobEdit, Retention
from acemq.jobs.worker.handling.threads import HandlerThreads
from acemq.testing.crashes import Crashes
from acemq.testing.stepped_worker import SteppedWorker
lazy from acemq.contrib.django.app_of_test import AppOfTest
lazy from acemq.contrib.django.project import Project
lazy from acemq.jobs.stores import JobStore


class OffsetClock(MovableClock):
    """The time of Python, which time_machine and freezegun move, plus all that `advance` has added."""

    def __init__(self) -> None:
        super().__init__()
        self._held_at: datetime | None = None

    def now(self) -> datetime:
        return self.running() if self._held_at is None else self._held_at + timedelta(seconds=self.monotonic())

    def running(self) -> datetime:
        """Return the time, also while the clock is held."""
        return datetime.now(UTC) + timedelta(seconds=self.monotonic())

    @contextmanager
    def held(self) -> Generator[None]:
        """Within the block only `advance` moves `now`, so that the speed of the machine decides nothing."""
        self._held_at = datetime.now(UTC)
        try:
            yield
        finally:
            self._held_at = None


def call_inline[T](
    project: Project, clock: MovableClock, work: Callable[[JobRuntime], Awaitable[T]], app: AppOfTest | None = None
) -> T:
    """The store has all state, so that each call can have a worker of its own, and without an `app` an event loop."""
    runtime = runtime_of(project.jobs)

    async def call() -> T:
        async with runtime.replaced(cast("JobStore", project.store), clock):
            return await work(runtime)

    # A task must not close the connection that the store has borrowed.
    kept_open = patch.object(connections[project.store.alias], "close", lambda: None)
    with as_in_autocommit(), kept_open if project.store.is_on_connection_of_test else nullcontext():
        if app is not None:
            return app.call(call)
        # A worker has none of the caller's context variables, such as the active language.
        return Context().run(lambda: async_to_sync(call)())


async def read_all(runtime: JobRuntime, place: Place, match: JobFilter) -> list[JobRecord]:
    reader = JobReader(runtime)
    pages = [await reader.page(place, match, most=PAGE_LIMIT)]
    while pages[-1].next is not None:
        pages.append(await reader.page(place, match, after=pages[-1].next, most=PAGE_LIMIT))
    return [job for page in pages for job in page.rows]


async def make_due(runtime: JobRuntime, jobs: Sequence[JobRecord]) -> None:
    for job in jobs:
        edit = JobEdit(id=job.id, revision=job.revision, run_at=datetime.fromtimestamp(0, UTC))
        await runtime.store.edit(edit, Actor(by="harness"))


class InlineWorker(SteppedWorker):
    """Runs one job at a time, as the store and the tasks share a connection. It raises the errors of the store."""

    def __init__(
        self,
        runtime: JobRuntime,
        middlewares: Sequence[Middleware],
        schedules: DeclaredSchedules,
        retention: Retention,
        patience: timedelta,
        *,
        crashes: Crashes | None = None,
    ) -> None:
        retention = replace(retention, dead=None, cancelled=None)  # The test reads the dead jobs from the store.
        threads = _ThreadOfCaller()
        super().__init__(
            runtime, middlewares, schedules, retention, patience, crashes=crashes, concurrency=1, threads=threads
        )
        self._context.outages.failed = _raise  # type: ignore[method-assign]
        self._context.life.add_done_callback(lambda _: self._runs.changed.set())

    async def _serve_new_queues(self) -> bool:
        if queue_names := getattr(self.runtime.own_store, "queue_names", None):
            self.queues = [*await queue_names(), *(task.defaults.queue for task in self.runtime.tasks.values())]
        return await super()._serve_new_queues()

    async def _wait_for_store(self) -> bool:
        self._check_settler()
        return await super()._wait_for_store()


def _raise(step: str, error: StoreError) -> None:
    raise error  # a pause would not end, as the clock stands meanwhile


class _ThreadOfCaller(HandlerThreads):
    """Calls plain functions in the thread that waits in `async_to_sync`."""

    def start(self, call: Callable[[], object]) -> asyncio.Future[object]:
        return asyncio.ensure_future(sync_to_async(call_for_future)(call))
