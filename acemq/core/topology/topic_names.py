"""The topics and groups that stand for a topology, on a broker that has those."""

from collections.abc import Mapping

import msgspec


class TopicNames(msgspec.Struct, frozen=True, kw_only=True):
    """The names that other programs see, by the names of queues and exchanges. An ordered queue has one topic."""

    of_queues: Mapping[str, str]
    of_exchanges: Mapping[str, str]
    groups: Mapping[str, str]
    """The consumer group of each queue that has its own."""
    routing_key_header: str
