"""Keeps a connection to a broker: reconnects until it is closed."""

from __future__ import annotations

import asyncio
import logging
import random
from collections.abc import Callable, Coroutine
from datetime import datetime
from typing import Any, TypeVar

from acemq._aio import supervise
from acemq.clock import Clock, sleep
from acemq.errors import SecurityError
from acemq.retry import Backoff
from acemq.transport import NotConnected, Phase, TransportError
from acemq.transports.base.events import Condition
from acemq.transports.base.reconnecting import FailureLog

from .address import BrokerAddress, Host
from .authentication import Authenticator
from .connection import CONNECT_TIMEOUT_SECONDS, AmqpConnection, connect

T = TypeVar("T")

log = logging.getLogger("acemq.rabbitmq")

FIRST_RECONNECT_SECONDS = 0.1
"""Longest pause before the first attempt after a loss. It is random, so that many clients do not reconnect at once."""
STABLE_AFTER_SECONDS = 30.0
"""A connection that lasted this long was stable: after its loss the back-off begins anew."""
PERMANENT_FAILURE_PAUSE_SECONDS = (5.0, 30.0)
"""Shortest and longest pause while the broker refuses for a reason that waiting does not solve."""
MIN_CONNECT_SECONDS = 0.2
"""With less time left, no further attempt is made."""


class Reconnector:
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
        self.name, self.address, self._authenticator, self._failures = name, address, authenticator, failures
        self.phase = Phase.NEW
        self.attempts = 0
        """Attempts since the last success."""
        self.last_error: str | None = None
        self.last_error_at: datetime | None = None
        self.has_failed_permanently = False
        self.endpoint = ",".join(map(address.endpoint, address.hosts))
        self._clock, self._reconnect, self._on_change = clock, reconnect, on_change
        self._connection: AmqpConnection | None = None
        self._supervisor: asyncio.Task[None] | None = None
        self._changed = Condition()
        self._background_tasks: set[asyncio.Task[Any]] = set()
        self._next_host = random.randrange(len(address.hosts))

    @property
    def connection(self) -> AmqpConnection | None:
        return self._connection if self._connection is not None and self._connection.is_alive else None

    async def wait_connected(self) -> AmqpConnection:
        """Wait for the connection. Raises `NotConnected` when the transport is closed meanwhile."""
        while True:
            if (connection := self.connection) is not None:
                return connection
            if self.phase in (Phase.CLOSING, Phase.CLOSED):
                raise NotConnected("the transport is closing")
            await self._changed.wait()

    async def run_shielded(self, work: Coroutine[Any, Any, T]) -> T:
        """Await work that must not be interrupted. A cancelled caller stops waiting, and the work goes on.

        aiormq closes the channel of a cancelled call. If the broker does the same at that moment, the second close
        costs the whole connection.
        """
        return await asyncio.shield(self.run_background(work))

    def run_background(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Start work that `close` will wait for."""
        task = asyncio.create_task(work)
        self._background_tasks.add(task)
        task.add_done_callback(self._finished)
        return task

    def _finished(self, task: asyncio.Task[Any]) -> None:
        self._background_tasks.discard(task)
        if not task.cancelled():
            task.exception()  # marks it as retrieved

    async def open(self, within: float) -> None:
        """Return once connected; try until cancelled. Raises at once what waiting does not solve.

        `within`: seconds that all hosts share; each gets its part of what is left.
        """
        deadline = asyncio.get_running_loop().time() + within
        self._set_phase(Phase.CONNECTING)
        rounds = 0
        while True:
            connection = await self._try_hosts(deadline)
            if connection is not None:
                break
            await sleep(self._clock, self._reconnect.pause(rounds))
            rounds += 1
        self._connected(connection)
        self._supervisor = supervise(self._run, f"acemq keeps the connection {self.name}")

    def open_at_once(self) -> None:
        """Connect in the background. What waiting does not solve is tried again, too."""
        self._set_phase(Phase.CONNECTING)
        self._supervisor = supervise(self._run, f"acemq keeps the connection {self.name}")

    async def close(self, within: float) -> None:
        self._set_phase(Phase.CLOSING)
        if self._supervisor is not None:
            self._supervisor.cancel()
            await asyncio.wait({self._supervisor})
            self._supervisor = None
        self._changed.notify_all()
        if self._connection is not None:
            await self._connection.close(within)
            self._connection = None
        if self._background_tasks:
            # Their calls will get no answer.
            _, stuck = await asyncio.wait(self._background_tasks, timeout=0.1)
            for task in stuck:
                task.cancel()
            await asyncio.gather(*stuck, return_exceptions=True)
        self._set_phase(Phase.CLOSED)

    async def _run(self) -> None:
        """Reconnect whenever the connection is lost."""
        connection, rounds = self._connection, 0
        while True:
            if connection is not None:
                up_at = self._clock.monotonic()
                await connection.wait_closed()
                self._lost(connection)
                await self.run_shielded(connection.close(0))
                if self._clock.monotonic() - up_at >= STABLE_AFTER_SECONDS:
                    rounds = 0
            pause = random.uniform(0, FIRST_RECONNECT_SECONDS) if rounds == 0 else self._reconnect.pause(rounds - 1)
            failed = 0
            while True:
                await sleep(self._clock, pause)
                rounds += 1
                found = await self._try_hosts()
                if found is not None:
                    break
                failed += 1
                self._failures.log(self.name, failed, self.last_error, self._clock.monotonic())
                pause = (
                    random.uniform(*PERMANENT_FAILURE_PAUSE_SECONDS)
                    if self.has_failed_permanently
                    else self._reconnect.pause(rounds - 1)
                )
            connection = found
            log.info("%s: connected to %s", self.name, connection.endpoint)
            self._connected(connection)

    async def _try_hosts(self, deadline: float | None = None) -> AmqpConnection | None:
        """Try every host once, beginning with the next in turn. With a deadline, raise what waiting does not solve."""
        for hosts_after in reversed(range(len(self.address.hosts))):
            host, limit = self._take_next_host(), CONNECT_TIMEOUT_SECONDS
            if deadline is not None:
                left = max(deadline - asyncio.get_running_loop().time(), 0) / (hosts_after + 1)
                if left < MIN_CONNECT_SECONDS and self.attempts >= len(self.address.hosts):
                    return None  # it would only replace the known reason by "no answer"
                limit = min(limit, left)
            self.attempts += 1
            try:
                return await connect(self.address, host, self.name, self._authenticator, self._blocked_changed, limit)
            except (TransportError, SecurityError) as error:
                self._failed(str(error), is_permanent=isinstance(error, SecurityError) or not error.retryable)
                if self.has_failed_permanently and deadline is not None:
                    raise
        return None

    def _take_next_host(self) -> Host:
        hosts = self.address.hosts
        host = hosts[self._next_host % len(hosts)]
        self._next_host += 1
        return host

    def _connected(self, connection: AmqpConnection) -> None:
        self._connection, self.endpoint = connection, connection.endpoint
        self.attempts, self.has_failed_permanently = 0, False
        self._failures.reset()
        self._set_phase(Phase.CONNECTED)
        self._changed.notify_all()

    def _lost(self, connection: AmqpConnection) -> None:
        self._connection = None
        loss = connection.loss_reason
        log.info("%s: lost %s: %s; reconnecting", self.name, connection.endpoint, loss)
        self.phase = Phase.RECONNECTING
        self._failed(f"{connection.endpoint}: {loss}", is_permanent=False)

    def _failed(self, text: str, *, is_permanent: bool) -> None:
        self.last_error, self.last_error_at, self.has_failed_permanently = text, self._clock.now(), is_permanent
        self._on_change()

    def _blocked_changed(self, connection: AmqpConnection) -> None:
        if connection.blocked is None:
            log.warning("%s: %s accepts publishes again", self.name, connection.endpoint)
        else:
            log.warning("%s: %s accepts no publishes: %s", self.name, connection.endpoint, connection.blocked)
        self._on_change()

    def _set_phase(self, phase: Phase) -> None:
        self.phase = phase
        self._on_change()
