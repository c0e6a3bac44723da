"""Renews the leases of a worker's jobs, and learns which of them are lost or to be cancelled."""

import logging
import random
from collections.abc import Sequence
from contextlib import AbstractContextManager, closing, nullcontext, suppress
from datetime import UTC, datetime, timedelta
from functools import partial
from math import inf

from acemq._util.inspection import implements
from acemq.core.clock import sleep
from acemq.engine.consuming import LeaseStandby
from acemq.errors import StoreError
from acemq.jobs.stores import StandbyHeartbeats
from acemq.jobs.tasks.context import CancelReason
from acemq.jobs.values import FencedId, Heartbeat, StartPermit, TaskLimits
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.runs import Runs
from acemq.jobs.worker.settling.reporter import JobReporter

log = logging.getLogger("acemq")

WATCH_SECONDS = 1.0
PROGRESS_SECONDS = 1.0
"""Shortest time between two heartbeats, which store the progress."""
JITTER = (0.8, 1.2)


class Heartbeats:
    """The heartbeats of one worker."""

    def __init__(self, worker: WorkerContext, runs: Runs) -> None:
        self._store = worker.store
        self._clock = worker.clock
        self._tasks = worker.runtime.tasks
        self._runs = runs
        self._describe = worker.describe
        self._has_progress = worker.has_progress
        self._reporter = JobReporter(worker.runtime)
        self._outage = worker.outages.of("heartbeat")
        self._interval = worker.settings.heartbeat.total_seconds()
        self._lease = worker.settings.heartbeat_timeout
        self.standby = Standby(worker, runs)
        self._stored_at = datetime.min.replace(tzinfo=UTC)
        """The time of the store at the last heartbeat."""
        self._steady_since = inf
        """The time of the first successful heartbeat after the last failure or gap."""
        self._store_ahead = timedelta()
        self.start_permit: StartPermit | None = None

    def store_time(self) -> datetime:
        """Estimate the time of the store from the last heartbeat."""
        return self._clock.now() + self._store_ahead

    @property
    def problem(self) -> str:
        """Empty unless heartbeats are missing for half a lease, for example because a call hangs."""
        age = self._clock.monotonic() - max(self.standby.heartbeat_at, self.standby.renewed_at)
        return f"no heartbeat has succeeded for {age:.0f} s" if age > self._lease.total_seconds() / 2 else ""

    @property
    def are_steady(self) -> bool:
        """Whether the store has responded for so long that every live worker has had time to renew its leases."""
        return self.standby.heartbeat_at - self._steady_since >= self._interval * max(JITTER) and not self._has_gap()

    async def may_recover(self) -> bool:
        """Whether they are steady by the store's clock too. A step of that clock ends the leases of live workers."""
        # Asked again after the call: a heartbeat may have met the step meanwhile, which hides it from `_has_gap`.
        return self.are_steady and not self._has_gap(await self._store.now()) and self.are_steady

    def _has_gap(self, store_time: datetime | None = None) -> bool:
        age = self._clock.monotonic() - self.standby.heartbeat_at
        has_stepped = store_time is not None and store_time - self._stored_at > self._lease / 2
        return has_stepped or age > self._lease.total_seconds() / 2

    async def send(self) -> None:
        sent_at = self._clock.monotonic()
        runs = {job: run for job, run in self._runs.leased.items() if not run.own_end.holds_lock}
        begun = {job for job, run in runs.items() if run.has_begun}
        progress = {job: new for job, run in runs.items() if (new := run.progress) and new is not run.stored_progress}
        for job in [job for job in progress if runs[job].is_replaying]:
            del progress[job]
            self._has_progress.set()  # The replay may have ended by the next heartbeat.
        answer = await self._store.heartbeat(
            Heartbeat(worker=self._describe(), jobs=tuple(sorted(runs)), lease=self._lease, progress=progress)
        )
        if self._has_gap(answer.now) or self._steady_since == inf:
            self._steady_since = self._clock.monotonic()
        self.standby.heartbeat_at = sent_at
        self._stored_at = answer.now
        self._store_ahead = answer.now - self._clock.now()
        if self._store.capabilities.starts_at_fetch:
            self.start_permit = StartPermit(heartbeat_at=answer.now, lease=self._lease, tasks=self._task_limits())
        for job, run in runs.items():
            if job in answer.kept:
                run.note_heartbeat(sent_at, progress.get(job))
                if job in answer.cancels:
                    run.cancel(CancelReason.CANCELLED)
            elif job in begun and not run.own_end.holds_lock and run.own_end.transaction is None:
                run.cancel(CancelReason.LEASE_LOST)

    def _task_limits(self) -> frozenset[TaskLimits]:
        options = {name: task.defaults for name, task in self._tasks.items()}
        return frozenset(
            TaskLimits(name, each.retry.max_attempts, each.max_age, each.retry_after_crash)
            for name, each in options.items()
        )

    async def send_repeatedly(self) -> None:
        with self.standby.standing_by():
            while True:
                await self._until_due()
                await self._send_until_response()

    async def _until_due(self) -> None:
        is_due = self._has_progress
        timer = self._clock.call_later(self._interval * random.uniform(*JITTER), is_due.set)
        try:
            await sleep(self._clock, min(PROGRESS_SECONDS, self._interval / 2))
            await is_due.wait()
        finally:
            timer.cancel()
        is_due.clear()

    async def _send_until_response(self) -> None:
        while True:
            try:
                await self.send()
            except StoreError as error:
                self._steady_since = inf
                self.start_permit = None
                self._reporter.heartbeat_failed(self._runs.task_names())
                await self._outage.pause(error, longest=self._interval / 2)
            else:
                return self._outage.responded()

    async def watch(self) -> None:
        """Look for cancel requests while jobs run."""
        worker = self._describe()
        while True:
            await sleep(self._clock, WATCH_SECONDS)
            if self._runs.leased and self._outage.error is None:
                with suppress(StoreError):  # heartbeats report an outage, and bring the requests too
                    for job in (await self._store.watch(worker.id, worker.queues)).cancels:
                        if (run := self._runs.leased.get(job)) is not None:
                            run.cancel(CancelReason.CANCELLED)

    async def cancel_expired(self) -> None:
        """Cancel each run when its lease expires. This loop never calls the store, as that call may hang."""
        while True:
            waits = [self._interval]
            for run in self._runs.unfinished():
                if run.has_lease:
                    waits.append(run.lease_left)
                elif run.has_begun and run.own_end.transaction is None:
                    run.cancel(CancelReason.HEARTBEAT_LOST)
            await sleep(self._clock, max(min(waits), 0.001))


class Standby:
    """Sends a worker's overdue heartbeats from the thread of a `LeaseStandby`."""

    def __init__(self, worker: WorkerContext, runs: Runs) -> None:
        self._store = worker.store
        self._clock = worker.clock
        self._describe = worker.describe
        self._runs = runs
        self._lease = worker.settings.heartbeat_timeout.total_seconds()
        self._patience = max(1.5 * worker.settings.heartbeat.total_seconds(), self._lease / 4)
        self.heartbeat_at = -inf
        """When the last successful heartbeat was sent, by the worker's clock."""
        self.renewed_at = -inf
        """The moment from which the leases run that this thread has last renewed."""
        self.unwanted: Sequence[FencedId] = ()
        """Jobs that a fetch has started, until those starts are undone."""

    def standing_by(self) -> AbstractContextManager[object]:
        if not implements(self._store, StandbyHeartbeats):
            return nullcontext()
        renew = partial(self._renew_overdue, self._store)
        return closing(LeaseStandby(self._clock, lambda: self._lease, renew))

    def _renew_overdue(self, store: StandbyHeartbeats, since: float) -> None:
        now = self._clock.monotonic()
        is_overdue = now > self.heartbeat_at + self._patience
        if not is_overdue or since <= max(now - self._lease, self.renewed_at, self.heartbeat_at):
            return
        runs = self._runs.leased.copy()
        worker = self._describe()
        left = timedelta(seconds=since + self._lease - self._clock.monotonic())
        answer = store.standby_heartbeat(Heartbeat(worker=worker, jobs=(*runs, *self.unwanted), lease=left))
        for job in answer.kept & runs.keys():
            runs[job].renewed_at = max(runs[job].renewed_at, since)
        is_first = self.renewed_at < self.heartbeat_at
        self.renewed_at = since
        if is_first:
            log.warning(
                "the heartbeats of worker %s wait for the event loop or for a connection, so it renews its leases on "
                "an extra one. Unless the store has just failed over, look for calls that block, and for a pool that "
                "is too small",
                worker.id,
            )
