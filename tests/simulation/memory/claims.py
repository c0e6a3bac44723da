"""An idempotency store that all processes share. It takes time to answer, and can be away."""

from __future__ import annotations

import asyncio

from acemq import MemoryIdempotencyStore

ROUND_TRIP_SECONDS = 0.02


class SharedClaims:
    def __init__(self, clock, outage):
        self._store, self._outage = MemoryIdempotencyStore(clock=clock), outage
        self.open = {}
        """By key: token and event loop of the last claim, unless its holder has tried to confirm or release it."""

    async def claim(self, key, /, **options):
        await self._reach()
        claim = await self._store.claim(key, **options)
        if claim.answer == "claimed":
            self.open[key] = claim.token, asyncio.get_running_loop()
        return claim

    async def renew(self, key, token, /, **options):
        await self._reach()
        return await self._store.renew(key, token, **options)

    async def confirm(self, key, token, /, **options):
        self._close(key, token)
        await self._reach()
        return await self._store.confirm(key, token, **options)

    async def release(self, key, token, /):
        self._close(key, token)
        await self._reach()
        return await self._store.release(key, token)

    def _close(self, key, token):
        if self.open.get(key) == (token, asyncio.get_running_loop()):
            del self.open[key]

    async def _reach(self):
        await asyncio.sleep(ROUND_TRIP_SECONDS)
        if self._outage.is_on:
            raise ConnectionError("the store is away")
