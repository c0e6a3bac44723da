"""The option `eager`: jobs run without a worker, in the thread that commits them."""

import itertools
import logging
import threading
from collections.abc import Awaitable, Callable, Generator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Protocol, cast
from unittest.mock import patch

from django.db import DEFAULT_DB_ALIAS, connections, transaction
from msgspec.structs import replace

from acemq._drivers.django import is_block_of_test
from acemq.contrib.django.environment import is_testing
from acemq.contrib.django.inline_worker import InlineWorker, OffsetClock, call_inline, make_due, read_all
from acemq.contrib.django.redirects import redirect
from acemq.contrib.django.store import DjangoJobStore
from acemq.errors import SoftTimeoutError, StaleRevisionError
from acemq.jobs import JobContext, JobFilter, Jobs, JobView, Place
from acemq.jobs.jobs import workers_of
from acemq.jobs.schedules.declaring import DeclaredSchedules
from acemq.jobs.tasks.context import Middleware
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import Retention
from acemq.jobs.values.schedules import ScheduleRecord
from acemq.jobs.worker.children.pool import ChildPool
from acemq.testing.jobs_harness import worker_on
from acemq.testing.stepped_worker import NEVER, SteppedWorker
from acemq.testing.timeline import describe

log = logging.getLogger("acemq")

MAX_SKIPPED_DELAYS = 100
"""Most delays that are skipped in a row. A task may retry without a limit, or enqueue itself again."""

_WAITING = "acemq_eager_projects"
"""Attribute of a connection: the projects that its transaction has written to."""
_UNDO_REDIRECT = "acemq_undo_redirect"
"""Attribute of a connection whose jobs wait for the end of a block: the function that restores `Atomic.__exit__`."""


class EagerProject(Protocol):
    """A backend whose jobs can run at a commit."""

    jobs: Jobs
    store: DjangoJobStore

    def is_on(self, option: str) -> bool: ...

    def import_tasks(self) -> None: ...


_lock = threading.Lock()
_threads: dict[EagerProject, int] = {}
"""The projects whose jobs run now, each with its thread."""
_run_again: set[EagerProject] = set()
"""The running projects in which another thread has committed, perhaps after their last fetch."""
_left_waiting: set[tuple[str, datetime]] = set()
"""Id and due time of the jobs that have reached `MAX_SKIPPED_DELAYS`. Later runs do not skip their delays."""


def run_at_commit(project: EagerProject) -> None:
    """Run the jobs at the end of the program's outermost `atomic()`. Without one, run them at once."""
    if project.jobs.store is not cast("object", project.store):  # a `JobsHarness` needs no database
        return
    database = connections[project.store.alias]
    vars(database).setdefault(_WAITING, set()).add(project)
    if not any(map(is_block_of_test, database.atomic_blocks)):
        transaction.on_commit(partial(_run_waiting, database), project.store.alias)
    elif is_block_of_test(database.atomic_blocks[-1]):
        _run_waiting(database)
    elif _UNDO_REDIRECT not in vars(database):
        # Django has no hook for the end of an inner block, and the `with` that is under way has its `__exit__` already.
        vars(database)[_UNDO_REDIRECT] = redirect(transaction.Atomic.__exit__, _leave_block)


def _leave_block(original: Callable[..., None], block: Any, *error: object) -> None:
    """End an `atomic()` block. After the program's outermost block in a test, restore Django and run the jobs."""
    database = connections[block.using or DEFAULT_DB_ALIAS]
    blocks = database.atomic_blocks
    is_outermost = not is_block_of_test(block) and len(blocks) > 1 and is_block_of_test(blocks[-2])
    if is_outermost and _UNDO_REDIRECT in vars(database):
        undo_redirect = vars(database).pop(_UNDO_REDIRECT)
        undo_redirect()
    original(block, *error)
    if is_outermost:
        if error[0] is not None or database.needs_rollback:
            vars(database).pop(_WAITING, None)
        _run_waiting(database)


def _run_waiting(database: object) -> None:
    """One run serves all jobs of a transaction."""
    for project in vars(database).pop(_WAITING, ()):
        if project.is_on("eager"):  # a rollback leaves its projects here, perhaps until another test
            _run(project)


def _run(project: EagerProject) -> None:
    errors: dict[str, BaseException] = {}
    while _take(project):
        try:
            _run_once(project, errors)
        finally:
            with _lock:
                del _threads[project]
                is_done = project not in _run_again
                _run_again.discard(project)
        if is_done:
            break
    if errors and project.is_on("eager_propagates"):
        raise next(iter(errors.values()))


def _take(project: EagerProject) -> bool:
    """Return whether this thread is to run the jobs. It waits for no other run, whose task may be waiting for it."""
    thread = threading.get_ident()
    with _lock:
        if project in _threads:
            if _threads[project] != thread:
                _run_again.add(project)
            return False
        # A harness decides when its jobs run, and a worker in this process or its parent takes them itself.
        has_worker = workers_of(project.jobs) or ChildPool.is_in_child
        if project.store.is_on_connection_of_test or has_worker:
            return False
        _threads[project] = thread
        return True


def _run_once(project: EagerProject, errors: dict[str, BaseException]) -> None:
    async def run(runtime: JobRuntime) -> None:
        with _without_rates(runtime):
            async with worker_on(project.jobs, NEVER, _EagerWorker, errors=errors) as worker:
                await _run_without_delays(worker, clock)

    project.import_tasks()
    clock = OffsetClock()
    with project.store.on_connection_of_test(clock) if is_testing() else nullcontext(), clock.held():
        call_inline(project.jobs, project.store, clock, run)


@contextmanager
def _without_rates(runtime: JobRuntime) -> Generator[None]:
    with ExitStack() as stack:
        for task in (runtime.tasks[name] for name in runtime.rates):
            stack.enter_context(patch.object(task, "defaults", replace(task.defaults, rate=None)))
        stack.enter_context(patch.dict(runtime.rates, clear=True))
        stack.enter_context(patch.dict(runtime.group_rates, clear=True))
        yield


async def _run_without_delays(worker: SteppedWorker, clock: OffsetClock) -> None:
    due = await _run_due(worker, clock)
    for skipped in itertools.count():
        waiting = await read_all(worker.runtime, Place.ACTIVE, JobFilter()) if due else []
        waiting = [job for job in waiting if (job.id, job.due_at) not in _left_waiting]
        if not (delayed := [job for job in waiting if job.view in (JobView.DELAYED, JobView.RETRYING)]):
            return
        if skipped == MAX_SKIPPED_DELAYS:
            text = "eager tasks have skipped %d delays in a row, and %s; test a task that repeats with a TaskHarness"
            log.warning(text, skipped, describe(delayed[0]))
            _left_waiting.update((job.id, job.due_at) for job in delayed)
            return
        for job in sorted(delayed, key=lambda job: (job.due_at, job.id)):
            with suppress(StaleRevisionError):  # a job before it has cancelled or changed it
                await make_due(worker.runtime, [job])
            due = await _run_due(worker, clock)


async def _run_due(worker: SteppedWorker, clock: OffsetClock) -> datetime | None:
    due = await worker.run_due()
    while worker.has_runs and await clock.advance_to_next():  # a pause within a run, as between tries of a step
        due = await worker.run_due()
    return due


class _EagerWorker(InlineWorker):
    """Has no schedules, and notes in `errors` the exception of each job's last attempt."""

    def __init__(
        self,
        runtime: JobRuntime,
        middlewares: Sequence[Middleware],
        schedules: DeclaredSchedules,
        retention: Retention,
        patience: timedelta,
        errors: dict[str, BaseException],
    ) -> None:
        async def note_error(job: JobContext, proceed: Callable[[], Awaitable[object]], /) -> object:
            errors.pop(job.id, None)
            try:
                return await proceed()
            except (Exception, SoftTimeoutError) as error:
                errors[job.id] = error
                raise

        super().__init__(
            runtime, [note_error, *middlewares], _NoSchedules(runtime, schedules.node), retention, patience
        )

    async def _purge(self) -> None:
        """Its clock skips delays, and its store may be the real one."""

    async def close(self) -> None:
        await super().close()
        if not is_testing():  # The store would otherwise list this worker as alive.
            await self.runtime.store.unregister(self._record.id)


class _NoSchedules(DeclaredSchedules):
    async def read_all(self) -> list[ScheduleRecord]:
        return []
