"""Finds the topic and the partition of each message, and writes it there."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

import msgspec

from acemq.core.envelope import new_id
from acemq.core.optional_parts import PARTITION_KEY
from acemq.core.reasons import no_answer
from acemq.core.transport import (
    ROUTED,
    AccessDenied,
    ExchangeMissing,
    MessageTooLarge,
    Outgoing,
    Published,
    PublishResult,
    TimedOut,
    Unroutable,
)
from acemq.errors import AcemqError, CapabilityError
from acemq.transports.base.topology import ROUTE_CACHE_SIZE

from .admin import Admin, Topic
from .cluster import Cluster
from .declarations import Declarations
from .layout import DIRECT_EXCHANGES
from .producer import RecordWriter, refused
from .records import NewRecord, as_letter, to_record
from .registry import Registry
from .stuck_delays import destination_of

_COUNT_SECONDS = 5.0
"""Time for which secret keys use a topic's number of partitions. For plain keys, the client asks as often."""


class _Route(msgspec.Struct, frozen=True, kw_only=True):
    topic: str
    copies_to: str | None = None
    count: int
    number: int | None = None
    with_routing_key: bool = False
    has_letters: bool = False
    has_reader: bool = True
    is_waiting: bool = False


class KafkaPublisher:
    """Routes by the registry as last read. Before it calls a message unroutable, it asks the cluster."""

    def __init__(
        self,
        limit: int,
        cluster: Cluster,
        *,
        admin: Admin,
        registry: Registry,
        declarations: Declarations,
        writer: RecordWriter,
    ) -> None:
        self._limit = limit
        self._admin = admin
        self._cluster = cluster
        self._registry = registry
        self._declarations = declarations
        self._writer = writer
        self.delayed_to: set[str] = set()
        """The queues and exchanges for which this connection has delayed a message."""
        self._routes: dict[tuple[str, str], _Route] = {}
        self._foreign: dict[str, Topic] = {}
        self._counts: dict[str, int] = {}
        self._loop = asyncio.get_running_loop()
        registry.listeners.add(self._routes.clear)

    async def publish(self, batch: Sequence[Outgoing], within: float) -> Sequence[PublishResult]:
        deadline = self._loop.time() + within
        if batch and not self._cluster.is_connected:
            try:
                await self._cluster.wait_connected(deadline)
            except AcemqError as error:
                return [refused(error)] * len(batch)
        prepared = [self._prepare(out) for out in batch]
        if unknown := [at for at, each in enumerate(prepared) if each is None]:
            errors = await self._look_up([batch[at] for at in unknown], deadline - self._loop.time())
            for at in unknown:
                prepared[at] = self._prepare(batch[at]) or self._undeliverable(batch[at], errors)
        records = [each for each in prepared if type(each) is NewRecord]
        if (left := deadline - self._loop.time()) > 0:
            written = await self._writer.write(records, left)
        else:
            written = [refused(self._too_late(within))] * len(records)
        if len(records) == len(batch):
            return written
        results = iter(written)
        return [each if isinstance(each, PublishResult) else next(results) for each in prepared]

    def _prepare(self, out: Outgoing) -> NewRecord | PublishResult | None:
        """Return the record, or its refusal. `None`: its reader, or the partition of its secret key, is unknown."""
        if out.delay:
            return refused(CapabilityError("kafka", "delayed publishes", f"delay={out.delay}"))
        if out.expires_in is not None:
            return refused(CapabilityError("kafka", "expiry", f"expires_in={out.expires_in}"))
        route = self._routes.get((out.exchange, out.routing_key)) or self._find_route(out)
        if route is None or (out.mandatory and not route.has_reader):
            return None
        try:
            record = to_record(out, with_routing_key=route.with_routing_key)
        except AcemqError as error:
            return refused(error)
        if record.size > self._limit and not out.is_copy:
            text = f"message {out.message_id} has {record.size:,} bytes with its headers; {self._limit:,} are allowed"
            return refused(MessageTooLarge(text, size=record.size, limit=self._limit))
        if route.is_waiting and not out.is_copy:
            self.delayed_to.add(destination_of(out.headers))
        comes_back = out.is_copy and not out.is_first
        record.topic = (route.copies_to or route.topic) if comes_back else route.topic
        if route.number is not None:
            record.partition = route.number
        elif type(key_hash := out.headers.get(PARTITION_KEY)) is int:
            if route.topic not in self._counts:
                return None
            record.partition = key_hash % self._counts[route.topic]
        return as_letter(record, new_id()) if route.has_letters else record

    def _find_route(self, out: Outgoing) -> _Route | None:
        name = _name_of(out)
        is_to_queue = _is_to_queue(out)
        route = self._route_to_queue(name) if is_to_queue else self._route_to_exchange(name, out.routing_key)
        if route is None and (topic := self._foreign.get(self._registry.topic_of(name))) is not None:
            route = _Route(topic=topic.name, count=topic.count, with_routing_key=not is_to_queue)
        if route is not None:
            if len(self._routes) >= ROUTE_CACHE_SIZE:
                self._routes.clear()
            self._routes[out.exchange, out.routing_key] = route
        return route

    def _route_to_queue(self, name: str) -> _Route | None:
        if (place := self._registry.place_of(name)) is None:
            return None
        entry = place.entry
        return _Route(
            topic=entry.retry_topic if entry.is_read_only and entry.retry_topic else entry.topic,
            copies_to=entry.retry_topic,
            count=entry.partitions,
            number=place.number,
            with_routing_key=entry.kind == "private",
            has_letters=entry.kind == "letters",
            is_waiting=entry.kind == "waiting",
        )

    def _route_to_exchange(self, name: str, key: str) -> _Route | None:
        if (entry := self._registry.exchanges.get(name)) is None:
            return None
        has_reader = (
            entry.is_foreign
            or entry.outside_readers
            or bool(self._registry.routes.queues_for(name, key))
            or any(each.topic == entry.topic for each in self._registry.queues.values())
        )
        return _Route(topic=entry.topic, count=entry.partitions, with_routing_key=True, has_reader=has_reader)

    async def _look_up(self, batch: list[Outgoing], within: float) -> dict[str, AcemqError]:
        """Ask the cluster for the destinations. Return the error of each that could not be asked for."""
        names = set(map(_name_of, batch))
        errors: dict[str, AcemqError] = {}
        try:
            async with asyncio.timeout(within):
                with suppress(AccessDenied):  # A program that only writes to existing topics needs no registry.
                    await self._registry.refresh()
                for name in names:
                    try:
                        await self._look_for_topic(name)
                    except AccessDenied as error:
                        errors[name] = error
                await self._count_partitions([out for out in batch if type(out.headers.get(PARTITION_KEY)) is int])
        except TimeoutError:
            return dict.fromkeys(names, self._too_late(within))
        except AcemqError as error:
            return dict.fromkeys(names, error)
        return errors

    async def _look_for_topic(self, name: str) -> None:
        is_known = self._registry.topic_of(name) in self._foreign or self._registry.place_of(name) is not None
        if not is_known and (topic := await self._declarations.foreign_topic(name)) is not None:
            self._foreign[topic.name] = topic

    async def _count_partitions(self, batch: list[Outgoing]) -> None:
        """A topic that is missing or denied keeps its known number, so that the write reports the cause."""
        known = {route.topic: route.count for out in batch if (route := self._find_route(out)) is not None}
        found = await self._admin.topics(known, only_allowed=True)
        for topic, count in known.items():
            if topic not in self._counts:
                self._loop.call_later(_COUNT_SECONDS, self._counts.pop, topic)
            self._counts[topic] = found[topic].count if topic in found else count

    def _undeliverable(self, out: Outgoing, errors: dict[str, AcemqError]) -> PublishResult:
        name = _name_of(out)
        topic = self._registry.topic_of(name)
        if name in errors:
            return refused(errors[name])
        lacking = f"{name!r}, and no topic {topic!r} of another program"
        if topic != name:
            lacking += "; if it is another team's topic without your prefix, declare it with external=True"
        if _is_to_queue(out):
            text = f"there is no queue {lacking}"
        elif name in self._registry.exchanges:
            text = f"no binding of {name!r} matches; if other programs read its topic, declare outside_readers=True"
        else:
            return refused(ExchangeMissing(f"there is no exchange {lacking}"))
        return PublishResult(Published.UNROUTABLE, Unroutable(text)) if out.mandatory else ROUTED

    def _too_late(self, within: float) -> TimedOut:
        return TimedOut(f"{self._cluster.name}: {no_answer(within)}")


def _is_to_queue(out: Outgoing) -> bool:
    return not out.exchange or out.exchange in DIRECT_EXCHANGES


def _name_of(out: Outgoing) -> str:
    return out.routing_key if _is_to_queue(out) else out.exchange
