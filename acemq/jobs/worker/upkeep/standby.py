"""Sends a worker's overdue heartbeats from the thread of a `LeaseStandby`."""

import logging
from collections.abc import Sequence
from contextlib import AbstractContextManager, closing, nullcontext
from datetime import timedelta
from functools import partial
from math import inf

from acemq._util.inspection import implements
from acemq.engine.consuming import LeaseStandby
from acemq.jobs.stores import StandbyHeartbeats
from acemq.jobs.values import FencedId, Heartbeat
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.runs import Runs

log = logging.getLogger("acemq")


class Standby:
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
