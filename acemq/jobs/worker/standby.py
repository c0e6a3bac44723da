"""Renews a worker's leases from a thread while its heartbeats are overdue.

Heartbeats need many turns of the event loop, and a connection of a pool. Handlers can use up both, and a connection
can go silent. The thread needs neither: the store gives it a new connection for each renewal.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Generator, Sequence
from contextlib import contextmanager, suppress
from datetime import timedelta
from math import inf

from acemq.core.clock import SystemClock
from acemq.jobs.stores import StandbyHeartbeats
from acemq.jobs.values import FencedId, Heartbeat
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.runs import Runs

log = logging.getLogger("acemq")

_CHECKS_PER_LEASE = 24


class Standby:
    """Leases run from the last move of the event loop, so a worker whose loop hangs still loses its jobs."""

    def __init__(self, worker: WorkerContext, runs: Runs) -> None:
        self._store, self._clock, self._loop, self._describe = worker.store, worker.clock, worker.loop, worker.describe
        self._runs, self._lease = runs, worker.settings.heartbeat_timeout.total_seconds()
        self._patience = max(1.5 * worker.settings.heartbeat.total_seconds(), self._lease / 4)
        self.heartbeat_at = -inf
        """When the last successful heartbeat was sent, by the worker's clock."""
        self.renewed_at = -inf
        """The moment from which the leases run that this thread has last renewed."""
        self.unwanted: Sequence[FencedId] = ()
        """Jobs that a fetch has started, until those starts are undone."""
        self._has_turned = True

    @contextmanager
    def standing_by(self) -> Generator[None]:
        is_over = threading.Event()
        if hasattr(self._store, "standby_heartbeat") and isinstance(self._clock, SystemClock):
            with suppress(RuntimeError):  # the program ends, and starts no more threads
                threading.Thread(
                    target=self._watch, args=(self._store, is_over), name="acemq standby", daemon=True
                ).start()
        try:
            yield
        finally:
            is_over.set()

    def _watch(self, store: StandbyHeartbeats, is_over: threading.Event) -> None:
        task: object = None
        moved_at = -inf
        while not is_over.wait(self._lease / _CHECKS_PER_LEASE) and not self._loop.is_closed():
            now, before, task = self._clock.monotonic(), task, asyncio.current_task(self._loop)
            if self._has_turned or task is not before:  # one turn of the loop may have the blocks of many handlers
                moved_at = now
            self._ask_loop()
            is_overdue = now > self.heartbeat_at + self._patience
            if is_overdue and now - self._lease < moved_at > max(self.renewed_at, self.heartbeat_at):
                try:
                    self._renew(store, moved_at)
                except Exception as error:  # the heartbeats report an outage
                    log.debug("the leases were not renewed on an extra connection either: %s", error)

    def _ask_loop(self) -> None:
        if self._has_turned:
            self._has_turned = False
            with suppress(RuntimeError):  # the loop has just been closed
                self._loop.call_soon_threadsafe(setattr, self, "_has_turned", True)

    def _renew(self, store: StandbyHeartbeats, since: float) -> None:
        runs, worker = self._runs.leased.copy(), self._describe()
        left = timedelta(seconds=since + self._lease - self._clock.monotonic())
        answer = store.standby_heartbeat(Heartbeat(worker=worker, jobs=(*runs, *self.unwanted), lease=left))
        for job in answer.kept & runs.keys():
            runs[job].renewed_at = max(runs[job].renewed_at, since)
        is_first, self.renewed_at = self.renewed_at < self.heartbeat_at, since
        if is_first:
            log.warning(
                "the heartbeats of worker %s wait for the event loop or for a connection, so it renews its leases on "
                "an extra one. Look for calls that block, and for a pool that is too small",
                worker.id,
            )
