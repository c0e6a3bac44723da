"""Stands in for a job that is never suspended and records nothing. It shares no code with acemq's workflows."""

import asyncio
from contextlib import suppress

from acemq.core.clock import sleep


class OneRun:
    def __init__(self, clock, signals):
        self._clock, self._unread = clock, dict(enumerate(signals))

    async def step(self, name, call, *args, retry=None):
        for delay in retry.schedule() if retry else ():
            with suppress(Exception):
                return await call(*args)
            await sleep(self._clock, delay.total_seconds())
        return await call(*args)

    async def sleep(self, name, seconds):
        await sleep(self._clock, seconds)

    async def wait_for(self, name, kind, *, signal, timeout=10**9):
        return (await self.wait_for_any(name, [signal], timeout=timeout))[1]

    async def wait_for_any(self, name, signals, *, timeout):
        now = self._clock.monotonic()
        for number, (at, signal) in self._unread.items():
            if signal in signals and at < now + timeout:
                await sleep(self._clock, max(at - now, 0))
                del self._unread[number]
                return signal, number
        await sleep(self._clock, timeout)
        raise TimeoutError

    async def wait_for_jobs(self, name, children):
        return await asyncio.gather(*children)
