"""The life cycle of a polling transport. It connects once for each opening, and does not reconnect."""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import timedelta

from acemq.core.clock import SYSTEM
from acemq.core.transport import Phase, TimedOut, TransportState
from acemq.errors import ClosedError
from acemq.polling.subscription import DeliverySource, log
from acemq.transports.base.life_cycle import LifeCycle


class PollingParts:
    """One opening of a polling transport. It calls `close` only if `connect` has succeeded."""

    def __init__(self, connect: Callable[[], Awaitable[None]], close: Callable[[float], Awaitable[None]]) -> None:
        self._connect = connect
        self._close = close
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
