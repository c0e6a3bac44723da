"""Fetches as many due jobs as a worker can run now, and starts them.

A job reaches its handler in three steps. The store *fetches* it for this worker, under a short lease. The store then
*starts* it, which counts the attempt. Only then does the worker *begin* the run. The difference matters when a lease
expires: a fetched job simply becomes pending again, but a started job may be half done, and can become a dead job.

With a `StartPermit`, the fetch also starts the jobs, which saves one call of the store. The risk is a job that the
store has started and that the worker never begins. So the fetcher keeps each request in `_open_fetch` until it has
accepted the response, and it finishes an open fetch before it sends a new one. If a response is lost:

    call of the worker     state of the job in the store   the worker learns
    fetch, with the id f1  running, attempt 1              nothing: the response is lost, and f1 stays open
    undo_starts(f1)        fetched, attempt 0              that f1 can start nothing, even if it arrives only now
    fetched(f1)            fetched, attempt 0              which jobs f1 has taken
    start                  running, attempt 1              that it may begin the run

The fetcher takes the same path if it cannot use a response with started jobs. That happens if the worker has less room
than it asked for, if the response is later than one heartbeat interval, or if one of the jobs cannot run.
"""

import asyncio
import logging
import random
from collections.abc import Callable, Coroutine, Sequence
from datetime import datetime, timedelta
from itertools import compress
from typing import Any, cast

from acemq.core.clock import sleep
from acemq.core.transport import NotConnected
from acemq.errors import StoreError, StoreUnavailableError
from acemq.jobs.formats.ids import new_job_id
from acemq.jobs.stores import StartingFetches
from acemq.jobs.stores.signals import BUILT_IN_TASKS
from acemq.jobs.tasks.store_calls import try_again
from acemq.jobs.values import Fetched, FetchedJob, JobFetchRequest, Start, WorkerRecord
from acemq.jobs.values.limits import cost_of, group_limit_of
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.job_run import JobRun
from acemq.jobs.worker.runs import Runs
from acemq.jobs.worker.settling.reporter import JobReporter
from acemq.jobs.worker.upkeep.heartbeats import Heartbeats

log = logging.getLogger("acemq")

_SHORTEST_WAIT = timedelta(milliseconds=1)
_GIVE_BACK_SECONDS = 1.0
MAX_JOBS_PER_FETCH = 1_000

type OnIdle = Callable[[], Coroutine[Any, Any, None]]
"""Replaces the fetcher's wait when no job runs and none can start."""


class JobFetcher:
    """The loop of one worker. It keeps no buffer, so nothing waits in front of a more urgent job."""

    def __init__(self, worker: WorkerContext, runs: Runs, heartbeats: Heartbeats, on_idle: OnIdle | None) -> None:
        self._store = worker.store
        self._clock = worker.clock
        self._settings = worker.settings
        self._tasks = worker.runtime.tasks
        self._rates = worker.runtime.rates
        self._group_rates = worker.runtime.group_rates
        self._threads = worker.threads
        self._reporter = JobReporter(worker.runtime)
        self._outage = worker.outages.of("fetch")
        self._runs = runs
        self._heartbeats = heartbeats
        self._describe = worker.describe
        self._on_idle = on_idle
        self._interval = worker.settings.heartbeat.total_seconds()
        self._rotation = 0
        self._is_stopped = False
        self._open_fetch: JobFetchRequest | None = None
        """A fetch whose response has not arrived, or whose starts must be undone."""

    def stop(self) -> None:
        """Let `run` return, once it has released what it has fetched."""
        self._is_stopped = True
        self._runs.changed.set()
        self._runs.may_be_due.set()

    async def run(self) -> None:
        runs = self._runs
        worker = self._describe()
        # After a restart of this loop, some fetched jobs may not have begun yet.
        await self._begin([run for run in runs.unfinished() if not run.has_begun], self._clock.now())
        while not self._is_stopped:
            if runs.room <= 0 and self._open_fetch is None:
                runs.changed.clear()
                await runs.changed.wait()
                continue
            runs.may_be_due.clear()
            try:
                was_idle = not runs.leased  # a job that ends during the fetch may make others due
                found = await self.fetch_and_start(worker)
                if found.jobs:
                    continue
                if found.contended:
                    await self._idle(sleep(self._clock, random.uniform(0.02, 0.06)))
                elif was_idle and self._on_idle is not None and not found.is_partial:
                    await self._idle(self._on_idle())
                else:
                    await self._idle(self._store.wait(worker.queues, self._longest_wait(found), since=found.seen))
            except StoreError as error:
                await self._idle(self._outage.pause(error))
        if self._open_fetch is not None:
            await self._give_back(self._open_fetch)

    async def fetch_and_start(self, worker: WorkerRecord) -> Fetched:
        await self._runs.breakers.follow_operators()
        asked_at = self._clock.monotonic()
        # Other tasks get every second fetch, or a backlog that this build only leaves could take all of them.
        left = self._runs.left_jobs.pop_latest_tasks()
        found = await self._fetch(worker, self._runnable_tasks() - left)
        if left and not found.jobs:
            found = await self._fetch(worker, self._runnable_tasks())
        self._outage.responded()
        if found.jobs:
            await self._start(found, asked_at)
        return found

    async def _fetch(self, worker: WorkerRecord, tasks: frozenset[str]) -> Fetched:
        if self._open_fetch is not None and (lost := await self._read_back(self._open_fetch)):
            return Fetched(jobs=tuple(lost), now=await self._store.now())
        self._open_fetch = JobFetchRequest(
            fetch_id=new_job_id(),
            worker=worker.id,
            node=worker.node,
            queues=worker.queues,
            tasks=tasks | BUILT_IN_TASKS,
            most=min(self._room, MAX_JOBS_PER_FETCH),
            lease=self._settings.fetch_lease,
            rotation=self._rotation,
            rates=self._rates,
            group_rates=self._group_rates,
            start=self._heartbeats.start_permit,
        )
        try:
            found = await self._store.fetch(self._open_fetch)
        except StoreUnavailableError as error:
            if isinstance(error.__cause__, ConnectionRefusedError | NotConnected):
                self._open_fetch = None  # it has started nothing, so a drain need not wait for the store
            raise
        if not found.jobs:
            self._open_fetch = None
        self._rotation += 1
        if found.signalled_late:
            self._runs.report_late_signals(found.signalled_late)
        return found

    async def _read_back(self, request: JobFetchRequest) -> list[FetchedJob]:
        if request.start is not None:
            self._heartbeats.start_permit = None
            await cast("StartingFetches", self._store).undo_starts(request.worker, request.fetch_id)
        return await self._store.fetched(request.fetch_id)

    async def _give_back(self, request: JobFetchRequest) -> None:
        """Release the jobs of a fetch that is still open at the stop.

        Jobs that are only fetched return when their lease expires, so one try is enough. Started jobs could become
        dead jobs. So for a fetch with a permit, it tries again during an outage, until the drain ends.
        """
        while True:
            try:
                return await self._release(await self._read_back(request))
            except StoreError as error:
                if request.start is None or not (isinstance(error, StoreUnavailableError) and error.transient):
                    return None
                await self._outage.pause(error, longest=_GIVE_BACK_SECONDS)

    @property
    def _room(self) -> int:
        return 0 if self._is_stopped else max(self._runs.room, 0)

    def _runnable_tasks(self) -> frozenset[str]:
        if self._threads.problem:
            return frozenset(name for name, task in self._tasks.items() if task.is_async)
        return frozenset(self._tasks)

    def _longest_wait(self, found: Fetched) -> timedelta:
        poll = self._settings.poll or timedelta(seconds=5 if self._store.capabilities.push else 1)
        if found.next_due is None or found.next_due - found.now > poll:
            return poll
        return max(found.next_due - found.now, _SHORTEST_WAIT) + self._runs.left_jobs.head_start

    async def _idle(self, wait: Coroutine[Any, Any, object]) -> None:
        """Wait, but not beyond the stop, or an end of a run that may make a job due."""
        waiting = asyncio.create_task(wait)
        woken = asyncio.create_task(self._runs.may_be_due.wait())
        try:
            await asyncio.wait((waiting, woken), return_when="FIRST_COMPLETED")
        finally:
            waiting.cancel()
            woken.cancel()
        if waiting.done():
            waiting.result()

    async def _start(self, found: Fetched, asked_at: float) -> None:
        room = self._room  # it may have shrunk during the fetch
        runs = [self._runs.prepare(job, asked_at, found.now) for job in found.jobs[:room]]
        surplus = found.jobs[room:]
        is_late = self._clock.monotonic() > asked_at + self._interval
        refused = [run for run in runs if run.refusal is not None]
        if (surplus or is_late or refused) and any(job.is_started for job in found.jobs):
            self._heartbeats.standby.unwanted = [job.job for job in found.jobs]
            return  # the fetch stays open: its starts are undone, and its jobs are read again
        if refused:
            await asyncio.gather(*map(self._runs.leave_if_unreadable, refused))
        self._open_fetch = None
        self._heartbeats.standby.unwanted = ()
        unstarted: list[JobRun] = []
        for run in self._runs.admit(runs):
            if run.job.is_started and self._is_fresh(run):
                self._runs.begin(run, found.now)
            else:
                unstarted.append(run)
        await self._begin(unstarted, found.now)
        await self._release(surplus)

    def _is_fresh(self, run: JobRun) -> bool:
        """False once the handlers before it have blocked the event loop for the interval of a heartbeat."""
        return self._clock.monotonic() <= run.renewed_at + self._interval

    async def _begin(self, ready: Sequence[JobRun], fetched_at: datetime) -> None:
        while ready:
            ready = await self._begin_some(ready, fetched_at)

    async def _begin_some(self, ready: Sequence[JobRun], fetched_at: datetime) -> list[JobRun]:
        """Return the runs that need a heartbeat before they begin."""
        try:
            started = await self._record_starts(ready)
        except Exception:  # a bug of the store, which must not use up the concurrency
            for run in ready:
                self._runs.forget(run)
            raise
        refused: list[FetchedJob] = []
        later: list[JobRun] = []
        has_begun_one = False
        for run, is_started in zip(ready, started, strict=True):
            if not is_started:
                self._runs.forget(run)
                self._reporter.start_refused()
                refused.append(run.job)
            elif has_begun_one and not self._is_fresh(run):
                later.append(run)
            else:
                has_begun_one = True
                self._runs.begin(run, fetched_at)
        await self._release(refused)
        return later

    async def _record_starts(self, ready: Sequence[JobRun]) -> list[bool]:
        """Repeat the start until the store responds, as an earlier call may have taken effect."""
        lease = self._settings.heartbeat_timeout
        starts = [
            Start(
                job=run.job.job,
                lease=lease,
                max_attempts=(options := run.task.defaults).retry.max_attempts,
                max_age=options.max_age,
                retry_after_crash=options.retry_after_crash,
                rate=options.rate,
                group_limit=group_limit_of(run.job.headers, self._group_rates.get(run.job.task)),
                cost=cost_of(run.job.headers),
            )
            if run.refusal is None
            else _start_for_snooze(run, lease)
            for run in ready
        ]
        fresh_until = min(run.renewed_at for run in ready) + self._interval
        while True:
            try:
                started = await self._store.start(starts)
                if is_late := self._clock.monotonic() > fresh_until and any(started):
                    await self._heartbeats.send()  # a repeated start renews no lease, and a late one may be recovered
            except StoreError as error:
                await self._outage.pause(error)
                continue
            self._outage.responded()
            if not is_late or all(run.has_lease for run in compress(ready, started)):
                return started

    async def _release(self, jobs: Sequence[FetchedJob]) -> None:
        try:
            if jobs:
                await try_again(lambda: self._store.release([job.job for job in jobs]), self._clock)
        except StoreError as error:
            log.warning("%d fetched jobs were not released; other workers recover them: %s", len(jobs), error)


def _start_for_snooze(run: JobRun, lease: timedelta) -> Start:
    """No handler runs after this start. So it uses no rate, and a crash leaves nothing half done."""
    max_age = run.task.defaults.max_age
    return Start(
        job=run.job.job, lease=lease, max_attempts=None, max_age=max_age, retry_after_crash=True, runs_handler=False
    )
