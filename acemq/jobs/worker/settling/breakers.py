"""Tells the circuit breakers in the store how runs have ended: failures at once, successes once a second."""

import asyncio
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from math import inf
from typing import Any

from msgspec.structs import replace

from acemq.core.clock import Clock, sleep
from acemq.errors import StoreError
from acemq.jobs.stores import JobStore
from acemq.jobs.tasks.breaker_aliases import follow_operators
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import (
    Breaker,
    BreakerReport,
    BreakerState,
    Bury,
    DeadReason,
    FetchedJob,
    JobOutcome,
    Retry,
)
from acemq.jobs.worker.settling.reporter import JobReporter

REPORT_SECONDS = 1.0
_OF_A_DEPENDENCY = (DeadReason.TRANSIENT, DeadReason.THROTTLED, DeadReason.TIMEOUT)

type _Key = tuple[str, Breaker, int]
"""A task, its limits, and the generation of its breaker at the fetch."""


def counts_as_failure(outcome: JobOutcome) -> bool:
    """Whether other jobs of the task may fail for the same cause. Bad arguments and cancellations do not count."""
    return isinstance(outcome, Retry | Bury) and outcome.reason in _OF_A_DEPENDENCY


class BreakerReports:
    """The reports of one worker. One that fails is dropped: it may have been counted, and later runs report again."""

    def __init__(self, store: JobStore, clock: Clock, reporter: JobReporter, fetch_again: Callable[[], None]) -> None:
        self._store = store
        self._clock = clock
        self._reporter = reporter
        self._fetch_again = fetch_again
        self._successes = Counter[_Key]()
        self._failures = Counter[_Key]()
        self._has_successes = asyncio.Event()
        self._reporting = asyncio.Lock()
        self._known: dict[str, BreakerState] = {}
        self.tasks: Mapping[str, Task[..., Any]] = {}
        """The tasks of the worker, by name and by alias."""
        self._followed_at = -inf

    async def follow_operators(self) -> None:
        """Apply to all names of a task what an operator has done to one. Only aliases cost a read, once a second."""
        if (now := self._clock.monotonic()) >= self._followed_at + REPORT_SECONDS:
            if renamed := {task.names for task in self.tasks.values() if task.defaults.aliases}:
                await follow_operators(self._store, renamed)
            self._followed_at = now

    def succeeded(self, job: FetchedJob, breaker: Breaker) -> None:
        self._successes[job.task, breaker, job.breaker or 0] += 1
        self._has_successes.set()

    def close_left_over(self, job: FetchedJob) -> None:
        """Close the stored breaker of a task that no longer has one. Half-open, it would let only its probes run."""
        known = self._known.get(job.task)
        if known is None or (known.state, known.generation) != ("closed", job.breaker):
            self.succeeded(job, Breaker())

    async def failed(self, job: FetchedJob, breaker: Breaker) -> None:
        self._failures[job.task, breaker, job.breaker or 0] += 1
        await self.flush()

    async def run(self) -> None:
        while True:
            await self._has_successes.wait()
            self._has_successes.clear()
            await self.flush()
            await sleep(self._clock, REPORT_SECONDS)

    async def flush(self) -> None:
        async with self._reporting:
            reports = [self._take(key) for key in self._successes | self._failures]
            try:
                reports += await self._for_other_names(reports)
                states = await self._store.report(reports) if reports else []
            except StoreError:
                return
            for report, state in zip(reports, states, strict=True):
                self._note(state, report.breaker)

    async def _for_other_names(self, reports: Sequence[BreakerReport]) -> list[BreakerReport]:
        """A run counts for each name of its task, so their breakers open and close together."""
        renamed = [(each, task) for each in reports if (task := self.tasks.get(each.task)) and task.defaults.aliases]
        if not renamed:
            return []
        generations = {each.task: each.generation for each in await self._store.breakers()}
        return [
            replace(report, task=name, generation=generations.get(name, 0))
            for report, task in renamed
            for name in task.names
            if name != report.task and report.generation == generations.get(report.task, 0)
        ]

    def _take(self, key: _Key) -> BreakerReport:
        task, breaker, generation = key
        failed = self._failures.pop(key, 0)
        succeeded = self._successes.pop(key, 0)
        return BreakerReport(task=task, breaker=breaker, generation=generation, failed=failed, succeeded=succeeded)

    def _note(self, state: BreakerState, limits: Breaker) -> None:
        before = self._known.get(state.task)
        self._known[state.task] = state
        if state.state == "open" and state != before:
            self._reporter.breaker_opened(state)
            self._clock.call_later(limits.open_for.total_seconds(), self._fetch_again)
        elif state.state == "closed" and state != before:
            if before is not None:
                self._reporter.breaker_closed(state)
            self._fetch_again()
