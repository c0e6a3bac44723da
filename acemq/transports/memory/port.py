"""The transport of one client: its connection to the broker, reconnecting, and the effects of planned faults."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import timedelta
from functools import partial
from math import ceil
from typing import TypeVar, assert_never
from weakref import WeakSet

from acemq._util.checks import check_range
from acemq.core.clock import ClockWait, Timer, check_duration, sleep
from acemq.core.retry import Backoff
from acemq.core.topology import Topology, without
from acemq.core.transport import (
    ApplyMode,
    Blocked,
    Capabilities,
    Delivery,
    Depth,
    Finding,
    Kind,
    NotConnected,
    Outgoing,
    Phase,
    Published,
    PublishResult,
    Renewal,
    Settled,
    Settlement,
    Sink,
    TimedOut,
    TransportError,
    TransportState,
    WrongLoop,
)
from acemq.errors import AcemqError, CapabilityError, ClosedError, ConfigurationError
from acemq.transports.base.arguments import check_mode, check_subscription
from acemq.transports.base.events import resolve
from acemq.transports.base.reconnecting import STABLE_AFTER_SECONDS
from acemq.transports.base.topology import private_part
from acemq.transports.memory import topology as memory_topology
from acemq.transports.memory.broker import Broker
from acemq.transports.memory.faults import Delay, Effect, Raises
from acemq.transports.memory.subscription import ClientLink, DeliveryHolder, Subscription, log
from acemq.transports.memory.timers import CLOCK_RESOLUTION_SECONDS

CALL_TIMEOUT_SECONDS = 10.0
"""Time limit of operations that get none from their caller."""

T = TypeVar("T")

_PUBLISHES_PER_TURN = 64
"""After this number of publishes in a row, the event loop gets a turn."""


class MemoryTransport:
    """A `Transport` to a memory broker. It keeps the broker until it is closed, and looks it up again when reopened."""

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
        self._broker: Broker | None = None
        self._bind(find())
        self._endpoint, self._name, self._backoff, self._on_change = endpoint, name, reconnect, on_change
        self._loop: asyncio.AbstractEventLoop | None = None
        self._link: ClientLink | None = None
        self._phase, self._since = Phase.NEW, self._clock.now()
        self._reported_state: tuple[Phase, str | None] = (Phase.NEW, None)
        self._last_error: str | None = None
        self._last_error_at = self._since
        self._generation = self._attempts = self._outstanding = self._restores = 0
        self._tries, self._connected_at = 0, 0.0
        self._epoch = 0
        self._publishes_in_turn = 0
        self._reconnect_timer: Timer | None = None
        self._applied = Topology()
        self._waiters: set[asyncio.Future[None]] = set()
        """Resolved at each change of phase or of the broker's controls."""
        self._warned: WeakSet[Delivery] = WeakSet()

    def _bind(self, broker: Broker) -> Broker:
        self._broker, self._clock = broker, broker.clock
        self._capabilities, self._title = broker.capabilities, broker.profile.title
        return broker

    def __repr__(self) -> str:
        return f"<MemoryTransport {self._endpoint} {self._phase}>"

    @property
    def capabilities(self) -> Capabilities:
        return self._capabilities

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        if self._broker is None:
            return self._capabilities
        if kind == "exchange":
            return self._broker.of_exchanges
        queue = self._broker.queues.get(name)
        return self._capabilities if queue is None else queue.capabilities

    @property
    def state(self) -> TransportState:
        cut = self._phase is Phase.CONNECTED and self._link is not None and not self._link.alive
        return TransportState(
            phase=Phase.RECONNECTING if cut else self._phase,
            since=self._since,
            endpoint=self._endpoint,
            blocked=self._link.broker.blocked if self._link is not None else None,
            last_error=self._last_error,
            last_error_at=self._last_error_at if self._last_error is not None else None,
            dials=self._attempts,
            generation=self._generation,
            outstanding=self._outstanding,
            restores=self._restores,
        )

    # Connecting and closing

    async def open(self, *, within: timedelta) -> None:
        broker = self._begin()
        until = self._clock.monotonic() + within.total_seconds()
        try:
            while broker.refuses_connections:
                self._attempts += 1
                self._record_error("the broker refuses connections")
                if self._is_past(until):
                    raise NotConnected(f"no connection to {self._endpoint} within {within}: {self._last_error}")
                pause = self._backoff.pause(self._attempts - 1)
                await self._wait_for_change(min(self._clock.monotonic() + pause, until))
                if self._phase is not Phase.CONNECTING:
                    raise ClosedError(f"{self._endpoint} was closed while it was connecting")
            self._connect(broker)
        except BaseException:
            if self._phase is Phase.CONNECTING:
                self._loop = self._broker = None
                self._enter_phase(Phase.CLOSED)
            raise

    async def open_at_once(self) -> None:
        self._begin()
        self._try_connect()

    def _begin(self) -> Broker:
        if self.state.phase not in (Phase.NEW, Phase.CLOSED):
            raise ClosedError(f"{self._endpoint} is open already")
        broker = self._bind(self._broker or self._find_broker())
        self._loop = asyncio.get_running_loop()
        self._tries = self._attempts = self._restores = 0
        self._applied, self._epoch = Topology(), broker.wipes
        self._enter_phase(Phase.CONNECTING)
        return broker

    def _connect(self, broker: Broker) -> None:
        left = () if self._link is None else self._link.subscriptions
        self._link = ClientLink(
            broker, self._name, lost=self._on_link_lost, changed=self._notify_change, restore=self._restore
        )
        self._attempts, self._connected_at = 0, self._clock.monotonic()
        self._generation += 1
        broker.link(self._link, left)
        self._enter_phase(Phase.CONNECTED)
        if self._epoch != broker.wipes:
            self._restore()
        else:
            self._declare_again(private_part(self._applied))

    def _on_link_lost(self, link: ClientLink, reason: str) -> None:
        if link is not self._link or self._phase is not Phase.CONNECTED:
            return
        self._record_error(reason)
        if self._clock.monotonic() - self._connected_at >= STABLE_AFTER_SECONDS:
            self._tries = 0
        self._enter_phase(Phase.RECONNECTING)
        if self._tries == 0:
            self._try_connect()
        else:
            self._reconnect_timer = self._clock.call_later(self._backoff.pause(self._tries - 1), self._try_connect)

    def _try_connect(self) -> None:
        broker = self._broker
        if self._phase not in (Phase.CONNECTING, Phase.RECONNECTING) or broker is None:
            return
        self._tries += 1
        self._attempts += 1
        if broker.refuses_connections:
            self._record_error("the broker refuses connections")
            self._reconnect_timer = self._clock.call_later(self._backoff.pause(self._tries - 1), self._try_connect)
        else:
            self._connect(broker)

    def _restore(self) -> None:
        """Declare the applied topology again after the broker was wiped."""
        if self._link is not None and self._phase is Phase.CONNECTED:
            self._epoch = self._link.broker.wipes
            self._declare_again(self._applied)
            if self._applied != Topology():
                self._restores += 1
                self._notify_change()

    def _declare_again(self, topology: Topology) -> None:
        if self._link is None or topology == Topology():
            return
        try:
            memory_topology.apply(self._link.broker, self._link, topology, ApplyMode.CREATE)
        except AcemqError as error:
            log.error("the topology of %s could not be declared again: %s", self._name, error)

    async def close(self, grace: timedelta = timedelta(seconds=5)) -> None:
        if self._phase is Phase.CLOSED:
            return
        if self._phase is Phase.NEW:
            self._broker = None
            self._enter_phase(Phase.CLOSED)
            return
        self._check_loop()
        if self._phase is Phase.CLOSING:
            while self._phase is Phase.CLOSING:
                await self._wait_for_change(self._clock.monotonic() + grace.total_seconds())
            return
        self._enter_phase(Phase.CLOSING)
        until = self._clock.monotonic() + grace.total_seconds()
        try:
            for subscription in self._subscriptions():
                await subscription.stop()
            while self._outstanding and not self._is_past(until):
                await self._wait_for_change(until)
        finally:
            self._disconnect()
            self._enter_phase(Phase.CLOSED)

    def _disconnect(self) -> None:
        if self._reconnect_timer is not None:
            self._reconnect_timer.cancel()
        link, self._link = self._link, None
        if link is not None:
            for subscription in tuple(link.subscriptions):
                link.broker.end(subscription)
            link.broker.unlink(link, None)
        # A named broker lives as long as a client refers to it.
        self._broker = self._reconnect_timer = None

    def _subscriptions(self) -> tuple[Subscription, ...]:
        return () if self._link is None else tuple(self._link.subscriptions)

    # Phases

    def _enter_phase(self, phase: Phase) -> None:
        self._phase, self._since = phase, self._clock.now()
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
        self._last_error, self._last_error_at = error, self._clock.now()

    def _is_past(self, until: float) -> bool:
        return self._clock.monotonic() >= until - CLOCK_RESOLUTION_SECONDS

    async def _wait_for_change(self, until: float, waiter: asyncio.Future[None] | None = None) -> None:
        """Return when the phase or a control has changed, when `waiter` is resolved, or at `until`."""
        waiter = waiter or ClockWait()
        self._waiters.add(waiter)
        timer = self._clock.call_later(max(until - self._clock.monotonic(), 0.0), partial(resolve, waiter))
        try:
            await waiter
        finally:
            timer.cancel()
            self._waiters.discard(waiter)

    def _check_loop(self) -> None:
        if asyncio.get_running_loop() is not self._loop:
            raise WrongLoop(f"{self._endpoint} belongs to the event loop that opened it; open another transport here")

    def _check_open(self) -> None:
        if self._phase in (Phase.NEW, Phase.CLOSING, Phase.CLOSED):
            raise ClosedError(
                f"{self._endpoint} is {'not open yet' if self._phase is Phase.NEW else 'closed'}; open it first"
            )
        self._check_loop()

    async def _wait_connected(self, until: float) -> ClientLink:
        while True:
            self._check_open()
            if self._link is not None and self._link.alive:
                return self._link
            if self._is_past(until):
                raise NotConnected(f"no connection to {self._endpoint}: {self._last_error}")
            await self._wait_for_change(until)

    async def _call(self, verb: str, subject: object, act: Callable[[ClientLink], T]) -> T:
        """Run an operation: wait for the connection, apply planned faults, then act."""
        self._check_open()
        until = self._clock.monotonic() + CALL_TIMEOUT_SECONDS
        effect = await self._apply_fault(verb, subject, await self._wait_connected(until), until)
        result = act(await self._wait_connected(until))
        if effect == "lose_answer":
            raise TimedOut(f"no answer to {verb}")
        return result

    async def _apply_fault(self, verb: str, subject: object, link: ClientLink, until: float) -> Effect | None:
        while verb in link.broker.stalled:
            if self._is_past(until):
                raise TimedOut(f"no answer to {verb} within its limit")
            await self._wait_for_change(until)
            self._check_open()
        effect = link.broker.faults.take(verb, subject)
        match effect:
            case "refuse" | "fail":
                raise TransportError(f"{verb} has failed, as a test asked")
            case Raises(error):
                raise error
            case Delay(by):
                await sleep(self._clock, by.total_seconds())
            case "lose_answer" | None:
                pass
            case _:
                assert_never(effect)
        return effect

    # Publishing

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        link = self._link
        is_undisturbed = self._phase is Phase.CONNECTED and link is not None and link.alive and not link.broker.switched
        if link is None or not is_undisturbed or transaction is not None:
            return await self._publish_with_faults(batch, within, transaction)
        if asyncio.get_running_loop() is not link.loop:
            self._check_loop()
        self._publishes_in_turn += 1
        if self._publishes_in_turn >= _PUBLISHES_PER_TURN:
            # Publishing never waits here. A program that publishes in a loop would keep its consumers from running.
            self._publishes_in_turn = 0
            await asyncio.sleep(0)
            return await self.publish(batch, within=within, transaction=transaction)
        return link.broker.publish(batch)

    async def _publish_with_faults(
        self, batch: Sequence[Outgoing], within: timedelta, transaction: object | None
    ) -> Sequence[PublishResult]:
        self._check_open()
        if transaction is not None:
            return _same_result(batch, Published.REFUSED, CapabilityError(self._title, "transactions", "transaction"))
        until = self._clock.monotonic() + within.total_seconds()
        self._outstanding += len(batch)
        try:
            return await self._publish_when_possible(batch, until)
        finally:
            self._outstanding -= len(batch)
            if self._phase is Phase.CLOSING:
                self._notify_change()

    async def _publish_when_possible(self, batch: Sequence[Outgoing], until: float) -> Sequence[PublishResult]:
        try:
            link = await self._wait_connected(until)
        except (NotConnected, ClosedError) as error:
            return _same_result(batch, Published.REFUSED, NotConnected(str(error)))
        broker = link.broker
        if broker.blocked is not None:
            return _same_result(batch, Published.REFUSED, Blocked(broker.blocked))
        while "publish" in broker.stalled and link.alive and not self._is_past(until):
            await self._wait_for_change(until)
        effects = [broker.faults.take("publish", message) for message in batch]
        for effect in effects:
            if isinstance(effect, Raises):
                raise effect.error
        wait = max((effect.by.total_seconds() for effect in effects if isinstance(effect, Delay)), default=0.0)
        left = until - self._clock.monotonic()
        await sleep(self._clock, min(wait, left))
        if not link.alive:
            return _same_result(
                batch,
                Published.FAILED,
                NotConnected(f"the connection to {self._endpoint} was lost: {self._last_error}"),
            )
        if "publish" in broker.stalled or wait > left:
            return _same_result(batch, Published.FAILED, TimedOut("no confirm within the time"))
        published = [
            message for message, effect in zip(batch, effects, strict=True) if effect not in ("refuse", "fail")
        ]
        done = iter(broker.publish(published))
        return [_FAULTY_RESULTS[effect](done) if isinstance(effect, str) else next(done) for effect in effects]

    # Receiving

    async def subscribe(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        exclusive: bool = False,
        lease: timedelta | None = None,
        options: Mapping[str, object] | None = None,
    ) -> Subscription:
        check_subscription(self._title, prefetch, options)
        if exclusive and not self._capabilities.exclusive:
            raise CapabilityError(self._title, "exclusive consumers", "exclusive=True")
        seconds = self._lease(lease)

        def register(link: ClientLink) -> Subscription:
            subscription = Subscription(link, queue, sink, prefetch=prefetch, exclusive=exclusive, lease=seconds)
            link.broker.subscribe(subscription)
            return subscription

        return await self._call("subscribe", queue, register)

    async def pull(
        self, queue: str, *, most: int, wait: timedelta, lease: timedelta | None = None
    ) -> Sequence[Delivery]:
        check_range("most", most, 1)
        seconds = self._lease(lease)
        self._check_open()
        until = self._clock.monotonic() + wait.total_seconds()
        effect = await self._apply_fault(
            "pull", queue, await self._wait_connected(until), max(until, self._clock.monotonic() + CALL_TIMEOUT_SECONDS)
        )
        while True:
            link = await self._wait_connected(until)
            waiter: ClockWait[None] | None = None if self._is_past(until) else ClockWait(loop=link.loop)
            taken = link.broker.pull(queue, most, DeliveryHolder(link, seconds, link.pulled), waiter)
            if effect == "lose_answer":
                raise TimedOut("no answer to pull")
            if taken or waiter is None:
                return taken
            try:
                await self._wait_for_change(until, waiter)
            except asyncio.CancelledError:
                link.broker.stop_waiting(queue, waiter, pass_on=True)
                raise
            link.broker.stop_waiting(queue, waiter)

    def _lease(self, lease: timedelta | None) -> float | None:
        """Return the lease in seconds, rounded up to the step."""
        if lease is None:
            return None
        terms = self._capabilities.lease
        if terms is None:
            raise CapabilityError(
                self._title, "leases", f"lease={lease}", "A delivery stays unacknowledged until its connection is lost"
            )
        lease = check_duration("lease", lease)
        if not terms.shortest <= lease <= terms.longest:
            raise ConfigurationError(f"lease={lease} must be at least {terms.shortest} and at most {terms.longest}")
        return ceil(lease / terms.step) * terms.step.total_seconds()

    # Settling

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        link = self._link
        if link is None:
            results: Sequence[Settled] = [Settled.STALE] * len(batch)
        else:
            if asyncio.get_running_loop() is not link.loop:
                self._check_loop()
            if link.broker.switched:
                results = await self._settle_with_faults(batch, link)
            else:
                results = link.broker.settle(batch, link)
        if Settled.STALE in results:
            self._warn_of_stale(batch, results)
        return results

    async def _settle_with_faults(self, batch: Sequence[Settlement], link: ClientLink) -> Sequence[Settled]:
        until = self._clock.monotonic() + CALL_TIMEOUT_SECONDS
        while "settle" in link.broker.stalled and link.alive:
            if self._is_past(until):
                return [Settled.FAILED] * len(batch)
            await self._wait_for_change(until)
        if not link.alive:
            return link.broker.settle(batch, link)
        results: list[Settled] = []
        for item in batch:
            try:
                effect = await self._apply_fault("settle", item, link, until)
            except TransportError:
                results.append(Settled.FAILED)
                continue
            (result,) = link.broker.settle([item], link)
            results.append(Settled.FAILED if effect == "lose_answer" else result)
        return results

    def _warn_of_stale(self, batch: Sequence[Settlement], results: Sequence[Settled]) -> None:
        for item, result in zip(batch, results, strict=True):
            if result is Settled.STALE and item.delivery not in self._warned:
                self._warned.add(item.delivery)
                log.warning(
                    "%s of message %r from %r came too late: the broker no longer holds it for this delivery",
                    item.verb,
                    item.delivery.message_id,
                    item.delivery.queue,
                )

    async def renew(self, batch: Sequence[Delivery], lease: timedelta) -> Sequence[Renewal]:
        self._check_open()
        terms = self._capabilities.lease
        if terms is None or not terms.renewable:
            lacks = "no leases" if terms is None else "leases that are not renewed"
            return [Renewal("failed", error=TransportError(f"this broker has {lacks}")) for _ in batch]
        seconds = self._lease(lease) or 0.0
        until = self._clock.monotonic() + CALL_TIMEOUT_SECONDS
        link = await self._wait_connected(until)
        results: list[Renewal] = []
        for delivery in batch:
            try:
                effect = await self._apply_fault("renew", delivery, link, until)
            except TransportError as error:
                results.append(Renewal("failed", error=error))
                continue
            result = link.broker.renew(delivery, seconds, link)
            results.append(
                Renewal("failed", error=TimedOut("no answer to renew")) if effect == "lose_answer" else result
            )
        return results

    # Topology

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        check_mode(mode)

        def apply(link: ClientLink) -> list[Finding]:
            findings = memory_topology.apply(link.broker, link, topology, mode)
            if mode is ApplyMode.CREATE:
                self._applied |= topology
            return findings

        return await self._call("apply", topology, apply)

    async def depth(self, queue: str) -> Depth:
        self._check_open()
        has = self._capabilities.depth
        if has == "none":
            raise CapabilityError(self._title, "depth", f"depth({queue!r})")

        def count(link: ClientLink) -> Depth:
            ready, held, delayed = link.broker.depth(queue)
            counts = (held, delayed) if has != "ready" else (None, None)
            return Depth(ready=ready, held=counts[0], delayed=counts[1], exact=has == "exact", at=self._clock.now())

        return await self._call("depth", queue, count)

    def count_bound(self, exchange: str, key: str) -> int:
        assert self._broker is not None
        with self._broker.lock:
            found = self._broker.exchanges.get(exchange)
            return 0 if found is None else len(found.route(key))

    async def exists(self, name: str, kind: Kind = "queue") -> bool:
        return await self._call(
            "exists", name, lambda link: name in (link.broker.queues if kind == "queue" else link.broker.exchanges)
        )

    async def is_claimed(self, queue: str) -> bool:
        return await self._call("is_claimed", queue, lambda link: bool(link.broker.queue(queue, link).subscriptions))

    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool:
        def delete(link: ClientLink) -> bool:
            deleted = link.broker.delete(name, kind, only_if_empty, link)
            if deleted:
                self._applied = without(self._applied, kind, name)
            return deleted

        return await self._call("delete", name, delete)

    async def purge(self, queue: str) -> int | None:
        count = await self._call("purge", queue, lambda link: link.broker.purge(queue, link))
        return count if self._capabilities.depth in ("exact", "ready") else None


def _refuse(done: Iterator[PublishResult]) -> PublishResult:
    return PublishResult(Published.REFUSED, TransportError("refused, as a test asked"))


def _fail(done: Iterator[PublishResult]) -> PublishResult:
    return PublishResult(Published.FAILED, TransportError("failed, as a test asked"))


def _lose_answer(done: Iterator[PublishResult]) -> PublishResult:
    next(done)
    return PublishResult(Published.FAILED, TimedOut("no confirm within the time"))


_FAULTY_RESULTS = {"refuse": _refuse, "fail": _fail, "lose_answer": _lose_answer}


def _same_result(batch: Sequence[Outgoing], outcome: Published, error: AcemqError) -> Sequence[PublishResult]:
    return [PublishResult(outcome, error)] * len(batch)
