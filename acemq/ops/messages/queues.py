"""Depths of queues, of their dead-letter queues and of their parked messages."""

import asyncio
import time
from collections.abc import Awaitable, Iterable, Sequence
from weakref import WeakKeyDictionary

import msgspec

from acemq.core.topology import Topology, check_name, dead_letter_queue_of, parked_queue_of
from acemq.core.transport import Depth, QueueMissing
from acemq.engine.connection import Connection, runtime_of
from acemq.errors import ConfigurationError, TopologyError
from acemq.patterns.base.partition_count import count_partitions
from acemq.patterns.base.partition_keys import queues_of
from acemq.patterns.replay import DEAD_LETTER_SUFFIXES, sources_of_partitions

MAX_QUEUES = 1_000
"""Largest number of queues in one call."""

MAX_CALLS = 64
"""Counts at one time. A transport ends those that have begun, also if their caller has left."""
MAX_DATABASE_CALLS = 400
"""Most counts at one time on a transport with transactions, which makes them in one statement."""
MISSING_KEPT_SECONDS = 60.0


class QueueSummary(msgspec.Struct, frozen=True):
    """Depths of one queue, as the broker has them now."""

    queue: str
    ready: int | None
    """Waiting messages. Each count is `None` if the broker does not count, or the queue does not exist."""
    dead: int | None
    """Messages in `{queue}.dlq`."""
    parked: int | None
    """Messages in `{queue}.parked`."""

    @property
    def needs_attention(self) -> bool:
        return bool(self.dead or self.parked)


class DeadLetterQueue(msgspec.Struct, frozen=True):
    """An existing queue of dead-lettered or parked messages."""

    source: str
    waiting: int
    of: str
    """The queue that its messages failed in."""


async def list_queues(mq: Connection, names: Sequence[str], topology: Topology | None = None) -> list[QueueSummary]:
    """Return the depths of these queues, or of all in the topology. Raises `TopologyError` if one does not exist.

    An ordered queue has a line for each partition.
    """
    depths = DepthReader(mq)

    async def summarize(name: str) -> list[QueueSummary]:
        if mq.capabilities.depth == "none":
            return [QueueSummary(name, None, None, None)]
        if (depth := await depths.of(name)) is not None:
            return [QueueSummary(name, depth.ready, *await depths.beside(name, depth))]
        return await _joined(summarize(each) for each in await queues_named(mq, name) if each != name)

    return await _joined(map(summarize, queue_names(names, topology)))


async def list_dead_letter_queues(
    mq: Connection, names: Sequence[str], topology: Topology | None = None
) -> list[DeadLetterQueue]:
    """Return the existing `.dlq` and `.parked` of these queues. Their own names are accepted, too."""
    depths = DepthReader(mq)

    async def existing(source: str) -> list[DeadLetterQueue]:
        depth = await depths.of(source)
        return [] if depth is None else [DeadLetterQueue(source, depth.ready, source.rpartition(".")[0])]

    async def of_name(name: str) -> list[DeadLetterQueue]:
        sources = [name] if name.endswith(DEAD_LETTER_SUFFIXES) else [f"{name}.dlq", f"{name}.parked"]
        if found := await _joined(map(existing, sources)):
            return found
        return await _joined(of_name(each) for each in await queues_named(mq, name) if each != name)

    return list({each.source: each for each in await _joined(map(of_name, queue_names(names, topology)))}.values())


async def _joined[T](work: Iterable[Awaitable[list[T]]]) -> list[T]:
    return [each for found in await asyncio.gather(*work) for each in found]


async def queues_named(mq: Connection, name: str) -> list[str]:
    """Return the queue of this name, or those of all partitions for `ledger` and `ledger.dlq`.

    Raises `TopologyError` if there is neither.
    """
    if await mq.exists(name):
        return [name]
    if (sources := await sources_of_partitions(mq, name)) is not None:
        return sources
    if count := await count_partitions(mq, name):
        return list(queues_of(name, count))
    raise await missing_queue(mq, name)


async def missing_queue(mq: Connection, name: str) -> TopologyError:
    """Return the error for an operator, who declares no queues."""
    if name.endswith(DEAD_LETTER_SUFFIXES):
        advice = await runtime_of(mq).producer.missing_queues.advice(name) or ""
        return TopologyError(f"there is no queue {name!r}", advice=advice[:1].upper() + advice[1:])
    return TopologyError(
        f"there is no queue {name!r}",
        advice="Check the name and the broker. To create the queue, start its service, "
        "or run `acemq topology apply` with its topology",
    )


def queue_names(names: Sequence[str], topology: Topology | None) -> list[str]:
    """Return the given names. Default: the queues of the topology that programs consume."""
    found = [check_name("queue", name) for name in names] or names_to_list(topology)
    if not found:
        raise ConfigurationError(
            "no queue is named, and the broker does not list its queues over this protocol; "
            "name them, or give your topology (--topology module:name)"
        )
    if len(found) > MAX_QUEUES:
        raise ConfigurationError(f"{len(found)} queues are too many to ask about at once; name up to {MAX_QUEUES}")
    return found


def names_to_list(topology: Topology | None) -> list[str]:
    """Return the consumed queues. The reader of a topic goes by its own name, which stands for all partitions."""
    readers = topic_readers(topology)
    return list(dict.fromkeys(readers.get(name, name) for name in consumed_queues(topology)))


def topic_readers(topology: Topology | None) -> dict[str, str]:
    """Return the ordered queues that read other programs' topics, by the names of their described partitions.

    An `App` describes only the first partition of such a queue, because only the broker knows their number.
    """
    queues = () if topology is None else topology.queues
    return {queue.name: queue.part_of.name for queue in queues if queue.part_of and queue.part_of.reading}


def consumed_queues(topology: Topology | None) -> list[str]:
    queues = () if topology is None else (queue.name for queue in topology.in_lanes().queues if not queue.external)
    return [name for name in dict.fromkeys(queues) if not name.endswith(DEAD_LETTER_SUFFIXES) and ".retry." not in name]


_missing: WeakKeyDictionary[object, dict[tuple[str, int], float]] = WeakKeyDictionary()
"""The time at which each connection found a `.dlq` or `.parked` missing, by its name and its queue's consumers."""


class DepthReader:
    """Counts many queues at the same time, each with its dead-letter queue and its parked messages.

    It serves one reading of a broker, and leaves the cache of `mq.stats()` alone.
    """

    def __init__(self, mq: Connection) -> None:
        self._runtime = runtime_of(mq)
        self._turn = asyncio.Semaphore(MAX_DATABASE_CALLS if mq.capabilities.transactions else MAX_CALLS)
        since = time.monotonic() - MISSING_KEPT_SECONDS
        known = _missing.get(self._runtime, {})
        self._missing = _missing[self._runtime] = {key: at for key, at in known.items() if at > since}

    async def of(self, queue: str) -> Depth | None:
        """`None`: the queue does not exist. Raises as `mq.depth()` does."""

        async def count() -> Depth | None:
            try:
                return await self._runtime.transport.depth(queue)
            except QueueMissing:
                return None

        await self._runtime.until_declared()
        async with self._turn:
            return await self._runtime.ask(count())

    async def of_optional(self, queue: str) -> Depth | None:
        """Count a queue that many brokers lack. If it is missing, the broker is asked again only after a minute."""
        found = None if (queue, 0) in self._missing else await self.of(queue)
        if found is None:
            self._missing.setdefault((queue, 0), time.monotonic())
        return found

    async def beside(self, queue: str, depth: Depth) -> tuple[int | None, int | None]:
        """Count the messages of the queue's `.dlq` and `.parked`.

        RabbitMQ logs an error for each question about a missing queue. So that is repeated only after a minute, or when
        the number of consumers has changed, as a consumer creates the two.
        """

        async def ready(name: str) -> int | None:
            key = (name, depth.consumers or 0)
            found = None if key in self._missing else await self.of(name)
            if found is None and depth.consumers is not None:
                self._missing.setdefault(key, time.monotonic())
            return None if found is None else found.ready + (found.held or 0)  # a look holds them for some seconds

        return await asyncio.gather(ready(dead_letter_queue_of(queue)), ready(parked_queue_of(queue)))
