"""The jobs of a `MessageHarness`: all `Jobs` of the process in memory, and workers for those that the `App` works."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from datetime import timedelta
from typing import Any

from acemq._util.checks import check_kind
from acemq.app import Program
from acemq.core.clock import MovableClock
from acemq.errors import ConfigurationError
from acemq.jobs import ConfiguredTask, Jobs
from acemq.jobs.jobs import runtime_of
from acemq.jobs.tasks.client_runtime import ClientRuntime, StoreUse
from acemq.jobs.tasks.runtime import JobRuntime, visiting_runtimes
from acemq.jobs.values import JobRecord
from acemq.jobs.worker.options import WorkerSettings
from acemq.ops.jobs.jobs import address_of
from acemq.testing.crashes import Crashes
from acemq.testing.jobs_harness import check_no_worker, dead_jobs, jobs_of_task, unfinished_jobs, worker_on
from acemq.testing.stand_in_store import StandInStore
from acemq.testing.stepped_worker import SteppedWorker


class IsolatedJobs:
    """Keeps a test away from the job stores of the program, and runs jobs in place of the workers of its `App`."""

    def __init__(self, clock: MovableClock, program: Program | None, more: Sequence[Jobs], patience: timedelta) -> None:
        self._clock = clock
        self._program = program
        self._more = more
        self._patience = patience
        self._stores: dict[object, StandInStore] = {}
        """The stand-in for each store address. `Jobs` that share a store in production share one here."""
        self._replaced: dict[ClientRuntime, StoreUse] = {}
        self._own_workers: list[SteppedWorker] = []

    @property
    def worked(self) -> dict[Jobs, dict[str, Any]]:
        """The jobs that run, with the options of their worker. A service may add more while the `App` starts."""
        return _worker_options(self._program) | {jobs: {} for jobs in self._more}

    @asynccontextmanager
    async def isolating(self) -> AsyncGenerator[None]:
        """Replace the stores of all `Jobs`."""
        async with AsyncExitStack() as stack:
            stack.push_async_callback(self._restore)
            for jobs in self.worked:
                check_no_worker(jobs, "MessageHarness")
                if SteppedWorker.of(runtime := runtime_of(jobs)) is None:
                    self._replace(runtime, is_fallback=False)
                await runtime.opened(hold=True)
            stack.enter_context(visiting_runtimes(self._isolate))
            yield

    def _isolate(self, runtime: JobRuntime) -> None:
        # A test that has started a worker has chosen its store.
        if runtime not in self._replaced and not any(each.is_alive for each in runtime.worker_contexts):
            self._replace(runtime, is_fallback=True)

    def _replace(self, runtime: JobRuntime, *, is_fallback: bool) -> None:
        own = runtime.own_store
        address = address_of(own) or id(own)
        if address not in self._stores:
            self._stores[address] = StandInStore(self._clock, own)
        self._replaced[runtime] = runtime.replace(self._stores[address], self._clock, is_fallback=is_fallback)

    async def _restore(self) -> None:
        async with AsyncExitStack() as stack:
            for runtime, use in self._replaced.items():
                stack.push_async_callback(runtime.restore, use)

    @asynccontextmanager
    async def working(
        self, drain: timedelta, on_error: Callable[[BaseException], None], crashes: Crashes | None
    ) -> AsyncGenerator[None]:
        """Run jobs within the block. At its end, running jobs get `drain` of real time."""
        async with AsyncExitStack() as stack:
            for jobs, options in self.worked.items():
                if (worker := SteppedWorker.of(runtime_of(jobs))) is None:
                    await runtime_of(jobs).opened(hold=True)
                    opening = worker_on(jobs, self._patience, crashes=crashes, **options)
                    worker = await stack.enter_async_context(opening)
                    self._own_workers.append(worker)
                elif crashes is not None:
                    crashes.join(worker.crashes)
                running = asyncio.create_task(worker.run_unasked(), name="acemq harness runs jobs")
                stack.push_async_callback(_drain, worker, running, drain, on_error)
            yield

    @property
    def workers(self) -> list[SteppedWorker]:
        """The worker of each of the worked jobs. It may be that of a `JobsHarness`."""
        return [worker for jobs in self.worked if (worker := SteppedWorker.of(runtime_of(jobs))) is not None]

    async def has_unfinished(self) -> bool:
        """Whether a served queue has a job that has not ended. Those of a `JobsHarness` are left to its own calls."""
        own = [worker for worker in self.workers if worker in self._own_workers]
        for worker in own:
            queues: Sequence[str | None] = worker.queues or (None,)
            if any([await unfinished_jobs(worker.runtime, queue) for queue in queues]):
                return True
        return False

    def enqueued(self, task: ConfiguredTask[..., Any]) -> list[JobRecord]:
        check_kind("task", task, ConfiguredTask)
        runtime = task._enqueuer.runtime  # pyright: ignore[reportPrivateUsage]
        if SteppedWorker.of(runtime) is not None:
            return jobs_of_task(runtime.store_loop.store, runtime, task.name)
        if runtime not in self._replaced:
            raise ConfigurationError(f"the jobs of task {task.name!r} are not in this harness; give them as jobs=")
        return jobs_of_task(self._replaced[runtime].store_loop.store, runtime, task.name)

    async def dead(self) -> list[JobRecord]:
        dead = {job.id: job for worker in self.workers for job in await dead_jobs(worker.runtime)}
        return sorted(dead.values(), key=lambda job: job.finished_at or job.due_at)


def _worker_options(program: Program | None) -> dict[Jobs, dict[str, Any]]:
    """Return the options of one worker for each `Jobs`, which does the work of all its `App.work`."""
    found: dict[Jobs, dict[str, Any]] = {}
    for work in () if program is None else program.workers:
        options = found.setdefault(work.jobs, {"queues": (), "concurrency": 0, "queues_of_workers": []})
        options["queues_of_workers"].append(work.queues)
        options["queues"] = tuple(dict.fromkeys((*options["queues"], *work.queues)))
        options["concurrency"] += WorkerSettings(**work.options).concurrency
    return found


async def _drain(
    worker: SteppedWorker, running: asyncio.Task[None], limit: timedelta, on_error: Callable[[BaseException], None]
) -> None:
    running.cancel()
    await asyncio.wait((running,))
    if not running.cancelled() and (error := running.exception()) is not None:
        on_error(error)
    with suppress(TimeoutError):
        async with asyncio.timeout(limit.total_seconds()):
            await worker.wait_for_runs()
