"""An idempotency store that all processes share. It takes time to answer, and can be away."""

import asyncio

from acemq import MemoryIdempotencyStore

ROUND_TRIP_SECONDS = 0.02


class SharedClaims:
    def __init__(self, world):
        self._store, self._outage = MemoryIdempotencyStore(clock=world.clock), world.store_away
        self._world, self._clock, self._lease_ends = world, world.clock, {}
        self._open = {}
        """By key: token and event loop of the last claim, unless its holder has tried to confirm or release it."""

    def left_by(self, loop):
        """Return the keys that a process still holds. A claim whose lease has ended holds up nobody."""
        now = self._clock.monotonic()
        return [key for key, (_, holder) in self._open.items() if holder is loop and self._lease_ends[key] > now]

    async def claim(self, key, /, **options):
        await self._reach()
        claim = await self._store.claim(key, **options)
        await self._answer()
        if claim.answer == "claimed":
            self._open[key] = claim.token, asyncio.get_running_loop()
            self._lease_ends[key] = self._clock.monotonic() + options["lease"].total_seconds()
        return claim

    async def renew(self, key, token, /, **options):
        await self._reach()
        if is_held := await self._store.renew(key, token, **options):
            self._lease_ends[key] = self._clock.monotonic() + options["lease"].total_seconds()
        return is_held

    async def confirm(self, key, token, /, **options):
        self._close(key, token)
        await self._reach()
        is_confirmed = await self._store.confirm(key, token, **options)
        await self._answer()
        return is_confirmed

    async def release(self, key, token, /):
        self._close(key, token)
        await self._reach()
        return await self._store.release(key, token)

    def _close(self, key, token):
        if self._open.get(key) == (token, asyncio.get_running_loop()):
            del self._open[key]
            if (end := self._lease_ends[key]) < self._clock.monotonic():
                self._world.history.expired_claims.append((key, end))

    async def _reach(self):
        await self._travel("store_call")

    async def _answer(self):
        await self._travel("store_answer")

    async def _travel(self, moment):
        self._world.reach(moment)
        await asyncio.sleep(ROUND_TRIP_SECONDS / 2)
        if self._outage.is_on:
            raise ConnectionError("the store is away")
