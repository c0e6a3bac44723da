"""Reads partitions from given offsets, outside of any group, and passes their records to the event loop."""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from typing import cast

from confluent_kafka import TIMESTAMP_NOT_AVAILABLE, Consumer, KafkaError, KafkaException, Message, TopicPartition

from acemq.core.gaps import GAP_CONTENT_TYPE
from acemq.core.transport import Delivery

from .admin import Partition, Topic
from .clients import POLL_SECONDS, Clients, ClientThread, is_denied, log
from .entries import TOPOLOGY_TOPIC
from .records import Origin

MAX_BUFFERED_BYTES = 4 * 2**20
"""Memory for the records of one partition that wait in this process. Its fetching goes on when half of it is free."""
MAX_TOTAL_BYTES = 64 * 2**20
"""The partitions that have a backlog share this memory, whichever queues they belong to."""
MIN_BUFFERED_BYTES = 256 * 1024
"""Each partition may use this much, so that no backlog of the others can stop it."""
RECORD_OVERHEAD_BYTES = 1_000
"""Memory that a record takes besides its value."""
_BATCH_SIZE = 500
_FETCH_BYTES = 256 * 1024
"""A full partition drops what the client has fetched ahead, so a larger fetch would waste more."""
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

    def __init__(self, topic: Topic, number: int, offset: int) -> None:
        self.topic = topic
        self.partition: Partition = (topic.name, number)
        self.fetch_at = offset
        self.fetched_bytes = 0
        """Only the thread changes this and `fetch_at`."""
        self.freed_bytes = 0
        """Only the event loop changes this."""

    @property
    def buffered_bytes(self) -> int:
        return self.fetched_bytes - self.freed_bytes

    @abstractmethod
    def receive(self, messages: list[Message], position: int, /) -> None:
        """Take the next records. No other lies before `position`: offsets have gaps."""

    @abstractmethod
    def jump(self, missing: int, earliest: int, /) -> None:
        """Note that the partition has no offset `missing`, and that the next records come from `earliest`."""

    @abstractmethod
    def fail(self, reason: str, /) -> None:
        """Note why the partition cannot be read. The fetcher goes on trying."""

    @abstractmethod
    def suspect(self) -> None:
        """Note an error of the client, which may mean that the leader of the partition does not answer."""


def _share_among(cursors: Iterable[FetchCursor]) -> int:
    """Return the memory for one partition: an eighth of what is free.

    Equal shares would not keep the limit, because a partition that has filled up early gives nothing back.
    """
    free = MAX_TOTAL_BYTES - sum(each.buffered_bytes for each in cursors)
    return min(max(free // 8, MIN_BUFFERED_BYTES), MAX_BUFFERED_BYTES)


class Fetcher(ClientThread[Consumer]):
    """Reads the partitions of its cursors with one client.

    A partition whose buffer is full is taken from the client, and not paused: a pause outlasts an assignment.
    """

    def __init__(self, clients: Clients, others: Callable[[], Iterable[FetchCursor]] | None = None) -> None:
        """`others` returns all cursors that share the memory, if there are more than those of this fetcher."""
        self.cursors: dict[Partition, FetchCursor] = {}
        """Only the event loop changes this."""
        self._sharing = others or (lambda: self._followed.values())
        self._followed: dict[Partition, FetchCursor] = {}
        """The thread's copy of `cursors`."""
        self._assigned: dict[Partition, FetchCursor] = {}
        self._topic_ids: dict[str, str] = {}
        """The topics that the client has ever read, by name."""
        group = clients.options.prefix + TOPOLOGY_TOPIC  # The client demands one, but neither joins nor commits.
        super().__init__(clients, Consumer, "fetches from Kafka", {**_SETTINGS, "group.id": group})

    def add(self, cursor: FetchCursor) -> None:
        self.cursors[cursor.partition] = cursor
        self._has_work.set()

    def remove(self, cursor: FetchCursor) -> None:
        if self.cursors.get(cursor.partition) is cursor:
            del self.cursors[cursor.partition]

    def _step(self) -> None:
        self._update_assignment()
        seconds = POLL_SECONDS if len(self._assigned) == len(self._followed) else POLL_SECONDS / 4
        if not self._assigned:
            self._wait_for_work(seconds)
            seconds = 0
        # `consume` would wait for a whole batch.
        if (first := self.client.poll(seconds)) is not None:
            self._pass_on([first, *self.client.consume(_BATCH_SIZE, 0)])

    def _update_assignment(self) -> None:
        wanted = self.cursors.copy()
        if wanted == self._assigned == self._followed:
            return
        if any(self._topic_ids.get(each.name, each.id) != each.id for each in self._new_topics(wanted)):
            # The client keeps the leader epochs of a deleted topic, and so never finds the leaders of its namesake.
            self._replace_client()
        for partition, cursor in list(self._assigned.items()):
            if wanted.get(partition) is not cursor:
                self._unassign(partition)
        new_topics = {each.name: each.id for each in self._new_topics(wanted)}
        self._topic_ids |= new_topics
        self._followed = wanted
        most = _share_among(self._sharing())
        added = {
            partition: cursor
            for partition, cursor in wanted.items()
            if partition not in self._assigned and cursor.buffered_bytes <= most // 2
        }
        if added:
            self.client.incremental_assign([TopicPartition(*each.partition, each.fetch_at) for each in added.values()])
            self._assigned |= added
            self._find_leaders(new_topics)

    def _new_topics(self, wanted: dict[Partition, FetchCursor]) -> list[Topic]:
        return [each.topic for each in wanted.values() if self._followed.get(each.partition) is not each]

    def _find_leaders(self, new_topics: Iterable[str]) -> None:
        """Ask for the leaders of new topics now, because the client would wait up to a second to do so."""
        with suppress(KafkaException):
            for topic in new_topics:
                self.client.list_topics(topic, timeout=POLL_SECONDS)

    def _unassign(self, partition: Partition) -> None:
        self.client.incremental_unassign([TopicPartition(*partition)])
        del self._assigned[partition]

    def _pass_on(self, messages: list[Message]) -> None:
        batches: defaultdict[FetchCursor, list[Message]] = defaultdict(list)
        errors: dict[FetchCursor, KafkaError] = {}
        most = _share_among(self._sharing())
        for message in messages:
            cursor = self._assigned.get(cast("Partition", (message.topic(), message.partition())))
            if cursor is None:
                continue
            error = message.error()
            if error is None:
                if (offset := offset_of(message)) >= cursor.fetch_at:
                    batches[cursor].append(message)
                    cursor.fetch_at = offset + 1
                    cursor.fetched_bytes += len(message) + RECORD_OVERHEAD_BYTES
                    if cursor.buffered_bytes > most:
                        self._unassign(cursor.partition)
            elif error.name() == "_PARTITION_EOF":
                batches.setdefault(cursor, [])
                cursor.fetch_at = max(cursor.fetch_at, offset_of(message))
            else:
                errors[cursor] = error
        for cursor, batch in batches.items():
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
            super()._on_error(error)
            self._post(cursor.suspect)

    def _on_error(self, error: KafkaError) -> None:
        super()._on_error(error)
        self._post(self._suspect_all)

    def _suspect_all(self) -> None:
        for cursor in self.cursors.values():
            cursor.suspect()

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
        self._followed = {}
        super()._start_anew()
        self._topic_ids.clear()

    def _close(self) -> None:
        self.client.close()


class Fetchers:
    """The fetchers that all queues of a transport share.

    A client reads a partition at one offset. So only a second reader of a partition needs a second fetcher.
    """

    def __init__(self, clients: Clients) -> None:
        self._clients = clients
        self._running: list[Fetcher] = []

    def add(self, cursors: Collection[FetchCursor]) -> None:
        """Add all of the cursors, or none if no client can be made."""
        if not cursors:
            return
        partitions = {each.partition for each in cursors}
        fetcher = next((each for each in self._running if partitions.isdisjoint(each.cursors)), None)
        if fetcher is None:
            fetcher = Fetcher(self._clients, self._all_cursors)
            self._running.append(fetcher)
        for cursor in cursors:
            fetcher.add(cursor)

    def remove(self, cursors: Collection[FetchCursor]) -> None:
        for fetcher in self._running.copy():
            for cursor in cursors:
                fetcher.remove(cursor)
            if not fetcher.cursors:
                self._running.remove(fetcher)
                fetcher.stop()

    def _all_cursors(self) -> list[FetchCursor]:
        """The threads call this, and so it reads copies."""
        return [cursor for fetcher in self._running.copy() for cursor in fetcher.cursors.copy().values()]


class RecordGap:
    """The stand-in for deleted records of an ordered queue. See `acemq.core.gaps`.

    It waits in a feed at the first missing offset, and so has the methods of a record that a feed uses.
    """

    def __init__(self, offset: int, text: str) -> None:
        self._offset = offset
        self._text = text

    def __len__(self) -> int:
        return 0

    def offset(self) -> int:
        return self._offset

    def key(self) -> None:
        return None

    def timestamp(self) -> tuple[int, int]:
        return TIMESTAMP_NOT_AVAILABLE, -1

    def to_delivery(self, origin: Origin, receipt: object, count: int, *, redelivered: bool) -> Delivery:
        return Delivery(
            queue=origin.queue,
            body=self._text.encode(),
            headers={},
            message_id=f"{origin.id_prefix}{self._offset}:gap",
            content_type=GAP_CONTENT_TYPE,
            exchange=origin.exchange,
            routing_key=origin.routing_key,
            redelivered=redelivered,
            deliveries=count,
            partition=origin.id_prefix,
            fault=self._text,
            receipt=receipt,
        )
