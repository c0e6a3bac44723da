"""Wakes waiting workers when a step in any process has made jobs due."""

import asyncio
import logging
from collections.abc import Sequence
from datetime import timedelta
from functools import partial

from acemq._drivers.redis import RedisClient
from acemq._util.aio import Pauses, end_task, supervise
from acemq.core.clock import Clock
from acemq.core.transport import AccessDenied
from acemq.errors import (
    AcemqError,
)
from acemq.jobs.stores.changes import ANY_QUEUE, Changes

log = logging.getLogger("acemq")

POLL_WITHOUT_CHANNEL = timedelta(seconds=1)
FIRST_RECONNECT_SECONDS = 0.1
LONGEST_RECONNECT_SECONDS = 5.0


class RedisJobNotifications:
    """Subscribes at the first wait, so a program that only enqueues needs no second connection."""

    def __init__(self, channel: str, clock: Clock) -> None:
        self.changes = Changes(clock)
        self._channel = channel
        self._listener: asyncio.Task[None] | None = None
        self._is_listening = False

    async def wait(self, client: RedisClient, queues: Sequence[str], timeout: timedelta, since: int | None) -> bool:
        if self._listener is None or self._listener.done():
            self._listener = supervise(partial(self._listen, client), "acemq redis jobs")
        longest = timeout if self._is_listening else min(timeout, POLL_WITHOUT_CHANNEL)
        return await self.changes.wait(queues, longest, since) or longest < timeout

    async def close(self) -> None:
        listener = self._listener
        self._listener = None
        self._is_listening = False
        self.changes.end()
        if listener is not None:
            await end_task(listener)

    async def _listen(self, client: RedisClient) -> None:
        pauses = Pauses(FIRST_RECONNECT_SECONDS, LONGEST_RECONNECT_SECONDS)
        has_warned = False
        while True:
            try:
                await client.listen(self._channel, self._on_message, partial(self._set_listening, True))
            except AcemqError as error:  # the worker's own calls report an outage
                if isinstance(error, AccessDenied) and not has_warned:
                    has_warned = True
                    log.warning("workers get no notifications, and look for jobs once a second: %s", error)
            if self._is_listening:
                pauses.reset()
                self._set_listening(False)
            await asyncio.sleep(pauses.next())

    def _on_message(self, queues: bytes) -> None:
        self.changes.notify(queues.decode(errors="replace").split(" "))

    def _set_listening(self, is_listening: bool) -> None:
        self._is_listening = is_listening
        self.changes.notify([ANY_QUEUE])  # a notification may have been missed
