"""The transport: implements `acemq.transport.Transport` on SQS and SNS."""

import logging
from collections.abc import Mapping, Sequence
from datetime import timedelta

from msgspec.structs import replace

from acemq.core.optional_parts import Unbinding
from acemq.core.topology import Topology
from acemq.core.transport import (
    ApplyMode,
    Capabilities,
    Delivery,
    Depth,
    Finding,
    Kind,
    NotConnected,
    Outgoing,
    PublishResult,
    Renewal,
    Settled,
    Settlement,
    Sink,
    TransportState,
)
from acemq.errors import CapabilityError
from acemq.transports.base.life_cycle import LifeCycle
from acemq.transports.base.options import check_lease, check_mode, check_pull, check_subscription
from acemq.transports.base.subscription import report_stale
from acemq.transports.base.topology import with_dead_letter_queues

from .capabilities import OF_NEW_QUEUE, OF_NEW_TOPIC, max_receives
from .envelope import write_message
from .options import AwsOptions
from .parts import AwsParts
from .publish import refused
from .readers import live_readers, show_reader
from .reconnector import server_name
from .settle import warning_for
from .subscription import SqsSubscription
from .topology import check_queues, counts_of

log = logging.getLogger("acemq.aws")


class AwsTransport(LifeCycle[AwsParts]):
    """A `Transport` on SQS and SNS."""

    def __init__(self, region: str, options: AwsOptions) -> None:
        super().__init__(server_name(region, options.endpoint), options.clock, options.on_change, log)
        self.region = region
        self.options = options
        self._warned_queues: set[str] = set()

    # State

    @property
    def capabilities(self) -> Capabilities:
        return OF_NEW_QUEUE

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        """Exact once the queue or exchange was declared or used."""
        if self._parts is None or (target := self._parts.directory.known.get((kind, name))) is None:
            return OF_NEW_QUEUE if kind == "queue" else OF_NEW_TOPIC
        if kind == "exchange" and self._parts.routes.is_unknown(target):
            return replace(target.can, unroutable="unknown")
        return target.can

    @property
    def state(self) -> TransportState:
        if self._parts is None:
            return TransportState(phase=self._phase, since=self._since, endpoint=self._name)
        return self._state_with(self._parts.server, outstanding=self._parts.publisher.batchers.outstanding)

    def _make_parts(self) -> AwsParts:
        return AwsParts(self.region, self.options, self._on_connection_change)

    def _not_reached(self, parts: AwsParts, seconds: float) -> NotConnected:
        last = parts.server.last_error or "no answer"
        text = f"SQS was not reached at {self._name} within {seconds:g} s. Check region and network. Last: {last}"
        return NotConnected(text, hosts=[self._name], last=last)

    def _on_connection_change(self) -> None:
        if self._parts is not None and self._is_open:
            self._enter_phase(self._parts.server.phase)

    # Topology

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        parts = self._require_open()
        check_mode(mode)
        check_queues(topology)
        return await parts.topology.apply(with_dead_letter_queues(topology), mode)

    async def exists(self, name: str, kind: Kind = "queue") -> bool:
        return await self._require_open().directory.read_if_present(kind, name) is not None

    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool:
        return await self._require_open().topology.delete(kind, name, only_if_empty=only_if_empty)

    async def unbind(self, request: Unbinding, /) -> bool:
        return await self._require_open().topology.unbind(request)

    async def depth(self, queue: str) -> Depth:
        ready, held, delayed = counts_of(await self._require_open().directory.read("queue", queue))
        return Depth(ready=ready, held=held, delayed=delayed, exact=False, at=self._clock.now())

    async def purge(self, queue: str) -> int | None:
        """SQS also deletes unacknowledged messages, and may delete those of the next minute (PurgeQueue)."""
        parts = self._require_open()
        await parts.server.ask("sqs", "PurgeQueue", QueueUrl=(await parts.directory.read("queue", queue)).address)
        return None

    # Messages

    async def wait_for_late_publishes(self) -> None:
        if self._parts is not None:
            await self._parts.publisher.batchers.wait_for_sent()

    def size_of(self, message: Outgoing, /) -> int:
        return write_message(message, limit=0)[2]  # without the attributes that are left out if they have no room

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        parts = self._require_open()
        if transaction is not None:
            return [refused(CapabilityError("aws", "transactions", "transaction=", "Use an outbox"))] * len(batch)
        return await parts.publisher.publish(batch, within.total_seconds())

    async def subscribe(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        exclusive: bool = False,
        lease: timedelta | None = None,
        options: Mapping[str, object] | None = None,
    ) -> SqsSubscription:
        parts = self._require_open()
        check_subscription("aws", prefetch, options)
        if exclusive:
            raise CapabilityError("aws", "exclusive consumers", "exclusive=True", "For order, use ordered=True")
        if lease is not None:
            lease = check_lease("lease", lease)
        target = await parts.directory.read("queue", queue)
        if (limit := max_receives(target.attributes)) is not None and queue not in self._warned_queues:
            self._warned_queues.add(queue)
            log.warning("%s", warning_for(target, limit))
        subscription = self._require_open().subscribe(queue, sink, prefetch=prefetch, lease=lease)
        if queue in parts.topology.declared and queue.endswith(".0"):
            parts.server.track(show_reader(parts.server, target.address, subscription.ended))
        return subscription

    async def is_claimed(self, queue: str) -> bool:
        """SQS has no exclusive consumers. This tells whether the first partition of an ordered queue has any."""
        parts = self._require_open()
        return bool(await live_readers(parts.server, (await parts.directory.read("queue", queue)).address))

    async def pull(
        self, queue: str, *, most: int, wait: timedelta, lease: timedelta | None = None
    ) -> Sequence[Delivery]:
        parts = self._require_open()
        wait, lease = check_pull(most, wait, lease)
        return await parts.pull(queue, most, wait, lease)

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        if self._parts is None:
            return [report_stale(item, log) for item in batch]
        self._check_loop(self._parts)
        return await self._parts.settler.settle(batch)

    async def renew(self, batch: Sequence[Delivery], lease: timedelta) -> Sequence[Renewal]:
        return await self._require_open().settler.renew(batch, check_lease("lease", lease))

    async def renew_apart(self, batch: Sequence[Delivery], until: float) -> Sequence[Delivery]:
        return await self._parts.settler.renew_apart(batch, until) if self._parts else ()
