"""The records of the topic that holds the topology. Each is JSON, and a reader passes over kinds that it lacks."""

from typing import Literal

import msgspec

from acemq.core.topology import ExchangeKind

TOPOLOGY_TOPIC = "acemq.topology"
PRIVATE_TOPIC = "acemq.private"
"""Holds the messages of all private queues."""


class StartOffsets(msgspec.Struct, frozen=True):
    """The offsets of a topic at a declaration."""

    topic_id: str = ""
    offsets: tuple[int, ...] = ()

    def offset(self, topic_id: str, number: int) -> int:
        """A partition that was added since, or a topic that was made anew, is read from its start."""
        return self.offsets[number] if topic_id == self.topic_id and number < len(self.offsets) else 0


class QueueEntry(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, tag="queue"):
    name: str
    kind: Literal["work", "letters", "waiting", "private"]
    topic: str
    group: str
    partitions: int
    is_split: bool = False
    """Each partition is a queue of its own: `ledger.6` of `ledger`, and `ledger.6.dlq` of `ledger.dlq`."""
    is_foreign: bool = False
    """The topic was there before its declaration, and so is never deleted."""
    is_read_only: bool = False
    retry_topic: str | None = None
    """Takes retries and replays, which other readers of the topic must not see."""
    start: StartOffsets = StartOffsets()
    ordered: bool = False
    dead_letter: bool = False
    target: str | None = None
    """The queue that reads a waiting queue's records, each after `wait_ms`."""
    wait_ms: int = 0
    expires_at: float | None = None
    """Seconds of the epoch. The connection of a private queue moves it on."""

    @property
    def key(self) -> str:
        return f"queue {self.name}"

    def queue_of(self, number: int) -> str:
        """Return the name of the queue that gets the records of a partition."""
        if not self.is_split:
            return self.name
        if self.kind == "letters":
            stem, _, suffix = self.name.rpartition(".")
            return f"{stem}.{number}.{suffix}"
        return f"{self.name}.{number % self.partitions}"


class ExchangeEntry(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, tag="exchange"):
    name: str
    kind: ExchangeKind
    topic: str
    partitions: int
    is_foreign: bool = False
    outside_readers: bool = False

    @property
    def key(self) -> str:
        return f"exchange {self.name}"


class ExternalEntry(msgspec.Struct, frozen=True, tag="external"):
    """The topic of another team, to which a send by this name goes."""

    name: str

    @property
    def key(self) -> str:
        return f"external {self.name}"


class BindingEntry(msgspec.Struct, frozen=True, tag="binding"):
    queue: str
    exchange: str
    pattern: str
    start: StartOffsets = StartOffsets()

    @property
    def key(self) -> str:
        return f"binding {self.queue!a} {self.exchange} {self.pattern}"


class MarkEntry(msgspec.Struct, frozen=True, tag="mark"):
    """An offset before which a queue needs no record of a partition."""

    queue: str
    kind: Literal["handled", "purged"]
    """`handled` counts only if Kafka has forgotten the group's offset, so that an operator can still set that back."""
    topic_id: str
    number: int
    offset: int = 0

    @property
    def key(self) -> str:
        return f"{self.kind} {self.queue} {self.topic_id} {self.number}"


type Entry = QueueEntry | ExchangeEntry | ExternalEntry | BindingEntry | MarkEntry
