"""Finds out which entries a stream has. AMQP has no call for that, so a short subscription reads one entry.

RabbitMQ refuses no offset. It moves one that is gone to the first entry, and waits for one that is yet to come.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager

from acemq._util.aio import run_to_end
from acemq.core.headers import STREAM_OFFSET
from acemq.core.transport import Delivery, LostBy, StreamOffset, SubscriptionState, Transport

ENTRY_WAIT_SECONDS = 2.0
"""Time for an entry to arrive, before and after the broker has shown that it delivers."""


def offset_of(delivery: Delivery) -> int:
    offset = delivery.headers.get(STREAM_OFFSET)
    if not isinstance(offset, int):
        raise TypeError(f"a delivery from {delivery.queue!r} has no {STREAM_OFFSET}")
    return offset


async def first_offset(transport: Transport, stream: str) -> int:
    """Return the offset of the oldest entry. Waits until there is one."""
    async with _probe(transport, stream, "first") as entry:
        return offset_of(await entry)


async def has_reached(transport: Transport, stream: str, offset: int) -> bool:
    """Whether the stream has an entry at or after this offset. Waits until it has any entry."""
    async with _probe(transport, stream, offset) as entry:
        await asyncio.wait({entry}, timeout=ENTRY_WAIT_SECONDS)
        if not entry.done():
            await first_offset(transport, stream)  # silence alone may be a slow broker, or a dead connection
            await asyncio.wait({entry}, timeout=ENTRY_WAIT_SECONDS)
        return entry.done()


async def offset_before(transport: Transport, stream: str, start: StreamOffset) -> int:
    """Return an offset behind which lie all entries that a reader from `start` gets, and perhaps some older ones."""
    if start != "next" and (first := await _offset_at(transport, stream, start)) is not None:
        return first - 1
    newest = await _offset_at(transport, stream, "last") if start != "last" else None
    return -1 if newest is None else newest


async def _offset_at(transport: Transport, stream: str, start: StreamOffset) -> int | None:
    async with _probe(transport, stream, start) as entry:
        await asyncio.wait({entry}, timeout=ENTRY_WAIT_SECONDS)
        return offset_of(entry.result()) if entry.done() else None


@asynccontextmanager
async def _probe(transport: Transport, stream: str, start: StreamOffset) -> AsyncGenerator[asyncio.Future[Delivery]]:
    sink = _FirstEntry()
    subscription = await transport.subscribe(stream, sink, prefetch=1, options={"offset": start})
    try:
        yield sink.entry
    finally:
        await run_to_end(subscription.close())


class _FirstEntry:
    """A `Sink` that keeps its first delivery."""

    def __init__(self) -> None:
        self.entry: asyncio.Future[Delivery] = asyncio.get_running_loop().create_future()

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        if not self.entry.done():
            self.entry.set_result(batch[0])

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None: ...

    def changed(self, state: SubscriptionState, /) -> None: ...
