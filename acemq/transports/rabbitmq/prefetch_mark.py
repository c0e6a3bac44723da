"""The prefetch mark of a partition, which keeps its order when a consumer fetches fewer messages than the last one.

A quorum queue puts a returned message behind those that were returned earlier. Suppose that a consumer returns 1 and 2,
and that the next one takes only 1 and stops. The order is then 2, 1. So a consumer must take all returned messages at
once. The broker does not tell their number, and the mark is its upper bound.

An example, where A has a prefetch of 256, and its successor B the default of 1:

    1. A sets the mark to 256 before it consumes. A is killed, and 256 messages return.
    2. B finds the mark. It takes 256 messages at once, and cancels its consumer, so that no further ones arrive.
    3. If B stops now, the rest returns in its order, and the next consumer begins at step 2.
    4. When all are settled, B deletes the mark, and consumes with a prefetch of 1.

The mark consists of unbound exchanges. Unlike a queue, an exchange has no node that can be down, and no policy expires
it. Unlike a message, it can be written during an alarm of the broker. It has no readable value, so the names carry one:

    acemq.owner.{queue}:prefetch          There is a mark. Alone, it means 256, which is the usual prefetch.
    acemq.owner.{queue}:prefetch:sum      The prefetch is another number: the sum of the following ones.
    acemq.owner.{queue}:prefetch:{2**n}   One binary digit of that number.

A change first declares the new names, and then deletes the old ones. So a crash never leaves a value that is too low.
"""

import asyncio
import logging
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import asynccontextmanager

from acemq.core.topology import Declaration
from acemq.core.transport import TimedOut, TransportError

from . import methods
from .broker_errors import ACCESS_REFUSED, NOT_FOUND, PRECONDITION_FAILED
from .connection import ANSWER_TIMEOUT_SECONDS, AmqpConnection
from .delivery_channel import ConsumerChannel
from .lock_names import prefetch_mark_name
from .quorum import count_reliably

log = logging.getLogger("acemq.rabbitmq")

MAX_PREFETCH = 65_535
_USUAL_PREFETCH = 256
"""Other releases read the mark, so this number must not change."""
_MARK = ""
_SUM = ":sum"
_DIGITS = {f":{2**n}": 2**n for n in range(MAX_PREFETCH.bit_length())}
_PATIENCE_SECONDS = 5.0
"""Longest wait for the last consumer to leave, and for the next of the counted messages.

The queue keeps counting a consumer whose node has crashed, and it counts messages that have expired.
"""
_CHECK_SECONDS = 0.02

type _Parts = Sequence[str]
"""The ends of the names of a mark's exchanges, in the order in which they are declared."""


class PrefetchMark:
    """Keeps the mark for one exclusive subscription."""

    def __init__(self, queue: str, prefetch: int, has_lock: Callable[[AmqpConnection], bool], *, follows: bool) -> None:
        """`follows`: whether a higher mark takes the place of `prefetch`. Otherwise the mark is only raised."""
        self._queue = queue
        self._prefetch = prefetch
        self._has_lock = has_lock
        self._follows = follows
        self._has_warned = False

    async def prepare(self, channel: ConsumerChannel) -> int:
        """Call this before the channel consumes. Return how many messages it must take at once, or 0 for as usual."""
        connection = channel.connection
        if channel.has_consumed and not channel.took_at_once:
            return 0  # It continues after a pause, so the mark is still its own.
        found = await _read(connection, self._queue)
        marked = _value_of(found)
        if marked > self._prefetch:
            if not self._follows:
                return 0
            ready = await self._count_without_consumers(connection)
            if ready > self._prefetch and not channel.took_at_once:
                return min(ready, marked)
        await self._write(connection, found, self._prefetch)
        return 0

    async def _count_without_consumers(self, connection: AmqpConnection) -> int:
        """Count the ready messages. The queue counts a consumer until all its deliveries are settled or returned."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + _PATIENCE_SECONDS
        while True:
            ready, consumers = await count_reliably(
                connection, self._queue, is_quorum=None, most_returned=lambda: read_mark(connection, self._queue)
            )
            if not consumers or loop.time() > deadline:
                return ready
            await asyncio.sleep(_CHECK_SECONDS)

    async def _write(self, connection: AmqpConnection, found: _Parts, prefetch: int) -> None:
        try:
            await _change(connection, self._queue, found, _parts_of(prefetch), lambda: self._has_lock(connection))
        except TransportError as error:
            if error.code not in (ACCESS_REFUSED, PRECONDITION_FAILED):
                raise
            if not self._has_warned:
                self._has_warned = True
                log.warning(
                    "%r cannot note its prefetch, so a later build that fetches fewer messages can change their order: "
                    "%s. Grant the right to configure acemq.owner.*",
                    self._queue,
                    error,
                )


async def take_at_once(channel: ConsumerChannel, count: int) -> None:
    """Consume `count` messages, and no further ones.

    A quorum queue returns deliveries that are on their way to a cancelled consumer, and they would pass the others. So
    the cancel waits until the prefetch is full. No delivery is settled meanwhile, as the engine has not got any.
    """
    await channel.register(at_once=count)
    loop = asyncio.get_running_loop()
    arrived = 0
    arrived_at = loop.time()
    while channel.is_registered and arrived < count and loop.time() < arrived_at + _PATIENCE_SECONDS:
        await asyncio.sleep(_CHECK_SECONDS)
        if len(channel.unacked.deliveries) > arrived:
            arrived = len(channel.unacked.deliveries)
            arrived_at = loop.time()
    channel.cancel()


async def read_mark(connection: AmqpConnection, queue: str) -> int:
    """Return the most messages that can have returned to the queue. 1 without a mark."""
    return _value_of(await _read(connection, queue))


async def delete_mark(connection: AmqpConnection, queue: str) -> None:
    await _change(connection, queue, await _read(connection, queue), (), lambda: True)


def _parts_of(prefetch: int) -> _Parts:
    if prefetch == 1:
        return ()
    if prefetch == _USUAL_PREFETCH:
        return (_MARK,)
    return (_MARK, *(part for part, digit in _DIGITS.items() if prefetch & digit), _SUM)


def _value_of(parts: _Parts) -> int:
    if _SUM in parts:
        return sum(_DIGITS.get(part, 0) for part in parts)
    return _USUAL_PREFETCH if parts else 1


async def _read(connection: AmqpConnection, queue: str) -> _Parts:
    if not await _exists(connection, prefetch_mark_name(queue, _MARK)):
        return ()
    if not await _exists(connection, prefetch_mark_name(queue, _SUM)):
        return (_MARK,)
    return (_MARK, *[part for part in _DIGITS if await _exists(connection, prefetch_mark_name(queue, part))], _SUM)


async def _exists(connection: AmqpConnection, name: str) -> bool:
    try:
        async with _in_time(name), connection.temporary_channel() as channel:
            await connection.call(methods.check(channel, "exchange", name))
    except TransportError as error:
        # A user who may not look for the exchange cannot have declared it.
        if error.code not in (NOT_FOUND, ACCESS_REFUSED):
            raise
        return False
    return True


async def _change(
    connection: AmqpConnection, queue: str, found: _Parts, wanted: _Parts, has_lock: Callable[[], bool]
) -> None:
    """Replace the mark. Stop when `has_lock()` is false, as the mark then belongs to the next consumer."""
    if found == wanted:
        return
    async with _in_time(prefetch_mark_name(queue, _MARK)), connection.temporary_channel() as channel:
        for part in wanted:
            if part not in found and has_lock():
                exchange = Declaration("exchange", prefetch_mark_name(queue, part), "fanout")
                await connection.call(methods.declare(channel, exchange))
        for part in reversed(found):
            if part not in wanted and has_lock():
                await connection.call(methods.delete(channel, "exchange", prefetch_mark_name(queue, part)))


@asynccontextmanager
async def _in_time(name: str) -> AsyncGenerator[None]:
    try:
        async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
            yield
    except TimeoutError:
        raise TimedOut(f"no answer about {name} within {ANSWER_TIMEOUT_SECONDS:g} s") from None
