"""Prepares the queue of a run on RabbitMQ, and checks its depth."""

import asyncio
import time
from collections.abc import Callable, Coroutine
from typing import Any

import aiormq
from aiormq.channel import Channel

from benches.running import RunFailed

_WITHIN = 30.0


def make_fresh(url: str, queue: str) -> None:
    """Declare the queue anew: durable and empty."""

    async def make(channel: Channel) -> None:
        await channel.queue_delete(queue)
        await channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "classic"})

    _on_channel(url, make)


def check_depth(url: str, queue: str, *, least: int = 0, most: int) -> None:
    """Raise `RunFailed` unless the queue soon has between `least` and `most` messages."""

    async def check(channel: Channel) -> None:
        deadline = time.monotonic() + _WITHIN
        while True:
            depth = (await channel.queue_declare(queue, passive=True)).message_count or 0
            if least <= depth <= most:
                return
            if time.monotonic() > deadline:
                raise RunFailed(f"{queue!r} has {depth} messages instead of {least} to {most}")
            await asyncio.sleep(0.05)

    _on_channel(url, check)


def _on_channel[T](url: str, act: Callable[[Channel], Coroutine[Any, Any, T]]) -> T:
    async def run() -> T:
        connection = await aiormq.connect(url)
        try:
            channel = await connection.channel(publisher_confirms=False)
            assert isinstance(channel, Channel)
            return await act(channel)
        finally:
            await connection.close()

    try:
        return asyncio.run(run())
    except (aiormq.exceptions.AMQPError, OSError) as error:
        raise RunFailed(f"the broker: {type(error).__name__} {error}") from None
