"""The transport of one client: its operations on a memory broker, and the effects of planned faults on them."""

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import timedelta
from math import ceil
from typing import assert_never
from weakref import WeakSet

from acemq._util.checks import check_range
from acemq.core.clock import ClockWait, check_duration, sleep
from acemq.core.optional_parts import Unbinding
from acemq.core.topology import Binding, Topology, without, without_binding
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
)
from acemq.errors import AcemqError, CapabilityError, ClosedError, ConfigurationError
from acemq.transports.base.options import check_mode, check_subscription
from acemq.transports.memory import topology as memory_topology
from acemq.transports.memory.broker import BrokerLink
from acemq.transports.memory.connection import MemoryConnection
from acemq.transports.memory.faults import Delay, Effect, Raises
from acemq.transports.memory.headers import check_headers
from acemq.transports.memory.queues import DeliveryHolder, Subscription, log

CALL_TIMEOUT_SECONDS = 10.0
"""Time limit of operations that get none from their caller."""


_PUBLISHES_PER_TURN = 64
"""After this number of publishes in a row, the event loop gets a turn."""


class MemoryTransport:
    """A `Transport` to a memory broker."""

    def __init__(self, connection: MemoryConnection) -> None:
        self._connection = connection
        self._publishes_in_turn = 0
        self._warned: WeakSet[Delivery] = WeakSet()

    def __repr__(self) -> str:
        return f"<MemoryTransport {self._connection.endpoint} {self._connection.phase}>"

    @property
    def capabilities(self) -> Capabilities:
        return self._connection.capabilities

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        connection = self._connection
        if connection.broker is None:
            return connection.capabilities
        if kind == "exchange":
            return connection.broker.of_exchanges
        queue = connection.broker.queues.get(name)
        return connection.capabilities if queue is None else queue.capabilities

    @property
    def state(self) -> TransportState:
        return self._connection.state

    async def open(self, *, within: timedelta) -> None:
        await self._connection.open(within=within)

    async def open_at_once(self) -> None:
        await self._connection.open_at_once()

    async def close(self, grace: timedelta = timedelta(seconds=5)) -> None:
        await self._connection.close(grace)

    # Planned faults

    async def _call[T](self, verb: str, subject: object, act: Callable[[BrokerLink], T]) -> T:
        """Run an operation: wait for the connection, apply planned faults, then act."""
        connection = self._connection
        connection.check_open()
        until = connection.clock.monotonic() + CALL_TIMEOUT_SECONDS
        effect = await self._apply_fault(verb, subject, await connection.wait_connected(until), until)
        result = act(await connection.wait_connected(until))
        if effect == "lose_answer":
            raise TimedOut(f"no answer to {verb}")
        return result

    async def _apply_fault(self, verb: str, subject: object, link: BrokerLink, until: float) -> Effect | None:
        connection = self._connection
        while verb in link.broker.stalled:
            if connection.is_past(until):
                raise TimedOut(f"no answer to {verb} within its limit")
            await connection.wait_for_change(until)
            connection.check_open()
        effect = link.broker.faults.take(verb, subject)
        match effect:
            case "refuse" | "fail":
                raise TransportError(f"{verb} has failed, as a test asked")
            case Raises(error):
                raise error
            case Delay(by):
                await sleep(connection.clock, by.total_seconds())
            case "lose_answer" | None:
                pass
            case _:
                assert_never(effect)
        return effect

    # Publishing

    def size_of(self, message: Outgoing, /) -> int:
        _, of_headers, _ = check_headers(message.headers)
        return of_headers + len(message.body)

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        connection = self._connection
        link = connection.link
        is_undisturbed = (
            connection.phase is Phase.CONNECTED and link is not None and link.alive and not link.broker.switched
        )
        if link is None or not is_undisturbed or transaction is not None:
            return await self._publish_with_faults(batch, within, transaction)
        if asyncio.get_running_loop() is not link.loop:
            connection.check_loop()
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
        connection = self._connection
        connection.check_open()
        if transaction is not None:
            return _same_result(
                batch, Published.REFUSED, CapabilityError(connection.title, "transactions", "transaction")
            )
        until = connection.clock.monotonic() + within.total_seconds()
        with connection.publishing(len(batch)):
            return await self._publish_when_possible(batch, until)

    async def _publish_when_possible(self, batch: Sequence[Outgoing], until: float) -> Sequence[PublishResult]:
        connection = self._connection
        try:
            link = await connection.wait_connected(until)
        except (NotConnected, ClosedError) as error:
            return _same_result(batch, Published.REFUSED, NotConnected(str(error)))
        broker = link.broker
        if broker.blocked is not None:
            return _same_result(batch, Published.REFUSED, Blocked(broker.blocked))
        while "publish" in broker.stalled and link.alive and not connection.is_past(until):
            await connection.wait_for_change(until)
        effects = [broker.faults.take("publish", message) for message in batch]
        for effect in effects:
            if isinstance(effect, Raises):
                raise effect.error
        wait = max((effect.by.total_seconds() for effect in effects if isinstance(effect, Delay)), default=0.0)
        left = until - connection.clock.monotonic()
        await sleep(connection.clock, min(wait, left))
        if not link.alive:
            return _same_result(
                batch,
                Published.FAILED,
                NotConnected(f"the connection to {connection.endpoint} was lost: {connection.last_error}"),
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
        connection = self._connection
        check_subscription(connection.title, prefetch, options)
        if exclusive and not connection.capabilities.exclusive:
            raise CapabilityError(connection.title, "exclusive consumers", "exclusive=True")
        seconds = self._lease(lease)

        def register(link: BrokerLink) -> Subscription:
            subscription = Subscription(
                link.broker, link, queue, sink, prefetch=prefetch, exclusive=exclusive, lease=seconds
            )
            link.broker.subscribe(subscription)
            return subscription

        return await self._call("subscribe", queue, register)

    async def pull(
        self, queue: str, *, most: int, wait: timedelta, lease: timedelta | None = None
    ) -> Sequence[Delivery]:
        connection = self._connection
        check_range("most", most, 1)
        seconds = self._lease(lease)
        connection.check_open()
        until = connection.clock.monotonic() + wait.total_seconds()
        effect = await self._apply_fault(
            "pull",
            queue,
            await connection.wait_connected(until),
            max(until, connection.clock.monotonic() + CALL_TIMEOUT_SECONDS),
        )
        while True:
            link = await connection.wait_connected(until)
            waiter: ClockWait[None] | None = None if connection.is_past(until) else ClockWait(loop=link.loop)
            taken = link.broker.pull(queue, most, DeliveryHolder(link, seconds, link.pulled), waiter)
            if effect == "lose_answer":
                raise TimedOut("no answer to pull")
            if taken or waiter is None:
                return taken
            try:
                await connection.wait_for_change(until, waiter)
            except asyncio.CancelledError:
                link.broker.stop_waiting(queue, waiter, pass_on=True)
                raise
            link.broker.stop_waiting(queue, waiter)

    def _lease(self, lease: timedelta | None) -> float | None:
        """Return the lease in seconds, rounded up to the step."""
        if lease is None:
            return None
        terms = self._connection.capabilities.lease
        if terms is None:
            raise CapabilityError(
                self._connection.title,
                "leases",
                f"lease={lease}",
                "A delivery stays unacknowledged until its connection is lost",
            )
        lease = check_duration("lease", lease)
        if not terms.shortest <= lease <= terms.longest:
            raise ConfigurationError(f"lease={lease} must be at least {terms.shortest} and at most {terms.longest}")
        return ceil(lease / terms.step) * terms.step.total_seconds()

    # Settling

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        link = self._connection.link
        if link is None:
            results: Sequence[Settled] = [Settled.STALE] * len(batch)
        else:
            if asyncio.get_running_loop() is not link.loop:
                self._connection.check_loop()
            if link.broker.switched:
                results = await self._settle_with_faults(batch, link)
            else:
                results = link.broker.settle(batch, link)
        if Settled.STALE in results:
            self._warn_of_stale(batch, results)
        return results

    async def _settle_with_faults(self, batch: Sequence[Settlement], link: BrokerLink) -> Sequence[Settled]:
        connection = self._connection
        until = connection.clock.monotonic() + CALL_TIMEOUT_SECONDS
        while "settle" in link.broker.stalled and link.alive:
            if connection.is_past(until):
                return [Settled.FAILED] * len(batch)
            await connection.wait_for_change(until)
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
        connection = self._connection
        connection.check_open()
        terms = connection.capabilities.lease
        if terms is None or not terms.renewable:
            lacks = "no leases" if terms is None else "leases that are not renewed"
            return [Renewal("failed", error=TransportError(f"this broker has {lacks}")) for _ in batch]
        seconds = self._lease(lease) or 0.0
        until = connection.clock.monotonic() + CALL_TIMEOUT_SECONDS
        link = await connection.wait_connected(until)
        results: list[Renewal] = []
        for delivery in batch:
            try:
                effect = await self._apply_fault("renew", delivery, link, until)
            except TransportError as error:
                results.append(Renewal("failed", error=error))
                continue
            result = link.broker.renew(delivery, seconds, link)
            if effect == "lose_answer":
                result = Renewal("failed", error=TimedOut("no answer to renew"))
            results.append(result)
        return results

    # Topology

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        check_mode(mode)

        def apply(link: BrokerLink) -> list[Finding]:
            findings = memory_topology.apply(link.broker, link, topology, mode)
            if mode is ApplyMode.CREATE:
                self._connection.applied |= topology
            return findings

        return await self._call("apply", topology, apply)

    async def depth(self, queue: str) -> Depth:
        connection = self._connection
        connection.check_open()
        has = connection.capabilities.depth
        if has == "none":
            raise CapabilityError(connection.title, "depth", f"depth({queue!r})")

        def count(link: BrokerLink) -> Depth:
            ready, held, delayed = link.broker.depth(queue)
            counts = (held, delayed) if has != "ready" else (None, None)
            return Depth(
                ready=ready, held=counts[0], delayed=counts[1], exact=has == "exact", at=connection.clock.now()
            )

        return await self._call("depth", queue, count)

    def count_bound(self, exchange: str, key: str) -> int:
        connection = self._connection
        assert connection.broker is not None
        with connection.broker.lock:
            found = connection.broker.exchanges.get(exchange)
            return 0 if found is None else len(found.route(key))

    async def exists(self, name: str, kind: Kind = "queue") -> bool:
        return await self._call(
            "exists", name, lambda link: name in (link.broker.queues if kind == "queue" else link.broker.exchanges)
        )

    async def is_claimed(self, queue: str) -> bool:
        return await self._call("is_claimed", queue, lambda link: bool(link.broker.queue(queue, link).subscriptions))

    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool:
        def delete(link: BrokerLink) -> bool:
            deleted = link.broker.delete(name, kind, only_if_empty, link)
            if deleted:
                self._connection.applied = without(self._connection.applied, kind, name)
            return deleted

        return await self._call("delete", name, delete)

    def stored_bindings_of(self, queue: str, /) -> Sequence[Binding]:
        assert self._connection.broker is not None
        return memory_topology.bindings_of(self._connection.broker, queue)

    async def unbind(self, request: Unbinding, /) -> bool:
        def unbind(link: BrokerLink) -> bool:
            self._connection.applied = without_binding(self._connection.applied, request.binding)
            return memory_topology.unbind(link.broker, request.binding)

        return await self._call("delete", request.binding.queue, unbind)

    async def purge(self, queue: str) -> int | None:
        count = await self._call("purge", queue, lambda link: link.broker.purge(queue, link))
        return count if self._connection.capabilities.depth in ("exact", "ready") else None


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
