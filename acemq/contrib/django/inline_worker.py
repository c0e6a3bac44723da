"""Runs jobs in the caller's thread and on its connections, for `TaskHarness` and the option `eager`."""

import asyncio
from collections.abc import Awaitable, Callable, Generator, Sequence
from contextlib import ExitStack, closing, contextmanager, nullcontext
from contextvars import Context
from datetime import UTC, datetime, timedelta
from typing import Any, cast
from unittest.mock import patch

from asgiref.sync import async_to_sync, sync_to_async
from django.db import connections
from msgspec.structs import replace

from acemq._util.aio.threads import call_for_future
from acemq.contrib.django.store import DjangoJobStore
from acemq.core.clock import MovableClock
from acemq.errors import StoreError
from acemq.jobs import JobFilter, JobRecord, Jobs, Place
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
    jobs: Jobs,
    store: DjangoJobStore,
    clock: MovableClock,
    work: Callable[[JobRuntime], Awaitable[T]],
    call_in_loop: Callable[[Callable[[], Awaitable[T]]], T] | None = None,
) -> T:
    """Do work on the store from plain code. `call_in_loop` makes the call in the event loop of an `App`.

    The store has all state, so that each call can have a worker of its own, and by default an event loop.
    """
    runtime = runtime_of(jobs)

    async def call() -> T:
        async with runtime.replaced(cast("JobStore", store), clock):
            return await work(runtime)

    # A task must not close the connection that the store has borrowed.
    kept_open = patch.object(connections[store.alias], "close", lambda: None)
    with _as_in_autocommit(), kept_open if store.is_on_connection_of_test else nullcontext():
        if call_in_loop is not None:
            return call_in_loop(call)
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


# The autocommit of a worker, within the transaction of a test


@contextmanager
def _as_in_autocommit() -> Generator[None]:
    """Hide the open transactions of this thread from Django, and make savepoints of the new ones.

    A failed statement then undoes only itself, and `on_commit` functions run at the end of the outermost `atomic()`.
    """
    with ExitStack() as stack:
        for database in connections.all(initialized_only=True):
            if database.in_atomic_block:
                stack.enter_context(patch.multiple(database, **_Savepoints(database).attributes()))
        yield


class _Savepoints:
    """Replaces the calls with which one of Django's connections begins and ends transactions."""

    def __init__(self, database: Any) -> None:
        self._database = database

    def attributes(self) -> dict[str, Any]:
        database = self._database
        # Only PostgreSQL ends a transaction at a failed statement.
        wrappers = [self._execute] if database.vendor == "postgresql" else []
        found: dict[str, Any] = {
            "autocommit": True,
            "in_atomic_block": False,
            "needs_rollback": False,
            "commit_on_exit": True,
            "atomic_blocks": [],
            "savepoint_ids": [],
            "run_on_commit": [],
            "execute_wrappers": [*database.execute_wrappers, *wrappers],
            "_set_autocommit": self._set_autocommit,
            "_commit": lambda: self._in_transaction("RELEASE SAVEPOINT", "SAVEPOINT"),
            "_rollback": lambda: self._in_transaction("ROLLBACK TO SAVEPOINT"),
            "close": lambda: None,
        }
        if database.vendor == "sqlite":
            found["_start_transaction_under_autocommit"] = lambda: self._set_autocommit(False)
        return found

    def _set_autocommit(self, autocommit: bool) -> None:
        if autocommit != self._database.autocommit:
            self._send("RELEASE SAVEPOINT" if autocommit else "SAVEPOINT")

    def _in_transaction(self, *commands: str) -> None:
        if not self._database.autocommit:
            self._send(*commands)

    def _execute(self, execute: Callable[..., object], *statement: object) -> object:
        if not self._database.autocommit:
            return execute(*statement)
        self._send("SAVEPOINT")
        try:
            return execute(*statement)
        except BaseException:
            self._send("ROLLBACK TO SAVEPOINT")
            raise
        finally:
            self._send("RELEASE SAVEPOINT")

    def _send(self, *commands: str) -> None:
        """Send the commands past Django's cursor, so that `assertNumQueries` does not count them."""
        with self._database.wrap_database_errors, closing(self._database.connection.cursor()) as cursor:
            for command in commands:
                cursor.execute(f"{command} acemq_{id(self)}")
