"""A worker without loops of its own: it ticks, fetches and runs jobs only when a test asks."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from datetime import datetime, timedelta

from msgspec.structs import replace

from acemq.jobs.context import CancelReason, Middleware
from acemq.jobs.runtime import JobRuntime
from acemq.jobs.schedules.declaring import DeclaredSchedules
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.options import WorkerSettings
from acemq.jobs.worker.worker import worker_parts
from acemq.stores.job_values import FencedId, JobRecord, WorkerRecord
from acemq.stores.memory import MemoryJobStore

MAX_RUNS_PER_INSTANT = 100_000
_SETTINGS = WorkerSettings(heartbeat_timeout=timedelta(days=3_650))
"""No lease expires, however far the clock moves without a heartbeat."""


class HarnessStore(MemoryJobStore):
    """A memory store that a test can read without `await`."""

    @property
    def is_idle(self) -> bool:
        """Whether all its jobs have ended."""
        return not self._data.active.rows

    def of_task(self, task: str) -> list[JobRecord]:
        data = self._data
        rows = sorted((data.active.rows | data.archive | data.dead).items())
        return [self._record(row, data.clock.now()) for _, row in rows if row.task == task]


class SteppedWorker:
    """Made of the parts of a real worker, so that jobs end as they do in production."""

    def __init__(
        self, runtime: JobRuntime, middlewares: Sequence[Middleware], schedules: DeclaredSchedules, patience: timedelta
    ) -> None:
        self._runtime, self._patience = runtime, patience.total_seconds()
        self._record = WorkerRecord(
            id="harness", node=schedules.node, host="harness", pid=os.getpid(), version="", queues=(), tasks=(),
            concurrency=_SETTINGS.concurrency, in_flight=0, started_at=runtime.clock.now(),
        )  # fmt: skip
        self._context = WorkerContext(runtime, middlewares, _SETTINGS, lambda: self._record, _interrupt_test)
        self._runs, self._heartbeats, self._fetcher, self._ticker = worker_parts(self._context, schedules)
        self._slow: set[tuple[FencedId, CancelReason | None]] = set()
        """Runs that have used up the patience. A cancelled one gets it once more, to clean up."""
        self._context.life = asyncio.create_task(self._runs.settler.run(), name="acemq harness records ends")

    async def open(self) -> None:
        await self._serve_new_queues()
        await self._ticker.refresh()

    async def run_due(self) -> datetime | None:
        """Run all that is due at this instant. Returns when the next job or occurrence is due."""
        store, now, started = self._runtime.store, self._runtime.clock.now(), 0
        while True:
            while (occurrence := self._ticker.next_due) is not None and occurrence <= now:
                await self._ticker.tick()
            if isinstance(store, HarnessStore) and store.is_idle:  # saves every second fetch of a schedule
                return occurrence
            found = await self._fetcher.fetch_and_start(self._record)
            if (started := started + len(found.jobs)) > MAX_RUNS_PER_INSTANT:
                raise AssertionError(
                    f"{MAX_RUNS_PER_INSTANT:,} jobs have run while the clock stood, the last of task "
                    f"{found.jobs[-1].task!r}; give a delay to a job that repeats itself"
                )
            if self._slow:
                await self._heartbeats.send()  # stores their progress, and brings cancel requests
            if not (await self._wait_for_runs() or found.jobs or found.contended or await self._serve_new_queues()):
                return min((at for at in (occurrence, found.next_due) if at is not None and at > now), default=None)

    async def _serve_new_queues(self) -> bool:
        """Return whether there were any. A job can name another queue than that of its task."""
        tasks = self._runtime.tasks
        queues = {queue.name for queue in await self._runtime.store.queues()}
        queues.update(task.defaults.queue for task in tasks.values())
        if queues.issubset(self._record.queues) and len(tasks) == len(self._record.tasks):
            return False
        self._record = replace(self._record, queues=tuple(sorted(queues)), tasks=tuple(tasks))
        await self._heartbeats.send()
        return True

    async def _wait_for_runs(self) -> bool:
        """Wait in real time until the handlers have ended, and their ends are stored. `False`: there were none."""
        runs = self._runs
        if not self._is_busy():
            return False
        await asyncio.sleep(0)  # most runs end within one turn of the event loop, and need no timer
        while self._is_busy():
            runs.changed.clear()
            try:
                async with asyncio.timeout(self._patience):
                    await runs.changed.wait()
            except TimeoutError:
                self._check_settler()
                self._slow.update((run.job.job, run.cancelled) for run in runs.unfinished())
        if runs.may_be_due.is_set():  # as after each run of a task with a circuit breaker
            runs.may_be_due.clear()
            await runs.breakers.flush()
        return True

    def _is_busy(self) -> bool:
        return any(
            (run.is_over and not run.is_finishing) or (not run.is_over and (job, run.cancelled) not in self._slow)
            for job, run in self._runs.leased.items()
        )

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
            await self._wait_for_runs()
        finally:
            runs.leave()
            runs.close()
            self._context.life.cancel()
            await asyncio.wait((self._context.life,))


def _interrupt_test() -> None:
    """Ctrl-C has hit a handler."""
    raise KeyboardInterrupt
