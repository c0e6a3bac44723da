"""Lock for the only consumer of a queue.

The exclusive flag of `basic.consume` works for classic queues alone: a quorum queue accepts several consumers with that
flag. A queue that belongs to one connection is exclusive everywhere. So the lock is the queue `acemq.owner.{queue}`.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import asynccontextmanager
from hashlib import sha256

import aiormq

from acemq.core.topology import MAX_NAME_BYTES, Declaration
from acemq.core.transport import QueueMissing, TimedOut, TransportError

from . import frames, methods
from .connection import ANSWER_TIMEOUT_SECONDS, AmqpConnection, close_channel
from .protocol import CloseReason
from .quorum import count_reliably
from .topology import DeclaredTopology

log = logging.getLogger("acemq.rabbitmq")

ACQUIRE_RETRY_SECONDS = (1.6, 2.4)
"""Shortest and longest pause between two attempts to get the lock."""
YIELD_SECONDS = (3.6, 4.2)
"""A consumer that lost its connection leaves the queue to standby consumers for this long, which is longer than they
pause."""
CONSUMER_CHECK_SECONDS = 0.2
"""Pause between two checks whether other consumers are left."""
REPORT_CONSUMERS_AFTER_SECONDS = 30.0
"""After this time, the other consumers are reported."""


class _LockConsumer:
    """Consumes from the lock's queue. Otherwise a policy may delete it as unused."""

    def __init__(self, on_deleted: Callable[[], None]) -> None:
        self._on_deleted = on_deleted

    def on_method(self, method: int, arguments: bytes) -> bool:
        if method == frames.BASIC_CANCEL:
            self._on_deleted()
        return method == frames.BASIC_DELIVER

    def on_content(self, properties: bytes, body: bytes) -> None:
        """Messages to this queue are ignored."""

    def on_closed(self, reason: CloseReason) -> None:
        """The queue stays until its connection is closed."""


def _lock_name(queue: str) -> str:
    name = f"acemq.owner.{queue}"
    if len(name.encode()) > MAX_NAME_BYTES:
        return f"acemq.owner.sha256:{sha256(queue.encode()).hexdigest()}"
    return name


class ExclusiveLock:
    """The lock of one exclusive subscription. It must be acquired again on each connection."""

    def __init__(self, queue: str, locks: dict[str, ExclusiveLock], topology: DeclaredTopology) -> None:
        """`locks`: those of this transport, by queue.

        A connection may declare its own exclusive queue again, so the broker does not keep two subscriptions of one
        connection apart.
        """
        self.queue, self.name = queue, _lock_name(queue)
        self._locks, self._topology = locks, topology
        self._held_on: AmqpConnection | None = None
        self._declared_on: AmqpConnection | None = None
        """Where the lock's queue may exist, even if the broker did not answer in time."""
        self._sole_consumer_on: AmqpConnection | None = None
        self._channel: aiormq.Channel | None = None
        """Consumes from the lock's queue."""
        self._changing = asyncio.Lock()

    @property
    def is_held(self) -> bool:
        return self._held_on is not None and self._held_on.is_alive

    def is_held_on(self, connection: AmqpConnection) -> bool:
        return self._held_on is connection and connection.is_alive

    def may_consume_on(self, connection: AmqpConnection) -> bool:
        """Whether it has the lock, and no other consumer was left at some time since."""
        return self.is_held_on(connection) and self._sole_consumer_on is connection

    def recheck_consumers(self) -> None:
        """Check for other consumers again: requeued deliveries are in their place only once the broker reports none."""
        self._sole_consumer_on = None

    @property
    def was_lost(self) -> bool:
        """Whether the lock was lost with its connection, and `yield_to_standby` was not called since."""
        return self._held_on is not None and not self._held_on.is_alive

    def yield_to_standby(self) -> None:
        if self.was_lost:
            self._held_on = None

    @property
    def is_changing(self) -> bool:
        """The lock is being acquired or released. Another subscription of this transport must wait: its queue would be
        deleted, too."""
        return self._changing.locked()

    async def acquire(self, connection: AmqpConnection) -> bool:
        """Get the lock. False if another consumer has it."""
        async with self._changing:
            other = self._locks.get(self.queue, self)
            if other is not self and (other.is_held or other.is_changing):
                return False
            # Set before the call, so that no two subscriptions of this connection ask at once.
            self._locks[self.queue], self._held_on, self._declared_on = self, connection, connection
            try:
                async with _temporary_channel(connection) as channel:
                    lock = Declaration("queue", self.name, "classic", durable=False, exclusive=True)
                    await connection.call(methods.declare(channel, lock))
                await self._watch(connection)
            except BaseException as error:
                self._held_on = None
                if isinstance(error, TransportError) and error.code == 405:
                    self._declared_on = None
                    return False
                raise
            return True

    async def _watch(self, connection: AmqpConnection) -> None:
        """Consume from the lock's queue: then it counts as used, and the broker reports its deletion."""

        def deleted() -> None:
            if self._held_on is connection:
                log.warning("%s was deleted; another exclusive consumer of %r may take over", self.name, self.queue)
                self._held_on = self._declared_on = None

        try:
            async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
                self._channel = await connection.open_channel(_LockConsumer(deleted))
                await connection.call(methods.consume(self._channel, self.name, "owner", {}))
        except TimeoutError:
            raise TimedOut(f"no answer when consuming from {self.name}") from None
        except TransportError as error:
            if error.code != 403:
                raise
            log.info(
                "no permission to read %s, so a policy that deletes unused queues may delete it: %s", self.name, error
            )

    async def count_consumers(self, connection: AmqpConnection) -> int:
        """Count the consumers of the queue. For the holder of the lock this is reliable. Raises `QueueMissing`."""
        if not self.is_held_on(connection):
            return await _count_consumers(connection, self.queue)
        is_quorum = self._topology.counts_deliveries(self.queue)
        consumers = (await count_reliably(connection, self.queue, is_quorum=is_quorum)).consumers
        self._sole_consumer_on = None if consumers else connection
        return consumers

    async def release(self) -> None:
        """Release the lock, after the last delivery was requeued. Closing the connection does the same."""
        async with self._changing:
            if self._locks.get(self.queue) is not self:
                return
            connection, self._held_on, self._sole_consumer_on = self._declared_on, None, None
            try:
                if connection is not None and connection.is_alive:
                    async with _temporary_channel(connection) as channel:
                        await connection.call(methods.delete(channel, "queue", self.name))
                    if self._channel is not None:
                        await close_channel(self._channel)
            finally:
                del self._locks[self.queue]


async def is_in_use(connection: AmqpConnection, queue: str, locks: Mapping[str, ExclusiveLock]) -> bool:
    """Whether the queue has a consumer or its lock is taken."""
    lock = locks.get(queue)
    if lock is not None and lock.is_held_on(connection):
        return True
    # First the call that causes no error in the broker's log.
    if await _count_consumers(connection, queue):
        return True
    try:
        async with _temporary_channel(connection) as channel:
            await connection.call(methods.count(channel, _lock_name(queue)))
    except TransportError as error:
        if error.code == 404:
            return False
        if error.code != 405:
            raise
    return True


async def _count_consumers(connection: AmqpConnection, queue: str) -> int:
    try:
        async with _temporary_channel(connection) as channel:
            return (await connection.call(methods.count(channel, queue))).consumer_count or 0
    except TransportError as error:
        if error.code != 404:
            raise
        raise QueueMissing(f"queue {queue!r} does not exist", code=404) from None


@asynccontextmanager
async def _temporary_channel(connection: AmqpConnection) -> AsyncGenerator[aiormq.Channel]:
    try:
        async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS), connection.temporary_channel() as channel:
            yield channel
    except TimeoutError:
        raise TimedOut(f"no answer from the broker within {ANSWER_TIMEOUT_SECONDS:g} s") from None
