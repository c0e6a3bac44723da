"""What `reading()` means on each broker.

| the program               | on Kafka                     | in memory | on other brokers          |
|---------------------------|------------------------------|-----------|---------------------------|
| only reads the topic      | a send is refused            | ordinary  | the start is refused      |
| declares it as external   | a send goes to the topic     | ordinary  | an ordinary ordered queue |

In memory, the number of partitions is not checked.
"""

from typing import Any

from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.core.optional_parts import DividesTopics
from acemq.core.transport_registry import imitates_topics
from acemq.engine.connection import runtime_of
from acemq.patterns.ordered.settings import OrderedSettings


def writes_its_topic(described: OrderedSettings[Any]) -> bool:
    """Whether the queue reads a topic to which its program may also send."""
    return described.source is not None and described.is_external(described.source.topic)


def as_on_its_broker[S: OrderedSettings[Any]](described: S) -> S:
    """Leave out `reading()` if the broker has no topics, and the program's own sends take the topic's place."""
    transport = runtime_of(described.connection).transport
    if implements(transport, DividesTopics) or imitates_topics(transport.capabilities):
        return described
    return replace(described, source=None) if writes_its_topic(described) else described


def checks_count(described: OrderedSettings[Any]) -> bool:
    """Whether all senders must have its number of partitions. A topic that it reads has a number of its own."""
    return described.source is None and not described.moves_keys


def external_advice(topic: str) -> str:
    return f"If this service also writes to that topic, declare Topology().queue({topic!r}, external=True)"
