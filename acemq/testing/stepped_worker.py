"""A worker for tests: it ticks, fetches and runs jobs when a test asks, and has no timers but those of its jobs."""

import asyncio
import itertools
import os
from collections import OrderedDict
from collections.abc import Hashable, Mapping, Sequence
from datetime import datetime, timedelta
from functools import cached_property

from msgspec.structs import replace

from acemq.core.clock import waits_for_clock
from acemq.jobs.schedules.declaring import DeclaredSchedules
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.jobs.tasks.client_runtime import ClientRuntime
from acemq.jobs.tasks.context import Middleware
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import Fetched, JobRecord, Purged, Retention, WorkerRecord
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.threads import HandlerThreads
from acemq.jobs.worker.loop_hooks import follow_handlers
from acemq.jobs.worker.options import WorkerSettings
from acemq.jobs.worker.settling.death_hooks import DeathHooks
from acemq.jobs.worker.upkeep.maintenance import PURGED_AT_ONCE
from acemq.jobs.worker.worker import worker_parts
from acemq.testing.crashes import Crashes
from acemq.testing.job_crashes import CrashingRuns
from acemq.testing.patience import Patience

MAX_RUNS_PER_INSTANT = 100_000
MAX_DELETED_JOBS = 100_000
MAX_PURGES_PER_RETENTION = 100
"""The memory store looks at each old job, which would slow a test that runs a schedule for weeks."""
NEVER = timedelta(days=3_650)
_SETTINGS = WorkerSettings(heartbeat_timeout=NEVER)
"""No lease expires, however far the clock moves without a heartbeat."""
_open_workers: list[SteppedWorker] = []


class HarnessStore(MemoryJobStore):
    """A memory store that a test can read without `await`. It also shows the test what the retention has deleted."""

    @cached_property
    def deleted(self) -> OrderedDict[str, JobRecord]:
        """The newest jobs that the retention has deleted. The program cannot see them."""
        return OrderedDict()

    async def purge_expired(self, retention: Retention, most: int) -> Purged:
        data = self._data
        ended = data.archive | data.dead
        purged = await super().purge_expired(retention, most)
        if purged.done or purged.dead:
            self.deleted.update((job_id, row.record()) for job_id, row in ended.items() if data.find(job_id) is None)
            while len(self.deleted) > MAX_DELETED_JOBS:
                self.deleted.popitem(last=False)
        return purged

    @property
    def is_idle(self) -> bool:
        """Whether all its jobs have ended."""
        return not self._data.active.rows

    def of_task(self, task: str) -> list[JobRecord]:
        data = self._data
        rows = (data.active.rows | data.archive | data.dead).values()
        jobs = [self._record(row, data.clock.now()) for row in rows if row.task == task]
        jobs += (job for job in self.deleted.values() if job.task == task)
        return sorted(jobs, key=lambda job: job.id)


def deleted_jobs(runtime: ClientRuntime) -> Mapping[str, JobRecord]:
    return store.deleted if isinstance(store := runtime.store_loop.store, HarnessStore) else {}


class SteppedWorker:
    """Made of the parts of a real worker, so that jobs end as they do in production."""

    def __init__(
        self,
        runtime: JobRuntime,
        middlewares: Sequence[Middleware],
        schedules: DeclaredSchedules,
        retention: Retention,
        patience: timedelta,
        *,
        crashes: Crashes | None = None,
        queues: Sequence[str] | None = None,
        concurrency: int = _SETTINGS.concurrency,
        threads: HandlerThreads | None = None,
        queues_of_workers: Sequence[Sequence[str]] = (),
    ) -> None:
        """`queues`: those that it serves. Default: all. `threads` replace those that call plain functions."""
        self.runtime = runtime
        self.clock = runtime.clock
        self.queues = queues
        self.crashes = crashes
        self.progress = 0
        """Grows when jobs start or end."""
        self._patience = Patience(patience, self._busy)
        self._fetching = asyncio.Lock()
        self._purged_at = runtime.clock.now()
        self._record = WorkerRecord(
            id=_free_id(), node=schedules.node, host="harness", pid=os.getpid(), version="", queues=(), tasks=(),
            concurrency=concurrency, in_flight=0, started_at=runtime.clock.now(),
        )  # fmt: skip
        self._context = WorkerContext(runtime, middlewares, _SETTINGS, retention, lambda: self._record, _interrupt_test)
        self._context.queues_of_workers = queues_of_workers
        self._context.threads = threads or self._context.threads
        self._store = self._context.store
        runs = None if crashes is None else CrashingRuns(self._context, crashes)
        self._runs, self._heartbeats, self._fetcher, self._ticker = worker_parts(self._context, schedules, runs=runs)
        self._runs.concurrency = concurrency
        self._death_hooks = DeathHooks(self._context)
        self._context.life = asyncio.create_task(self._runs.settler.run(), name="acemq harness records ends")

    @staticmethod
    def of(runtime: ClientRuntime) -> SteppedWorker | None:
        """Return the worker on the store that the runtime uses now: that of the innermost harness."""
        return next((each for each in reversed(_open_workers) if each.runtime is runtime), None)

    async def open(self) -> None:
        _open_workers.append(self)
        restore_loop = follow_handlers(self._context.loop)
        self._context.life.add_done_callback(lambda _: restore_loop())
        await self._serve_new_queues()
        await self._ticker.refresh()

    async def run_due(self) -> datetime | None:
        """Run all that is due at this instant. Returns when the next job or occurrence is due."""
        store = self._store
        started = 0
        while True:
            await self._tick()
            # This saves every second fetch of a schedule.
            if isinstance(store, HarnessStore) and store.is_idle and await self._death_hooks.are_fetched():
                return self._ticker.next_due
            found = await self._fetch()
            if (started := started + len(found.jobs)) > MAX_RUNS_PER_INSTANT:
                raise AssertionError(
                    f"{MAX_RUNS_PER_INSTANT:,} jobs have run while the clock stood, the last of task "
                    f"{found.jobs[-1].task!r}; give a delay to a job that repeats itself"
                )
            if self._patience.exhausted:
                await self._heartbeats.send()  # This stores their progress, and brings cancel requests.
            is_busy = await self.wait_for_runs() or found.jobs or found.contended or await self._serve_new_queues()
            if not is_busy and await self._death_hooks.are_fetched():
                return self._next_due(found)

    async def run_unasked(self) -> None:
        """Start each job when it is due, as a real worker does, until the call is cancelled."""
        while True:
            self._runs.changed.clear()
            seen = due = None
            if self.of(self.runtime) is self:
                await self._serve_new_queues()
                await self._tick()
                if (found := await self._fetch()).jobs or not await self._death_hooks.are_fetched():
                    continue
                seen = found.seen
                due = self._next_due(found)
            longest = NEVER if due is None else due - self.clock.now()
            waits = [
                asyncio.create_task(self._context.store.wait(self._record.queues, longest, since=seen)),
                asyncio.create_task(self._runs.changed.wait()),
            ]
            try:
                await asyncio.wait(waits, return_when="FIRST_COMPLETED")
            finally:
                for wait in waits:
                    wait.cancel()
            if waits[0].done():
                waits[0].result()

    async def _tick(self) -> None:
        async with self._fetching:
            await self._purge()
            # It is set after each run of a task with a circuit breaker, for example.
            if self._runs.may_be_due.is_set():
                self._runs.may_be_due.clear()
                await self._runs.breakers.flush()
            while (occurrence := self._ticker.next_due) is not None and occurrence <= self.clock.now():
                await self._ticker.tick()

    async def _purge(self) -> None:
        """Delete what a real worker would have deleted by now, before the jobs of this instant run."""
        retention = self._context.retention
        pause = max(retention.every, (retention.done or timedelta()) / MAX_PURGES_PER_RETENTION)
        if self.clock.now() - self._purged_at >= pause:
            self._purged_at = self.clock.now()
            has_more = True
            while has_more:
                purged = await self._context.store.purge_expired(retention, PURGED_AT_ONCE)
                has_more = purged.total >= PURGED_AT_ONCE or purged.is_cut_short

    async def _fetch(self) -> Fetched:
        async with self._fetching:
            if self._runs.room <= 0:
                return Fetched(jobs=(), now=self.clock.now())
            found = await self._fetcher.fetch_and_start(self._record)
        self.progress += len(found.jobs)
        return found

    def _next_due(self, found: Fetched) -> datetime | None:
        times = (self._ticker.next_due, found.next_due)
        return min((at for at in times if at is not None and at > self.clock.now()), default=None)

    async def _serve_new_queues(self) -> bool:
        """Return whether there were any. A job can name another queue than that of its task."""
        tasks = self.runtime.tasks
        queues = set(self.queues or ())
        if self.queues is None:
            queues.update(queue.name for queue in await self.runtime.store.queues())
            queues.update(task.defaults.queue for task in tasks.values())
        if queues.issubset(self._record.queues) and len(tasks) == len(self._record.tasks):
            return False
        self._record = replace(self._record, queues=tuple(sorted(queues)), tasks=tuple(tasks))
        await self._heartbeats.send()
        return True

    @property
    def has_runs(self) -> bool:
        return bool(self._runs.leased)

    async def wait_for_runs(self) -> bool:
        """Wait in real time until no handler is busy, and their ends are stored. `False`: that was so already."""
        changed = self._runs.changed
        if not (self._patience.is_needed or self._has_ends_to_store):
            return False
        await asyncio.sleep(0)  # most runs end within one turn of the event loop, and need no timer
        while await self._patience.wait(changed) or await self._wait_for_store():
            pass
        self.progress += 1
        return True

    def _busy(self) -> dict[Hashable, str]:
        """A run that is cancelled gets the patience once more, to clean up."""
        return {
            (job, run.cancelled): f"job {job.id} of {run.job.task!r}"
            for job, run in self._runs.leased.items()
            if not (run.is_over or waits_for_clock(run._task))  # pyright: ignore[reportPrivateUsage]
        }

    @property
    def _has_ends_to_store(self) -> bool:
        return any(run.is_over and not run.own_end.holds_lock for run in self._runs.leased.values())

    async def _wait_for_store(self) -> bool:
        if not self._has_ends_to_store:
            return False
        self._runs.changed.clear()
        try:
            async with asyncio.timeout(self._patience.seconds):
                await self._runs.changed.wait()
        except TimeoutError:
            self._check_settler()
        return True

    def _check_settler(self) -> None:
        if self._context.life.done():
            self._context.life.result()
        if problem := self._context.outages.problem:
            raise AssertionError(f"the end of a job could not be stored: {problem}")

    async def close(self) -> None:
        """Cancel the handlers that still run."""
        runs = self._runs
        try:
            runs.interrupt()
            await self.wait_for_runs()
        finally:
            if self in _open_workers:
                _open_workers.remove(self)
            runs.leave()
            runs.close()
            self._context.life.cancel()
            await asyncio.wait((self._context.life,))


def _free_id() -> str:
    """Two workers may share a store."""
    taken = {each._record.id for each in _open_workers}  # pyright: ignore[reportPrivateUsage]
    names = ("harness" if number == 1 else f"harness {number}" for number in itertools.count(1))
    return next(name for name in names if name not in taken)


def _interrupt_test() -> None:
    """Ctrl-C has hit a handler."""
    raise KeyboardInterrupt
