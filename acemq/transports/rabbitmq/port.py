"""The RabbitMQ transport: two connections, a publisher, subscriptions, and the methods of `acemq.transport.Transport`.

Two connections, because RabbitMQ stops reading from one that publishes while it is short of memory or disk. It would
not read acknowledgements on it either, and would deliver finished messages again.
"""

import asyncio
import logging
from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from functools import partial
from itertools import count
from typing import Any

from msgspec.structs import replace

from acemq._util.aio import shielded, supervise
from acemq._util.checks import check_range
from acemq.core.clock import Clock, check_duration
from acemq.core.optional_parts import Unbinding
from acemq.core.retry import Backoff
from acemq.core.security.exposure import exposure_notes, warn_if_exposed
from acemq.core.topology import Topology
from acemq.core.topology.names import ordered_queue_of
from acemq.core.transport import (
    ApplyMode,
    Capabilities,
    Delivery,
    Depth,
    Finding,
    Kind,
    NotConnected,
    Outgoing,
    Phase,
    PublishResult,
    QueueUnavailable,
    Renewal,
    Settled,
    Settlement,
    Sink,
    TransportError,
    TransportState,
)
from acemq.errors import AcemqError, CapabilityError, ConfigurationError
from acemq.transports.base.life_cycle import LifeCycle
from acemq.transports.base.options import check_mode
from acemq.transports.base.reconnecting import FailureLog

from . import capabilities, frames, unacked
from .address import Authenticator, BrokerAddress
from .availability import is_orphaned
from .connection import ANSWER_TIMEOUT_SECONDS
from .exclusive import ExclusiveLock, MarkerWatch, ReaderLock, is_in_use
from .prefetch_mark import MAX_PREFETCH, delete_mark
from .publisher import AmqpPublisher
from .pull import PullerPool
from .reconnector import Reconnector
from .subscribe_options import SubscribeOptions
from .subscription import Subscription
from .topology import DeclaredTopology
from .unseen import UnseenDeliveries

log = logging.getLogger("acemq.rabbitmq")


class _OpenTransport:
    """The parts of an open transport. They belong to one event loop."""

    def __init__(
        self,
        reconnectors: Sequence[Reconnector],
        authenticator: Authenticator,
        clock: Clock,
        capabilities_of: Callable[[str], Capabilities],
    ) -> None:
        self.loop = asyncio.get_running_loop()
        self.authenticator = authenticator
        self.reconnectors = reconnectors
        self.topology = DeclaredTopology(self.reconnectors[-1], clock)
        self.publisher = AmqpPublisher(self.reconnectors[0], clock, check_exchange=self.topology.check_exchange)
        self.is_orphaned = partial(is_orphaned, self.publisher)
        self.subscriptions: set[Subscription] = set()
        self.exclusive_locks: dict[str, ExclusiveLock] = {}
        self.marker_watches: dict[str, MarkerWatch] = {}
        """`is_claimed` keeps one watch for each queue."""
        self.unseen = UnseenDeliveries(self.publisher, self.reconnectors[-1], clock, capabilities_of)
        self.pullers = PullerPool(self.reconnectors[-1], self.topology, self.unseen)
        self.publisher_task: asyncio.Task[None] | None = None
        self._abandoned: dict[asyncio.Task[None], str] = {}
        """The tasks that cancelled calls of `subscribe` still have to finish, each with its queue."""

    async def run_shielded[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Finish work with the broker even if the caller is cancelled."""
        return await self.reconnectors[-1].run_shielded(work)

    async def subscribe(self, subscription: Subscription) -> None:
        """Open a subscription. If the caller is cancelled, it is closed in the background."""
        self.subscriptions.add(subscription)
        opening = self.reconnectors[-1].track(subscription.open(ANSWER_TIMEOUT_SECONDS))
        try:
            await shielded(opening)
        except asyncio.CancelledError:
            for task in (opening, subscription.abandon()):
                self._abandoned[task] = subscription.queue
                task.add_done_callback(self._abandoned.pop)
            raise

    async def delete(self, name: str, kind: Kind, *, only_if_empty: bool) -> bool:
        # RabbitMQ 3.10 closes the whole connection if a stream is deleted while it starts a consumer of it.
        if abandoned := [task for task, queue in self._abandoned.items() if queue == name]:
            await asyncio.wait(abandoned, timeout=ANSWER_TIMEOUT_SECONDS)
        is_deleted = await self.topology.delete(name, kind, only_if_empty=only_if_empty)
        connection = self.reconnectors[-1].connection
        if is_deleted and kind == "queue" and ordered_queue_of(name) and connection is not None:
            with suppress(TransportError):  # A mark that is left over does no harm.
                await delete_mark(connection, name)
        return is_deleted

    async def open(self, within: float) -> None:
        try:
            async with asyncio.TaskGroup() as tasks:
                for reconnector in self.reconnectors:
                    tasks.create_task(reconnector.open(within))
        except BaseExceptionGroup as failures:
            raise failures.exceptions[0] from None
        self._start_publisher()
        await self.publisher.wait_until_ready()

    def open_at_once(self) -> None:
        for reconnector in self.reconnectors:
            reconnector.open_at_once()
        self._start_publisher()

    def _start_publisher(self) -> None:
        self.publisher_task = supervise(self.publisher.run, "acemq keeps a channel to publish on")

    async def close(self, grace: float) -> None:
        deadline = self.loop.time() + grace
        with suppress(TimeoutError):
            async with asyncio.timeout_at(deadline):
                await asyncio.gather(*(subscription.stop() for subscription in self.subscriptions))
                await self.pullers.wait_for_answers()
                await self.unseen.wait_until_idle()
                await self.publisher.wait_until_idle()
        unsaved = [subscription.close() for subscription in self.subscriptions if subscription.may_lose_settlements]
        closing = [self.reconnectors[-1].track(close) for close in (*unsaved, *self.pullers.pending_closes())]
        if closing:
            await asyncio.wait(closing, timeout=max(deadline - self.loop.time(), 0.5))
        await self.disconnect(0.5)

    async def abandon(self) -> None:
        """Clean up after an `open` that has failed or was cancelled."""
        await self.disconnect(0)

    async def disconnect(self, within: float) -> None:
        self.publisher.close()
        for subscription in list(self.subscriptions):
            subscription.forget()
        if self.publisher_task is not None:
            self.publisher_task.cancel()
            await asyncio.wait({self.publisher_task})
        # Closing a connection requeues its unsettled deliveries in place, after what was settled.
        await asyncio.gather(*(reconnector.close(within) for reconnector in self.reconnectors))
        self.authenticator.close()


class RabbitMQTransport(LifeCycle[_OpenTransport]):
    """A `Transport` on RabbitMQ."""

    def __init__(
        self,
        address: BrokerAddress,
        *,
        name: str,
        authenticator: Authenticator,
        clock: Clock,
        reconnect: Backoff,
        on_change: Callable[[TransportState], None] | None,
        connections: int,
    ) -> None:
        super().__init__(name, clock, on_change, log)
        self._address = address
        self._authenticator = authenticator
        self._reconnect = reconnect
        self._connections = connections
        self._capabilities = capabilities.SHARED_CONNECTION if connections == 1 else capabilities.SEPARATE_CONNECTIONS
        notes = (*self._capabilities.notes, *exposure_notes(authenticator.tls))
        self._capabilities = replace(self._capabilities, notes=notes)
        self._generation = 0
        self._publishing_generation = 0
        self._subscription_numbers = count(1)

    def __repr__(self) -> str:
        return f"<RabbitMQ {self.state.endpoint} {self._phase}>"

    # State

    @property
    def capabilities(self) -> Capabilities:
        return self._capabilities

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        declared = self._parts.topology.declaration_of(kind, name) if self._parts is not None else None
        return self._capabilities if declared is None else capabilities.of(declared, self._capabilities)

    @property
    def state(self) -> TransportState:
        parts = self._parts
        reconnectors: Sequence[Reconnector] = parts.reconnectors if parts is not None else ()
        failed = max(
            (reconnector for reconnector in reconnectors if reconnector.last_error_at), key=_failed_at, default=None
        )
        publishing = reconnectors[0].connection if reconnectors else None
        return TransportState(
            phase=self._phase,
            since=self._since,
            endpoint=reconnectors[0].endpoint
            if reconnectors
            else ",".join(map(self._address.endpoint, self._address.hosts)),
            blocked=publishing.blocked if publishing is not None else None,
            last_error=failed.last_error if failed is not None else None,
            last_error_at=failed.last_error_at if failed is not None else None,
            terminal=any(reconnector.has_failed_permanently for reconnector in reconnectors),
            dials=max((reconnector.attempts for reconnector in reconnectors), default=0),
            generation=self._generation,
            outstanding=parts.publisher.outstanding if parts is not None else 0,
            restores=sum(reconnector.restores for reconnector in reconnectors),
            publishes_apart=len(reconnectors) > 1 and reconnectors[0].phase is Phase.CONNECTED,
        )

    def _connections_changed(self) -> None:
        if self._parts is not None:
            phases = {reconnector.phase for reconnector in self._parts.reconnectors}
            if (generation := self._parts.reconnectors[0].generation) != self._publishing_generation:
                self._publishing_generation = generation
                # A send that has waited may first have to ask for a queue, which takes the other connection.
                self._parts.reconnectors[-1].end_pause()
        else:
            phases = set[Phase]()
        if self._is_open and phases == {Phase.CONNECTED}:
            if self._phase is not Phase.CONNECTED:
                self._generation += 1
            self._enter_phase(Phase.CONNECTED)
        else:
            self._enter_phase(Phase.RECONNECTING if self._phase is Phase.CONNECTED else self._phase)

    # Opening and closing

    def _make_parts(self) -> _OpenTransport:
        self._warn_if_insecure()
        reconnectors = self._make_reconnectors(self._connections_changed)
        return _OpenTransport(reconnectors, self._authenticator, self._clock, partial(self.capabilities_of, "queue"))

    def _not_reached(self, parts: _OpenTransport, seconds: float) -> NotConnected:
        last = next((each.last_error for each in parts.reconnectors if each.last_error), "no answer")
        hosts = list(map(self._address.endpoint, self._address.hosts))
        where = f"no broker reached at {', '.join(hosts)} within {seconds:g} s. Is it running there?"
        return NotConnected(f"{where} Last: {last}", hosts=hosts, last=last)

    def _make_reconnectors(self, changed: Callable[[], None]) -> Sequence[Reconnector]:
        """Make a reconnector for each connection. The first publishes, the last consumes."""
        if self._connections == 2:
            names = [f"{self._name} publish", f"{self._name} consume"]
        else:
            names = [self._name]
        failures = FailureLog(log)
        return [
            Reconnector(each, self._address, self._authenticator, self._clock, self._reconnect, changed, failures)
            for each in names
        ]

    def _warn_if_insecure(self) -> None:
        """Warn about a connection that can be read or changed on its way."""
        hosts = [host.name for host in self._address.hosts]
        warn_if_exposed(log, hosts, self._authenticator.tls, to_encrypt="amqps://")

    async def close(self, grace: timedelta = timedelta(seconds=20)) -> None:
        """Close with a longer default `grace` than other transports have."""
        await super().close(grace)

    # Methods of the port

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        parts = self._require_open()
        check_mode(mode)
        findings = await parts.run_shielded(parts.topology.apply(topology, mode))
        created = {finding.name for finding in findings if finding.verdict == "created" and finding.kind == "queue"}
        for subscription in parts.subscriptions:
            if subscription.queue in created:
                subscription.retry_now()
        return findings

    def advice(self, topology: Topology) -> Sequence[str]:
        return tuple(capabilities.advice(topology))

    async def wait_for_late_publishes(self) -> None:
        if self._parts is not None:
            await self._parts.publisher.wait_for_late_confirms()

    def size_of(self, message: Outgoing, /) -> int:
        connection = None if self._parts is None else self._parts.reconnectors[0].connection
        return frames.size_of(message, None if connection is None else connection.frame_max)

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        parts = self._require_open()
        if transaction is not None:
            raise CapabilityError("rabbitmq", "transactions with a database", "transaction", "Use the outbox")
        return await parts.publisher.publish(batch, within.total_seconds())

    def needs_prefetch_mark(self, queue: str) -> bool:
        return self.capabilities_of("queue", queue).requeue_place != "head"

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
        parts = self._require_open()
        if not 1 <= prefetch <= MAX_PREFETCH:
            raise ConfigurationError(f"prefetch={prefetch} must be from 1 to {MAX_PREFETCH}")
        _refuse_lease(lease)
        wanted = SubscribeOptions.parse(options or {})
        if wanted.offset is None:
            parts.topology.refuse_stream(queue, "consumed as a queue")
        elif exclusive:
            raise ConfigurationError(f"exclusive=True is not for stream {queue!r}: each reader gets every entry")
        lock = None
        if exclusive:
            lock = ExclusiveLock(queue, parts.exclusive_locks, parts.topology, parts.is_orphaned, prefetch)
        if wanted.lock is not None:
            lock = ReaderLock(queue, wanted.lock, parts.exclusive_locks, parts.topology, parts.is_orphaned)
        subscription = Subscription(
            queue,
            sink,
            prefetch=prefetch,
            name=wanted.name or f"{self._name}/{next(self._subscription_numbers)}"[:80],
            options=wanted,
            reconnector=parts.reconnectors[-1],
            clock=self._clock,
            topology=parts.topology,
            unseen=parts.unseen,
            lock=lock,
            on_closed=parts.subscriptions.discard,
        )
        await parts.subscribe(subscription)
        if wanted.offset is not None:
            parts.topology.read_as_streams.add(queue)
        subscription.start_delivering()
        return subscription

    async def pull(
        self, queue: str, *, most: int, wait: timedelta, lease: timedelta | None = None
    ) -> Sequence[Delivery]:
        parts = self._require_open()
        check_range("most", most, 1)
        _refuse_lease(lease)
        parts.topology.refuse_stream(queue, "pulled")
        return await parts.pullers.pull(queue, most, check_duration("wait", wait, zero=True).total_seconds())

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        if self._parts is not None:
            self._check_loop(self._parts)
        return [*map(unacked.settle, batch)]

    async def dead_letter(self, delivery: Delivery) -> Settled | None:
        parts = self._parts
        if parts is None or not await parts.run_shielded(parts.topology.keeps_dead_letters(delivery.queue)):
            return None
        return unacked.dead_letter(delivery)

    async def renew(self, batch: Sequence[Delivery], lease: timedelta) -> Sequence[Renewal]:
        self._require_open()
        error = TransportError("rabbitmq has no leases: a delivery lasts until it is settled or its channel is closed")
        return [Renewal("failed", error=error) for _ in batch]

    async def depth(self, queue: str) -> Depth:
        parts = self._require_open()
        return await parts.run_shielded(parts.topology.depth(queue))

    async def exists(self, name: str, kind: Kind = "queue") -> bool:
        parts = self._require_open()
        return await parts.run_shielded(parts.topology.exists(name, kind))

    async def is_unavailable(self, queue: str) -> bool:
        try:
            parts = self._require_open()
            await parts.run_shielded(parts.topology.find(queue))
        except AcemqError as error:
            return isinstance(error, QueueUnavailable)
        return False

    async def is_claimed(self, queue: str) -> bool:
        parts = self._require_open()
        reconnector = parts.reconnectors[-1]
        if reconnector.connection is None:
            raise NotConnected(f"no connection to check {queue!r} on: {reconnector.last_error}")
        watch = parts.marker_watches.setdefault(queue, MarkerWatch(queue))
        return await parts.run_shielded(
            is_in_use(reconnector.connection, queue, parts.exclusive_locks, watch, parts.is_orphaned)
        )

    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool:
        parts = self._require_open()
        return await parts.run_shielded(parts.delete(name, kind, only_if_empty=only_if_empty))

    async def unbind(self, request: Unbinding, /) -> bool | None:
        parts = self._require_open()
        return await parts.run_shielded(parts.topology.unbind(request.binding))

    async def purge(self, queue: str) -> int | None:
        parts = self._require_open()
        return await parts.run_shielded(parts.topology.purge(queue))


def _refuse_lease(lease: timedelta | None) -> None:
    if lease is not None:
        raise CapabilityError("rabbitmq", "leases", "lease", "A delivery stays with its consumer until it is settled")


def _failed_at(reconnector: Reconnector) -> datetime:
    assert reconnector.last_error_at is not None
    return reconnector.last_error_at
