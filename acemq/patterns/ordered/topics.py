"""What `reading()` means on each broker, and the check that all producers of a topic place its keys alike.

| the program               | on Kafka                     | in memory | on other brokers          |
|---------------------------|------------------------------|-----------|---------------------------|
| only reads the topic      | a send is refused            | ordinary  | the start is refused      |
| declares it as external   | a send goes to the topic     | ordinary  | an ordinary ordered queue |

In memory, the number of partitions is not checked.
"""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, TypeVar

from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.core import headers as h
from acemq.core.transport import Delivery, DividesTopics
from acemq.core.transport_registry import imitates_topics
from acemq.engine.connection import runtime_of
from acemq.patterns.base.partition_keys import KeyHashes

if TYPE_CHECKING:
    from acemq.patterns.ordered.builder import Ordered

T = TypeVar("T")

log = logging.getLogger("acemq")


def writes_its_topic(described: Ordered[Any]) -> bool:
    """Whether the queue reads a topic to which its program may also send."""
    return described.source is not None and described.is_external(described.source.topic)


def as_on_its_broker(described: Ordered[T]) -> Ordered[T]:
    """Leave out `reading()` if the broker has no topics, and the program's own sends take the topic's place."""
    transport = runtime_of(described.connection).transport
    if implements(transport, DividesTopics) or imitates_topics(transport.capabilities):
        return described
    return replace(described, source=None) if writes_its_topic(described) else described


def checks_count(described: Ordered[Any]) -> bool:
    """Whether all senders must have its number of partitions. A topic that it reads has a number of its own."""
    return described.source is None and not described.moves_keys


def external_advice(topic: str) -> str:
    return f"If this service also writes to that topic, declare Topology().queue({topic!r}, external=True)"


class KeyPlacement:
    """Warns once if another producer has put a key into another partition than this queue would."""

    def __init__(self, name: str, topic: str, partitions: int, hashes: KeyHashes) -> None:
        self._name, self._topic, self._partitions, self._hashes = name, topic, partitions, hashes
        self._has_warned = False

    def check(self, delivery: Delivery, partition: int) -> None:
        if self._has_warned or (written := self._hashes.of(delivery)) is None:
            return
        key_hash = h.integer(written.rpartition(":")[2])
        if key_hash is None or key_hash % self._partitions == partition:
            return
        self._has_warned = True
        log.warning(
            "topic %r has record %s in partition %d, but ordered queue %r sends its key to partition %d, so the "
            "messages of one key can pass each other. Unless the topic has got more partitions, another producer "
            "places keys differently; give it partitioner=murmur2_random while the topic has no lag",
            self._topic, delivery.message_id, partition, self._name, key_hash % self._partitions,
        )  # fmt: skip
