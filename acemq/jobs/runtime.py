"""The state that all parts of one `Jobs` share."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from functools import partial
from typing import Any, cast

from acemq._aio.forks import after_fork
from acemq.clock import Clock
from acemq.codec import Codecs
from acemq.errors import StoreUnavailableError
from acemq.jobs.deaths import DeathReports
from acemq.jobs.limits import JobLimits, actor_of, check_id, check_note
from acemq.jobs.records import readable
from acemq.jobs.store_loop import StoreLoop
from acemq.jobs.task import Task
from acemq.jobs.telemetry import JobTelemetry
from acemq.stores.job_values import Actor, CancelResult, JobRecord, JobStoreCapabilities, RateLimit
from acemq.stores.jobs import JobStore
from acemq.stores.jobs.deaths import deaths_of
from acemq.telemetry import Reporter

_IN_LOOP_OF_CALLER = frozenset({"insert_in", "finish_in"})
"""These calls use only the connection of their caller."""
_READS = frozenset({
    "attempts", "audit", "breakers", "count", "faults", "get", "now", "occurrences", "page", "queues", "results",
    "schedule", "schedules", "series", "state_of_job", "steps", "wait", "watch", "workers",
})  # fmt: skip


class JobRuntime:
    """Store, clock, codecs and tasks. It opens the store at its first use."""

    def __init__(self, store: JobStore, codecs: Codecs, limits: JobLimits, clock: Clock, report: Reporter) -> None:
        self.codecs, self.limits, self.clock, self.report = codecs, limits, clock, report
        self.telemetry = JobTelemetry()
        self.tasks: dict[str, Task[..., Any]] = {}
        """Tasks by name and by alias."""
        self.deaths = DeathReports(self.tasks, report, self.telemetry)
        self.rates: dict[str, RateLimit] = {}
        """Rate limits of tasks, by the same names."""
        self.on_open: Callable[[], None] = lambda: None
        self.is_open = False
        self._closed_in: asyncio.AbstractEventLoop | None = None
        self._use(StoreLoop.of(store))
        after_fork(self, JobRuntime._forget_parent)

    def _use(self, store_loop: StoreLoop) -> None:
        self.store_loop = store_loop
        self.store = cast("JobStore", _StoreInAnyLoop(store_loop, self._rejoin))
        """Takes calls from any event loop."""

    async def opened(self, *, hold: bool = False) -> JobStore:
        """Return the store, open. `hold`: keep it in the caller's event loop, unless another one holds it."""
        stay = self.store_loop.stay
        if hold or not self.is_open or stay is None or stay.ready is None:
            self._join()
            await self.store_loop.call(_nothing, can_repeat=True, hold=hold)
        return self.store

    def store_for_worker(self) -> JobStore:
        """Return the store itself if the caller's loop holds it, as it then stays there until workers have drained.

        Otherwise its calls wait for a blocked loop, which is no failure of a job.
        """
        stay = self.store_loop.stay
        is_here = stay is not None and stay.is_held and stay.loop is asyncio.get_running_loop()
        if is_here:
            return self.store_loop.store
        return cast("JobStore", _StoreInAnyLoop(self.store_loop, self._rejoin, is_patient=True))

    def _join(self) -> None:
        if not self.is_open:
            self.on_open()
            self.telemetry.begin()
            deaths_of(self.store).listen(self.deaths)
            self.is_open, self._closed_in = True, None
            self.store_loop.join(self)

    def _rejoin(self) -> None:
        """Let work that is under way outlast a `close()` of another loop, but not one of its own."""
        if self._closed_in is asyncio.get_running_loop():
            raise StoreUnavailableError("the job store is closed; open it again", transient=False)
        self._join()

    async def close(self) -> None:
        self.is_open, self._closed_in = False, asyncio.get_running_loop()
        await self.store_loop.leave(self)

    def _forget_parent(self) -> None:
        self.is_open = False

    @asynccontextmanager
    async def replaced(self, store: JobStore, clock: Clock) -> AsyncGenerator[None]:
        """Use another store and clock within the block. The own store stays as it is, open or closed."""
        own, state, other = self.store_loop, (self.clock, self.is_open), StoreLoop.of(store)
        self._use(other)
        self.clock, self.is_open = clock, False
        try:
            await self.opened(hold=True)
            yield
        finally:
            self._use(own)
            self.clock, self.is_open = state
            await other.leave(self)

    async def get(self, job_id: str) -> JobRecord | None:
        check_id(job_id)
        record = await (await self.opened()).get(job_id)
        return None if record is None else readable(record, self.tasks)

    async def cancel(self, job_id: str, by: str | Actor, note: str) -> CancelResult:
        checked = check_id(job_id), actor_of(by), check_note(note)
        return await (await self.opened()).cancel(*checked)


class _StoreInAnyLoop:
    """Has the members of a store, and makes each call in the loop in which the store is open."""

    def __init__(self, store_loop: StoreLoop, before_opening: Callable[[], None], *, is_patient: bool = False) -> None:
        self._store_loop, self._store, self._before_opening = store_loop, store_loop.store, before_opening
        self._is_patient = is_patient

    @property
    def capabilities(self) -> JobStoreCapabilities:
        return self._store.capabilities

    def __getattr__(self, name: str) -> object:
        member = getattr(self._store, name)
        if name in _IN_LOOP_OF_CALLER or not inspect.iscoroutinefunction(getattr(JobStore, name, member)):
            return member
        store, store_loop, before_opening = self._store, self._store_loop, self._before_opening
        is_patient = self._is_patient

        async def call(*args: object, **kwargs: object) -> object:
            stay = store_loop.stay
            if stay is None or (ready := stay.ready) is None or not ready.is_current():
                before_opening()
                work = partial(getattr(store, name), *args, **kwargs)
                return await store_loop.call(work, can_repeat=name in _READS, is_patient=is_patient)
            stay.calls += 1
            try:
                return await getattr(store, name)(*args, **kwargs)
            finally:
                stay.calls -= 1

        setattr(self, name, call)
        return call


async def _nothing() -> None: ...
