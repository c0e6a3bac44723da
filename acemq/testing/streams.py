"""Streams for the harness, on top of the memory transport, which has none."""

import asyncio
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, cast

from msgspec.structs import replace

from acemq._util.aio import TaskSet
from acemq.core.clock import Clock
from acemq.core.headers import STREAM_OFFSET
from acemq.core.topology import Queue, Topology
from acemq.core.transport import (
    ApplyMode,
    Capabilities,
    Delivery,
    Finding,
    LostBy,
    QueueMissing,
    Settled,
    Settlement,
    Sink,
    StreamLock,
    StreamOffset,
    Subscription,
    SubscriptionPhase,
    SubscriptionState,
    Transport,
    Verb,
)
from acemq.errors import ConfigurationError


def without_streams(topology: Topology) -> Topology:
    """Return the topology with a plain queue in place of each stream."""
    queues = tuple(Queue(each.name, "classic") if each.type == "stream" else each for each in topology.queues)
    return replace(topology, queues=queues)


class WithStreams:
    """A transport that has streams beside all that `inner` has. Each is a queue whose messages move into a list."""

    def __init__(self, inner: Transport, clock: Clock) -> None:
        self._inner = inner
        self._clock = clock
        self._logs: dict[str, _StreamLog] = {}

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)

    @property
    def capabilities(self) -> Capabilities:
        return replace(self._inner.capabilities, streams=True)

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        findings = await self._inner.apply(without_streams(topology), mode)
        for queue in topology.queues:
            if queue.type == "stream" and queue.name not in self._logs and mode is not ApplyMode.REPORT:
                log = self._logs[queue.name] = _StreamLog(self._inner)
                await self._inner.subscribe(queue.name, log, prefetch=1_000)
        return findings

    async def subscribe(
        self, queue: str, sink: Sink, *, prefetch: int, options: Mapping[str, object] | None = None, **more: Any
    ) -> Subscription:
        offset = cast("StreamOffset | None", (options or {}).get("offset"))
        if offset is None:
            if queue in self._logs:
                raise ConfigurationError(f"{queue!r} is a stream; read it with mq.stream({queue!r}, …).read(…)")
            return await self._inner.subscribe(queue, sink, prefetch=prefetch, options=options, **more)
        log = self._log(queue)
        # The lock is always free, as only this connection has the log.
        lock = (options or {}).get("lock")
        if isinstance(lock, StreamLock) and (position := await lock.position()) is not None:
            offset = position
        return _LogSubscription(queue, log, sink, prefetch, offset, self._clock)

    async def offset_at(self, stream: str, start: StreamOffset, /) -> int:
        return self._log(stream).offset_at(start, self._clock.now())

    def _log(self, stream: str) -> _StreamLog:
        if stream not in self._logs:
            raise QueueMissing(f"there is no stream {stream!r}; declare it first, with Topology().stream({stream!r})")
        return self._logs[stream]

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        reader = batch[0].delivery.receipt if batch else None  # a batch comes from one consumer
        if isinstance(reader, _LogSubscription):
            return [reader.settle(each.delivery) for each in batch]
        return await self._inner.settle(batch)


class _StreamLog:
    """The entries of one stream. It is the `Sink` of its queue."""

    def __init__(self, transport: Transport) -> None:
        self.entries: list[Delivery] = []
        self.readers: list[_LogSubscription] = []
        self._transport = transport
        self._acknowledging = TaskSet()

    def offset_at(self, start: StreamOffset, now: datetime) -> int:
        if isinstance(start, timedelta):
            start = now - start
        if isinstance(start, datetime):
            return sum(each.enqueued_at is not None and each.enqueued_at < start for each in self.entries)
        ends = {"first": 0, "last": max(len(self.entries) - 1, 0), "next": len(self.entries)}
        return start if isinstance(start, int) else ends[start]

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        self.entries += batch
        self._acknowledging.start(self._transport.settle([Settlement(each, Verb.ACCEPT) for each in batch]))
        for reader in self.readers:
            reader.feed()

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None: ...

    def changed(self, state: SubscriptionState, /) -> None: ...


class _LogSubscription:
    """Delivers the entries of a log from an offset on."""

    def __init__(
        self, queue: str, log: _StreamLog, sink: Sink, prefetch: int, offset: StreamOffset, clock: Clock
    ) -> None:
        self.queue = queue
        self._log = log
        self._sink = sink
        self._prefetch = prefetch
        self._clock = clock
        self._unsettled: dict[Delivery, int] = {}
        self._phase = SubscriptionPhase.PAUSED
        self._since = clock.now()
        self.seek(offset)
        log.readers.append(self)
        self.resume()

    @property
    def state(self) -> SubscriptionState:
        return SubscriptionState(phase=self._phase, since=self._since, held=len(self._unsettled))

    def seek(self, offset: StreamOffset, /) -> None:
        self._next = self._log.offset_at(offset, self._clock.now())

    def feed(self) -> None:
        if self._phase is not SubscriptionPhase.ACTIVE:
            return
        batch: list[Delivery] = []
        for entry in self._log.entries[self._next : self._next + self._prefetch - len(self._unsettled)]:
            delivery = replace(
                entry, headers={**entry.headers, STREAM_OFFSET: self._next}, deliveries=None, receipt=self
            )
            self._unsettled[delivery] = self._next
            self._next += 1
            batch.append(delivery)
        if batch:
            self._sink.deliver(batch)

    def settle(self, delivery: Delivery) -> Settled:
        asyncio.get_running_loop().call_soon(self.feed)
        return Settled.STALE if self._unsettled.pop(delivery, None) is None else Settled.DONE

    def pause(self) -> None:
        if self._phase is SubscriptionPhase.ACTIVE:
            self._phase = SubscriptionPhase.PAUSED

    def resume(self) -> None:
        if self._phase is SubscriptionPhase.PAUSED:
            self._phase = SubscriptionPhase.ACTIVE
            asyncio.get_running_loop().call_soon(self.feed)

    async def give_back(self) -> None:
        self.pause()
        self._next = min(self._unsettled.values(), default=self._next)
        self._unsettled.clear()

    async def stop(self) -> None:
        self._phase = SubscriptionPhase.STOPPED

    async def close(self) -> None:
        self._phase = SubscriptionPhase.CLOSED
        if self in self._log.readers:
            self._log.readers.remove(self)
