"""A subscription that polls its broker."""

import asyncio
import logging
from collections.abc import Iterable, Sequence
from datetime import timedelta
from typing import Protocol

from acemq._util.aio import Pauses
from acemq.core.clock import SYSTEM
from acemq.core.reasons import failure_text
from acemq.core.transport import Delivery, Sink, SubscriptionPhase
from acemq.transports.base.subscription import PolledSubscription

log = logging.getLogger("acemq.polling")

MAX_RETRY_SECONDS = 30.0
"""Longest pause before an operation that has failed is tried again."""


class DeliverySource(Protocol):
    """The members of a transport that its subscriptions and its life cycle use."""

    poll: timedelta
    endpoint: str

    async def connect(self) -> None: ...
    async def taken(self, queue: str, most: int, holder: set[Delivery]) -> Sequence[Delivery]: ...
    def give_back(self, deliveries: Iterable[Delivery]) -> asyncio.Task[None]: ...
    def forget(self, subscription: PollingSubscription) -> None: ...


class PollingSubscription(PolledSubscription):
    """Fetches as many messages as it has room for, whenever there may be some."""

    def __init__(self, transport: DeliverySource, queue: str, sink: Sink, prefetch: int) -> None:
        super().__init__(queue, sink, prefetch, SYSTEM, log)
        self._transport = transport
        self._held: set[Delivery] = set()
        self.task = asyncio.create_task(self._poll_loop(), name=f"acemq polls {queue}")

    def poll_soon(self) -> None:
        self.wake_up.set()

    async def stop(self) -> None:
        self.stop_fetching()
        await asyncio.wait({self.task})

    async def close(self) -> None:
        await self.stop()
        self._mark_closed()
        self._transport.forget(self)
        await asyncio.wait({self._transport.give_back(list(self._held))})

    def _count_unacknowledged(self) -> int:
        return len(self._held)

    async def _poll_loop(self) -> None:
        poll = self._transport.poll.total_seconds()
        after_errors = Pauses(min(2 * poll, MAX_RETRY_SECONDS), MAX_RETRY_SECONDS)
        while not self._is_stopped:
            self.wake_up.clear()
            try:
                await self._poll_once()
                wait = poll
                after_errors.reset()
            except Exception as error:
                wait = after_errors.next()
                self._fail(failure_text(error))
            if wait > 0:
                await self.wake_up.wait(wait)
            else:
                await asyncio.sleep(0)  # `take` may never suspend, and other tasks must still run

    async def _poll_once(self) -> None:
        room = self._prefetch - len(self._held)
        if self._is_paused or room <= 0:
            return
        taken = await self._transport.taken(self.queue, room, self._held)
        self._last_contact = self._clock.monotonic()
        self._enter_phase(SubscriptionPhase.ACTIVE)
        if self._is_paused or self._is_stopped:
            self._transport.give_back(taken)
        elif taken:
            self._notify_sink(self._sink.deliver, taken)

    def _fail(self, why: str) -> None:
        if self._error is None and not self._is_stopped:
            log.warning("%s: fetching from %r failed: %s; tried again", self._transport.endpoint, self.queue, why)
            self._enter_phase(SubscriptionPhase.RECOVERING, why)
