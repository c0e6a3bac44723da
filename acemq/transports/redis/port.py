"""The transport: implements `acemq.transport.Transport` on Redis."""

import logging
from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta

from msgspec.structs import replace

from acemq._drivers.redis import RedisAddress, RedisFacts
from acemq.core.optional_parts import Unbinding
from acemq.core.security.exposure import exposure_notes
from acemq.core.topology import Binding, Topology
from acemq.core.transport import (
    FOREVER,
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
from acemq.transports.base.options import check_lease, check_mode, check_pull, check_subscription, lease_terms
from acemq.transports.base.subscription import report_stale
from acemq.transports.base.topology import check_supported, with_dead_letter_queues

from . import scripts
from .entries import NewEntry, refused, to_entry
from .keys import RedisQueue
from .options import RedisOptions
from .parts import RedisParts
from .subscription import RedisSubscription

log = logging.getLogger("acemq.redis")

_POWER_FAILURE = {
    "always": "confirmed messages survive a power failure",
    "everysec": "a power failure can lose the confirmed messages of the last two seconds",
    "no": "a power failure loses the confirmed messages that the operating system has not written yet",
    "unknown": "CONFIG GET is forbidden, so ask the operator what a power failure loses",
}


class RedisTransport(LifeCycle[RedisParts]):
    """A `Transport` on Redis or Valkey."""

    default_partition_prefetch = 32

    def __init__(self, address: RedisAddress, options: RedisOptions) -> None:
        super().__init__(address.endpoint, options.clock, options.on_change, log)
        self.address = address
        self.options = options
        self._capabilities = capabilities_for(options, None)

    # State

    @property
    def capabilities(self) -> Capabilities:
        return self._capabilities

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        if kind == "queue" and self._parts is not None:
            queue = self._parts.topology.stored.queues.get(name)
        else:
            queue = None
        if queue is None:
            return self._capabilities
        return replace(self._capabilities, priorities=queue.levels)

    @property
    def server(self) -> str:
        """Name and version of the server; empty before the first connection."""
        facts = None if self._parts is None else self._parts.server.facts
        return "" if facts is None else f"Redis {facts.version}"

    @property
    def store_options(self) -> dict[str, object]:
        """Arguments for a store on the same server, under the same prefix."""
        shared = ("prefix", "allow_loss", "allow_eviction", "tls", "credentials", "sentinel_credentials")
        return {"url": self.address, **{name: getattr(self.options, name) for name in shared}}

    @property
    def state(self) -> TransportState:
        if self._parts is None:
            return TransportState(phase=self._phase, since=self._since, endpoint=self._name)
        return self._state_with(
            self._parts.server,
            blocked=self._parts.publisher.blocks.of_all,
            partly_blocked=self._parts.publisher.blocks.of_shards,
            outstanding=self._parts.publisher.outstanding,
            lost=self._parts.server.lost,
        )

    def _make_parts(self) -> RedisParts:
        return RedisParts(self.address, self.options, self._on_connection_change)

    def _not_reached(self, parts: RedisParts, seconds: float) -> NotConnected:
        last = parts.server.last_error or "no answer"
        text = f"no Redis reached at {self._name} within {seconds:g} s. Is it running there? Last: {last}"
        return NotConnected(text, hosts=[str(node) for node in self.address.nodes], last=last)

    def _on_connection_change(self) -> None:
        if self._parts is not None and self._is_open:
            self._capabilities = capabilities_for(self.options, self._parts.server.facts)
            self._enter_phase(self._parts.server.phase)

    # Topology

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        parts = self._require_open()
        check_mode(mode)
        check_supported(topology, self._capabilities)
        return await parts.call(lambda: parts.topology.apply(with_dead_letter_queues(topology), mode))

    async def exists(self, name: str, kind: Kind = "queue") -> bool:
        parts = self._require_open()
        stored = await parts.call(parts.topology.refresh)
        return name in (stored.queues if kind == "queue" else stored.exchanges)

    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool:
        parts = self._require_open()
        return await parts.call(lambda: parts.topology.delete(kind, name, only_if_empty=only_if_empty))

    def stored_bindings_of(self, queue: str, /) -> Sequence[Binding]:
        return self._require_open().topology.stored.bindings_of(queue)

    async def unbind(self, request: Unbinding, /) -> bool:
        parts = self._require_open()
        return await parts.call(lambda: parts.topology.unbind(request.binding))

    async def depth(self, queue: str) -> Depth:
        ready, held, delayed, _ = await self._inspect(queue)
        return Depth(ready=ready, held=held, delayed=delayed, exact=True, at=self._clock.now())

    def count_bound(self, exchange: str, key: str) -> int:
        return len(self._require_open().topology.stored.queues_for(exchange, key) or ())

    async def is_claimed(self, queue: str) -> bool:
        *_, has_active_consumer = await self._inspect(queue)
        return bool(has_active_consumer)

    async def _inspect(self, queue: str) -> list[int]:
        parts = self._require_open()
        counts: list[int] = await parts.call(lambda: parts.topology.run_on(queue, scripts.INSPECT))
        return counts

    async def purge(self, queue: str) -> int | None:
        parts = self._require_open()
        ready = (await self.depth(queue)).ready
        purged = 0
        # The purge runs in parts, as Redis serves no other client during a script. New messages must not keep it going
        # for ever.
        while purged < ready and (some := await parts.call(lambda: parts.topology.run_on(queue, scripts.PURGE))):
            purged += some
        return purged

    # Messages

    async def wait_for_late_publishes(self) -> None:
        if self._parts is not None:
            await self._parts.publisher.batches.wait_for_sent()

    def size_of(self, message: Outgoing, /) -> int:
        entry = to_entry(message, self.options.max_message)
        if isinstance(entry, PublishResult):
            assert entry.error is not None
            raise entry.error
        return entry.size

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        parts = self._require_open()
        if transaction is not None:
            return [refused(CapabilityError("redis", "transactions", "transaction=", "Use an outbox"))] * len(batch)
        answers = [to_entry(message, self.options.max_message) for message in batch]
        entries = [each for each in answers if isinstance(each, NewEntry)]
        results = await parts.publisher.publish(entries, within.total_seconds()) if entries else ()
        if len(entries) == len(answers):
            return results
        remaining = iter(results)
        return [next(remaining) if isinstance(each, NewEntry) else each for each in answers]

    async def subscribe(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        exclusive: bool = False,
        lease: timedelta | None = None,
        options: Mapping[str, object] | None = None,
    ) -> RedisSubscription:
        parts = self._require_open()
        check_subscription("redis", prefetch, options)
        if lease is not None:
            lease = check_lease("lease", lease)

        async def find() -> RedisQueue:
            found = await parts.topology.repair(queue)
            await parts.topology.check_access(queue)
            return found

        found = await parts.call(find)
        return await parts.subscribe(found, sink, prefetch=prefetch, lease=lease, exclusive=exclusive)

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

    async def keep_queues_apart(self, since: float) -> Sequence[str]:
        subscriptions = self._parts.subscriptions.copy() if self._parts else ()
        return [each.queue for each in subscriptions if await each.keep_queue_apart(since)]


# Capabilities, which depend on how the server is configured


def capabilities_for(options: RedisOptions, facts: RedisFacts | None) -> Capabilities:
    """`facts` is `None` before the first connection."""
    return Capabilities(
        transport="redis",
        durable=facts is None or facts.has_aof,
        ordering="fifo",
        ordered_queues=True,
        requeue_place="head",
        unroutable="told",
        publish_delay=FOREVER,
        requeue_delay=FOREVER,
        requeue_rewrites=True,
        expiry=True,
        priorities=10,
        lease=lease_terms(options.lease),
        fenced=True,
        counts_deliveries=True,
        exclusive=True,
        max_length=True,
        max_message=options.max_message,
        depth="exact",
        notes=() if facts is None else tuple(_notes(options, facts)),
    )


def _notes(options: RedisOptions, facts: RedisFacts) -> Iterator[str]:
    if facts.has_aof:
        yield f"appendfsync {facts.appendfsync}: {_POWER_FAILURE.get(facts.appendfsync, 'an unknown setting')}."
    elif facts.appendonly == "no":
        yield "appendonly no: a crash of the server loses all messages since its last snapshot."
    else:
        yield "appendonly unknown: the server does not say what a crash loses."
    if options.replicas:
        yield f"Replicas: {facts.replicas}. A publish is confirmed when {options.replicas} of them have it."
    elif facts.replicas:
        yield f"Replicas: {facts.replicas}. A failover loses the confirmed messages that were not replicated yet."
    else:
        yield "Replicas: 0."
    if not facts.keeps_lasting_keys:
        yield f"maxmemory-policy {facts.eviction}: the server can delete messages when its memory is full."
    yield from exposure_notes(options.tls)
