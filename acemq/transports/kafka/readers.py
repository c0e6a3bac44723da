"""The readers of a connection. Subscriptions and pulls open them, and the last one closes them."""

import asyncio
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress

from acemq._util.aio import TaskSet, end_task, mark_as_read
from acemq.core.transport import Delivery, QueueUnavailable, Sink
from acemq.errors import CapabilityError, ClosedError
from acemq.transports.base.subscription import PulledDeliveries

from .admin import CALL_SECONDS, Partition
from .declarations import Declarations
from .entries import QueueEntry
from .feed import Feed, RecordReceipt
from .member import GroupMember
from .reader import QueueReader, ReaderParts
from .registry import QueuePlace
from .subscription import KafkaSubscription

LINGER_SECONDS = 1.0
"""Time for which a process stays in a group after its last pull, as the next one may follow."""
_BACKLOG_SECONDS = 3.0


class Readers:
    def __init__(self, parts: ReaderParts, declarations: Declarations) -> None:
        self._parts = parts
        self._declarations = declarations
        self._open: dict[str, QueueReader] = {}
        self._pulls = Counter[QueueReader]()
        self._pulled = PulledDeliveries[RecordReceipt]()
        self._lingering: dict[QueueReader, asyncio.TimerHandle] = {}
        self._closing = TaskSet()
        self._is_closed = False
        self._loop = asyncio.get_running_loop()

    def feeds_of(self, entry: QueueEntry) -> Mapping[Partition, Feed]:
        reader = self._open.get(entry.target or entry.name)
        return {} if reader is None else reader.feeds

    def member_of(self, entry: QueueEntry) -> GroupMember | None:
        reader = self._open.get(entry.target or entry.name)
        return reader.member if reader is not None and reader.entry.group == entry.group else None

    def is_subscribed(self, entry: QueueEntry, queue: str) -> bool | None:
        """Whether this process consumes the queue. `None`: the group has not given it to this process."""
        reader = self._open.get(entry.name)
        return bool(reader.subscriptions[queue]) if reader is not None and reader.serves(queue) else None

    @property
    def silent_leader(self) -> str | None:
        return next(filter(None, (reader.leaders.problem for reader in self._open.values())), None)

    def update(self) -> None:
        for reader in list(self._open.values()):
            reader.update()

    async def subscribe(self, queue: str, sink: Sink, *, prefetch: int, exclusive: bool) -> KafkaSubscription:
        entry = (await self._parts.registry.require(queue)).entry
        if exclusive and entry.partitions > 1 and not entry.is_split:
            advice = f"Declare {queue!r} with partitions=1, or use an ordered queue"
            raise CapabilityError("kafka", "exclusive consumers of several partitions", "exclusive=True", advice)
        reader = await self._reader_of(self._declarations.as_declared(entry))
        return KafkaSubscription(
            reader,
            queue,
            sink,
            prefetch=prefetch,
            exclusive=exclusive,
            clock=self._parts.clients.options.clock,
            cluster=self._parts.cluster,
            close_if_unused=self.close_if_unused,
        )

    async def _reader_of(self, entry: QueueEntry) -> QueueReader:
        if entry.kind == "waiting":
            raise CapabilityError("kafka", "consumers of retry queues and delay queues", f"reading {entry.name!r}")
        if entry.name not in self._open and entry.kind != "private":
            await self._parts.admin.count_members(entry.group)  # A missing right on the group fails the call.
        if self._is_closed:
            raise ClosedError("the transport is closed")
        if entry.name not in self._open:
            self._open[entry.name] = QueueReader(self._parts, entry)
        return self._open[entry.name]

    # Pulling

    async def pull(self, queue: str, most: int, wait: float) -> list[Delivery]:
        """Join the group, and return messages of the partitions that it gives to this process.

        Joining and fetching can take longer than `wait`. An empty answer for a full queue would be worse.
        """
        deadline = self._loop.time() + wait
        place = self._parts.registry.place_of(queue)
        if place is None or place.entry.name not in self._open:
            place = await self._parts.registry.require(queue)
        if not wait and place.entry.name not in self._open and await self._is_known_empty(place):
            return []
        reader = await self._reader_of(place.entry)
        self._pulls[reader] += 1
        try:
            await self._wait_for_records(reader, queue)
            while not (taken := await reader.take(queue, most, self._pulled)):
                if reader.is_closed or not await reader.changed.wait(deadline - self._loop.time()):
                    break
            return [each.deliver() for each in taken]
        finally:
            self._pulls -= Counter([reader])
            self._linger(reader)

    async def _is_known_empty(self, place: QueuePlace) -> bool:
        """If one leader is silent, the backlog is unknown, but the other partitions can still be read."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_BACKLOG_SECONDS):
                return not any(await self._parts.positions.backlog(place, {}))
        return False

    async def _wait_for_records(self, reader: QueueReader, queue: str) -> None:
        """Return when a record of the queue has arrived, or when all its feeds have reached their present ends."""
        deadline = self._loop.time() + CALL_SECONDS

        async def wait(reason: str) -> None:
            if reader.is_closed:
                raise ClosedError(f"the reader of {queue!r} was closed")
            if not await reader.changed.wait(deadline - self._loop.time()):
                raise QueueUnavailable(f"{queue!r} cannot be read now: {reader.problem_of(queue) or reason}")

        while not reader.is_settled or (reader.entry.kind == "letters" and not reader.serves(queue)):
            await wait("another process is reading it" if reader.is_settled else "its group has not answered")
        while reader.problem_of(queue) is not None:
            await wait("")
        feeds = [feed for feed in reader.feeds.values() if feed.queue == queue and not feed.source.wait_ms]
        if any(feed.has_records for feed in feeds):
            return
        # The question runs beside the wait, so that a silent leader does not hold up the records of the others.
        ends = asyncio.create_task(self._parts.admin.ends([feed.partition for feed in feeds]))
        ends.add_done_callback(mark_as_read)
        ends.add_done_callback(lambda _: reader.changed.notify_all())
        try:
            while not any(feed.has_records for feed in feeds):
                if not ends.done():
                    await wait("a leader does not answer")
                elif any(feed.position < ends.result()[feed.partition] and not feed.is_leaving for feed in feeds):
                    await wait("its records have not arrived")
                else:
                    return
        finally:
            ends.cancel()

    # Closing

    def _linger(self, reader: QueueReader) -> None:
        if reader in self._lingering:
            self._lingering.pop(reader).cancel()
        if self._open.get(reader.entry.name) is reader:
            self._lingering[reader] = self._loop.call_later(LINGER_SECONDS, self._end_if_unused, reader)

    def _end_if_unused(self, reader: QueueReader) -> asyncio.Task[None] | None:
        entry = reader.entry
        if self._open.get(entry.name) is not reader or self._pulls[reader] or any(reader.subscriptions.values()):
            return None
        # Only its reader knows the position of a private queue.
        is_needed = entry.kind == "private" or any(each.feed.reader is reader for each in self._pulled.held)
        if is_needed and entry.name in self._parts.registry.queues:
            self._linger(reader)
            return None
        return self._end(reader)

    def _end(self, reader: QueueReader) -> asyncio.Task[None]:
        del self._open[reader.entry.name]
        if reader in self._lingering:
            self._lingering.pop(reader).cancel()
        return self._closing.start(reader.close(), f"acemq leaves {reader.entry.name}")

    async def close_if_unused(self, reader: QueueReader) -> None:
        if (closing := self._end_if_unused(reader)) is not None:
            await asyncio.wait({closing})

    async def leave(self, entry: QueueEntry) -> None:
        """Leave the group of a queue that was only pulled from, so that the group can be deleted."""
        reader = self._open.get(entry.name)
        if reader is not None and not any(reader.subscriptions.values()):
            await asyncio.wait({self._end(reader)})

    async def close(self, within: float) -> None:
        self._is_closed = True
        for reader in list(self._open.values()):
            for subscription in reader.all_subscriptions():
                subscription.detach()
            self._end(reader)
        if self._closing:
            await asyncio.wait(self._closing, timeout=within)
        for task in list(self._closing):
            await end_task(task)
