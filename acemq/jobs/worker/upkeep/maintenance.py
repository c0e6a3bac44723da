"""Recovery, retention and reading the lag. Every worker does these for the whole store, without a leader."""

import logging
import random
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta

from acemq.core.clock import sleep
from acemq.errors import StoreError
from acemq.jobs.formats.saga_log import is_saga
from acemq.jobs.stores.sagas import HALF_DONE_FAULT
from acemq.jobs.values import Actor, DeadReason, JobFilter, Place, Requeue
from acemq.jobs.values.lag import lag_of
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.settling.reporter import JobReporter
from acemq.jobs.worker.upkeep.heartbeats import JITTER, Heartbeats

log = logging.getLogger("acemq")

RECOVERED_AT_ONCE = 100
PURGED_AT_ONCE = 1_000
PURGE_PAUSE_SECONDS = 0.1
FIRST_PAUSE = timedelta(minutes=1)
"""Longest wait for the first round: a worker may be replaced more often than the retention is due."""
RETENTION_LEASE = timedelta(seconds=30)
"""After this time another worker continues the deletion of a killed one."""
LONGEST_RETENTION_LEASE = timedelta(hours=1)
"""A worker with a very long `Retention.every` must not block the workers that replace it."""
_CATCH_UP_SECONDS = 1.0
LAG_INTERVAL = timedelta(seconds=10)


class Maintenance:
    """A worker's upkeep of the store. Each public method but `catch_up` is an endless loop."""

    def __init__(self, worker: WorkerContext, heartbeats: Heartbeats) -> None:
        self._store = worker.store
        self._clock = worker.clock
        self._heartbeats = heartbeats
        self._settings = worker.settings
        self._retention = worker.retention
        self._reporter = JobReporter(worker.runtime)
        self.lag: Mapping[str, float] = {}
        """Seconds by queue, at the last read."""
        self._has_caught_up = False
        self._worker = worker

    async def recover(self) -> None:
        await self._every(self._settings.recovery_interval, self._recover, "recover the jobs of lost workers")

    async def purge(self, worker: str) -> None:
        await self._every(self._retention.every, lambda: self._purge(worker), "delete old jobs")

    async def read_lag(self) -> None:
        await self._every(LAG_INTERVAL, self._read_lag, "read the lag")

    async def catch_up(self, worker: str) -> bool:
        """Do one round for an idle worker that stops before the loops are due. `False`: fetch, then call it again."""
        try:
            if self._has_caught_up or not await self._has_lost_jobs(worker):
                await self._purge(worker, waits=False)
                return True
            if await self._heartbeats.may_recover():
                await self._recover()
                self._has_caught_up = True
            else:
                await sleep(self._clock, _CATCH_UP_SECONDS)
        except StoreError as error:
            log.warning("the worker could not recover or delete jobs, and leaves that to the next one: %s", error)
            return True
        return False

    async def _has_lost_jobs(self, worker: str) -> bool:
        """Whether jobs are fetched or running although no other worker is alive."""
        since = await self._store.now() - self._settings.heartbeat_timeout
        if any(each.id != worker and (each.heartbeat_at or since) > since for each in await self._store.workers()):
            return False
        return any(queue.fetched or queue.running for queue in await self._store.queues())

    async def _every(self, interval: timedelta, step: Callable[[], Awaitable[None]], what: str) -> None:
        pause = min(interval, FIRST_PAUSE)
        while True:
            await sleep(self._clock, pause.total_seconds() * random.uniform(*JITTER))
            pause = interval
            try:
                await step()
            except StoreError as error:
                if self._heartbeats.are_steady:  # otherwise the outage is in the log already
                    log.warning("the worker could not %s, and tries again in %s: %s", what, interval, error)

    async def _recover(self) -> None:
        while await self._heartbeats.may_recover():
            recovered = await self._store.recover(RECOVERED_AT_ONCE)
            self._reporter.recovered(recovered)
            if recovered.total < RECOVERED_AT_ONCE:
                await self._requeue_cancelled_sagas()
                return

    async def _requeue_cancelled_sagas(self) -> None:
        """A store buries a cancelled job at a stop or a crash. A saga has yet to undo its steps."""
        if any(task.defaults.is_saga for task in self._worker.runtime.tasks.values()):
            page = await self._store.page(Place.DEAD, JobFilter(fault=HALF_DONE_FAULT), None, RECOVERED_AT_ONCE)
            if ids := [job.id for job in page.rows if job.reason is DeadReason.CANCELLED and is_saga(job)]:
                await self._store.requeue(ids, Requeue(), Actor(by=self._worker.id))

    async def _purge(self, worker: str, *, waits: bool = True) -> None:
        """Wait for the lease, and delete all that has expired. The lease then keeps others from repeating that."""
        every = self._retention.every
        while True:
            if left := await self._store.lease_retention(worker, RETENTION_LEASE):
                if not waits:
                    return
                await sleep(self._clock, min(left, every).total_seconds())
                continue
            purged = await self._store.purge_expired(self._retention, PURGED_AT_ONCE)
            if purged.total >= PURGED_AT_ONCE or purged.is_cut_short:
                await sleep(self._clock, PURGE_PAUSE_SECONDS)
            else:
                # The lease expires before this worker's next round, so that the others are watching that round.
                await self._store.lease_retention(worker, min(every * min(JITTER), LONGEST_RETENTION_LEASE))
                return

    async def _read_lag(self) -> None:
        queues = await self._store.queues()
        now = await self._store.now()
        self.lag = {queue.name: lag_of(queue, now).runnable.total_seconds() for queue in queues}
