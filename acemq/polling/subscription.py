"""A subscription that polls its broker."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Sequence
from datetime import timedelta
from typing import Protocol

from acemq._util.aio import Pauses
from acemq.core.clock import SYSTEM
from acemq.core.reasons import failure_text
from acemq.core.transport import Delivery, Phase, Sink, SubscriptionPhase, TimedOut, TransportState
from acemq.errors import ClosedError
from acemq.transports.base.life_cycle import LifeCycle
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


# The life cycle of a polling transport. It connects once for each opening, and does not reconnect.


class PollingParts:
    """One opening of a polling transport. It calls `close` only if `connect` has succeeded."""

    def __init__(self, connect: Callable[[], Awaitable[None]], close: Callable[[float], Awaitable[None]]) -> None:
        self._connect, self._close = connect, close
        self.loop = asyncio.get_running_loop()
        self.is_connected = False

    async def open(self, within: float, /) -> None:
        await self._connect()
        self.is_connected = True

    async def close(self, grace: float, /) -> None:
        if self.is_connected:
            await self._close(grace)

    async def abandon(self) -> None:
        await self.close(0)


class PollingLifeCycle(LifeCycle[PollingParts]):
    def __init__(self, transport: DeliverySource, close: Callable[[float], Awaitable[None]]) -> None:
        super().__init__(f"the transport of {transport.endpoint}", SYSTEM, None, log)
        self._transport = transport
        self._close_transport = close
        self._generation = 0

    @property
    def state(self) -> TransportState:
        endpoint = self._transport.endpoint
        return TransportState(phase=self._phase, since=self._since, endpoint=endpoint, generation=self._generation)

    async def open(self, *, within: timedelta) -> None:
        await super().open(within=within)
        if self._is_open:
            self._generation += 1
            self._enter_phase(Phase.CONNECTED)

    def check_open(self) -> None:
        if not self._require_open().is_connected:
            raise ClosedError(f"{self._name} is not open yet")

    def check_loop(self) -> None:
        if self._parts is not None:
            self._check_loop(self._parts)

    def _make_parts(self) -> PollingParts:
        return PollingParts(self._transport.connect, self._close_transport)

    def _not_reached(self, parts: PollingParts, seconds: float) -> TimedOut:
        return TimedOut(f"{self._transport.endpoint}: no connection within {seconds:g} s")
