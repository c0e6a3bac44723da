"""Compares, creates and deletes queues, exchanges and bindings.

Several processes may declare one topology at once, and any of them may die. Two orders of steps make that safe:

- An entry is written before its topic is created, and a process looks at the topics before it reads the entries. So a
  topic without an entry is another program's.
- A process takes the offsets for a start before it looks once more whether the entry is missing. So whichever entry is
  written last, its start lies before the end of the first declaration.
"""

import asyncio
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

from msgspec.structs import replace

from acemq.core.topology import Topology, check_drift
from acemq.core.topology.objects import ForeignTopic
from acemq.core.transport import AccessDenied, ApplyMode, Finding, Kind
from acemq.errors import AcemqError, CapabilityError, TopologyError
from acemq.transports.base.topology import as_created, binding_finding, check_bindings, compare

from .admin import Admin, Commit, Partition, Topic, WantedTopic
from .clients import log
from .entries import BindingEntry, Entry, ExchangeEntry, ExternalEntry, MarkEntry, QueueEntry, StartOffsets
from .feed import is_for_deleted_topic
from .layout import DIRECT_EXCHANGES, TOPIC_NAME, TopicLayout
from .options import KafkaOptions
from .producer import RecordWriter
from .registry import Registry

PRIVATE_SECONDS = 1_800.0
"""Time after which the entry of a private queue is removed, unless its connection has renewed it."""
RENEW_SECONDS = 300.0
_SETTINGS_SECONDS = 5.0

type Owner = QueueEntry | ExchangeEntry


class Declarations:
    def __init__(self, options: KafkaOptions, admin: Admin, registry: Registry, writer: RecordWriter) -> None:
        self._options = options
        self._admin = admin
        self._registry = registry
        self._writer = writer
        self.names: set[str] = set()
        """The queues and exchanges that this connection has declared."""
        self._checked: set[str] = set()
        """The topics whose policy was read."""
        self._starts = Starts(admin, registry)
        self._private: dict[str, list[Entry]] = {}
        """The entries of each private queue of this connection."""
        self._counts: dict[str, int] = {}
        """The most partitions with which this connection has declared each ordered queue."""

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        registry = self._registry
        await registry.refresh()
        layout = TopicLayout(topology, self._options, registry)
        topics = await self._admin.topics(layout.topic_names)
        if any(entry.key not in registry.entries for entry in (*layout.owners, *layout.external)):
            await registry.refresh()
        self._check_clashes(layout)
        findings = list(self._compare(layout, topics, mode))
        if mode is ApplyMode.REPORT:
            return findings
        check_drift(findings, nor_missing=mode is ApplyMode.VERIFY)
        await self._warn_if_not_compacted(layout, topics)
        if mode is ApplyMode.CREATE:
            self._check_bindings(layout)
            await self._create_owners(layout, topics)
            await self._create_readers(layout)
        self.names.update(each.name for each, entry in layout.queues if entry.kind == "work")
        self.names.update(each.name for each, _ in layout.exchanges)
        for queue, entry in layout.queues:
            if queue.part_of is not None:
                count = min(entry.partitions, registry.queues.get(entry.name, entry).partitions)
                self._counts[entry.name] = max(count, self._counts.get(entry.name, 0))
        return as_created(findings)

    def as_declared(self, entry: QueueEntry) -> QueueEntry:
        """Return an entry with the partitions that this connection knows, and so consumes.

        Another process may have added more. If the group gives one of those to this process, a known one serves it.
        """
        count = self._counts.get(entry.name, entry.partitions)
        return replace(entry, partitions=count) if entry.is_split and count < entry.partitions else entry

    async def exists(self, name: str, kind: Kind) -> bool:
        registry = self._registry
        await registry.refresh()
        if kind == "queue":
            return registry.place_of(name) is not None
        if name in registry.exchanges or name in DIRECT_EXCHANGES:
            return True
        return await self.foreign_topic(name) is not None

    async def foreign_topic(self, name: str) -> Topic | None:
        """Return the topic of this name, if it exists without a declaration."""
        registry = self._registry
        topic = registry.topic_of(name)
        queue = registry.queues.get(name)
        if name in registry.external:  # A queue with `reading()` may have the name of its topic, and does not hide it.
            is_declared = queue is not None and not queue.is_read_only
        else:
            is_declared = queue is not None or name in registry.exchanges
        if is_declared or not TOPIC_NAME.fullmatch(topic):
            return None
        return (await self._admin.topics([topic])).get(topic)

    async def delete(self, entry: Owner) -> None:
        """Delete the topics first. One that outlasted its entry would count as another program's."""
        ending = self._registry.with_dependents(entry)
        if isinstance(entry, ExchangeEntry):
            await self._admin.delete([] if entry.is_foreign else [entry.topic])
        elif entry.kind == "private":
            self._private.pop(entry.name, None)
        else:
            own = (None if entry.is_foreign else entry.topic, entry.retry_topic)
            await self._admin.delete([topic for topic in own if topic is not None])
            # A group that was taken over keeps its offsets, for its earlier consumers or a queue of another name.
            if entry.kind != "waiting" and entry.group == self._options.prefix + entry.name:
                await self._admin.delete_group(entry.group)
            # Its retry queues stay. Without their marks, a new queue of this name would report handled retries as lost.
            waits = await self._admin.topics([each.topic for each in self._registry.sources_of(entry) if each.wait_ms])
            staying = {topic.id for topic in waits.values()}
            ending = [each for each in ending if not (isinstance(each, MarkEntry) and each.topic_id in staying)]
        await self._registry.remove(ending)

    async def unbind(self, binding: BindingEntry) -> None:
        if binding.queue in self._private:  # Otherwise, its renewal would write the binding again.
            self._private[binding.queue] = [each for each in self._private[binding.queue] if each.key != binding.key]
        await self._registry.remove([binding])

    # Comparing

    def _compare(self, layout: TopicLayout, topics: Mapping[str, Topic], mode: ApplyMode) -> Iterator[Finding]:
        registry = self._registry
        for exchange, new in layout.exchanges:
            options = ("kind", "topic", "partitions") if exchange.partitions else ("kind", "topic")
            yield from _compare("exchange", exchange.name, new, registry.exchanges.get(new.name), options, topics)
        for queue, entry in layout.queues:
            place = registry.place_of(queue.name)
            if mode is ApplyMode.VERIFY and entry.is_read_only:  # The other team may have added partitions.
                place = registry.place_of(entry.queue_of(0))
            names = ["kind", "topic", "group", "ordered", "dead_letter"]
            if queue.partitions and entry.kind == "work" and not entry.is_split:
                names.append("partitions")
            if place is None and registry.topic_of(queue.name) != registry.prefix + queue.name:
                yield from compare("queue", queue.name, {"external": False}, {"external": True})
            else:
                yield from _compare("queue", queue.name, entry, None if place is None else place.entry, names, topics)
        for external in layout.external:
            yield from self._compare_external(external, topics)
        for binding, bound in layout.bindings:
            yield binding_finding(binding, is_present=bound.key in registry.entries)

    def _compare_external(self, entry: ExternalEntry, topics: Mapping[str, Topic]) -> Iterator[Finding]:
        found = None
        if self._registry.prefix and self._registry.place_of(entry.name) is not None:
            found = {"external": False}
        elif entry.name in self._registry.external and entry.name in topics:
            found = {"external": True}
        return compare("queue", entry.name, {"external": True}, found)

    def _check_clashes(self, layout: TopicLayout) -> None:
        """Refuse two objects that would write to one topic. In this, Kafka does not tell `_` from `.`."""
        registry = self._registry
        users: dict[str, str] = {}
        existing: list[Owner] = [*registry.queues.values(), *registry.exchanges.values()]
        for stored in existing:
            users |= {topic.replace("_", "."): user for topic, user in _uses_of(stored)}
        for entry in layout.owners:
            for topic, user in _uses_of(entry):
                if (first := users.setdefault(topic.replace("_", "."), user)) != user:
                    raise TopologyError(f"{user} and {first} would share the topic {topic!r}; rename one")

    def _check_bindings(self, layout: TopicLayout) -> None:
        registry = self._registry
        declared = {queue.name: entry for queue, entry in layout.queues}
        for binding, _ in layout.bindings:
            place = registry.place_of(binding.queue)
            entry = declared.get(binding.queue) if place is None else place.entry
            if entry is not None and (entry.is_split or entry.kind not in ("work", "private")):
                lacking = "bindings of partitions, dead-letter queues and retry queues"
                raise CapabilityError("kafka", lacking, f"bind({binding.queue!r}, {binding.exchange!r})")
        bindings = Topology(bindings=tuple(binding for binding, _ in layout.bindings))
        exchanges = {*registry.exchanges, *(entry.name for _, entry in layout.exchanges)}
        check_bindings(bindings, {*registry.queues, *declared}, exchanges)

    async def _warn_if_not_compacted(self, layout: TopicLayout, topics: Mapping[str, Topic]) -> None:
        """Look at each topic once. A cluster that does not tell its settings does not stop a start."""
        names = (layout.compacted_topics & topics.keys()) - self._checked
        self._checked |= names
        with suppress(AcemqError, TimeoutError):
            async with asyncio.timeout(_SETTINGS_SECONDS):
                found = await self._admin.settings_of(names)
            for name, settings in sorted(found.items()):
                if (policy := settings.get("cleanup.policy", "compact")) != "compact":
                    log.warning(
                        "topic %r has cleanup.policy=%s, so Kafka deletes its %s by their age; set it to compact",
                        name, policy, "declarations" if name == self._registry.topic else "dead letters",
                    )  # fmt: skip

    # Creating

    async def _create_owners(self, layout: TopicLayout, topics: Mapping[str, Topic]) -> None:
        """Create the topics, and the entries of all but private queues."""
        registry = self._registry
        before = dict(registry.entries)
        named = [each.name for each, _ in layout.exchanges if each.external]
        named += [each.name for each in layout.external]
        if absent := [name for name in named if name not in topics]:
            raise no_topic(absent[0])
        entries: dict[str, Owner] = {new.key: self._settled_exchange(new, topics) for _, new in layout.exchanges}
        for queue, entry in layout.queues:
            if entry.key not in entries:
                reading = queue.part_of.reading if queue.part_of else None
                entries[entry.key] = await self._settled_queue(entry, layout, topics, reading)
        wanted = {topic.name: topic for entry in entries.values() for topic in layout.topics_of(entry)}
        missing = [topic for topic in wanted.values() if topic.name not in topics]
        await self._admin.create(missing, only_check=True)
        if (entries or layout.external) and registry.topic not in topics:
            await self._admin.create([layout.topics[registry.topic]])
        for topic in wanted.values():
            if topic.name in topics and topics[topic.name].count < topic.count:
                await self._admin.grow(topic)
        if changed := [each for each in entries.values() if each.kind != "private" and each != before.get(each.key)]:
            await registry.refresh()
            await registry.write([each for each in changed if registry.entries.get(each.key) == before.get(each.key)])
        await self._admin.create(missing)
        self._writer.note_created([topic.name for topic in missing])
        await registry.write([each for each in layout.external if each.key not in before])

    def _settled_exchange(self, entry: ExchangeEntry, topics: Mapping[str, Topic]) -> ExchangeEntry:
        """Return the entry to store. Once a program has declared outside readers, no other takes that back."""
        if (stored := self._registry.exchanges.get(entry.name)) is not None:
            return replace(stored, outside_readers=stored.outside_readers or entry.outside_readers)
        topic = topics.get(entry.topic)
        return entry if topic is None else replace(entry, is_foreign=True, partitions=topic.count)

    async def _settled_queue(
        self, entry: QueueEntry, layout: TopicLayout, topics: Mapping[str, Topic], reading: ForeignTopic | None
    ) -> QueueEntry:
        """Return the entry to store."""
        topic = topics.get(entry.topic)
        stored = self._registry.queues.get(entry.name)
        if entry.is_read_only:
            if topic is None:
                raise no_topic(entry.topic)
            entry = replace(entry, partitions=topic.count)
            if stored is not None and stored.partitions < topic.count and not await self._may_grow(entry, layout):
                return stored
        # If others add partitions to the topic, acemq's senders keep their number, and so no key of theirs moves.
        is_unchanged = stored is not None and topic is not None and stored.partitions == entry.partitions <= topic.count
        if topic is not None and entry.is_split and entry.kind == "work" and not (entry.is_read_only or is_unchanged):
            may_grow = stored is not None and not stored.is_foreign
            if topic.count > entry.partitions or (topic.count < entry.partitions and not may_grow):
                raise TopologyError(
                    f"topic {topic.name!r} has {topic.count} partitions, but ordered queue {entry.name!r} has "
                    f"{entry.partitions}; declare it with partitions({topic.count})"
                )
        if stored is not None:
            return replace(stored, partitions=max(stored.partitions, entry.partitions)) if entry.is_split else stored
        if topic is None or entry.kind == "private":
            return entry
        count = entry.partitions if entry.is_split else topic.count
        return replace(
            entry, is_foreign=True, partitions=count, start=await self._starts.of_queue(entry, topic, reading)
        )

    async def _may_grow(self, entry: QueueEntry, layout: TopicLayout) -> bool:
        """Whether the helper topics of a queue can follow the topic that it reads."""
        helpers = await self._admin.topics(layout.helper_topics_of(entry))
        smaller = sorted(name for name, topic in helpers.items() if topic.count < entry.partitions)
        try:
            for name in smaller:
                await self._admin.grow(WantedTopic(name, entry.partitions, {}), only_check=True)
        except (AccessDenied, TopologyError) as error:
            log.warning(
                "topic %r now has %d partitions, but %r serves them with its earlier number. Let %s grow, too (%s)",
                entry.topic, entry.partitions, entry.name, ", ".join(smaller), error,
            )  # fmt: skip
            return False
        return True

    async def _create_readers(self, layout: TopicLayout) -> None:
        """Write the entries that do not get the earlier records of a topic: private queues and bindings."""
        registry = self._registry
        expiry = time.time() + PRIVATE_SECONDS
        private = [replace(entry, expires_at=expiry) for _, entry in layout.queues if entry.kind == "private"]
        readers: list[tuple[QueueEntry | BindingEntry, str]] = [(entry, entry.topic) for entry in private]
        readers += [(entry, registry.exchanges[entry.exchange].topic) for _, entry in layout.bindings]
        if missing := [(entry, topic) for entry, topic in readers if entry.key not in registry.entries]:
            topics = await self._admin.topics([topic for _, topic in missing])
            sources = {_reader_of(entry): topics[topic] for entry, topic in missing if topic in topics}
            starts = {reader: await self._starts.of_reader(*reader, topic) for reader, topic in sources.items()}
            started = [replace(entry, start=starts.get(_reader_of(entry), StartOffsets())) for entry, _ in missing]
            await registry.refresh()
            await registry.write([each for each in started if each.key not in registry.entries])
        for name in {*self._private, *(entry.name for entry in private)} & registry.queues.keys():
            self._private[name] = registry.with_dependents(registry.queues[name])

    # Private queues

    async def keep_private_queues(self) -> None:
        """Renew the entries of this connection's private queues, and remove those of processes that have died."""
        registry = self._registry
        while True:
            await asyncio.sleep(RENEW_SECONDS)
            if not self._private:
                continue
            now = time.time()
            renewed = [
                replace(each, expires_at=now + PRIVATE_SECONDS) if isinstance(each, QueueEntry) else each
                for entries in self._private.values()
                for each in entries
            ]
            try:
                await registry.write(renewed)
                expired = [each for each in registry.queues.values() if (each.expires_at or now) < now]
                await registry.remove([each for entry in expired for each in registry.with_dependents(entry)])
            except AcemqError as error:
                log.warning("the private queues could not be renewed: %s", error)

    async def delete_private_queues(self) -> None:
        await self._registry.remove([each for entries in self._private.values() for each in entries])


def no_topic(name: str) -> TopologyError:
    return TopologyError(f"there is no topic {name!r}; check its name, which gets no prefix, and the cluster")


def _reader_of(entry: QueueEntry | BindingEntry) -> tuple[str, str | None]:
    """Return the queue and the exchange. All new bindings between these two have the same start."""
    return (entry.queue, entry.exchange) if isinstance(entry, BindingEntry) else (entry.name, None)


def _compare(
    kind: Kind, name: str, wanted: Owner, stored: Owner | None, options: Sequence[str], topics: Mapping[str, Topic]
) -> Iterator[Finding]:
    found = None
    # `topics` has only those that the declaration names. Another topic in the stored entry is a difference.
    if stored is not None and (stored.topic != wanted.topic or all(topic in topics for topic, _ in _uses_of(stored))):
        found = {option: getattr(stored, option) for option in options}
        if "partitions" in found and stored.topic in topics:
            # Others may have added partitions since the declaration. Each number that the topic has had stays right.
            count = topics[stored.topic].count
            found["partitions"] = wanted.partitions if stored.partitions <= wanted.partitions <= count else count
    return compare(kind, name, {option: getattr(wanted, option) for option in options}, found)


def _uses_of(entry: Owner) -> Iterator[tuple[str, str]]:
    """Yield each topic that only this entry may write to, and the words for the entry."""
    if isinstance(entry, ExchangeEntry):
        yield entry.topic, f"exchange {entry.name!r}"
    elif entry.kind != "private":
        words = f"{'ordered queue' if entry.is_split else 'queue'} {entry.name!r}"
        if not entry.is_read_only:
            yield entry.topic, words
        if entry.retry_topic is not None:
            yield entry.retry_topic, words


class Starts:
    """Chooses the offsets at which a new queue or binding begins.

    An entry can be new although its queue is not: the topology has expired, or was left behind in a move to another
    cluster. The group's offsets then show where the queue stands, and they count.
    """

    def __init__(self, admin: Admin, registry: Registry) -> None:
        self._admin = admin
        self._registry = registry
        self._resumed: set[tuple[str, str]] = set()
        """The queues and exchanges whose bindings this connection has found to be lost."""

    async def of_queue(self, entry: QueueEntry, topic: Topic, reading: ForeignTopic | None) -> StartOffsets:
        """Return the start in the partitions in which the group has no offset.

        A group that has read the topic may lack the offset of a partition because it has not got to it yet.
        """
        if reading is None:
            return await self._at(topic, {})
        if reading.group is not None:
            has_read = bool(await self._admin.commits(reading.group, topic.partitions))
            if not has_read:
                log.warning(
                    "group %r has no offsets in topic %r, so its queue begins at the %s. If it should have, check its "
                    "name",
                    reading.group, reading.topic, "first record" if reading.from_first else "end",
                )  # fmt: skip
        else:
            has_read = not reading.from_first and bool(await self._commits_of(entry, topic))
        return await (self._at(topic, {}) if has_read or reading.from_first else self._at_end(topic))

    async def of_reader(self, name: str, exchange: str | None, topic: Topic) -> StartOffsets:
        """Return the start of a queue's new bindings to an exchange, or without one, that of a private queue."""
        queue = self._registry.queues.get(name)
        if queue is None or exchange is None or queue.kind != "work" or not await self._may_be_lost(queue, exchange):
            return await self._at_end(topic)
        if not (commits := await self._commits_of(queue, topic)):
            return await self._at_end(topic)
        self._resumed.add((name, exchange))
        log.warning(
            "%r lacked a binding of %r to %r, but group %r has read that topic. The binding begins at those offsets",
            self._registry.topic, name, exchange, queue.group,
        )  # fmt: skip
        return await self._at(topic, commits)

    async def _may_be_lost(self, queue: QueueEntry, exchange: str) -> bool:
        """Whether a new binding may have been there before. After a loss, topics are older than their entries."""
        registry = self._registry
        is_first = not registry.bindings_of(queue.name, exchange) or (queue.name, exchange) in self._resumed
        if is_first and (queue.is_foreign or registry.exchanges[exchange].is_foreign):
            return True
        # Retention moves the beginning of a partition, and compaction does not.
        return any((await self._admin.beginnings([(registry.topic, 0)])).values())

    async def _at_end(self, topic: Topic) -> StartOffsets:
        ends = await self._admin.ends(topic.partitions)
        return StartOffsets(topic.id, tuple(ends[each] for each in topic.partitions))

    async def _at(self, topic: Topic, commits: dict[Partition, Commit]) -> StartOffsets:
        """Return these offsets, and the beginning of each other partition."""
        offsets = await self._admin.beginnings(topic.partitions) | {at: each.offset for at, each in commits.items()}
        return StartOffsets(topic.id, tuple(offsets[each] for each in topic.partitions))

    async def _commits_of(self, queue: QueueEntry, topic: Topic) -> dict[Partition, Commit]:
        try:
            commits = await self._admin.commits(queue.group, topic.partitions)
        except AccessDenied:
            return {}  # A program may declare what it does not consume. The consumer reports any gap.
        return {at: each for at, each in commits.items() if not is_for_deleted_topic(each, topic.id, topic.cluster_id)}
