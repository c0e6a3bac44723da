"""Lets the workers of one process wait for work."""

import asyncio
from collections.abc import Iterable, Sequence
from datetime import timedelta
from functools import partial

from acemq.core.clock import Clock

ANY_QUEUE = ""
"""Stands for the queue of a change that may concern all queues."""


class Changes:
    """Wakes waiting workers. It counts the changes of each queue, so that none between two waits is missed."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.latest = 0
        self._of_queue: dict[str, int] = {}
        self._waiting: dict[asyncio.Future[bool], frozenset[str]] = {}

    def notify(self, queues: Iterable[str]) -> None:
        changed = set(queues)
        if not changed:
            return
        self.latest += 1
        for queue in changed:
            self._of_queue[queue] = self.latest
        for waiter, wanted in self._waiting.items():
            if not waiter.done() and not wanted.isdisjoint(changed):
                waiter.set_result(True)

    async def wait(self, queues: Sequence[str], timeout: timedelta, since: int | None) -> bool:
        queues = (*queues, ANY_QUEUE)
        if since is not None and any(self._of_queue.get(queue, 0) > since for queue in queues):
            return True
        waiter: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        self._waiting[waiter] = frozenset(queues)
        timer = self._clock.call_later(timeout.total_seconds(), partial(_end, waiter))
        try:
            return await waiter
        finally:
            timer.cancel()
            del self._waiting[waiter]

    def end(self) -> None:
        """End all waits, as if their time had run out."""
        for waiter in self._waiting:
            _end(waiter)


def _end(waiter: asyncio.Future[bool]) -> None:
    if not waiter.done():
        waiter.set_result(False)
