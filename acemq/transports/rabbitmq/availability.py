"""Tells whether a queue can be used, while a node of a cluster may be down.

A classic queue lives on one node. After a crash of that node, RabbitMQ 4.2 answers calls on the queue only after 60 s.
It also keeps the exclusive queues of a stopped or crashed node locked, until the node is back.
"""

import asyncio
from datetime import timedelta
from weakref import WeakKeyDictionary

from aiormq import Channel, spec

from acemq._util.aio import mark_as_read
from acemq.core.transport import Nacked, Outgoing, QueueUnavailable

from . import methods
from .broker_errors import queue_unavailable
from .connection import AmqpConnection, close_channel
from .publisher import AmqpPublisher

SILENCE_SECONDS = 1.0
"""After this time without an answer, the queue is suspected. A missing queue is reported at once."""
_LAST_WAIT_SECONDS = 0.4
"""Further wait once the broker has answered another call. A quorum queue without a leader answers after 0.25 s."""
_PROBE_SECONDS = 2.0

_unanswered: WeakKeyDictionary[AmqpConnection, set[str]] = WeakKeyDictionary()
"""The queues for which a channel of each connection still waits."""
_waiting: set[asyncio.Task[None]] = set()


class SilentQueue(QueueUnavailable):
    """The broker answers, but not about this queue. The channel keeps waiting, and is closed after the answer."""


async def look_up(
    connection: AmqpConnection, channel: Channel, queue: str, patience: float = SILENCE_SECONDS
) -> spec.Queue.DeclareOk:
    """Declare a queue passively. After `SilentQueue`, the caller must neither use nor close the channel."""
    silent = _unanswered.setdefault(connection, set())
    if queue in silent:
        raise queue_unavailable(queue, "no answer")
    asking = asyncio.ensure_future(connection.call(methods.count(channel, queue)))
    asking.add_done_callback(mark_as_read)
    try:
        # One silent queue is seldom alone, and a consumer checks several before it starts.
        await asyncio.wait({asking}, timeout=patience / 10 if silent else patience)
        if not asking.done():
            # Opening a channel takes as long if the whole broker is slow.
            async with connection.temporary_channel():
                await asyncio.wait({asking}, timeout=_LAST_WAIT_SECONDS)
    except BaseException:
        asking.cancel()
        await asyncio.wait({asking})
        raise
    if asking.done():
        return asking.result()

    async def close_after_answer() -> None:
        # A close that crosses the broker's own would cost the connection.
        await asyncio.wait({asking})
        silent.discard(queue)
        await close_channel(channel)

    silent.add(queue)
    _waiting.add(closing := asyncio.create_task(close_after_answer(), name=f"acemq waits for {queue}"))
    closing.add_done_callback(_waiting.discard)
    raise SilentQueue(str(queue_unavailable(queue, "no answer")))


async def count_on_own_channel(connection: AmqpConnection, queue: str) -> spec.Queue.DeclareOk:
    """`look_up` on a channel that no other call uses meanwhile."""
    channel = await connection.reuse_channel()
    try:
        found = await look_up(connection, channel, queue)
    except SilentQueue:
        raise
    except BaseException:
        await close_channel(channel)
        raise
    await connection.hand_on(channel)
    return found


async def is_orphaned(publisher: AmqpPublisher, queue: str) -> bool | None:
    """Whether the node of another connection's exclusive queue is down. `None`: the broker does not tell now.

    Silence does not prove that. The refusal of a publish does.
    """
    probe = Outgoing(
        exchange="", routing_key=queue, body=b"", headers={}, message_id="", content_type=None, persistent=False,
        expires_in=timedelta(milliseconds=1),
    )  # fmt: skip
    (result,) = await publisher.publish((probe,), _PROBE_SECONDS)
    if result.error is None:
        return False
    return True if isinstance(result.error, Nacked) else None
