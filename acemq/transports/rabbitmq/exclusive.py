"""Lock for the only consumer of a queue.

The exclusive flag of `basic.consume` works for classic queues alone: a quorum queue accepts several consumers with that
flag. A queue that belongs to one connection is exclusive everywhere. So the lock is the queue `acemq.owner.{queue}`.

RabbitMQ 4.2 keeps that queue locked while its node is down. The *spare lock* `acemq.owner.{queue}:spare` then stands
in. A consumer first declares one of the two, and then checks that the other has no holder. So two cannot both succeed.

A quorum queue keeps counting a consumer whose node has crashed. So the active consumer also has the *node marker*
`acemq.owner.{queue}:node`, a durable queue that ends with its consumer. If it is unavailable, one consumer is dead.

The lock alone does not keep the order: the deliveries of the previous consumer may not be back in the queue yet. So the
holder of the lock consumes only once the broker reports no other consumer, or the only other one is dead.

RabbitMQ logs each refusal of the lock as an error. So a standby consumer that was refused looks at the node marker
instead, and asks for the lock again only when the marker has no consumer.

An example for the quorum queue `orders`. The active consumer A uses node 1, and the standby consumer B uses node 2:

    1. A has `acemq.owner.orders` and the node marker. B is refused the lock, and looks at the marker about every 2 s.
    2. Node 1 crashes, and the marker is unavailable. B still cannot declare the lock, but the broker now also refuses a
       publish to it. That proves that the lock is *orphaned*: its node is down.
    3. B declares the spare lock, and checks again that the usual lock has no live holder.
    4. `orders` still reports one consumer, and the node marker is unavailable. B waits 5 s (65 s from RabbitMQ 4.3),
       so that A's deliveries are back in the queue. Then B consumes.
    5. Node 1 returns. B, which tries each second, declares the usual lock and deletes the spare one.

If A was only cut off and still has the usual lock in step 5, B closes its connection and so gives way to A.

The AMQP reply codes in this module are 403 (no permission), 404 (no such queue) and 405 (another connection has it).
"""

import asyncio
import logging
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager, suppress
from math import inf
from typing import Literal

import aiormq

from acemq._util.aio import Pauses
from acemq.core.topology import Declaration
from acemq.core.transport import QueueMissing, QueueUnavailable, StreamLock, TimedOut, TransportError

from . import frames, methods
from .availability import count_on_own_channel
from .broker_errors import ACCESS_REFUSED, LOCKED, NOT_FOUND
from .connection import ANSWER_TIMEOUT_SECONDS, AmqpConnection, close_channel
from .lock_names import lock_name, marker_name, spare_name
from .prefetch_mark import read_mark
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
LEAVE_SPARE_SECONDS = 1.0
"""Pause between two attempts to exchange the spare lock for the usual one."""
MARK_AFTER_SECONDS = (0.5, 5.0)
"""Pause before the node marker is declared, which spares short runs a durable queue, and between two attempts."""
MISSING_MARKER_SECONDS = (1.0, 60.0)
"""Shortest and longest time for which a missing node marker is not looked for. RabbitMQ logs that as an error, too."""
DEAD_CONSUMER_SECONDS = 5.0
"""A consumer counts as dead only after this time. One that is being closed has left by then."""
DEAD_CONSUMER_SECONDS_FROM_4_3 = 65.0
"""These versions requeue the deliveries of a lost node only after `consumer_disconnected_timeout`, 60 s."""

type IsOrphaned = Callable[[str], Awaitable[bool | None]]
"""See `availability.is_orphaned`."""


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


def _warn_if_silent(queue: str, error: TransportError) -> None:
    """RabbitMQ 4.2 has been seen to crash a new queue of a lock, and to close its connection only 36 s later."""
    if isinstance(error, TimedOut):
        log.warning("%s cannot be declared: %s; the consumers of this connection may stand still", queue, error)


def _keeps_orphans(connection: AmqpConnection) -> bool:
    return connection.version >= (4,)


class MarkerWatch:
    """Tells by the node marker that a lock is still held, which causes no error in the broker's log."""

    def __init__(self, queue: str) -> None:
        self._marker = marker_name(queue)
        self._pauses = Pauses(*MISSING_MARKER_SECONDS)
        self._look_from = inf

    async def is_held(self, connection: AmqpConnection, ask: Callable[[], Awaitable[bool]]) -> bool:
        """Whether another consumer has the queue. `ask` decides, unless a holder that it has found has its marker."""
        if asyncio.get_running_loop().time() >= self._look_from and await self._has_consumer(connection):
            return True
        is_held = await ask()
        if not is_held:
            self._look_from = inf
            self._pauses.reset()
        elif self._look_from == inf:
            self._look_from = -inf
        return is_held

    async def _has_consumer(self, connection: AmqpConnection) -> bool:
        with suppress(TransportError):  # its node may be down, or the user may lack the right to look
            found = await _look_for(connection, self._marker)
            if found is not None and found.consumer_count:
                self._pauses.reset()
                return True
        self._look_from = asyncio.get_running_loop().time() + self._pauses.next()
        return False


class ExclusiveLock:
    """The lock of one exclusive subscription. It must be acquired again on each connection."""

    def __init__(
        self,
        queue: str,
        locks: dict[str, ExclusiveLock],
        topology: DeclaredTopology,
        is_orphaned: IsOrphaned,
        prefetch: int = 1,
    ) -> None:
        """`locks`: those of this transport, by queue. `prefetch`: that of the subscription.

        A connection may declare its own exclusive queue again, so the broker does not keep two subscriptions of one
        connection apart.
        """
        self.queue = queue
        self.name = lock_name(queue)
        self._prefetch = prefetch
        self._spare = spare_name(queue)
        self._marker = marker_name(queue)
        self._locks = locks
        self._topology = topology
        self._is_orphaned = is_orphaned
        self._held_on: AmqpConnection | None = None
        self._declared_on: dict[str, AmqpConnection] = {}
        """The connection on which each queue of the lock may exist, even if the broker did not answer in time."""
        self._sole_consumer_on: AmqpConnection | None = None
        self._channels: dict[str, aiormq.Channel] = {}
        """They consume from the queues of the lock."""
        self._crash_seen_at: float | None = None
        """The time since which the only other consumer seems to be on a node that is down."""
        self._marking: asyncio.Task[None] | None = None
        self._marker_watch = MarkerWatch(queue)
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
            self._locks[self.queue] = self
            self._held_on = connection
            is_held = False
            self._crash_seen_at = None

            async def is_refused() -> bool:
                return not await self._take_either(connection)

            try:
                await self._delete_all()  # a failed attempt may have left queues
                is_held = not await self._marker_watch.is_held(connection, is_refused)
            finally:
                if not is_held:
                    self._held_on = None
            return is_held

    async def _take_either(self, connection: AmqpConnection) -> bool:
        if await self._declare(connection, self.name):
            own = self.name
            other = self._spare
        elif (
            _keeps_orphans(connection)
            and await _state_of(connection, self.name, self._is_orphaned) == "orphaned"
            and await self._declare(connection, self._spare)
        ):
            own = self._spare
            other = self.name
        else:
            return False
        if _keeps_orphans(connection) and await _state_of(connection, other, self._is_orphaned) == "held":
            await self._delete(own)
            return False
        if own == self._spare:
            log.info("the node of %s is down; %s stands in for it", other, own)
            self._topology.run_background(self._leave_spare(connection))
        return True

    async def _declare(self, connection: AmqpConnection, name: str) -> bool:
        """Declare a queue of the lock. False if another connection has it."""
        self._declared_on[name] = connection
        try:
            async with _temporary_channel(connection) as channel:
                is_lock = name != self._marker
                queue = Declaration("queue", name, "classic", not is_lock, exclusive=is_lock, auto_delete=not is_lock)
                await connection.call(methods.declare(channel, queue))
            await self._watch(connection, name)
        except TransportError as error:
            if error.code != LOCKED and not isinstance(error, QueueUnavailable):
                raise
            self._declared_on.pop(name, None)
            return False
        return True

    async def _watch(self, connection: AmqpConnection, name: str) -> None:
        """Consume from the lock's queue: then it counts as used, and the broker reports its deletion."""

        def deleted() -> None:
            if name != self._marker and self._held_on is connection and self._declared_on.pop(name, None) is not None:
                log.warning("%s was deleted; another exclusive consumer of %r may take over", name, self.queue)
                self._held_on = None

        try:
            async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
                channel = self._channels[name] = await connection.open_channel(_LockConsumer(deleted))
                await connection.call(methods.consume(channel, name, "owner", {}, no_ack=True))
        except TimeoutError:
            raise TimedOut(f"no answer when consuming from {name}") from None
        except TransportError as error:
            if error.code != ACCESS_REFUSED:
                raise
            log.info("no permission to read %s, so a policy that deletes unused queues may delete it: %s", name, error)

    async def _leave_spare(self, connection: AmqpConnection) -> None:
        """Take the usual lock as soon as its node is back, so that the spare lock is free for the next failure.

        If its holder was only cut off from the cluster, give way to it.
        """
        channel = self._channels.get(self._spare)
        times_held = 0
        # The usual lock must be held at two checks in a row. At a single check, its holder may be a standby consumer
        # that is about to find the spare lock, and then deletes the usual one again.
        while times_held < 2:
            await asyncio.sleep(LEAVE_SPARE_SECONDS)
            async with self._changing:
                if not self.is_held_on(connection) or self._channels.get(self._spare) is not channel:
                    return
                try:
                    if await self._declare(connection, self.name):
                        await self._delete(self._spare)
                        return
                    times_held = times_held + 1 if await self._is_orphaned(self.name) is False else 0
                except TransportError as error:
                    _warn_if_silent(self.name, error)
        connection.protocol.abort(f"another consumer holds {self.name} again, so this one gives up {self._spare}")

    def _start_marking(self, connection: AmqpConnection) -> None:
        if connection.version and self._marking is None:
            self._marking = self._topology.run_background(self._mark_node(connection))

    async def _mark_node(self, connection: AmqpConnection) -> None:
        """Declare the node marker on the node of this connection, as soon as that of a crashed node can be deleted."""
        await asyncio.sleep(MARK_AFTER_SECONDS[0])
        while True:
            async with self._changing:
                if not self.is_held_on(connection) or self._marker in self._declared_on:
                    return
                try:
                    if await _look_for(connection, self._marker) is not None:
                        self._declared_on[self._marker] = connection
                        await self._delete(self._marker)
                    if await self._declare(connection, self._marker):
                        return
                except TransportError as error:
                    _warn_if_silent(self._marker, error)
                    self._declared_on.pop(self._marker, None)
                    if error.code == ACCESS_REFUSED:
                        return
            await asyncio.sleep(MARK_AFTER_SECONDS[1])

    async def _delete_all(self) -> None:
        """Delete the marker first: a successor has one of the same name."""
        if self._marking is not None:
            self._marking.cancel()  # in one of its pauses, as the caller has `_changing`
            self._marking = None
        try:
            with suppress(TransportError):
                await self._delete(self._marker)
        finally:
            for name in list(self._declared_on):
                await self._delete(name)

    async def _delete(self, name: str) -> None:
        connection = self._declared_on.pop(name, None)
        consuming = self._channels.pop(name, None)
        try:
            if connection is not None and connection.is_alive:
                async with _temporary_channel(connection) as channel:
                    await connection.call(methods.delete(channel, "queue", name))
        finally:
            # A marker that kept its consumer would keep the standby consumers from asking for the lock.
            if consuming is not None:
                await close_channel(consuming)

    async def take_over(self, connection: AmqpConnection, seek: Callable[[int], None]) -> bool:
        """Whether the holder of the lock may begin to consume. `seek`: sets where it begins in a stream."""
        consumers = await self.count_consumers(connection)
        if consumers == 1 and await _has_node_failed(connection, self.queue, self._is_orphaned):
            now = asyncio.get_running_loop().time()
            self._crash_seen_at = self._crash_seen_at or now
            wait = DEAD_CONSUMER_SECONDS_FROM_4_3 if connection.version >= (4, 3) else DEAD_CONSUMER_SECONDS
            if now - self._crash_seen_at < wait:
                return False
            consumers = 0
            self._sole_consumer_on = connection
        self._crash_seen_at = None
        if not consumers:
            self._start_marking(connection)
        return not consumers

    @property
    def obstacle(self) -> str:
        """Why the holder of the lock does not consume yet."""
        if self._crash_seen_at is not None:
            return f"queue {self.queue!r} waits until RabbitMQ has requeued the deliveries of a node that is down"
        return f"queue {self.queue!r} has other consumers, for which its exclusive consumer waits; stop them"

    async def count_consumers(self, connection: AmqpConnection) -> int:
        """Count the consumers of the queue. For the holder of the lock this is reliable. Raises `QueueMissing`."""
        if not self.is_held_on(connection):
            return await _count_consumers(connection, self.queue)

        async def most_returned() -> int:
            return max(self._prefetch, await read_mark(connection, self.queue))

        is_quorum = self._topology.counts_deliveries(self.queue)
        _, consumers = await count_reliably(connection, self.queue, is_quorum=is_quorum, most_returned=most_returned)
        self._sole_consumer_on = None if consumers else connection
        return consumers

    async def release(self) -> None:
        """Release the lock, after the last delivery was requeued. Closing the connection does the same."""
        async with self._changing:
            if self._locks.get(self.queue) is not self:
                return
            self._held_on = self._sole_consumer_on = None
            try:
                await self._delete_all()
            finally:
                del self._locks[self.queue]


class ReaderLock(ExclusiveLock):
    """The lock of the readers of a stream that share an offset. Other readers of the stream do not matter to it."""

    def __init__(
        self,
        stream: str,
        shared: StreamLock,
        locks: dict[str, ExclusiveLock],
        topology: DeclaredTopology,
        is_orphaned: IsOrphaned,
    ) -> None:
        super().__init__(f"{stream}.reader.{shared.name}", locks, topology, is_orphaned)
        self._stream = stream
        self._position = shared.position

    def recheck_consumers(self) -> None:
        """A stream requeues nothing."""

    async def take_over(self, connection: AmqpConnection, seek: Callable[[int], None]) -> bool:
        try:
            offset = await self._position()
        except Exception:
            await self.release()  # a standby may be able to load the position
            raise
        if offset is not None:
            seek(offset)
        self._sole_consumer_on = connection
        self._start_marking(connection)
        return self.is_held_on(connection)

    async def count_consumers(self, connection: AmqpConnection) -> int:
        await _count_consumers(connection, self._stream)  # raises if the stream is missing
        return 0


async def is_in_use(
    connection: AmqpConnection,
    queue: str,
    locks: Mapping[str, ExclusiveLock],
    watch: MarkerWatch,
    is_orphaned: IsOrphaned,
) -> bool:
    """Whether the queue has a consumer or its lock is taken."""
    lock = locks.get(queue)
    if lock is not None and lock.is_held_on(connection):
        return True
    return await watch.is_held(connection, lambda: _has_consumer_or_holder(connection, queue, is_orphaned))


async def _has_consumer_or_holder(connection: AmqpConnection, queue: str, is_orphaned: IsOrphaned) -> bool:
    # First the calls that cause no error in the broker's log.
    consumers = await _count_consumers(connection, queue)
    if consumers > 1 or (consumers and not await _has_node_failed(connection, queue, is_orphaned)):
        return True
    for name in _lock_names(connection, queue):
        if await _state_of(connection, name, is_orphaned) == "held":
            return True
    return False


def _lock_names(connection: AmqpConnection, queue: str) -> tuple[str, ...]:
    if _keeps_orphans(connection):
        return (lock_name(queue), spare_name(queue))
    return (lock_name(queue),)


async def _has_node_failed(connection: AmqpConnection, queue: str, is_orphaned: IsOrphaned) -> bool:
    """Whether an exclusive consumer of the queue was connected to a node that is down."""
    try:
        if await _look_for(connection, marker_name(queue)) is not None:
            return False
    except QueueUnavailable:
        return True
    except TransportError as error:
        if error.code != ACCESS_REFUSED:
            raise
    # The consumer may not have declared its marker yet, or lacks the right to.
    return _keeps_orphans(connection) and await _state_of(connection, lock_name(queue), is_orphaned) == "orphaned"


async def _state_of(
    connection: AmqpConnection, name: str, is_orphaned: IsOrphaned
) -> Literal["free", "held", "orphaned"]:
    """Whether another connection has this queue of a lock."""
    try:
        await _look_for(connection, name)
    except QueueUnavailable:
        return "orphaned" if await is_orphaned(name) else "held"
    except TransportError as error:
        if error.code == LOCKED:
            return "held"
        if error.code != ACCESS_REFUSED:  # then the user cannot declare it either, which is reported
            raise
    return "free"


async def _look_for(connection: AmqpConnection, queue: str) -> aiormq.spec.Queue.DeclareOk | None:
    """Declare a queue passively. `None`: it is missing."""
    try:
        async with _in_time():
            return await count_on_own_channel(connection, queue)
    except TransportError as error:
        if error.code != NOT_FOUND:
            raise
        return None


async def _count_consumers(connection: AmqpConnection, queue: str) -> int:
    found = await _look_for(connection, queue)
    if found is None:
        raise QueueMissing(f"there is no queue {queue!r}", code=404)
    return found.consumer_count or 0


@asynccontextmanager
async def _temporary_channel(connection: AmqpConnection) -> AsyncGenerator[aiormq.Channel]:
    async with _in_time(), connection.temporary_channel() as channel:
        yield channel


@asynccontextmanager
async def _in_time() -> AsyncGenerator[None]:
    try:
        async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
            yield
    except TimeoutError:
        raise TimedOut(f"no answer from the broker within {ANSWER_TIMEOUT_SECONDS:g} s") from None
