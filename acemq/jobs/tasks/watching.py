"""Follows the state, the progress and the children of a job."""

from collections.abc import AsyncGenerator, Awaitable, Callable
from typing import Any, NoReturn

import msgspec

from acemq.jobs.formats.notes import last_progress, latest_progress, name_of_wait
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import begun_waits, is_open
from acemq.jobs.values import JobRecord, JobState, JobView, Progress
lazy from acemq.jobs.tasks.child_counts import ChildCounter
lazy from acemq.jobs.tasks.signals import awaited_signals

type _Read = Callable[[JobStore], Awaitable[JobUpdate | None]]


class JobUpdate(msgspec.Struct, frozen=True):
    """How far a job has come.

    The counts cover its open `wait_for_jobs`, or else the last one that has suspended it. A cancel ends the job, and
    with it the watch, before the children, so the last update may not count those as dead yet.
    """

    state: JobState
    percent: int | None = None
    note: str | None = None
    """`percent` and `note` are the last report of `job.progress`."""
    done: int = 0
    """The number of awaited jobs that have succeeded."""
    dead: int = 0
    total: int = 0
    signals: tuple[str, ...] = ()
    """The names of the signals for which it is suspended."""


class JobWatch(AsyncGenerator[JobUpdate]):
    """A plain generator would be closed with its event loop, and `BlockingJobs` may use a new one for each update."""

    def __init__(
        self, get: Callable[[JobStore, bool], Awaitable[JobRecord]], poll: Callable[[_Read], Awaitable[JobUpdate]]
    ) -> None:
        """`get` learns whether the caller is waiting. `poll` repeats a read until that returns an update."""
        self._get = get
        self._poll = poll
        self._last: JobUpdate | None = None
        self._is_over = False
        self._run: tuple[int, JobState] | None = None
        """The fencing token and the state with which the records were last read."""
        self._before_wait: Progress | None = None
        self._counters: list[ChildCounter] = []
        self._complete_waits: set[str] = set()
        self._is_waiting = False
        self._signals: tuple[str, ...] = ()

    async def asend(self, value: None) -> JobUpdate:
        if self._is_over:
            raise StopAsyncIteration
        self._last = await self._poll(self._read_if_changed)
        self._is_over = self._last.state in (JobState.SUCCEEDED, JobState.DEAD)
        return self._last

    async def athrow(self, typ: Any, val: Any = None, tb: Any = None, /) -> NoReturn:
        self._is_over = True
        raise typ

    async def _read_if_changed(self, store: JobStore) -> JobUpdate | None:
        job = await self._get(store, self._last is not None)
        if self._run != (job.fence, job.state):
            await self._read_records(job, store)
        done = dead = total = 0
        for counter in self._counters:
            counts = await counter.count(store)
            if counts is not None:
                done += counts[0]
                dead += counts[1]
            if counts is not None or self._is_waiting:
                total += counter.total
        progress = latest_progress(job, self._before_wait) or Progress()
        if job.state is JobState.SUCCEEDED and progress.percent not in (None, 100):
            progress = Progress(100)
        update = JobUpdate(job.state, progress.percent, progress.note, done, dead, total, self._signals)
        return None if update == self._last else update

    async def _read_records(self, job: JobRecord, store: JobStore) -> None:
        entries = await store.steps(job.id) if job.fence else {}
        waits = {key: wait for key, wait in begun_waits(entries).items() if wait.jobs}
        opened = [key for key in waits if is_open(key, entries)]
        keys = opened or sorted(waits, key=lambda key: (waits[key].position or 0, key))[-1:]
        self._counters = [
            ChildCounter(job, entries, name_of_wait(key), waits[key].jobs or 0, self._complete_waits) for key in keys
        ]
        self._is_waiting = bool(opened) and job.finished_at is None
        self._signals = awaited_signals(entries) if job.view is JobView.SUSPENDED else ()
        self._before_wait = last_progress(entries)
        self._run = job.fence, job.state
