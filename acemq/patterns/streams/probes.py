"""Finds out which entries a stream has. AMQP has no call for that, so a short subscription reads some.

RabbitMQ refuses no offset. It moves one that is gone to the first entry, and waits for one that is yet to come.
"""

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager

from acemq._util.aio import run_to_end
from acemq._util.inspection import implements
from acemq.core.headers import STREAM_OFFSET
from acemq.core.optional_parts import FindsOffsets
from acemq.core.transport import (
    Delivery,
    LostBy,
    NotConnected,
    StreamOffset,
    SubscriptionPhase,
    SubscriptionState,
    Transport,
)

ENTRY_WAIT_SECONDS = 2.0
"""Time for an entry to arrive, before and after the broker has shown that it delivers."""
SILENCE_SECONDS = 0.25
"""Time without an entry, before and after a round trip, after which a start counts as the end of the stream."""
_MAX_BATCH_ENTRIES = 65_535
_MAX_ROUND_TRIPS = 5
"""Ends the wait for the rest of a batch while new entries keep arriving."""


def offset_of(delivery: Delivery) -> int:
    offset = delivery.headers.get(STREAM_OFFSET)
    if not isinstance(offset, int):
        raise TypeError(f"a delivery from {delivery.queue!r} has no {STREAM_OFFSET}")
    return offset


async def first_offset(transport: Transport, stream: str) -> int:
    """Return the offset of the oldest entry. Waits until there is one."""
    async with _probe(transport, stream, "first") as probe:
        return await probe.first


async def begins_after(transport: Transport, stream: str, offset: int) -> bool:
    """Whether the stream has no entry at or before this offset. `max_bytes` can remove even the newest one."""
    async with _probe(transport, stream, "first") as probe:
        await asyncio.wait({probe.first}, timeout=ENTRY_WAIT_SECONDS)
        return not (probe.first.done() or probe.was_interrupted) or await probe.first > offset


async def has_reached(transport: Transport, stream: str, offset: int) -> bool:
    """Whether the stream has an entry at or after this offset. Waits until it has any entry."""
    async with _probe(transport, stream, offset) as probe:
        await asyncio.wait({probe.first}, timeout=ENTRY_WAIT_SECONDS)
        if not probe.first.done():
            await first_offset(transport, stream)  # silence alone may be a slow broker, or a dead connection
            await asyncio.wait({probe.first}, timeout=ENTRY_WAIT_SECONDS)
        return probe.first.done()


async def offset_at(transport: Transport, stream: str, start: StreamOffset) -> int:
    """Return the offset at which a subscription from `start` would begin now. In doubt it is an earlier one."""
    if implements(transport, FindsOffsets):
        return await transport.offset_at(stream, start)
    if start in ("last", "next"):
        first, end = await _newest_batch(transport, stream)
        return first if start == "last" else end
    async with _probe(transport, stream, start) as probe:
        _, end = await _newest_batch(transport, stream)
        return await probe.first if await _delivers(transport, stream, probe) else end


async def _newest_batch(transport: Transport, stream: str) -> tuple[int, int]:
    """Return the first offset of the newest batch, and the offset behind its last entry."""
    async with _probe(transport, stream, "last", prefetch=_MAX_BATCH_ENTRIES) as probe:
        if not await _delivers(transport, stream, probe):
            return 0, 0
        for _ in range(_MAX_ROUND_TRIPS):
            end = probe.end
            await transport.exists(stream)
            if probe.end == end:
                break
        return await probe.first, probe.end


async def _delivers(transport: Transport, stream: str, probe: _Probe) -> bool:
    """Whether there is an entry for the probe. The round trip tells silence from a slow or dead connection."""
    await asyncio.wait({probe.first}, timeout=SILENCE_SECONDS)
    if not probe.first.done():
        await transport.exists(stream)
        await asyncio.wait({probe.first}, timeout=SILENCE_SECONDS)
    if probe.was_interrupted and not probe.first.done():
        raise NotConnected(f"the connection was lost while the start in stream {stream!r} was looked up; read it again")
    return probe.first.done()


@asynccontextmanager
async def _probe(transport: Transport, stream: str, start: StreamOffset, prefetch: int = 1) -> AsyncGenerator[_Probe]:
    probe = _Probe()
    subscription = await transport.subscribe(stream, probe, prefetch=prefetch, options={"offset": start})
    try:
        yield probe
    finally:
        await run_to_end(subscription.close())


class _Probe:
    """A `Sink` that notes the offsets of its deliveries."""

    def __init__(self) -> None:
        self.first: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self.end = 0
        """The offset behind the newest delivery."""
        self.was_interrupted = False

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        if not self.first.done():
            self.first.set_result(offset_of(batch[0]))
        self.end = offset_of(batch[-1]) + 1

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None: ...

    def changed(self, state: SubscriptionState, /) -> None:
        self.was_interrupted |= state.phase is SubscriptionPhase.RECOVERING
