"""One call of `pull`."""

import asyncio
from datetime import timedelta

from acemq.core.transport import Delivery
from acemq.errors import ClosedError

from .entries import EntryLease
from .fetch import RedisFetcher
from .settle import UNDO_FETCH
lazy from .parts import RedisParts


class RedisPull:
    """It fetches in a task of its own, so that it can return the messages of a cancelled caller to their queue."""

    def __init__(self, parts: RedisParts, queue: str, most: int, wait: timedelta, lease: timedelta | None) -> None:
        self._parts = parts
        self._server = parts.server
        self._queue, self._most, self._lease = queue, most, lease
        self._until = parts.server.time() + wait.total_seconds()
        self._fetcher: RedisFetcher | None = None
        self._fetched: dict[EntryLease, Delivery] = {}
        self._is_withdrawn = False

    async def run(self) -> list[Delivery]:
        self._parts.pulled.prune(self._server.options.clock.monotonic())
        self._parts.pulls.add(self)
        try:
            await self._server.result_of(self._server.track(self._fetch_and_close()))
        except asyncio.CancelledError:
            self.withdraw()
            raise
        finally:
            self._parts.pulls.discard(self)
        if self._is_withdrawn:
            raise ClosedError("the transport is closed")
        self._parts.pulled.held.update(self._fetched)
        return list(self._fetched.values())

    def withdraw(self) -> None:
        self._is_withdrawn = True
        if self._fetched:
            self._server.track(self._parts.settler.release(self._fetched, UNDO_FETCH))
        elif self._fetcher is not None:
            self._fetcher.withdraw()

    async def _fetch_and_close(self) -> None:
        try:
            await self._server.retry(self._fetch, self._until)
        finally:
            if self._fetcher is not None:
                await self._fetcher.close()

    async def _fetch(self) -> None:
        if self._fetcher is None:
            topology = self._parts.topology
            queue = topology.stored.queues.get(self._queue) or await topology.repair(self._queue)
            await topology.check_access(self._queue)
            self._fetcher = RedisFetcher(self._parts, queue, self._parts.pulled, self._lease)
        while not self._is_withdrawn:
            self._fetched = await self._fetcher.fetch(self._most, self._until - self._server.time())
            if self._fetched or (self._server.time() >= self._until and not self._fetcher.has_found_expired):
                return
