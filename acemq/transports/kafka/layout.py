"""Translates a topology into the entries and topics that stand for it. No I/O."""

import re
from collections.abc import Mapping
from datetime import timedelta

from msgspec.structs import replace

from acemq.core.topology import Binding, Exchange, Queue, Topology
from acemq.core.topology.needs import TopicNames
from acemq.core.topology.topology import LIBRARY_TOPOLOGY
from acemq.errors import CapabilityError, TopologyError

from .admin import WantedTopic
from .capabilities import capabilities_for
from .entries import PRIVATE_TOPIC, TOPOLOGY_TOPIC, BindingEntry, ExchangeEntry, ExternalEntry, QueueEntry
from .options import DEFAULT_MAX_MESSAGE, KafkaOptions
from .records import ROUTING_KEY
from .registry import Registry, split_name

DIRECT_EXCHANGES = frozenset(each.name for each in LIBRARY_TOPOLOGY.exchanges)
"""The library binds each queue to these by its name, so they need no topic."""
TOPIC_NAME = re.compile(r"(?!\.\.?\Z)[A-Za-z0-9._-]{1,249}")

_ROOM_FOR_HEADERS = 2**20
"""A copy is larger than its message, by the headers that tell of its failure."""
_LETTER_SUFFIXES = (".dlq", ".parked")
_HOUR_MS = 3_600_000
# Amazon MSK Serverless refuses a topic with settings of its segments or its compaction.
_UNTIL_HANDLED = {"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
_SHORT_LIVED = {"cleanup.policy": "delete", "retention.ms": str(_HOUR_MS)}
_COMPACTED = {"cleanup.policy": "compact"}


class TopicLayout:
    """The entries and topics of one declaration. Making it refuses all that Kafka cannot have."""

    def __init__(self, topology: Topology, options: KafkaOptions, stored: Registry | None = None) -> None:
        self.queues: list[tuple[Queue, QueueEntry]] = []
        self.exchanges: list[tuple[Exchange, ExchangeEntry]] = []
        self.external: list[ExternalEntry] = []
        self.bindings: list[tuple[Binding, BindingEntry]] = []
        self.topics: dict[str, WantedTopic] = {}
        self._options = options
        self._known = dict(stored.queues) if stored else {}
        self._roomy = {"max.message.bytes": str(max(options.max_message, DEFAULT_MAX_MESSAGE) + _ROOM_FOR_HEADERS)}
        self._sized = self._roomy if options.max_message > DEFAULT_MAX_MESSAGE else {}
        whole = topology.spelled_out()
        capabilities_for(options).check(Topology(queues=tuple(q for q in whole.queues if _target_of(q) is None)))
        self._add_topic(TOPOLOGY_TOPIC, 1, _COMPACTED)
        # The helpers of a queue have longer names than it, and depend on its entry.
        for queue in sorted(whole.queues, key=lambda queue: len(queue.name)):
            if queue.external:
                self.external.append(ExternalEntry(_checked(queue.name)))
            elif (entry := self._entry_of(queue)) is not None:
                self._known[entry.name] = entry
                self.queues.append((queue, entry))
        for exchange in whole.exchanges:
            if exchange.name not in DIRECT_EXCHANGES:
                self._add_exchange(exchange, stored.exchanges.get(exchange.name) if stored else None)
        for binding in whole.bindings:
            if binding.exchange not in DIRECT_EXCHANGES:
                self.bindings.append((binding, BindingEntry(binding.queue, binding.exchange, binding.key)))

    @property
    def topic_names(self) -> set[str]:
        """The topics to create, and those of other programs that must exist."""
        return {*self.topics, *(entry.topic for entry in self.owners), *(entry.name for entry in self.external)}

    @property
    def names(self) -> TopicNames:
        of_queues = {entry.name: entry.topic for _, entry in self.queues}
        return TopicNames(
            of_queues=of_queues | {entry.name: entry.name for entry in self.external},
            of_exchanges={entry.name: entry.topic for _, entry in self.exchanges},
            groups={entry.name: entry.group for _, entry in self.queues if entry.kind != "private"},
            routing_key_header=ROUTING_KEY,
        )

    @property
    def compacted_topics(self) -> set[str]:
        letters = (entry.topic for _, entry in self.queues if entry.kind == "letters")
        return {self._options.prefix + TOPOLOGY_TOPIC, *letters}

    @property
    def owners(self) -> list[QueueEntry | ExchangeEntry]:
        return [*(entry for _, entry in self.queues), *(entry for _, entry in self.exchanges)]

    def topics_of(self, entry: QueueEntry | ExchangeEntry) -> list[WantedTopic]:
        names = (entry.topic, entry.retry_topic if isinstance(entry, QueueEntry) else None)
        return [replace(self.topics[name], count=entry.partitions) for name in names if name and name in self.topics]

    def helper_topics_of(self, entry: QueueEntry) -> list[str]:
        """Return the topics that have as many partitions as this ordered queue."""
        return [f"{self._options.prefix}{entry.name}{suffix}" for suffix in (".retry", *_LETTER_SUFFIXES)]

    def _entry_of(self, queue: Queue) -> QueueEntry | None:
        name = queue.name
        has_letters = name.endswith(_LETTER_SUFFIXES)
        # A reply queue is one that RabbitMQ would delete when it is unused.
        is_reply_queue = name.startswith("acemq.") and "x-expires" in queue.arguments()
        if queue.exclusive or is_reply_queue or (has_letters and self._is_private(name.rpartition(".")[0])):
            topic = self._add_topic(PRIVATE_TOPIC, 1, _SHORT_LIVED | self._roomy)
            return QueueEntry(name=name, kind="private", topic=topic, group=topic, partitions=1)
        if queue.auto_delete:
            option = f"auto_delete=True of queue {name!r}"
            raise CapabilityError("kafka", "queues that end with their last consumer", option, "Use exclusive=True")
        if has_letters:
            return self._letters(name)
        if (target := _target_of(queue)) is not None:
            # A private queue gets no topics of its own, so its retries wait in its consumer.
            return None if self._is_private(target) else self._waiting(queue, target)
        return self._work(queue)

    def _work(self, queue: Queue) -> QueueEntry:
        whole = queue.part_of
        name = queue.name if whole is None else whole.name
        count = queue.partitions or (1 if name.startswith("acemq.") else self._options.partitions)
        reading = None if whole is None else whole.reading
        if reading is None:
            declared = {key: _as_setting(value) for key, value in queue.native.get("kafka", {}).items()}
            topic = self._add_topic(name, count, self._sized | declared)
        elif reading.topic == self._options.prefix + name:
            raise TopologyError(
                f"ordered queue {name!r} has the name of the topic that it reads, and would hide that topic from other "
                f"services; add the name of your service, as in 'billing.{name}'"
            )
        else:
            topic = _checked(reading.topic)
        _checked(f"{self._options.prefix}{name}.parked")
        return QueueEntry(
            name=name,
            kind="work",
            topic=topic,
            group=(None if reading is None else reading.group) or self._options.prefix + name,
            partitions=count,
            is_split=whole is not None,
            is_read_only=reading is not None,
            retry_topic=self._add_topic(f"{name}.retry", count, _UNTIL_HANDLED | self._roomy),
            ordered=queue.ordered or whole is not None,
            dead_letter=queue.dead_letter,
        )

    def _letters(self, name: str) -> QueueEntry:
        stem, _, suffix = split_name(name) or ("", 0, "")
        whole = self._known.get(stem)
        count = 1
        is_split = False
        if whole is not None and whole.is_split:
            name = stem + suffix
            count = whole.partitions
            is_split = True
        topic = self._add_topic(name, count, _COMPACTED | self._roomy)
        return QueueEntry(name=name, kind="letters", topic=topic, group=topic, partitions=count, is_split=is_split)

    def _waiting(self, queue: Queue, target: str) -> QueueEntry:
        assert queue.ttl is not None
        count = self._known[target].partitions if target in self._known else 1
        return QueueEntry(
            name=queue.name,
            kind="waiting",
            topic=self._add_topic(queue.name.removesuffix(".quorum"), count, _UNTIL_HANDLED | self._roomy),
            group=self._options.prefix + target,
            partitions=count,
            target=target,
            wait_ms=queue.ttl // timedelta(milliseconds=1),
        )

    def _add_exchange(self, exchange: Exchange, stored: ExchangeEntry | None) -> None:
        """An exchange stays external, because a subscription or a bus declares it again without that option."""
        is_external = exchange.external or (stored is not None and stored.topic != self._options.prefix + stored.name)
        if exchange.name == "acemq.control":
            count, settings = 1, _SHORT_LIVED
        else:
            count, settings = exchange.partitions or self._options.partitions, self._sized
        if exchange.retention is not None:
            settings = settings | {"retention.ms": str(exchange.retention // timedelta(milliseconds=1))}
        entry = ExchangeEntry(
            name=exchange.name,
            kind=exchange.kind,
            topic=_checked(exchange.name) if is_external else self._add_topic(exchange.name, count, settings),
            partitions=count,
            outside_readers=exchange.outside_readers,
        )
        self.exchanges.append((exchange, entry))

    def _add_topic(self, name: str, count: int, settings: Mapping[str, str]) -> str:
        topic = _checked(self._options.prefix + name)
        self.topics[topic] = WantedTopic(topic, count, settings)
        return topic

    def _is_private(self, name: str) -> bool:
        return name in self._known and self._known[name].kind == "private"


def _target_of(queue: Queue) -> str | None:
    """Return the queue that gets the messages of a retry queue or delay queue. `None`: it is neither."""
    route = queue.native.get("rabbitmq", {})
    if queue.ttl is None or route.get("x-dead-letter-exchange") not in DIRECT_EXCHANGES:
        return None
    return str(route.get("x-dead-letter-routing-key"))


def _as_setting(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def _checked(topic: str) -> str:
    if not TOPIC_NAME.fullmatch(topic):
        raise TopologyError(
            f"Kafka can have no topic {topic!r}; choose a name of at most 249 letters of ASCII, digits, '.', '_' or '-'"
        )
    return topic
