"""Keeps a connection to a broker: reconnects until it is closed."""

import asyncio
import logging
import random
from collections.abc import Callable, Coroutine
from typing import Any

from acemq._util.aio import shielded
from acemq.core.clock import Clock
from acemq.core.retry import Backoff
from acemq.core.transport import NotConnected, Phase, TransportError
from acemq.errors import SecurityError
from acemq.transports.base.reconnecting import BaseReconnector, FailureLog

from .address import Authenticator, BrokerAddress, Host
from .connection import CONNECT_TIMEOUT_SECONDS, AmqpConnection, connect

log = logging.getLogger("acemq.rabbitmq")

MIN_CONNECT_SECONDS = 0.2
"""With less time left, no further attempt is made."""


class Reconnector(BaseReconnector):
    """Keeps one connection. `connection` is `None` while there is none."""

    def __init__(
        self,
        name: str,
        address: BrokerAddress,
        authenticator: Authenticator,
        clock: Clock,
        reconnect: Backoff,
        on_change: Callable[[], None],
        failures: FailureLog,
    ) -> None:
        super().__init__(
            name, clock=clock, pause_clock=clock, backoff=reconnect, on_change=on_change, failures=failures
        )
        self.address = address
        self._authenticator = authenticator
        self.endpoint = ",".join(map(address.endpoint, address.hosts))
        self._connection: AmqpConnection | None = None
        self._next_host = random.randrange(len(address.hosts))

    @property
    def connection(self) -> AmqpConnection | None:
        if self._connection is not None and self._connection.is_alive:
            return self._connection
        return None

    async def wait_for_connection(self) -> AmqpConnection:
        """Wait for the connection. Raises `NotConnected` when the transport is closed meanwhile."""
        while True:
            if (connection := self.connection) is not None:
                return connection
            if self.phase in (Phase.CLOSING, Phase.CLOSED):
                raise NotConnected("the transport is closing")
            await self._changed.wait()

    async def run_shielded[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Await work that must not be interrupted. A cancelled caller stops waiting, and the work goes on.

        aiormq closes the channel of a cancelled call. If the broker does the same at that moment, the second close
        costs the whole connection.
        """
        return await shielded(self.track(work))

    async def close(self, within: float) -> None:
        self._enter_phase(Phase.CLOSING)
        await self._stop_reconnecting()
        if self._connection is not None:
            await self._connection.close(within)
            self._connection = None
        if self._unfinished:
            # Their calls will get no answer.
            _, stuck = await asyncio.wait(self._unfinished, timeout=0.1)
            for task in stuck:
                task.cancel()
            await asyncio.gather(*stuck, return_exceptions=True)
        self._enter_phase(Phase.CLOSED)

    async def _wait_for_loss(self) -> None:
        connection = self._connection
        if connection is None:
            return
        await connection.wait_closed()
        self._connection = None
        loss = connection.loss_reason
        log.info("%s: lost %s: %s; reconnecting", self.name, connection.endpoint, loss)
        self._connection_lost(f"{connection.endpoint}: {loss}")
        await self.run_shielded(connection.close(0))

    async def _try_connect(self, deadline: float | None) -> bool:
        connection = await self._try_hosts(deadline)
        if connection is None:
            return False
        if deadline is None:
            log.info("%s: connected to %s", self.name, connection.endpoint)
        self._connection = connection
        self.endpoint = connection.endpoint
        return True

    async def _try_hosts(self, deadline: float | None = None) -> AmqpConnection | None:
        """Try every host once, beginning with the next in turn. Each gets its part of the time that is left."""
        for hosts_after in reversed(range(len(self.address.hosts))):
            host = self._take_next_host()
            limit = CONNECT_TIMEOUT_SECONDS
            if deadline is not None:
                left = max(deadline - asyncio.get_running_loop().time(), 0) / (hosts_after + 1)
                if left < MIN_CONNECT_SECONDS and self.attempts >= len(self.address.hosts):
                    return None  # it would only replace the known reason by "no answer"
                limit = min(limit, left)
            self.attempts += 1
            try:
                return await connect(self.address, host, self.name, self._authenticator, self._blocked_changed, limit)
            except (TransportError, SecurityError) as error:
                self._attempt_failed(error, deadline)
        return None

    def _take_next_host(self) -> Host:
        hosts = self.address.hosts
        host = hosts[self._next_host % len(hosts)]
        self._next_host += 1
        return host

    def _blocked_changed(self, connection: AmqpConnection) -> None:
        if connection.blocked is None:
            log.warning("%s: %s accepts publishes again", self.name, connection.endpoint)
        else:
            log.warning("%s: %s accepts no publishes: %s", self.name, connection.endpoint, connection.blocked)
        self._on_change()
