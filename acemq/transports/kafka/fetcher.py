"""Reads partitions from given offsets, outside of any group, and passes their records to the event loop."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import cast

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, TopicPartition

from .admin import Partition
from .clients import POLL_SECONDS, Clients, ClientThread, is_denied, log
from .gaps import RecordGap

MAX_BUFFERED_BYTES = 4 * 2**20
"""Memory for the records of one partition that wait in this process. Its fetching goes on when half of it is free."""
MAX_TOTAL_BYTES = 64 * 2**20
"""Many partitions share this memory, so that each gets less."""
RECORD_OVERHEAD_BYTES = 1_000
"""Memory that a record takes besides its value."""
_BATCH_SIZE = 500
_FETCH_BYTES = 256 * 1024
_SETTINGS = {
    "enable.auto.commit": False,
    "enable.auto.offset.store": False,
    "enable.partition.eof": True,
    "auto.offset.reset": "error",
    "isolation.level": "read_committed",
    "fetch.wait.max.ms": 100,  # A partition that is added waits for the end of the current fetch.
    "fetch.error.backoff.ms": 100,
    "fetch.queue.backoff.ms": 5,
    "max.partition.fetch.bytes": _FETCH_BYTES,
    "queued.max.messages.kbytes": 4 * 1024,
    "queued.min.messages": 5_000,
}
_UNREADABLE = ("_BAD_MSG", "_BAD_COMPRESSION", "_NOT_IMPLEMENTED", "MSG_SIZE_TOO_LARGE")


def offset_of(message: Message | RecordGap) -> int:
    return cast("int", message.offset())


def weight_of(messages: Sequence[Message | RecordGap]) -> int:
    return sum(map(len, messages)) + RECORD_OVERHEAD_BYTES * len(messages)


class FetchCursor(ABC):
    """A position in one partition. The fetcher calls its methods on the event loop."""

    def __init__(self, partition: Partition, offset: int) -> None:
        self.partition = partition
        self.fetch_at = offset
        self.fetched_bytes = 0
        """Only the thread changes this and `fetch_at`."""
        self.freed_bytes = 0
        """Only the event loop changes this."""

    @abstractmethod
    def receive(self, messages: list[Message], position: int, /) -> None:
        """Take the next records. No other lies before `position`: offsets have gaps."""

    @abstractmethod
    def jump(self, missing: int, earliest: int, /) -> None:
        """Note that the partition has no offset `missing`, and that the next records come from `earliest`."""

    @abstractmethod
    def fail(self, reason: str, /) -> None:
        """Note why the partition cannot be read. The fetcher goes on trying."""


class Fetcher(ClientThread[Consumer]):
    """A partition whose buffer is full is taken from the client, and not paused: a pause outlasts an assignment."""

    def __init__(self, clients: Clients, group: str, on_error: Callable[[], None] = lambda: None) -> None:
        """The client demands a `group`, although it neither joins nor commits."""
        self._report_error = on_error
        self._wanted: dict[Partition, FetchCursor] = {}
        self._assigned: dict[Partition, FetchCursor] = {}
        self._topics: set[str] = set()
        super().__init__(clients, Consumer, f"fetches {group}", {**_SETTINGS, "group.id": group})

    def add(self, cursor: FetchCursor) -> None:
        self._wanted[cursor.partition] = cursor
        self._has_work.set()

    def remove(self, cursor: FetchCursor) -> None:
        if self._wanted.get(cursor.partition) is cursor:
            del self._wanted[cursor.partition]

    def _step(self) -> None:
        self._update_assignment()
        seconds = POLL_SECONDS if len(self._assigned) == len(self._wanted) else POLL_SECONDS / 4
        if not self._assigned:
            self._wait_for_work(seconds)
            seconds = 0
        # `consume` would wait for a whole batch.
        if (first := self.client.poll(seconds)) is not None:
            self._pass_on([first, *self.client.consume(_BATCH_SIZE, 0)])

    def _update_assignment(self) -> None:
        wanted = self._wanted.copy()
        most = min(max(MAX_TOTAL_BYTES // (len(wanted) or 1), _FETCH_BYTES), MAX_BUFFERED_BYTES)
        for partition, cursor in list(self._assigned.items()):
            if wanted.get(partition) is not cursor or cursor.fetched_bytes - cursor.freed_bytes > most:
                self._unassign(partition)
        added = {
            partition: cursor
            for partition, cursor in wanted.items()
            if partition not in self._assigned and cursor.fetched_bytes - cursor.freed_bytes <= most // 2
        }
        if added:
            self.client.incremental_assign([TopicPartition(*each.partition, each.fetch_at) for each in added.values()])
            self._assigned |= added
            self._find_leaders({topic for topic, _ in added} - self._topics)

    def _find_leaders(self, new_topics: set[str]) -> None:
        """Ask for the leaders of new topics now, because the client would wait up to a second to do so."""
        self._topics |= new_topics
        with suppress(KafkaException):
            for topic in new_topics:
                self.client.list_topics(topic, timeout=POLL_SECONDS)

    def _unassign(self, partition: Partition) -> None:
        self.client.incremental_unassign([TopicPartition(*partition)])
        del self._assigned[partition]

    def _pass_on(self, messages: list[Message]) -> None:
        batches: defaultdict[FetchCursor, list[Message]] = defaultdict(list)
        errors: dict[FetchCursor, KafkaError] = {}
        for message in messages:
            cursor = self._assigned.get(cast("Partition", (message.topic(), message.partition())))
            if cursor is None:
                continue
            error = message.error()
            if error is None:
                if (offset := offset_of(message)) >= cursor.fetch_at:
                    batches[cursor].append(message)
                    cursor.fetch_at = offset + 1
            elif error.name() == "_PARTITION_EOF":
                batches.setdefault(cursor, [])
                cursor.fetch_at = max(cursor.fetch_at, offset_of(message))
            else:
                errors[cursor] = error
        for cursor, batch in batches.items():
            cursor.fetched_bytes += weight_of(batch)
            self._post(cursor.receive, batch, cursor.fetch_at)
        for cursor, error in errors.items():
            self._handle(cursor, error)

    def _handle(self, cursor: FetchCursor, error: KafkaError) -> None:
        topic, number = cursor.partition
        if error.name() == "_AUTO_OFFSET_RESET":
            self._go_on_at_earliest(cursor)
        elif is_denied(error):
            self._post(cursor.fail, f"Kafka denies this user the right to read topic {topic!r}; ask for it")
        elif error.name() in _UNREADABLE:
            self._post(cursor.fail, f"partition {number} of topic {topic!r} cannot be read: {error.str()}")
        else:
            self._on_error(error)

    def _on_error(self, error: KafkaError) -> None:
        super()._on_error(error)
        self._post(self._report_error)

    def _go_on_at_earliest(self, cursor: FetchCursor) -> None:
        self._unassign(cursor.partition)
        try:
            earliest, end = self.client.get_watermark_offsets(TopicPartition(*cursor.partition), timeout=2)
        except KafkaException as error:
            log.debug("the next fetch of %s fails again, as its offsets are unknown: %s", cursor.partition, error)
            return
        if not earliest <= cursor.fetch_at <= end:
            self._post(cursor.jump, cursor.fetch_at, earliest)
            cursor.fetch_at = earliest

    def _start_anew(self) -> None:
        self._assigned.clear()
        self._topics.clear()
        super()._start_anew()

    def _close(self) -> None:
        self.client.close()
