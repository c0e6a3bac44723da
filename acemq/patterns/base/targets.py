"""Checks the destination of an outbox record on the broker, before a relay publishes it.

A pattern declares or verifies its queues when it first sends. A transaction cannot do that, since it must commit while
the broker is away. So the record names its kind of destination in a header, and the relay does it.

A writer may not even know its broker. Kafka has a hash of its own for keys, so a relay there places such a record anew,
by its stored key. Where that key is not enough, the writer stores the record's place on Kafka beside the ordinary one.
"""

import asyncio
import itertools
import logging
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core import transport as port
from acemq.core.optional_parts import PARTITION_KEY
from acemq.core.topology import Topology
from acemq.engine.connection import Runtime
from acemq.errors import AcemqError, AuthenticationError, ConnectionFailedError, PartitionCountError, TopologyError
from acemq.patterns.base.partition_count import CountCheck
from acemq.patterns.base.partition_keys import fnv1a, hash_of, key_hash_in, queue_of
from acemq.stores import OutboxRecord

log = logging.getLogger("acemq")

BUS = "bus"
STREAM = "stream"
_STEP_OR_QUEUE = "step or queue "
_ROUTING_KEY = "routing key"
_ORDERED = re.compile(r"ordered ([1-9]\d{0,5}) (\d{1,10})", re.ASCII)


def ordered_target(partitions: int, key_hash: int) -> str:
    """Return the target of a record for an ordered queue. With the key's hash, a relay can choose another partition."""
    return f"ordered {partitions} {key_hash}"


def place_on_kafka(routing_key: str, headers: h.Headers, target: str | None) -> h.Headers:
    """Return the header that stores the routing key, the headers and the target that a record has on Kafka."""
    return {h.PLACE_ON_KAFKA: {**headers, _ROUTING_KEY: routing_key, h.TARGET: target or ""}}


def step_or_queue_target(queue: str) -> str:
    """Return the target of a hop to a step that its sender does not know. Without such a step, it means this queue."""
    return _STEP_OR_QUEUE + queue


def bus_topology(exchange: str, routing_key: str) -> Topology:
    """Return the exchange of an event, or the queue of a command."""
    if exchange:
        return Topology().exchange(exchange, "topic")
    return Topology().queue(routing_key, dead_letter=True)


class RelayTargets:
    """The destinations that one relay has checked."""

    def __init__(self, runtime: Runtime) -> None:
        self._topology = runtime.topology
        self._runtime = runtime
        self._found: set[tuple[str, str]] = set()
        self._partitions: dict[str, CountCheck] = {}
        self._reported: set[tuple[str, int]] = set()
        self._misplaced: set[str] = set()

    async def check(
        self, records: Sequence[OutboxRecord], within: float
    ) -> tuple[list[OutboxRecord], list[tuple[OutboxRecord, AcemqError]]]:
        """Return the records that can be published, and the others with their reasons."""
        ready = list[OutboxRecord]()
        refused = list[tuple[OutboxRecord, AcemqError]]()
        # Errors are remembered, so that a batch asks the broker once for each destination.
        errors: dict[object, AcemqError] = {}
        deadline = asyncio.get_running_loop().time() + within
        if (hash_key := self._runtime.producer.encoder.hash_key) is not None:
            records = [each if PARTITION_KEY in each.headers else self._placed(each, hash_key) for each in records]
        for record in records:
            target = record.headers.get(h.TARGET)
            if not target or not isinstance(target, str):
                ready.append(record)
                continue
            place = record.exchange or record.routing_key, target.rpartition(" ")[0]
            if place not in errors:
                try:
                    ready.append(await self._checked(record, target, deadline))
                    continue
                except AuthenticationError as error:  # waiting does not help
                    errors[place] = error
                except (ConnectionFailedError, TimeoutError) as error:
                    errors[place] = port.TimedOut(f"the broker could not be asked: {str(error) or 'no answer'}")
                except AcemqError as error:
                    errors[place] = error
            refused.append((record, errors[place]))
        return ready, refused

    async def _checked(self, record: OutboxRecord, target: str, deadline: float) -> OutboxRecord:
        if ordered := _ORDERED.fullmatch(target):
            name = record.routing_key.rpartition(".")[0]
            count = int(ordered[1])
            if await self._known_count(name, deadline) == count:
                return record
            async with asyncio.timeout_at(deadline):
                count = await self._count_partitions(name, count)
            return replace(record, routing_key=queue_of(name, int(ordered[2]) % count))
        if target.startswith(_STEP_OR_QUEUE):
            async with asyncio.timeout_at(deadline):
                return await self._to_step_or_queue(record, target.removeprefix(_STEP_OR_QUEUE))
        place = ("exchange", record.exchange) if record.exchange else ("queue", record.routing_key)
        if target in (BUS, STREAM) and place not in self._found:
            async with asyncio.timeout_at(deadline):
                await self._require(record, target)
            self._found.add(place)
            if target == BUS and not record.exchange:
                self._runtime.unread_commands.watch(record.routing_key)
        return record

    def _placed(self, record: OutboxRecord, hash_key: Callable[[bytes], int]) -> OutboxRecord:
        """Return a record as its writer would have made it for Kafka."""
        place = record.headers.get(h.PLACE_ON_KAFKA)
        if isinstance(place, Mapping) and isinstance(routing_key := place.get(_ROUTING_KEY), str):
            headers = {name: value for name, value in place.items() if name != _ROUTING_KEY}
            return replace(record, routing_key=routing_key, headers={**record.headers, **headers})
        if record.key is None:
            return record
        key_hash = hash_of(record.key, hash_key)
        ordered = _ORDERED.fullmatch(h.text(record.headers.get(h.TARGET)) or "")
        if ordered is None:  # The key may be secret, and its hash chooses the same partition.
            return replace(record, headers={**record.headers, PARTITION_KEY: key_hash})
        name = record.routing_key.rpartition(".")[0]
        if key_hash_in(record.headers, name) != f"{name}:{fnv1a(record.key)}":
            self._warn_of_old_writer(name)
            return record
        count = int(ordered[1])
        placed = {h.KEY_HASH: f"{name}:{key_hash}", PARTITION_KEY: record.key}
        headers = {**record.headers, **placed, h.TARGET: ordered_target(count, key_hash)}
        return replace(record, routing_key=queue_of(name, key_hash % count), headers=headers)

    def _warn_of_old_writer(self, name: str) -> None:
        """The key is a digest or is secret. A refusal would stop that key, and a release would fail again."""
        if name not in self._misplaced:
            self._misplaced.add(name)
            log.warning(
                "outbox records of an older release for ordered queue %r were not written for Kafka. They reach its "
                "handler, but can pass other messages of their key. Upgrade each process that writes them", name,
            )  # fmt: skip

    async def _to_step_or_queue(self, record: OutboxRecord, queue: str) -> OutboxRecord:
        of_step = f"{record.exchange}.{record.routing_key}" if record.exchange else record.routing_key
        if ("queue", of_step) in self._found or await self._topology.exists(of_step):
            self._found.add(("queue", of_step))
            return record
        if await self._topology.exists(queue):
            return replace(record, exchange="", routing_key=queue)
        return record

    async def _known_count(self, name: str, deadline: float) -> int | None:
        """Return the number of partitions that was last found, if it still holds. A relay can outlive a change."""
        known = self._partitions.get(name)
        if known is None:
            return None
        if known.is_outdated():
            with suppress(PartitionCountError):
                async with asyncio.timeout_at(deadline):
                    await known.verify({})
            if known.is_outdated():  # the number has changed, or the broker could not be asked
                self._partitions.pop(name, None)
                return None
        return known.count

    async def _require(self, record: OutboxRecord, target: str) -> None:
        name = record.exchange or record.routing_key
        if await self._topology.exists(name, "exchange" if record.exchange else "queue"):
            return
        if target == STREAM:
            raise TopologyError(f"there is no stream {name!r}; declare it with Topology().stream({name!r})")
        await self._topology.ensure(bus_topology(record.exchange, record.routing_key))

    async def _count_partitions(self, name: str, wanted: int) -> int:
        """Return the number of partitions on the broker, if the record's sender or this connection expects it.

        The broker alone cannot be trusted: another process may be halfway through creating the partitions.
        """
        declared = {queue.name for queue in self._topology.declared.queues}
        own = next(number for number in itertools.count() if queue_of(name, number) not in declared)
        known = self._partitions.get(name)
        if known is not None and known.count == own and (name, wanted) in self._reported and wanted < own:
            return own  # the rest of a backlog from before the change
        found = 0
        while await self._topology.exists(queue_of(name, found)):
            found += 1
        if not found:
            raise TopologyError(f"there is no ordered queue {name!r}; start a program that declares it")
        if found not in (wanted, own):
            raise PartitionCountError(
                f"ordered queue {name!r} has {found} partitions, but the record was written for {wanted}. Give all "
                "senders the same number. A relay in a program that declares the queue sends it to the right partition",
                name=name, wanted=wanted, found=found,
            )  # fmt: skip
        if found != wanted and (name, wanted) not in self._reported:
            self._reported.add((name, wanted))
            log.warning(
                "ordered queue %r has %d partitions, but outbox records were written for %d; each goes to the right "
                "partition. Give all senders the same number", name, found, wanted,
            )  # fmt: skip
        self._partitions[name] = CountCheck(self._runtime, name, found)
        return found
