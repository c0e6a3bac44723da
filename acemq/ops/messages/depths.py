"""Counts many queues at the same time, each with its dead-letter queue and its parked messages."""

import asyncio
import time
from weakref import WeakKeyDictionary

from acemq.core.topology import dead_letter_queue_of, parked_queue_of
from acemq.core.transport import Depth, QueueMissing
from acemq.engine.connection import Connection, runtime_of

MAX_CALLS = 64
"""Counts at one time. A transport ends those that have begun, also if their caller has left."""
MAX_DATABASE_CALLS = 400
"""Most counts at one time on a transport with transactions, which makes them in one statement."""
MISSING_KEPT_SECONDS = 60.0

_missing: WeakKeyDictionary[object, dict[tuple[str, int], float]] = WeakKeyDictionary()
"""The time at which each connection found a `.dlq` or `.parked` missing, by its name and its queue's consumers."""


class DepthReader:
    """One reading of a broker. It leaves the cache of `mq.stats()` alone."""

    def __init__(self, mq: Connection) -> None:
        self._runtime = runtime_of(mq)
        self._turn = asyncio.Semaphore(MAX_DATABASE_CALLS if mq.capabilities.transactions else MAX_CALLS)
        since = time.monotonic() - MISSING_KEPT_SECONDS
        known = _missing.get(self._runtime, {})
        self._missing = _missing[self._runtime] = {key: at for key, at in known.items() if at > since}

    async def of(self, queue: str) -> Depth | None:
        """`None`: the queue does not exist. Raises as `mq.depth()` does."""

        async def count() -> Depth | None:
            try:
                return await self._runtime.transport.depth(queue)
            except QueueMissing:
                return None

        await self._runtime.until_declared()
        async with self._turn:
            return await self._runtime.ask(count())

    async def of_optional(self, queue: str) -> Depth | None:
        """Count a queue that many brokers lack. If it is missing, the broker is asked again only after a minute."""
        found = None if (queue, 0) in self._missing else await self.of(queue)
        if found is None:
            self._missing.setdefault((queue, 0), time.monotonic())
        return found

    async def beside(self, queue: str, depth: Depth) -> tuple[int | None, int | None]:
        """Count the messages of the queue's `.dlq` and `.parked`.

        RabbitMQ logs an error for each question about a missing queue. So that is repeated only after a minute, or when
        the number of consumers has changed, as a consumer creates the two.
        """

        async def ready(name: str) -> int | None:
            key = (name, depth.consumers or 0)
            found = None if key in self._missing else await self.of(name)
            if found is None and depth.consumers is not None:
                self._missing.setdefault(key, time.monotonic())
            return None if found is None else found.ready + (found.held or 0)  # a look holds them for some seconds

        return await asyncio.gather(ready(dead_letter_queue_of(queue)), ready(parked_queue_of(queue)))
