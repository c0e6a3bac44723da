"""The client's side of the broker's streams, and a store of offsets that can be away."""

import asyncio

from msgspec.structs import replace

from acemq import MemoryOffsetStore
from acemq.testing.streams import without_streams
from tests.simulation.memory.claims import ROUND_TRIP_SECONDS


class StreamTransport:
    """The memory transport, with the streams of an `ObservedBroker`."""

    def __init__(self, inner, broker):
        self._inner, self._broker = inner, broker
        self.capabilities = replace(inner.capabilities, streams=True)

    def __getattr__(self, name):
        return getattr(self._inner, name)

    async def apply(self, topology, mode):
        findings = await self._inner.apply(without_streams(topology), mode)
        for queue in topology.queues:
            if queue.type == "stream":
                self._broker.logs.setdefault(queue.name, [])
        return findings

    async def offset_at(self, stream, start, /):
        return self._broker.offset_at(stream, start)

    async def subscribe(self, queue, sink, *, options=None, **more):
        if queue not in self._broker.logs:
            return await self._inner.subscribe(queue, sink, options=options, **more)
        key = self._broker.open_reader(queue, options["offset"])
        try:
            return _StreamSubscription(await self._inner.subscribe(key, sink, **more), queue, self._broker)
        except BaseException:
            self._broker.close_reader(key)
            raise


class _StreamSubscription:
    def __init__(self, inner, stream, broker):
        self._inner, self.queue, self._broker = inner, stream, broker
        self.pause, self.resume, self.stop, self.give_back = inner.pause, inner.resume, inner.stop, inner.give_back

    @property
    def state(self):
        return self._inner.state

    def seek(self, offset, /):
        self._broker.seek(self._inner.queue, offset)

    async def close(self):
        await self._inner.close()
        self._broker.close_reader(self._inner.queue)


class Offsets:
    def __init__(self, world):
        self._store, self._world = MemoryOffsetStore(), world

    async def load(self, stream, /):
        await self._reach()
        return await self._store.load(stream)

    async def save(self, stream, offset, /):
        await self._reach()
        await self._store.save(stream, offset)

    async def _reach(self):
        self._world.reach("store_call")
        await asyncio.sleep(ROUND_TRIP_SECONDS)
        if self._world.store_away.is_on:
            raise ConnectionError("the store is away")
