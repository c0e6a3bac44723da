"""Pulls messages by `basic.get`, several at once, on one channel per queue."""

import asyncio
from collections import OrderedDict
from collections.abc import Coroutine, Iterable, Sequence
from typing import Any

from acemq._util.aio import shielded
from acemq.core.transport import Delivery, NotConnected, TimedOut, TransportError

from .broker_errors import (
    NOT_FOUND,
    queue_error,
)
from .connection import ANSWER_TIMEOUT_SECONDS, AmqpConnection
from .delivery_channel import GetChannel
from .protocol import CloseReason
from .quorum import after_settlements
from .reconnector import Reconnector
from .topology import DeclaredTopology
from .unseen import UnseenDeliveries

_MIN_POLL_SECONDS = 0.02
"""Shortest pause between two calls to an empty queue."""
_MAX_POLL_SECONDS = 0.1
_MAX_GETS_AT_ONCE = 200
"""`basic.get` calls sent together."""
_MAX_IDLE_CHANNELS = 32
"""Idle channels that stay open."""


class PullerPool:
    """Keeps a channel for each pulled queue, because pulled messages are settled on it. Closes only idle ones."""

    def __init__(self, reconnector: Reconnector, topology: DeclaredTopology, unseen: UnseenDeliveries) -> None:
        self._reconnector = reconnector
        self._topology = topology
        self._unseen = unseen
        self._by_queue: OrderedDict[str, _QueuePuller] = OrderedDict()

    async def pull(self, queue: str, most: int, wait: float) -> Sequence[Delivery]:
        puller = self._by_queue.get(queue)
        if puller is None:
            puller = self._by_queue[queue] = _QueuePuller(queue, self._reconnector, self._topology, self._unseen)
        self._by_queue.move_to_end(queue)
        if len(self._by_queue) > _MAX_IDLE_CHANNELS:
            self._close_idle(but=queue)
        return await puller.pull(most, wait)

    async def wait_for_answers(self) -> None:
        """Return when the deliveries of cancelled pulls have arrived."""
        for puller in list(self._by_queue.values()):
            await puller.wait_for_answers()

    def pending_closes(self) -> Iterable[Coroutine[Any, Any, None]]:
        """Work that must be done before the connection is closed."""
        return [puller.close() for puller in self._by_queue.values() if puller.may_lose_settlements]

    def _close_idle(self, *, but: str) -> None:
        """Close the channels that were idle for the longest time."""
        idle = [queue for queue, puller in self._by_queue.items() if puller.is_idle and queue != but]
        for queue in idle[: len(self._by_queue) - _MAX_IDLE_CHANNELS]:
            self._reconnector.track(self._by_queue.pop(queue).close())


class _QueuePuller:
    def __init__(
        self, queue: str, reconnector: Reconnector, topology: DeclaredTopology, unseen: UnseenDeliveries
    ) -> None:
        self._queue = queue
        self._reconnector = reconnector
        self._topology = topology
        self._unseen = unseen
        self._channel: GetChannel | None = None
        self._queue_seen_on: AmqpConnection | None = None
        """Connection on which the queue existed. On a later one it may have to be declared again."""
        self._active_pulls = 0
        self._opening: asyncio.Task[GetChannel] | None = None
        self._closing: asyncio.Task[None] | None = None
        """Task that closes an earlier channel, so that its unsettled messages are requeued."""

    @property
    def is_idle(self) -> bool:
        is_busy = self._active_pulls or self._opening is not None  # opening goes on when its pulls were cancelled
        return not is_busy and (self._channel is None or self._channel.is_idle)

    @property
    def may_lose_settlements(self) -> bool:
        is_closing = self._closing is not None and not self._closing.done()
        return is_closing or (self._channel is not None and self._channel.may_lose_settlements)

    async def wait_for_answers(self) -> None:
        if self._channel is not None and not self._active_pulls:
            await self._channel.wait_for_answers()

    async def pull(self, most: int, wait: float) -> Sequence[Delivery]:
        self._active_pulls += 1
        try:
            return await self._pull(most, wait)
        finally:
            self._active_pulls -= 1

    async def _pull(self, most: int, wait: float) -> Sequence[Delivery]:
        loop = asyncio.get_running_loop()
        deadline = loop.time() + wait
        pause = _MIN_POLL_SECONDS
        is_restored = False
        while True:
            channel = await self._open_channel(deadline)
            got = await self._get(channel, most)
            left = deadline - loop.time()
            if got or (left <= 0 and channel.close_reason is None):
                return got
            reason = channel.close_reason
            if reason is not None and reason.code is not None:
                if is_restored or not await self._restore(channel.connection, reason):
                    raise queue_error(self._queue, TransportError(reason.text, code=reason.code))
                is_restored = True
                continue
            if left > 0:
                await asyncio.sleep(min(pause, left))
            pause = min(pause * 1.5, _MAX_POLL_SECONDS)

    async def _restore(self, connection: AmqpConnection, reason: CloseReason) -> bool:
        """Declare a queue again that this transport had declared and that is missing after a reconnect."""
        if reason.code != NOT_FOUND or self._queue_seen_on is None:
            return False
        return await self._topology.restore(connection, self._queue, was_deleted=self._queue_seen_on is connection)

    async def _get(self, channel: GetChannel, most: int) -> list[Delivery]:
        """Get up to `most` messages that are ready: first one, then as many as the broker reports."""
        taken: list[Delivery] = []
        ask = 1
        while ask:
            request = channel.get(ask)
            try:
                async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
                    await shielded(request.answered)
            except BaseException as error:
                request.abandon(self._unseen.give_back)
                on_open_channel = taken if channel.close_reason is None else ()
                for delivery in on_open_channel:
                    self._unseen.give_back(delivery)
                if isinstance(error, TimeoutError):
                    raise TimedOut(
                        f"queue {self._queue!r} did not answer a pull within {ANSWER_TIMEOUT_SECONDS:g} s"
                    ) from None
                raise
            if channel.close_reason is None:
                self._queue_seen_on = channel.connection
            taken += request.got
            ask = min(request.remaining, most - len(taken), _MAX_GETS_AT_ONCE) if request.got else 0
        if channel.close_reason is not None:
            return []  # they are delivered again on another channel
        return taken

    async def _open_channel(self, deadline: float) -> GetChannel:
        if self._channel is not None:
            self._channel.unacked.flush()  # a requeued message may be the one to get
        if self._channel is not None and self._channel.close_reason is None:
            return self._channel
        try:
            async with asyncio.timeout_at(max(deadline, asyncio.get_running_loop().time() + 0.01)):
                connection = await self._reconnector.wait_for_connection()
        except TimeoutError:
            raise NotConnected(
                f"no connection to pull from {self._queue!r} on: {self._reconnector.last_error}"
            ) from None
        if self._opening is None:
            # A separate task: a cancelled pull must not take the channel from another that waits for it.
            self._opening = self._reconnector.track(self._open(connection))
            self._opening.add_done_callback(self._opened)
        return await shielded(self._opening)

    def _opened(self, opening: asyncio.Task[GetChannel]) -> None:
        self._opening = None
        if not opening.cancelled() and opening.exception() is None:
            self._channel = opening.result()

    async def _open(self, connection: AmqpConnection) -> GetChannel:
        if self._closing is not None:
            await asyncio.wait({self._closing})
        channel = GetChannel(connection, self._queue, counts_deliveries=self._topology.counts_deliveries(self._queue))
        try:
            async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
                await channel.open()
        except TimeoutError:
            raise TimedOut("no answer when opening a channel") from None
        channel.unacked.requeue_by_closing = self._requeue_by_closing
        return channel

    def _requeue_by_closing(self) -> bool:
        """RabbitMQ needs 23 s to requeue 9,000 messages of a classic queue, but only 0.1 s when their channel is
        closed."""
        if self._channel is None or not self._channel.is_idle:
            return False
        self._closing = self._reconnector.track(_close(self._channel))
        self._channel = None
        return True

    async def close(self) -> None:
        if self._closing is not None:
            await asyncio.wait({self._closing})
        if self._channel is not None:
            await _close(self._channel)


async def _close(channel: GetChannel) -> None:
    async with after_settlements(channel):
        await channel.close()
