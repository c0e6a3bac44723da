"""The topology of all programs with one prefix. It lives in a compacted topic, which each connection follows."""

import re
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Literal, NamedTuple

import msgspec
from confluent_kafka import Message

from acemq.core.transport import QueueMissing
from acemq.transports.base.topology import TopologySnapshot

from .admin import Admin, Topic
from .entries import TOPOLOGY_TOPIC, BindingEntry, Entry, ExchangeEntry, ExternalEntry, MarkEntry, QueueEntry
from .producer import RecordWriter
from .records import NewRecord
from .tables import Table, Tables

_PARTITION = re.compile(r"(.+)\.(0|[1-9][0-9]{0,5})(\.dlq|\.parked|)")
_decode: Callable[[bytes], Entry] = msgspec.json.Decoder(Entry).decode


class QueuePlace(NamedTuple):
    """The entry of a queue, and its partition if the entry is split."""

    entry: QueueEntry
    number: int | None


class SourceTopic(NamedTuple):
    """A topic that a queue reads."""

    topic: str
    exchange: str = ""
    wait_ms: int = 0


def split_name(queue: str) -> tuple[str, int, str] | None:
    """Return `ledger`, 6 and `.dlq` for `ledger.6.dlq`. `None`: no partition has such a name."""
    found = _PARTITION.fullmatch(queue)
    return None if found is None else (found[1], int(found[2]), found[3])


class _EntryTable(Table):
    def __init__(self, topic: Topic, entries: dict[str, Entry], on_change: Callable[[], None]) -> None:
        super().__init__(topic, 0)
        self._entries = entries
        self._on_change = on_change

    def _apply(self, messages: list[Message]) -> None:
        for message in messages:
            key = (message.key() or b"").decode(errors="replace")
            if (value := message.value()) is None:
                self._entries.pop(key, None)
            else:
                with suppress(msgspec.DecodeError):  # A later version may have further kinds.
                    self._entries[key] = _decode(value)
        self._on_change()


class Registry:
    """The entries as last read. They follow a change within moments, and at once after `refresh`."""

    def __init__(self, prefix: str, admin: Admin, tables: Tables, writer: RecordWriter) -> None:
        self.prefix = prefix
        self.topic = prefix + TOPOLOGY_TOPIC
        self.entries: dict[str, Entry] = {}
        self.listeners: set[Callable[[], None]] = set()
        self._admin = admin
        self._tables = tables
        self._writer = writer
        self._table: _EntryTable | None = None
        self._index()

    async def refresh(self) -> None:
        """Return with all changes that were made before this call."""
        if self._table is None:
            found = await self._admin.topics([self.topic])
            if not found:
                return
            self._table = self._table or _EntryTable(found[self.topic], self.entries, self._index)
            self._tables.follow(self._table)
        await self._table.wait_for(await self._tables.end_of(self._table))

    async def write(self, entries: Collection[Entry]) -> None:
        await self._store([NewRecord(self.topic, 0, each.key.encode(), msgspec.json.encode(each)) for each in entries])

    async def remove(self, entries: Collection[Entry]) -> None:
        await self._store([NewRecord(self.topic, 0, each.key.encode(), None) for each in entries])

    async def require(self, queue: str) -> QueuePlace:
        """Return the place of a queue as it is now. Raises `QueueMissing`."""
        await self.refresh()
        if (place := self.place_of(queue)) is None:
            if queue in self.external:
                raise QueueMissing(f"{queue!r} is another team's topic; read it with ordered(…).reading({queue!r})")
            raise QueueMissing(f"there is no queue {queue!r}; declare it first")
        return place

    def topic_of(self, name: str) -> str:
        """Return the topic for a name that is neither a queue nor an exchange."""
        return name if name in self.external else self.prefix + name

    def place_of(self, queue: str) -> QueuePlace | None:
        entry = self.queues.get(queue)
        if entry is not None:
            return None if entry.is_split else QueuePlace(entry, None)
        if (parts := split_name(queue)) is not None:
            stem, number, suffix = parts
            entry = self.queues.get(stem + suffix)
            if entry is not None and entry.is_split and number < entry.partitions:
                return QueuePlace(entry, number)
        return None

    def sources_of(self, entry: QueueEntry) -> list[SourceTopic]:
        """Return the topics that a queue reads, its own first."""
        exchanges = sorted({each.exchange for each in self._bindings.get(entry.name, ())} & self.exchanges.keys())
        own = [SourceTopic(topic) for topic in (entry.topic, entry.retry_topic) if topic is not None]
        bound = [SourceTopic(self.exchanges[name].topic, exchange=name) for name in exchanges]
        waiting = [
            SourceTopic(each.topic, wait_ms=each.wait_ms) for each in self.queues.values() if each.target == entry.name
        ]
        return own + bound + waiting

    def bindings_of(self, queue: str, exchange: str) -> list[BindingEntry]:
        return [each for each in self._bindings.get(queue, ()) if each.exchange == exchange]

    def mark(self, queue: str, kind: Literal["handled", "purged"], topic: Topic, number: int) -> int:
        found = self.entries.get(MarkEntry(queue, kind, topic.id, number).key)
        return found.offset if isinstance(found, MarkEntry) else 0

    def with_dependents(self, entry: QueueEntry | ExchangeEntry) -> list[Entry]:
        """Return the bindings and marks that end with an entry, and then the entry."""
        entries = self.entries.values()
        if isinstance(entry, ExchangeEntry):
            bindings = [each for each in entries if isinstance(each, BindingEntry) and each.exchange == entry.name]
            return [*bindings, entry]
        of_queues = (each for each in entries if isinstance(each, BindingEntry | MarkEntry))
        return [*(each for each in of_queues if each.queue == entry.name), entry]

    async def _store(self, records: list[NewRecord]) -> None:
        if records:
            await self._writer.write_all(records)
            await self.refresh()

    def _index(self) -> None:
        entries = self.entries.values()
        self.queues = {each.name: each for each in entries if isinstance(each, QueueEntry)}
        self.exchanges = {each.name: each for each in entries if isinstance(each, ExchangeEntry)}
        self.external = {each.name: each for each in entries if isinstance(each, ExternalEntry)}
        bindings = [each for each in entries if isinstance(each, BindingEntry)]
        self._bindings: dict[str, list[BindingEntry]] = {}
        for binding in bindings:
            self._bindings.setdefault(binding.queue, []).append(binding)
        self.routes = TopologySnapshot(
            self.queues,
            {name: each.kind for name, each in self.exchanges.items()},
            [(each.exchange, each.pattern, each.queue) for each in bindings],
        )
        for listener in list(self.listeners):
            listener()
