"""Waits for the leader of a quorum queue.

To a passive declare RabbitMQ answers "no messages, no consumers" for a quorum queue that has no leader, or whose leader
is silent for 250 ms. A `basic.get` waits for the leader, and for all that the leader got before.

But it takes a message, and the queue puts a returned message behind those that were returned earlier. So a `basic.get`
is the last resort, and never happens while a channel has messages whose order matters. If it takes the first of several
returned messages, the others are taken too, and are returned behind it.
"""

import asyncio
import logging
import time
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from typing import NamedTuple, cast

from acemq.core.headers import HeaderValue
from acemq.core.topology import Declaration
from acemq.core.transport import Delivery, TimedOut, TransportError

from . import methods
from .broker_errors import (
    LOCKED,
    PRECONDITION_FAILED,
    drift_of,
    queue_error,
)
from .connection import ANSWER_TIMEOUT_SECONDS, AmqpConnection
from .delivery_channel import DeliveryChannel, GetChannel, HoldingChannel

log = logging.getLogger("acemq.rabbitmq")

_SETTLE_TIMEOUT_SECONDS = 5.0
"""How long closing a channel waits for its queue."""
_SILENCE_SECONDS = 0.2
"""An answer that takes so much longer than a round trip may come from the broker's wait for a silent leader."""
_MAX_SILENT_ANSWERS = 16
_WRITE_CHECK_SECONDS = 0.01
_WRITE_CHECKS = 20
"""A leader that answers gets this many pauses of `_WRITE_CHECK_SECONDS` to write settlements."""


class QueueCounts(NamedTuple):
    ready: int
    consumers: int


async def count_reliably(
    connection: AmqpConnection,
    queue: str,
    *,
    is_quorum: bool | None,
    most_returned: Callable[[], Awaitable[int]] | None = None,
) -> QueueCounts:
    """Count messages and consumers of a queue. "None and none" is believed only right after the leader has answered.

    `is_quorum`: `None` if the type is not known. `most_returned`: how many returned messages must keep their order.
    """
    try:
        async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS), _counting(connection, queue) as count:
            found = await count()
            if any(found) or not (is_quorum or await _may_be_quorum(connection, queue)):
                return found
            async with leader_answered(connection, queue) as (probe, taken):
                found = await count()
                has_returned = found.ready > 0 and any(each.redelivered for each in taken)
                if has_returned and most_returned is not None and (most := await most_returned()) > 1:
                    await _return_in_front(probe, min(found.ready, most - 1), count)
                return QueueCounts(found.ready + len(taken), found.consumers)
    except TimeoutError:
        raise TimedOut(f"queue {queue!r} gave no answer within {ANSWER_TIMEOUT_SECONDS:g} s") from None


async def _return_in_front(probe: GetChannel, behind: int, count: Callable[[], Awaitable[QueueCounts]]) -> None:
    """Return the message of a `basic.get` while another channel holds those that were behind it."""
    holder = HoldingChannel(probe.connection, probe.queue, counts_deliveries=None)
    try:
        await holder.hold(behind)
        # The queue counts a `basic.get` as a consumer until its message is back.
        with_probe = (await count()).consumers
        await probe.close()
        for _ in range(_WRITE_CHECKS):
            if (await count()).consumers < with_probe:
                break
            await asyncio.sleep(_SILENCE_SECONDS)
    finally:
        await holder.close()


@asynccontextmanager
async def _counting(connection: AmqpConnection, queue: str) -> AsyncGenerator[Callable[[], Awaitable[QueueCounts]]]:
    """Yield a function that counts. It asks again while the leader seems silent."""

    async def count() -> QueueCounts:
        found = QueueCounts(0, 0)
        for _ in range(_MAX_SILENT_ANSWERS):
            asked_at = time.monotonic()
            answer = await connection.call(methods.count(channel, queue))
            found = QueueCounts(answer.message_count or 0, answer.consumer_count or 0)
            if any(found) or time.monotonic() - asked_at < round_trip + _SILENCE_SECONDS:
                break
        return found

    began = time.monotonic()
    async with connection.temporary_channel() as channel:
        round_trip = time.monotonic() - began
        yield count


async def _may_be_quorum(connection: AmqpConnection, queue: str) -> bool:
    """Whether a `basic.get` is safe: for one from a stream, RabbitMQ closes the connection."""
    arguments: dict[str, HeaderValue] = {"x-queue-type": "quorum"}
    while True:
        wanted = Declaration("queue", queue, arguments=arguments)
        async with connection.temporary_channel() as channel:
            try:
                await connection.call(methods.declare(channel, wanted))
            except TransportError as error:
                differs = drift_of(wanted, str(error)) if error.code == PRECONDITION_FAILED else None
            else:
                return True
        name = differs.argument if differs is not None else None
        if differs is None or name is None or arguments.get(name) == differs.found:
            return True  # this cannot be determined
        if name == "x-queue-type" or not name.startswith("x-"):
            return False  # all quorum queues are durable, and none is exclusive or deletes itself
        arguments |= {name: cast("HeaderValue", differs.found)}  # then the broker names the next difference


@asynccontextmanager
async def leader_answered(connection: AmqpConnection, queue: str) -> AsyncGenerator[tuple[GetChannel, list[Delivery]]]:
    """Enter once the leader has answered, however long that takes. Yield the channel, and its message if any.

    The message returns to the queue when the block is left.
    """
    probe = GetChannel(connection, queue)
    try:
        await probe.open()
        request = probe.get(1)
        await request.answered
        # A queue with a single active consumer refuses every `basic.get`, which is an answer, too.
        if probe.close_reason is not None and probe.close_reason.code != LOCKED:
            raise queue_error(queue, TransportError(probe.close_reason.text, code=probe.close_reason.code))
        yield probe, list(request.got)
    finally:
        await probe.close()


@asynccontextmanager
async def after_settlements(channel: DeliveryChannel) -> AsyncGenerator[None]:
    """Close the channel inside this block. Its settlements have reached the queue by then.

    RabbitMQ sends a quorum queue 32 settlements at a time. It keeps the others until the queue has answered, and loses
    them when their channel is closed: acknowledged messages would be delivered again.
    """
    async with AsyncExitStack() as until_closed:
        if channel.may_lose_settlements:
            channel.unacked.flush()
            try:
                async with asyncio.timeout(_SETTLE_TIMEOUT_SECONDS):
                    # The answer shows that the channel has read all settlements and passed them on.
                    await channel.connection.call(channel.channel.basic_qos(prefetch_count=1))
                    if channel.keeps_order:
                        await _wait_until_written(channel)
                    else:
                        await until_closed.enter_async_context(leader_answered(channel.connection, channel.queue))
            except (TransportError, TimeoutError) as error:
                log.info(
                    "%r: the channel is closed before the queue has answered: %s",
                    channel.queue,
                    str(error) or "no answer",
                )
        yield


async def _wait_until_written(channel: DeliveryChannel) -> None:
    """Wait until the queue has replaced each settled delivery. If it cannot, give it a moment in which it answers."""
    checks = 0
    async with _counting(channel.connection, channel.queue) as count:
        while not channel.has_full_prefetch and checks < _WRITE_CHECKS:
            checks += not all(await count())
            await asyncio.sleep(_WRITE_CHECK_SECONDS)
