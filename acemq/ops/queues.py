"""Depths of queues, of their dead-letter queues and of their parked messages."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import asynccontextmanager

import msgspec

from acemq.core.connection import Connection
from acemq.core.topology import Topology, check_name
from acemq.core.topology.names import MAX_NAME_BYTES
from acemq.core.transport import Depth
from acemq.errors import ConfigurationError, TopologyError
from acemq.patterns.replay import DEAD_LETTER_SUFFIXES

MAX_QUEUES = 200
"""Largest number of queues in one call."""


class QueueSummary(msgspec.Struct, frozen=True):
    """Depths of one queue, as the broker has them now."""

    queue: str
    ready: int | None
    """Here and below, `None`: the broker does not count, or the queue does not exist."""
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
    """Return the depths of these queues, or of all in the topology. Raises `TopologyError` if one does not exist."""
    return await asyncio.gather(*(_summarize(mq, name) for name in queue_names(names, topology)))


async def _summarize(mq: Connection, name: str) -> QueueSummary:
    async with explain_missing_queue(mq, name):
        stats = await mq.stats(name)
    return QueueSummary(stats.queue, _ready(stats.depth), _ready(stats.dead), _ready(stats.parked))


async def list_dead_letter_queues(
    mq: Connection, names: Sequence[str], topology: Topology | None = None
) -> list[DeadLetterQueue]:
    """Return the existing `.dlq` and `.parked` of these queues. Their own names are accepted, too."""
    there: list[str] = []
    for name in queue_names(names, topology):
        own = name.endswith(DEAD_LETTER_SUFFIXES)
        found = [each for each in ([name] if own else [f"{name}.dlq", f"{name}.parked"]) if await mq.exists(each)]
        if not found and (own or not await mq.exists(name)):
            raise missing_queue(name)
        there += [each for each in found if each not in there]
    depths = await asyncio.gather(*(mq.depth(source) for source in there))
    return [
        DeadLetterQueue(source, depth.ready, source.rpartition(".")[0])
        for source, depth in zip(there, depths, strict=True)
    ]


@asynccontextmanager
async def explain_missing_queue(mq: Connection, name: str) -> AsyncGenerator[None]:
    """Replace the advice of a `TopologyError` about this queue.

    The library advises to declare it first: right for the author of the program, wrong for its operator.
    """
    try:
        yield
    except TopologyError as error:
        if await mq.exists(name):
            raise
        if len(name.encode()) < MAX_NAME_BYTES - 1 and await mq.exists(first := f"{name}.0"):
            raise TopologyError(
                f"there is no queue {name!r}, but {first!r}, as of an ordered queue",
                advice="Name its partitions, which `acemq ordered ls` lists with their halts",
            ) from error
        raise missing_queue(name) from error


def missing_queue(name: str) -> TopologyError:
    return TopologyError(
        f"there is no queue {name!r}",
        advice="Check the name and the broker. To create the queue, start its service, "
        "or run `acemq topology apply` with its topology",
    )


def queue_names(names: Sequence[str], topology: Topology | None) -> list[str]:
    """Return the given names. Default: the queues of the topology that programs consume."""
    found = [check_name("queue", name) for name in names] or consumed_queues(topology)
    if not found:
        raise ConfigurationError(
            "no queue is named, and the broker does not list its queues over this protocol; "
            "name them, or give your topology (--topology module:name)"
        )
    if len(found) > MAX_QUEUES:
        raise ConfigurationError(f"{len(found)} queues are too many to ask about at once; name up to {MAX_QUEUES}")
    return found


def consumed_queues(topology: Topology | None) -> list[str]:
    queues: Iterable[str] = () if topology is None else (queue.name for queue in topology.in_lanes().queues)
    return [name for name in dict.fromkeys(queues) if not name.endswith(DEAD_LETTER_SUFFIXES) and ".retry." not in name]


def _ready(depth: Depth | None) -> int | None:
    return None if depth is None else depth.ready
