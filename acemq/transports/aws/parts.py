"""The clients and tasks of an open transport, and the order in which they close."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta

from acemq.core.transport import Delivery, Sink
from acemq.transports.base.subscription import PulledDeliveries

from .directory import AwsDirectory
from .options import AwsOptions
from .polls import OpenPolls
from .publish import AwsPublisher
from .receive import SqsPull, SqsReceiver
from .reconnector import AwsReconnector
from .routes import TopicRoutes
from .settle import AwsSettler, SqsLease
from .subscription import SqsSubscription
from .topology import AwsTopology

RELEASE_SECONDS = 0.7
"""Time after the grace period in which closing returns deliveries and deletes exclusive queues."""


class AwsParts:
    def __init__(self, region: str, options: AwsOptions, on_change: Callable[[], None]) -> None:
        self.loop = asyncio.get_running_loop()
        self.server = AwsReconnector(region, options, self._connection_changed)
        self.directory = AwsDirectory(self.server)
        self.routes = TopicRoutes(self.server, self.directory)
        self.topology = AwsTopology(self.server, self.directory, self.routes)
        self.publisher = AwsPublisher(self.server, self.directory, self.routes, self._unsettled_ids)
        self.polls = OpenPolls(self.server)
        self.settler = AwsSettler(self.server, self.polls, self.publisher)
        self.subscriptions: set[SqsSubscription] = set()
        self.pulled = PulledDeliveries[SqsLease]()
        self.is_closing = False
        self._on_change = on_change

    def _unsettled_ids(self) -> set[str | None]:
        held = [self.pulled.held, *(each.held for each in self.subscriptions)]
        return {each.message_id for deliveries in held for each in deliveries.values()}

    async def open(self, within: float, /) -> None:
        await self.server.open(within)

    def open_at_once(self) -> None:
        self.server.open_at_once()

    def subscribe(self, queue: str, sink: Sink, *, prefetch: int, lease: timedelta | None) -> SqsSubscription:
        subscription = SqsSubscription(
            queue,
            sink,
            prefetch=prefetch,
            lease=lease,
            server=self.server,
            directory=self.directory,
            settler=self.settler,
            open_polls=self.polls,
            on_close=self.subscriptions.discard,
        )
        self.subscriptions.add(subscription)
        return subscription

    async def pull(self, queue: str, most: int, wait: timedelta, lease: timedelta | None) -> list[Delivery]:
        receiver = SqsReceiver(self.server, self.directory, queue, self.pulled, lease)
        pull = SqsPull(
            receiver,
            most,
            wait,
            server=self.server,
            settler=self.settler,
            pulled=self.pulled,
            is_closing=lambda: self.is_closing,
        )
        return await pull.run()

    async def close(self, grace: float, /) -> None:
        server = self.server
        private = self.topology.private
        until = server.time() + grace
        self.is_closing = True
        private.stop()
        for subscription in self.subscriptions:
            subscription.stop_fetching()
        await server.stop_reconnecting()
        with suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                await self.publisher.batchers.wait_idle()
                await self.settler.settlements.wait_idle()
        for subscription in list(self.subscriptions):
            subscription.begin_closing()
        self.settler.requeue([lease for lease in self.pulled.held if not lease.is_released])
        self.polls.cancel(private.urls)
        server.track(private.delete_all())
        # This includes open polls: an abandoned one may still take messages, and hide them until their lease ends.
        await server.finish_tasks(max(until, server.time()) + RELEASE_SECONDS)
        await self.abandon()

    async def abandon(self) -> None:
        await self.server.close()
        for batchers in (self.publisher.batchers, self.settler.settlements, self.settler.renewals):
            await batchers.close()

    def _connection_changed(self) -> None:
        self._on_change()
        for subscription in list(self.subscriptions):
            subscription.connection_changed()
