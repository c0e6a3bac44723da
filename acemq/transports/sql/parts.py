"""The parts of an open transport, how they follow the connection, and the order in which they close."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from itertools import count

from acemq.core.envelope import new_id
from acemq.core.transport import (
    Capabilities,
    Sink,
    TransportError,
)
from acemq.transports.base.subscription import PulledDeliveries

from .cleanup import SqlCleaner
from .database import Database, FileDatabase
from .declarations import SqlTopology
from .exclusive import ExclusiveLease, LeaseHolders
from .fetch import SqlFetcher
from .publish import SqlPublisher
from .reconnector import Reconnector
from .routes import topology_version
from .settle import DeliveryHandle, SqlSettler
from .subscription import Subscription
from .wake_ups import WakeUps


class SqlParts:
    def __init__(
        self, database: Database, capabilities: Callable[[], Capabilities], changed: Callable[[], None]
    ) -> None:
        self.database = database
        self.statements = database.statements
        self.options = database.options
        self._instance_id = new_id()[:18]
        self._ids = count(1)
        self.subscriptions: set[Subscription] = set()
        self.pulled = PulledDeliveries[DeliveryHandle]()
        self.loop = asyncio.get_running_loop()
        self.reconnector = Reconnector(
            database,
            on_change=changed,
            on_loss=self._on_connection_lost,
            on_reconnect=self._on_reconnect,
            probe=self._probe,
        )
        self.wake_ups = WakeUps(self.reconnector, self._instance_id, self._probe)
        self.topology: SqlTopology = SqlTopology(
            self.reconnector,
            self.wake_ups,
            self._instance_id,
            capabilities=capabilities,
            on_change=self._on_topology_changed,
            request_cleanup=lambda: self.cleaner.request_cleanup(),
        )
        writers = 1 if isinstance(database, FileDatabase) else min(4, self.options.pool)
        self.publisher = SqlPublisher(self.reconnector, self.topology, self.wake_ups, max_concurrent=writers)
        self.settler: SqlSettler = SqlSettler(
            self.reconnector, lambda queue_ids: self.fetcher.note_requeued(queue_ids), max_concurrent=writers
        )
        self.fetcher: SqlFetcher = SqlFetcher(self.reconnector, self.topology, self.wake_ups, self.settler)
        self.lease_holders = LeaseHolders(self.reconnector)
        self.cleaner: SqlCleaner = SqlCleaner(self.reconnector, self.topology, self.wake_ups, self.next_id())

    def next_id(self) -> str:
        """Return an id for a fetch or for the holder of a lease. No other transport has the same."""
        return f"{self._instance_id}/{next(self._ids)}"

    # Subscriptions

    def add_subscription(self, queue: str, sink: Sink, *, prefetch: int, lease: float, exclusive: bool) -> Subscription:
        """Return a new subscription, which the caller starts."""
        subscription = Subscription(
            queue,
            sink,
            prefetch=prefetch,
            lease=lease,
            exclusive_lease=self.new_exclusive_lease() if exclusive else None,
            reconnector=self.reconnector,
            topology=self.topology,
            wake_ups=self.wake_ups,
            fetcher=self.fetcher,
            settler=self.settler,
            next_id=self.next_id,
            on_closed=self.subscriptions.discard,
        )
        self.subscriptions.add(subscription)
        return subscription

    def new_exclusive_lease(self) -> ExclusiveLease:
        return ExclusiveLease(self.reconnector, self.lease_holders, self.next_id())

    # Opening and closing

    async def open(self, within: float) -> None:
        await self.reconnector.open(within)
        await self.topology.load()
        await self.wake_ups.notifier.start()
        self.cleaner.start()

    def open_at_once(self) -> None:
        self.reconnector.open_at_once()
        self.cleaner.start()

    async def close(self, grace: float) -> None:
        if not self.cleaner.was_started:  # `open` has not finished
            await self.abandon()
            return
        until = self.loop.time() + grace
        for subscription in self.subscriptions:
            subscription.stop_fetching()
        self.publisher.refuse_waiting()
        self.cleaner.stop()
        with suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                await asyncio.gather(*(subscription.stop() for subscription in self.subscriptions))
                await self.publisher.batches.wait_idle()
        held = [*self.pulled.held, *(each for subscription in self.subscriptions for each in subscription.leases)]
        if self.reconnector.is_connected:
            with suppress(TimeoutError, TransportError):
                async with asyncio.timeout_at(max(until, self.loop.time() + 0.5)):
                    await asyncio.gather(*(subscription.leave_queue() for subscription in self.subscriptions))
                    await self.settler.give_back(held)
                    await self.settler.batches.wait_idle()
                    await self.topology.release_private_queues()
        for subscription in tuple(self.subscriptions):
            subscription.discard()
        self.wake_ups.cancel_scheduled_notifications()
        await self._disconnect(max(until - self.loop.time(), 0.2))

    async def abandon(self) -> None:
        """Clean up after an `open` that has failed or was cancelled."""
        self.cleaner.stop()
        await self._disconnect(0)

    async def _disconnect(self, within: float) -> None:
        await self.wake_ups.notifier.stop()
        self.wake_ups.wake_all()  # waiting pulls must notice the close
        try:
            await self.reconnector.close(within)
        finally:
            await self.wake_ups.notifier.stop()  # unfinished work may have started it again
        self.publisher.batches.close()
        self.settler.batches.close()
        self.topology.counting.close()
        self.lease_holders.batches.close()

    def kill(self) -> None:
        """End like a killed process, for tests. Closing afterwards has nothing left to do."""
        for subscription in tuple(self.subscriptions):
            subscription.discard()
        self.pulled.held.clear()
        self.cleaner.stop()

    # Changes of the connection and the topology

    def _on_connection_lost(self) -> None:
        self.topology.connection_lost()
        self.fetcher.forget_floors()
        for subscription in tuple(self.subscriptions):
            subscription.connection_lost()

    async def _on_reconnect(self) -> None:
        """Prepare a new connection, before other work uses it."""
        gap = await self.topology.load_after_reconnect()
        await self.wake_ups.notifier.stop()  # the address may lead to another server now
        await self.wake_ups.notifier.start()
        self.loop.call_soon(self._resume_work, gap)

    def _resume_work(self, gap: bool) -> None:
        self.publisher.batches.resume()
        self.cleaner.request_cleanup()  # a cleanup first renews the ownership of private queues
        for subscription in tuple(self.subscriptions):
            subscription.check_queue(gap=gap)

    async def _probe(self) -> None:
        """Send a small query. It shows whether the connection works and whether the topology has changed."""
        self.topology.note_version(
            await self.reconnector.probe(lambda connection: topology_version(connection, self.statements))
        )

    def _on_topology_changed(self, gap: bool) -> None:
        self.fetcher.forget_deleted_queues()
        for subscription in tuple(self.subscriptions):
            subscription.check_queue(gap=gap)
        self.wake_ups.wake_all()
