"""A topology in the terms of a broker with topics: their names, and what a service needs if another team runs it."""

from collections.abc import Mapping
from typing import Literal

import msgspec


class NeededTopic(msgspec.Struct, frozen=True, kw_only=True):
    name: str
    partitions: int | None
    """`None`: as many as the topic in `partitions_of` has, which is missing or closed to this user."""
    partitions_of: str | None = None
    """The topic of another team whose number of partitions this one follows."""
    settings: Mapping[str, str]
    exists: bool | None
    """`None`: this user may not look."""


class NeededRight(msgspec.Struct, frozen=True, kw_only=True):
    resource: Literal["topic", "group"]
    name: str
    pattern: Literal["literal", "prefixed"]
    operations: tuple[str, ...]


class Needs(msgspec.Struct, frozen=True, kw_only=True):
    topics: tuple[NeededTopic, ...]
    """The service's own topics. Those of other teams appear only in the rights."""
    groups: tuple[str, ...]
    rights: tuple[NeededRight, ...]
    """They suffice once the topics exist."""


class TopicNames(msgspec.Struct, frozen=True, kw_only=True):
    """The topics and groups that stand for queues and exchanges, as other programs see them.

    An ordered queue has one topic.
    """

    of_queues: Mapping[str, str]
    of_exchanges: Mapping[str, str]
    groups: Mapping[str, str]
    """The consumer group of each queue that has its own."""
    routing_key_header: str
