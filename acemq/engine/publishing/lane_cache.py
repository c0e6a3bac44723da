"""Remembers which queues have priority lanes: those declared here, and those that the broker was asked about."""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import timedelta

from acemq._util.dicts import drop_oldest
from acemq.core.clock import Clock
from acemq.core.topology import MAX_NAME_BYTES, Topology, lane_queues_of

CACHE_TIME = timedelta(seconds=60)
"""How long an answer of the broker is used."""
CACHE_SIZE = 1_000
"""Queues whose last answer is kept."""


class LaneCache:
    """Remembers which queues have priority lanes, for one connection. It asks the broker about unknown queues only."""

    def __init__(self, exists: Callable[[str], Awaitable[bool]], clock: Clock) -> None:
        self._exists, self._clock = exists, clock
        self._declared: set[str] = set()
        self._answers: dict[str, tuple[float, bool]] = {}
        self._locks: dict[str, asyncio.Lock] = {}

    def add_declared(self, topology: Topology) -> None:
        """Add the queues of a declared topology. With priority lanes, all three queues are among them."""
        self._declared.update(queue.name for queue in topology.queues)

    def remove_deleted(self, queue: str) -> None:
        """Forget a deleted queue, which may be declared anew in another way. It may also have been a lane."""
        for name in (queue, queue.rpartition(".")[0]):
            self._declared.discard(name)
            self._answers.pop(name, None)

    def forget_answer(self, queue: str) -> None:
        """Ask the broker again next time. A consumer does, as it keeps the answer for as long as it runs."""
        self._answers.pop(queue, None)

    def cached(self, queue: str) -> bool | None:
        """Whether the queue has priority lanes, as far as is known. `None`: the broker has to be asked."""
        lanes = lane_queues_of(queue)
        if queue in self._declared:
            return self._declared.issuperset(lanes)
        if len(lanes[-1].encode()) > MAX_NAME_BYTES:
            return False
        asked = self._answers.get(queue)
        if asked is None or self._clock.monotonic() - asked[0] >= CACHE_TIME.total_seconds():
            return None
        return asked[1]

    async def has(self, queue: str) -> bool:
        """Whether the queue has priority lanes. Asks the broker, if needed, for the high lane."""
        known = self.cached(queue)
        if known is not None:
            return known
        asking = self._locks.setdefault(queue, asyncio.Lock())
        try:
            async with asking:  # one question per queue, and no queue waits for another
                known = self.cached(queue)
                return await self._ask(queue) if known is None else known
        finally:
            if not asking.locked():
                self._locks.pop(queue, None)

    async def _ask(self, queue: str) -> bool:
        there = await self._exists(lane_queues_of(queue)[-1])
        self._answers.pop(queue, None)
        self._answers[queue] = self._clock.monotonic(), there
        drop_oldest(self._answers, keep=CACHE_SIZE)
        return there
