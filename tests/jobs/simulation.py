"""Jobs in memory on a movable clock, behind a link to their store that a test can break."""

import asyncio
import inspect
from collections import Counter
from datetime import timedelta

from acemq import MemoryJobStore, MovableClock, StoreUnavailableError
from acemq.core.clock import sleep
from acemq.jobs import Jobs


class Link:
    """Passes calls to a store. The sets have the names of methods, or `*` for all."""

    def __init__(self, store):
        self.store, self.calls = store, Counter()
        self.refused, self.lost_once, self.slow = set(), set(), set()
        self.responds = asyncio.Event()
        """Releases the responses of slow calls."""

    def __getattr__(self, name):
        method = getattr(self.store, name)
        if not inspect.iscoroutinefunction(method) or name == "close":
            return method

        async def call(*args, **kwargs):
            self.calls[name] += 1
            if self.refused & {name, "*"}:
                raise StoreUnavailableError("no route")
            result = await method(*args, **kwargs)
            if name in self.lost_once:
                self.lost_once.remove(name)
                raise StoreUnavailableError("the response was lost")
            if self.slow & {name, "*"}:
                await self.responds.wait()
            return result

        return call


class Simulation:
    def __init__(self):
        self.clock, self.told, self._programs = MovableClock(), [], []
        self.store = MemoryJobStore(clock=self.clock)
        self.jobs = self.program()
        self.link = self.jobs.store

    def program(self, **options):
        """Return other `Jobs` on the same store, as another process would have them."""
        self._programs.append(Jobs(Link(self.store), clock=self.clock, on_diagnostic=self.told.append, **options))
        return self._programs[-1]

    async def advance(self, seconds=0):
        await self.clock.advance(timedelta(seconds=seconds))

    async def sleep(self, seconds):
        await sleep(self.clock, seconds)

    def said(self, name):
        return [each.message for each in self.told if each.name == f"acemq.job.{name}"]

    async def state(self, handle):
        job = await self.store.get(handle.id)
        return job.view or job.outcome or (job.reason if job.state == "dead" else job.state), job.attempt

    async def close(self):
        closing = asyncio.gather(*(jobs.close() for jobs in self._programs))
        while not closing.done():
            await self.advance(1)
        await closing
