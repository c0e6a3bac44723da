"""The transport: implements `acemq.transport.Transport` on Kafka."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import timedelta

from msgspec.structs import replace

from acemq._util.murmur import murmur2
from acemq.core.optional_parts import Unbinding
from acemq.core.topology import SCHEDULE_QUEUE, Binding, Topology
from acemq.core.topology.needs import Needs, TopicNames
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
    Verb,
)
from acemq.errors import CapabilityError
from acemq.transports.base.life_cycle import LifeCycle
from acemq.transports.base.options import check_mode, check_pull, check_subscription
from acemq.transports.base.subscription import report_stale

from .admin import CALL_SECONDS
from .capabilities import capabilities_for
from .clients import log
from .declarations import no_topic
from .feed import FeedReader, RecordReceipt
from .groups import has_any_group
from .layout import TopicLayout
from .needs import list_needs
from .options import KafkaAddress, KafkaOptions
from .parts import KafkaParts
from .producer import RecordWriter, refused
from .records import NewRecord, to_record
from .registry import QueuePlace
from .risks import find_risks
from .subscription import KafkaSubscription
from .unbinding import unbind

_COMMIT_WAIT_SECONDS = 2.0


class KafkaTransport(LifeCycle[KafkaParts]):
    """A `Transport` on Kafka."""

    def __init__(self, address: KafkaAddress, options: KafkaOptions) -> None:
        super().__init__(str(address), options.clock, options.on_change, log)
        self.address = address
        self.options = options
        self._can = capabilities_for(options)
        self._can_in_order = replace(self._can, ordering="fifo")

    def __repr__(self) -> str:
        return f"<KafkaTransport {self._name} {self._phase}>"

    # State

    @property
    def capabilities(self) -> Capabilities:
        return self._can

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        """Exact once this connection has declared or used any queue."""
        if kind == "exchange" or self._parts is None or (place := self._parts.registry.place_of(name)) is None:
            return self._can
        return self._can_in_order if place.entry.ordered else self._can

    @property
    def state(self) -> TransportState:
        if self._parts is None:
            return TransportState(phase=self._phase, since=self._since, endpoint=self._name)
        cluster = self._parts.cluster
        return TransportState(
            phase=self._phase,
            since=self._since,
            endpoint=self._name,
            last_error=cluster.last_error,
            last_error_at=cluster.last_error_at,
            terminal=cluster.has_failed_permanently,
            dials=cluster.attempts,
            generation=cluster.generation,
            outstanding=self._parts.writer.outstanding,
            lost=dict(self._parts.losses.lost),
            recent_loss=self._parts.problem,
            unmatched=dict(self._parts.unmatched),
        )

    def _make_parts(self) -> KafkaParts:
        return KafkaParts(self.address, self.options, self._on_connection_change)

    def _not_reached(self, parts: KafkaParts, seconds: float) -> NotConnected:
        last = parts.cluster.reported or parts.cluster.last_error or "no answer"
        # Kafka gives no reason when it closes a connection that lacks TLS or a login.
        advice = "If Kafka runs there, check whether that port needs kafkas:// or a login"
        text = f"Kafka was not reached at {self._name} within {seconds:g} s. {advice}. Last: {last}"
        return NotConnected(text, hosts=self._name.split(","), last=last)

    def _on_connection_change(self) -> None:
        if self._parts is not None and self._is_open:
            self._enter_phase(self._parts.cluster.phase)

    # Topology

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        parts = self._require_open()
        check_mode(mode)
        return await parts.declarations.apply(topology, mode)

    async def exists(self, name: str, kind: Kind = "queue") -> bool:
        return await self._require_open().declarations.exists(name, kind)

    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool:
        parts = self._require_open()
        registry = parts.registry
        await registry.refresh()
        if kind == "exchange":
            exchange = registry.exchanges.get(name)
            if exchange is None or (only_if_empty and len(registry.with_dependents(exchange)) > 1):
                return False
            await parts.declarations.delete(exchange)
            return True
        if (entry := registry.queues.get(name)) is None:
            if name in registry.external:
                await registry.remove([registry.external[name]])
                return True
            if (place := registry.place_of(name)) is not None:
                advice = f"Delete {place.entry.name!r}, which has all partitions"
                raise CapabilityError("kafka", "deleting one partition", f"delete({name!r})", advice)
            return False
        if only_if_empty and any(await parts.positions.backlog(QueuePlace(entry, None), parts.readers.feeds_of(entry))):
            return False
        await parts.readers.leave(entry)
        parts.tables.forget(entry.topic)
        await parts.declarations.delete(entry)
        return True

    def stored_bindings_of(self, queue: str, /) -> Sequence[Binding]:
        return self._require_open().registry.routes.bindings_of(queue)

    async def unbind(self, request: Unbinding, /) -> bool:
        return await unbind(self._require_open(), request)

    async def depth(self, queue: str) -> Depth:
        parts = self._require_open()
        place = await parts.registry.require(queue)
        feeds = parts.readers.feeds_of(place.entry)
        member = parts.readers.member_of(place.entry)
        ready, held = await parts.positions.backlog(place, feeds, member)
        is_exact = place.entry.kind == "letters"
        members = await parts.admin.count_members(place.entry.group) if place.entry.kind == "work" else None
        return Depth(ready=ready, held=held, delayed=None, exact=is_exact, at=self._clock.now(), consumers=members)

    async def purge(self, queue: str) -> int | None:
        parts = self._require_open()
        place = await parts.registry.require(queue)
        feeds = parts.readers.feeds_of(place.entry)
        backlog = await parts.positions.backlog(place, feeds)
        await parts.positions.purge(place, feeds)
        return backlog.ready

    async def find_risks(self) -> Sequence[str]:
        parts = self._require_open()
        return await find_risks(parts.admin, parts.registry)

    async def list_needs(self, topology: Topology) -> Needs:
        parts = self._require_open()
        return await list_needs(topology, self.options, parts.admin, parts.registry)

    def name_topics(self, topology: Topology) -> TopicNames:
        return TopicLayout(topology, self.options).names

    async def why_unread(self, queue: str) -> str | None:
        parts = self._require_open()
        if not (prefix := self.options.prefix):
            return None
        await parts.registry.refresh()
        place = parts.registry.place_of(queue)
        if place is None or not await parts.positions.is_unread(place):
            return None
        return (
            f"messages wait in topic {place.entry.topic!r}, and its group has neither members nor offsets. If another "
            f"service handles {queue!r}, start it with the same prefix {prefix!r}, or name its topic in full and "
            "declare that with external=True. If a program without acemq reads this topic, name it in full here, and "
            "declare it as external"
        )

    async def has_other_reader(self, queue: str) -> bool:
        parts = self._require_open()
        topic = (await parts.registry.require(queue)).entry.topic
        found = await parts.admin.topics([topic])
        return topic in found and await has_any_group(parts.admin, found[topic])

    # Partitions

    def hash_key(self, key: bytes, /) -> int:
        return murmur2(key)

    async def count_partitions(self, topic: str, /) -> int:
        found = await self._require_open().admin.topics([topic])
        if not found:
            raise no_topic(topic)
        return found[topic].count

    async def is_claimed(self, queue: str) -> bool:
        parts = self._require_open()
        entry = (await parts.registry.require(queue)).entry
        if (is_subscribed := parts.readers.is_subscribed(entry, queue)) is not None:
            return is_subscribed
        return await parts.admin.count_members(entry.group) > 0

    # Messages

    async def wait_for_late_publishes(self) -> None:
        if self._parts is not None:
            await self._parts.writer.wait_for_answers()

    def size_of(self, message: Outgoing, /) -> int:
        return to_record(message, with_routing_key=bool(message.exchange)).size

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        parts = self._require_open()
        if transaction is not None:
            return [refused(CapabilityError("kafka", "transactions", "transaction=", "Use an outbox"))] * len(batch)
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
    ) -> KafkaSubscription:
        parts = self._require_open()
        check_subscription("kafka", prefetch, options)
        _refuse_lease(lease)
        if queue == SCHEDULE_QUEUE:
            await parts.stuck_delays.watch()
        return await parts.readers.subscribe(queue, sink, prefetch=prefetch, exclusive=exclusive)

    async def pull(
        self, queue: str, *, most: int, wait: timedelta, lease: timedelta | None = None
    ) -> Sequence[Delivery]:
        parts = self._require_open()
        wait, lease = check_pull(most, wait, lease)
        _refuse_lease(lease)
        return await parts.readers.pull(queue, most, wait.total_seconds())

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        if self._parts is None:
            return [report_stale(item, log) for item in batch]
        self._check_loop(self._parts)
        return await settle(batch, self._parts.writer)

    async def renew(self, batch: Sequence[Delivery], lease: timedelta) -> Sequence[Renewal]:
        self._require_open()
        if batch:
            _refuse_lease(lease)
        return []


def _refuse_lease(lease: timedelta | None) -> None:
    if lease is not None:
        raise CapabilityError("kafka", "leases", f"lease={lease}", "A process keeps its messages while it lives")


async def settle(batch: Sequence[Settlement], writer: RecordWriter) -> list[Settled]:
    """Settle deliveries. Most settlements only change their feed, and reach the broker with the next commit."""
    results = [Settled.DONE] * len(batch)
    letters: dict[RecordReceipt, int] = {}
    urgent: set[FeedReader] = set()
    for at, item in enumerate(batch):
        receipt = item.delivery.receipt
        if not isinstance(receipt, RecordReceipt) or receipt.is_released or receipt in letters:
            results[at] = report_stale(item, log)
        elif item.verb is Verb.REQUEUE:
            results[at] = _requeue(item, receipt)
        elif receipt.feed.origin.has_letters:
            letters[receipt] = at
        else:
            receipt.feed.finish(receipt)
            if receipt.count > 1:
                urgent.add(receipt.feed.reader)
    if letters:
        for receipt in await _remove_letters(list(letters), writer):
            results[letters[receipt]] = Settled.FAILED
    # A message that has come back may lie before one that kills the process. It must not be counted with that again.
    for reader in urgent:
        with suppress(TimeoutError):
            async with asyncio.timeout(_COMMIT_WAIT_SECONDS):
                await reader.commit()
    return results


def _requeue(item: Settlement, receipt: RecordReceipt) -> Settled:
    if item.delay or item.headers is not None:
        log.warning("Kafka cannot requeue message %r with a delay or other headers", item.delivery.message_id)
        return Settled.FAILED
    receipt.feed.put_back(receipt, is_counted=True)
    return Settled.DONE


async def _remove_letters(letters: list[RecordReceipt], writer: RecordWriter) -> list[RecordReceipt]:
    """Write a tombstone for each dead letter. Return those that may still be there, which are delivered again."""
    tombstones = [NewRecord(*each.feed.partition, each.message.key(), None) for each in letters]
    are_removed = [False] * len(letters)
    try:
        results = await writer.write(tombstones, CALL_SECONDS)
        are_removed = [result.error is None for result in results]
    finally:
        for receipt, is_removed in zip(letters, are_removed, strict=True):
            if receipt.is_released:
                continue
            if is_removed:
                receipt.feed.finish(receipt)
            else:
                receipt.feed.put_back(receipt, is_counted=True)
    return [each for each, is_removed in zip(letters, are_removed, strict=True) if not is_removed]
