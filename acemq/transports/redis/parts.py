"""The connections and tasks of an open transport, and the order in which they close."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import timedelta

from acemq._drivers.redis import RedisAddress
from acemq._util.aio import supervise
from acemq.core.transport import Delivery, Sink
from acemq.errors import AcemqError
from acemq.transports.base.subscription import PulledDeliveries

from .cleanup import keep_clean, keep_declarations
from .entries import EntryLease
from .fetch import FetchParts, RedisPull
from .keys import RedisQueue
from .options import RedisOptions
from .publish import ExpiringQueues, RedisPublisher
from .reconnector import CALL_SECONDS, RedisReconnector
from .settle import REQUEUE, RedisSettler
from .subscription import RedisSubscription
from .topology import RedisTopology

RELEASE_SECONDS = 0.7
"""Time after the grace period in which closing returns deliveries and private queues."""


class RedisParts:
    def __init__(self, address: RedisAddress, options: RedisOptions, on_change: Callable[[], None]) -> None:
        self.loop = asyncio.get_running_loop()
        self.server: RedisReconnector = RedisReconnector(
            address, options, on_change=self._connection_changed, prepare=lambda: self.topology.refresh()
        )
        self.topology: RedisTopology = RedisTopology(self.server, self._topology_changed)
        self.expiring = ExpiringQueues(self.server)
        self.publisher = RedisPublisher(self.server, self.topology, self.expiring, on_change)
        self.settler = RedisSettler(self.server)
        self.subscriptions: set[RedisSubscription] = set()
        self.pulls: set[RedisPull] = set()
        self.pulled = PulledDeliveries[EntryLease]()
        self.fetch_parts = FetchParts(
            server=self.server,
            topology=self.topology,
            publisher=self.publisher,
            settler=self.settler,
            expiring=self.expiring,
            pulled=self.pulled,
        )
        self.is_closing = False
        self._on_change = on_change
        self._background: list[asyncio.Task[None]] = []

    async def open(self, within: float, /) -> None:
        await self.server.open(within)
        self._start_background()

    def open_at_once(self) -> None:
        self.server.open_at_once()
        self._start_background()

    async def call[T](self, work: Callable[[], Awaitable[T]]) -> T:
        """Run work that can be repeated, once connected. A cancelled caller only stops waiting."""
        until = self.server.time() + CALL_SECONDS
        await self.server.wait_connected(until)
        return await self.server.result_of(self.server.track(self.server.retry(work, until)))

    async def subscribe(
        self, queue: RedisQueue, sink: Sink, *, prefetch: int, lease: timedelta | None, exclusive: bool
    ) -> RedisSubscription:
        subscription = RedisSubscription(
            self.fetch_parts,
            queue,
            sink,
            prefetch=prefetch,
            lease=lease,
            exclusive=exclusive,
            on_closed=self.subscriptions.discard,
        )
        self.subscriptions.add(subscription)
        await subscription.start(self.server.time() + CALL_SECONDS, lambda: self.is_closing)
        return subscription

    async def pull(self, queue: str, most: int, wait: timedelta, lease: timedelta | None) -> list[Delivery]:
        pull = RedisPull(self.fetch_parts, queue, most, wait, lease)
        self.pulls.add(pull)
        try:
            return await pull.run()
        finally:
            self.pulls.discard(pull)

    async def close(self, grace: float, /) -> None:
        until = self.server.time() + grace
        self.is_closing = True
        for task in self._background:
            task.cancel()
        for pull in self.pulls:
            pull.withdraw()
        for subscription in self.subscriptions:
            subscription.stop_fetching()
        await self.server.stop_reconnecting()
        with suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                await self.publisher.wait_idle()
                await self.settler.batches.wait_idle()
        for subscription in self.subscriptions:
            subscription.begin_closing()
        # Anything that is not released in time ends with its lease.
        with suppress(TimeoutError, AcemqError):
            async with asyncio.timeout_at(max(until, self.server.time()) + RELEASE_SECONDS):
                await self.settler.release([each for each in self.pulled.held if not each.is_released], REQUEUE)
                await self.server.finish_tasks()
                if self.server.is_connected:
                    await self.topology.leave()
                    await self.expiring.flush()
        await self.abandon()

    async def abandon(self) -> None:
        for task in self._background:
            task.cancel()
        all_batches = (self.publisher.batches, self.settler.batches, self.settler.renewals)
        for batches in all_batches:
            batches.close()
        await self.server.close()
        await self.publisher.client.close(for_good=True)
        for batches in all_batches:
            await batches.wait_idle()
        if self._background:
            await asyncio.wait(self._background)

    def _start_background(self) -> None:
        self._background = [
            supervise(lambda: keep_declarations(self.server, self.topology), "acemq keeps its declarations in Redis"),
            supervise(lambda: keep_clean(self.fetch_parts), "acemq cleans up Redis"),
            supervise(self.publisher.blocks.keep_probing, "acemq probes a blocked Redis"),
        ]

    def _connection_changed(self) -> None:
        self._on_change()
        for subscription in list(self.subscriptions):
            subscription.connection_changed()

    def _topology_changed(self) -> None:
        for subscription in self.subscriptions:
            subscription.topology_changed()
