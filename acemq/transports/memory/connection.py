"""The connection of one client to a memory broker: opening, reconnecting, restoring its topology, and closing."""

import asyncio
from collections.abc import Callable, Generator
from contextlib import contextmanager
from datetime import timedelta
from functools import partial

from acemq._util.aio.task_set import resolve
from acemq.core.clock import ClockWait, Timer
from acemq.core.retry import Backoff
from acemq.core.topology import Topology
from acemq.core.transport import ApplyMode, NotConnected, Phase, TransportState, WrongLoop
from acemq.errors import AcemqError, ClosedError
from acemq.transports.base.reconnecting import STABLE_AFTER_SECONDS
from acemq.transports.base.topology import (
    private_part,
)
from acemq.transports.memory.broker import Broker, BrokerLink
from acemq.transports.memory.queues import ClientLink, Subscription, log
from acemq.transports.memory.timers import CLOCK_RESOLUTION_SECONDS
from acemq.transports.memory.topology import apply


class MemoryConnection:
    """Keeps its broker until it is closed, and looks it up again when it is reopened."""

    def __init__(
        self,
        find: Callable[[], Broker],
        *,
        endpoint: str,
        name: str,
        reconnect: Backoff,
        on_change: Callable[[TransportState], None] | None,
    ) -> None:
        self._find_broker = find
        self.broker: Broker | None = None
        self._bind(find())
        self.endpoint = endpoint
        self._name = name
        self._backoff = reconnect
        self._on_change = on_change
        self._loop: asyncio.AbstractEventLoop | None = None
        self.link: BrokerLink | None = None
        self.phase = Phase.NEW
        self._since = self.clock.now()
        self._reported_state: tuple[Phase, str | None] = (Phase.NEW, None)
        self.last_error: str | None = None
        self._last_error_at = self._since
        self._generation = self._attempts = self._outstanding = self._restores = 0
        self._tries = 0
        self._connected_at = 0.0
        self._epoch = 0
        """The number of the broker's wipes after which the topology was last declared."""
        self._reconnect_timer: Timer | None = None
        self.applied = Topology()
        """The topology that this client has declared."""
        self._waiters: set[asyncio.Future[None]] = set()
        """Resolved at each change of phase or of the broker's controls."""

    def _bind(self, broker: Broker) -> Broker:
        self.broker = broker
        self.clock = broker.clock
        self.capabilities = broker.capabilities
        self.title = broker.profile.title
        return broker

    @property
    def state(self) -> TransportState:
        cut = self.phase is Phase.CONNECTED and self.link is not None and not self.link.alive
        return TransportState(
            phase=Phase.RECONNECTING if cut else self.phase,
            since=self._since,
            endpoint=self.endpoint,
            blocked=self.link.broker.blocked if self.link is not None else None,
            last_error=self.last_error,
            last_error_at=self._last_error_at if self.last_error is not None else None,
            dials=self._attempts,
            generation=self._generation,
            outstanding=self._outstanding,
            restores=self._restores,
        )

    # Connecting and closing

    async def open(self, *, within: timedelta) -> None:
        broker = self._begin()
        until = self.clock.monotonic() + within.total_seconds()
        try:
            while broker.refuses_connections:
                self._attempts += 1
                self._record_error("the broker refuses connections")
                if self.is_past(until):
                    raise NotConnected(f"no connection to {self.endpoint} within {within}: {self.last_error}")
                pause = self._backoff.pause(self._attempts - 1)
                await self.wait_for_change(min(self.clock.monotonic() + pause, until))
                if self.phase is not Phase.CONNECTING:
                    raise ClosedError(f"{self.endpoint} was closed while it was connecting")
            self._connect(broker)
        except BaseException:
            if self.phase is Phase.CONNECTING:
                self._loop = self.broker = None
                self._enter_phase(Phase.CLOSED)
            raise

    async def open_at_once(self) -> None:
        self._begin()
        self._try_connect()

    def _begin(self) -> Broker:
        if self.state.phase not in (Phase.NEW, Phase.CLOSED):
            raise ClosedError(f"{self.endpoint} is open already")
        broker = self._bind(self.broker or self._find_broker())
        self._loop = asyncio.get_running_loop()
        self._tries = self._attempts = self._restores = 0
        self.applied = Topology()
        self._epoch = broker.wipes
        self._enter_phase(Phase.CONNECTING)
        return broker

    def _connect(self, broker: Broker) -> None:
        left = () if self.link is None else self.link.subscriptions
        self.link = BrokerLink(
            broker, self._name, lost=self._on_link_lost, changed=self._notify_change, restore=self._restore
        )
        self._attempts = 0
        self._connected_at = self.clock.monotonic()
        self._generation += 1
        broker.link(self.link, left)
        self._enter_phase(Phase.CONNECTED)
        if self._epoch != broker.wipes:
            self._restore()
        else:
            self._declare_again(private_part(self.applied))

    def _on_link_lost(self, link: ClientLink, reason: str) -> None:
        if link is not self.link or self.phase is not Phase.CONNECTED:
            return
        self._record_error(reason)
        if self.clock.monotonic() - self._connected_at >= STABLE_AFTER_SECONDS:
            self._tries = 0
        self._enter_phase(Phase.RECONNECTING)
        if self._tries == 0:
            self._try_connect()
        else:
            self._reconnect_timer = self.clock.call_later(self._backoff.pause(self._tries - 1), self._try_connect)

    def _try_connect(self) -> None:
        broker = self.broker
        if self.phase not in (Phase.CONNECTING, Phase.RECONNECTING) or broker is None:
            return
        self._tries += 1
        self._attempts += 1
        if broker.refuses_connections:
            self._record_error("the broker refuses connections")
            self._reconnect_timer = self.clock.call_later(self._backoff.pause(self._tries - 1), self._try_connect)
        else:
            self._connect(broker)

    def _restore(self) -> None:
        """Declare the applied topology again after the broker was wiped."""
        if self.link is not None and self.phase is Phase.CONNECTED:
            self._epoch = self.link.broker.wipes
            self._declare_again(self.applied)
            if self.applied != Topology():
                self._restores += 1
                self._notify_change()

    def _declare_again(self, topology: Topology) -> None:
        if self.link is None or topology == Topology():
            return
        try:
            apply(self.link.broker, self.link, topology, ApplyMode.CREATE)
        except AcemqError as error:
            log.error("the topology of %s could not be declared again: %s", self._name, error)

    async def close(self, grace: timedelta) -> None:
        if self.phase is Phase.CLOSED:
            return
        if self.phase is Phase.NEW:
            self.broker = None
            self._enter_phase(Phase.CLOSED)
            return
        self.check_loop()
        if self.phase is Phase.CLOSING:
            while self.phase is Phase.CLOSING:
                await self.wait_for_change(self.clock.monotonic() + grace.total_seconds())
            return
        self._enter_phase(Phase.CLOSING)
        until = self.clock.monotonic() + grace.total_seconds()
        try:
            for subscription in self._subscriptions():
                await subscription.stop()
            while self._outstanding and not self.is_past(until):
                await self.wait_for_change(until)
        finally:
            self._disconnect()
            self._enter_phase(Phase.CLOSED)

    def _disconnect(self) -> None:
        if self._reconnect_timer is not None:
            self._reconnect_timer.cancel()
        link = self.link
        self.link = None
        if link is not None:
            for subscription in tuple(link.subscriptions):
                link.broker.end(subscription)
            link.broker.unlink(link, None)
        # A named broker lives as long as a client refers to it.
        self.broker = self._reconnect_timer = None

    @contextmanager
    def publishing(self, count: int) -> Generator[None]:
        """Count that many publishes as outstanding during the block. `close` waits for them."""
        self._outstanding += count
        try:
            yield
        finally:
            self._outstanding -= count
            if self.phase is Phase.CLOSING:
                self._notify_change()

    def _subscriptions(self) -> tuple[Subscription, ...]:
        return () if self.link is None else tuple(self.link.subscriptions)

    # Phases

    def _enter_phase(self, phase: Phase) -> None:
        self.phase = phase
        self._since = self.clock.now()
        self._notify_change()

    def _notify_change(self) -> None:
        for waiter in tuple(self._waiters):
            resolve(waiter)
        state = self.state
        if self._on_change is not None and self._reported_state != (state.phase, state.blocked):
            self._reported_state = (state.phase, state.blocked)
            try:
                self._on_change(state)
            except Exception:
                log.exception("on_change of %s has failed", self._name)

    def _record_error(self, error: str) -> None:
        self.last_error = error
        self._last_error_at = self.clock.now()

    def is_past(self, until: float) -> bool:
        return self.clock.monotonic() >= until - CLOCK_RESOLUTION_SECONDS

    async def wait_for_change(self, until: float, waiter: asyncio.Future[None] | None = None) -> None:
        """Return when the phase or a control has changed, when `waiter` is resolved, or at `until`."""
        waiter = waiter or ClockWait()
        self._waiters.add(waiter)
        timer = self.clock.call_later(max(until - self.clock.monotonic(), 0.0), partial(resolve, waiter))
        try:
            await waiter
        finally:
            timer.cancel()
            self._waiters.discard(waiter)

    def check_loop(self) -> None:
        if asyncio.get_running_loop() is not self._loop:
            raise WrongLoop(f"{self.endpoint} belongs to the event loop that opened it; open another transport here")

    def check_open(self) -> None:
        if self.phase in (Phase.NEW, Phase.CLOSING, Phase.CLOSED):
            raise ClosedError(
                f"{self.endpoint} is {'not open yet' if self.phase is Phase.NEW else 'closed'}; open it first"
            )
        self.check_loop()

    async def wait_connected(self, until: float) -> BrokerLink:
        while True:
            self.check_open()
            if self.link is not None and self.link.alive:
                return self.link
            if self.is_past(until):
                raise NotConnected(f"no connection to {self.endpoint}: {self.last_error}")
            await self.wait_for_change(until)
