"""The state that all parts of one `Jobs` share."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from typing import Any
from weakref import WeakSet, WeakValueDictionary

from acemq._aio import Portal, shielded
from acemq.clock import Clock
from acemq.codec import Codecs
from acemq.errors import LoopError
from acemq.jobs.limits import JobLimits, actor_of, check_id, check_note
from acemq.jobs.records import readable
from acemq.jobs.task import Task
from acemq.jobs.telemetry import JobTelemetry
from acemq.stores.job_values import Actor, CancelResult, JobRecord, RateLimit
from acemq.stores.jobs import JobStore
from acemq.telemetry import Reporter

_shared_by_id: WeakValueDictionary[int, _SharedStore] = WeakValueDictionary()


class JobRuntime:
    """Store, clock, codecs and tasks. It opens the store at its first use."""

    def __init__(self, store: JobStore, codecs: Codecs, limits: JobLimits, clock: Clock, report: Reporter) -> None:
        self.store, self.codecs, self.limits, self.clock, self.report = store, codecs, limits, clock, report
        self.telemetry = JobTelemetry()
        self.tasks: dict[str, Task[..., Any]] = {}
        """Tasks by name and by alias."""
        self.rates: dict[str, RateLimit] = {}
        """Rate limits of tasks, by the same names."""
        self.on_open: Callable[[], None] = lambda: None
        self._opening: asyncio.Task[None] | None = None
        self._shared: _SharedStore = _SharedStore.of(store)
        self.portal: Portal | None = None
        """Makes the calls of other threads on the event loop in which the store is open."""

    @property
    def is_open(self) -> bool:
        return self._opening is not None

    async def opened(self) -> JobStore:
        """Return the store, open."""
        opening = self._opening
        if opening is None or (opening.done() and (opening.cancelled() or opening.exception() is not None)):
            self.on_open()
            self.telemetry.begin()
            self._shared = _SharedStore.of(self.store)
            self._shared.users.add(self)
            self.portal = Portal(asyncio.get_running_loop(), f"the job store {self.store.name}")
            opening = self._opening = asyncio.ensure_future(self._shared.open())
        elif opening.get_loop() is not asyncio.get_running_loop():
            raise LoopError("these jobs are open in another event loop; close them there first: `async with jobs:`")
        if not opening.done():
            await shielded(opening)
        return self.store

    async def close(self) -> None:
        self._opening = self.portal = None
        await self._shared.leave(self)

    @asynccontextmanager
    async def replaced(self, store: JobStore, clock: Clock) -> AsyncGenerator[None]:
        """Use another store and clock within the block. The own store stays as it is, open or closed."""
        own = self.store, self.clock, self._opening, self._shared, self.portal
        shared = _SharedStore.of(store)
        self.store, self.clock, self._opening = store, clock, None
        try:
            await self.opened()
            yield
        finally:
            self.store, self.clock, self._opening, self._shared, self.portal = own
            await shared.leave(self)

    async def get(self, job_id: str) -> JobRecord | None:
        check_id(job_id)
        record = await (await self.opened()).get(job_id)
        return None if record is None else readable(record, self.tasks)

    async def cancel(self, job_id: str, by: str | Actor, note: str) -> CancelResult:
        checked = check_id(job_id), actor_of(by), check_note(note)
        return await (await self.opened()).cancel(*checked)


class _SharedStore:
    """Keeps a store open until the last `Jobs` that uses it is closed."""

    def __init__(self, store: JobStore) -> None:
        self._store = store
        self.users: WeakSet[object] = WeakSet()
        self._closing: asyncio.Task[None] | None = None

    @classmethod
    def of(cls, store: JobStore) -> _SharedStore:
        """Return the one for this store. It lasts while a caller keeps it."""
        return _shared_by_id.setdefault(id(store), cls(store))

    async def open(self) -> None:
        if self._closing is not None and not self._closing.done():
            await asyncio.wait((self._closing,))
        await self._store.open()

    async def leave(self, user: object) -> None:
        """Safe to repeat. A cancelled caller only stops waiting: half a close would leave connections and threads."""
        if user in self.users:
            self.users.remove(user)
            if not self.users:
                self._closing = asyncio.create_task(self._store.close())
        if self._closing is not None and not self._closing.done():
            await shielded(self._closing)
