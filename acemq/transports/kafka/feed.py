"""One partition of one topic, as a queue reads it: the fetched records, and which of them are finished.

Kafka does not count deliveries, so the commits do. A healthy process commits after the fact, and a crash can erase the
first delivery. Its successor sees that the partition was not released in order. It commits each of its first deliveries
*before* it makes it, and so does any process for a record that has a count. A record that kills its process is thereby
counted, and a record that was never delivered is not.
"""

import time
from collections import deque
from collections.abc import Awaitable
from heapq import heappop, heappush
from itertools import islice
from math import inf
from typing import Protocol
from zlib import crc32

import msgspec
from confluent_kafka import Message

from acemq.core.transport import Delivery
from acemq.transports.base.subscription import DeliveryLease, LeaseHolder, PolledSubscription

from .admin import Commit, Topic
from .entries import QueueEntry
from .fetcher import RECORD_OVERHEAD_BYTES, FetchCursor, RecordGap, offset_of, weight_of
from .member import Assignment
from .records import Origin, to_delivery
from .registry import SourceTopic

CAREFUL_DELIVERIES = 200
"""Deliveries that are committed in advance after a crash. If its cause lies further on, the next crash gets nearer."""

MAX_NOTE_BYTES = 4_000
"""A little less than the default of the broker's `offset.metadata.max.bytes`."""
_VERSION = "acemq1 "
_ID_LENGTH = 8
_MAX_OPEN = 1_000_000
_MAX_NUMBER = 10**15


class RecordReceipt(DeliveryLease):
    feed: Feed
    message: Message | RecordGap
    offset: int
    count: int
    may_repeat: bool
    """The record may have been delivered before."""

    def deliver(self) -> Delivery:
        message = self.message
        origin = self.feed.origin
        if isinstance(message, RecordGap):
            delivery = message.to_delivery(origin, self, self.count, redelivered=self.may_repeat)
        else:
            delivery = to_delivery(message, origin, self, self.count, redelivered=self.may_repeat)
        self.holder.held[self] = delivery
        return delivery


class FeedReader(Protocol):
    def commit_soon(self, feed: Feed, /) -> None: ...
    def commit(self) -> Awaitable[bool]: ...
    def advance(self, feed: Feed, /) -> None: ...
    def fetched(self, feed: Feed, messages: list[Message], position: int, /) -> None: ...
    def jumped(self, feed: Feed, missing: int, earliest: int, /) -> None: ...
    def suspect_leaders(self) -> None: ...
    def update(self) -> None: ...


class Feed(FetchCursor):
    def __init__(
        self,
        entry: QueueEntry,
        source: SourceTopic,
        topic: Topic,
        number: int,
        *,
        progress: FeedProgress,
        assignment: Assignment,
        reader: FeedReader,
    ) -> None:
        super().__init__(topic, number, progress.first)
        self.source = source
        self.number = number
        self.assignment = assignment
        self.queue = entry.queue_of(number)
        self.origin = Origin(
            queue=self.queue,
            exchange=source.exchange,
            routing_key=source.exchange or (entry.topic if entry.is_read_only else self.queue),
            id_prefix=f"{topic.name}:{topic.id}:{number}:",
            ordered_queue=entry.name if entry.is_split and entry.kind == "work" else None,
            has_letters=entry.kind == "letters",
        )
        self.position = progress.first
        """All records before this offset have arrived."""
        self.unsettled: set[RecordReceipt] = set()
        self.problem: str | None = None
        self.is_leaving = False
        self.is_committing = False
        """Deliveries wait for the commit of their counts, and no other may pass them."""
        self.reader = reader
        self._open = progress.open
        self._known_end = progress.end
        self._awaited = set(progress.open)
        """Offsets that an earlier owner has left open, and that have not arrived yet."""
        self._careful = CAREFUL_DELIVERIES if progress.is_owned else 0
        self._ready: deque[Message | RecordGap] = deque()
        self._returned: list[tuple[int, Message | RecordGap]] = []
        self._is_note_full = False

    # The methods of `FetchCursor`

    def receive(self, messages: list[Message], position: int, /) -> None:
        self.reader.fetched(self, messages, position)

    def jump(self, missing: int, earliest: int, /) -> None:
        self.reader.jumped(self, missing, earliest)

    def fail(self, reason: str, /) -> None:
        self.problem = reason
        self.reader.update()

    def suspect(self) -> None:
        self.reader.suspect_leaders()

    # Arriving

    def add(self, fetched: list[Message], wanted: list[Message], position: int) -> None:
        """Keep the `wanted` ones of the fetched records, unless they are finished."""
        if self.position < self._known_end:
            wanted = [each for each in wanted if offset_of(each) >= self._known_end or offset_of(each) in self._awaited]
            self._awaited.difference_update(map(offset_of, wanted))
            self._forget_awaited(position)
        if len(wanted) < len(fetched):
            self.freed_bytes += weight_of(fetched) - weight_of(wanted)
        self._ready.extend(wanted)
        self.position = position
        if self.problem is not None:
            self.problem = None
            self.reader.update()

    def add_gap(self, missing: int, earliest: int, text: str) -> None:
        """Add a stand-in for the deleted records from `missing` to before `earliest`, unless all are finished."""
        first = min(self._awaited, default=max(missing, self._known_end))
        if first < earliest:
            self._awaited.discard(first)
            self._ready.append(RecordGap(first, text))
            self.freed_bytes -= RECORD_OVERHEAD_BYTES  # It was never fetched, but its delivery frees as much.

    def drop_before(self, offset: int) -> bool:
        """Drop the waiting records before an offset. Return whether there may have been any."""
        if offset <= self.progress.first:
            return False
        self._known_end = max(self._known_end, offset)
        self._forget_awaited(offset)
        while self._returned and self._returned[0][0] < offset:
            del self._open[heappop(self._returned)[0]]
        while self._ready and offset_of(self._ready[0]) < offset:
            message = self._ready.popleft()
            self.freed_bytes += weight_of([message])
            self._open.pop(offset_of(message), None)
        return True

    def _forget_awaited(self, before: int) -> None:
        for offset in [each for each in self._awaited if each < before]:
            self._awaited.remove(offset)
            del self._open[offset]

    # Delivering

    @property
    def has_records(self) -> bool:
        return bool(self._ready or self._returned)

    @property
    def seconds_until_due(self) -> float:
        """The time for which the first record must still wait. In a topic with one wait, no other is due earlier."""
        if not self._ready or not self.source.wait_ms:
            return inf
        return (self._ready[0].timestamp()[1] + 1 + self.source.wait_ms) / 1000 - time.time()

    @property
    def oldest_written_at(self) -> float | None:
        """Seconds of the epoch. `None`: no record is unfinished, or none has a time."""
        messages = [*(each.message for each in self.unsettled), *islice(self._ready, 1)]
        return min((at / 1000 for each in messages if (at := each.timestamp()[1]) > 0), default=None)

    def take(self, most: int, holder: LeaseHolder) -> list[RecordReceipt]:
        # A subscription waits until the note has room again. A replay would take that for the end of the queue.
        only_open = self._is_note_full and isinstance(holder, PolledSubscription)
        taken: list[RecordReceipt] = []
        while len(taken) < most and (message := self._next(only_open=only_open)) is not None:
            offset = offset_of(message)
            is_known = offset in self._open
            count = self._open[offset] = self._open.get(offset, 0) + 1
            may_repeat = is_known or self._careful > 0
            self._careful -= 1
            taken.append(RecordReceipt(self, message, offset, count, may_repeat, holder=holder, until=inf))
        self.unsettled.update(taken)
        return taken

    def _next(self, *, only_open: bool) -> Message | RecordGap | None:
        if self._returned:
            return heappop(self._returned)[1]
        if not self._ready or (self.source.wait_ms and self.seconds_until_due > 0):
            return None
        if only_open and offset_of(self._ready[0]) not in self._open:
            return None
        message = self._ready.popleft()
        self.freed_bytes += len(message) + RECORD_OVERHEAD_BYTES
        return message

    # Settling

    def finish(self, receipt: RecordReceipt) -> None:
        self._release(receipt)
        del self._open[receipt.offset]
        self.reader.commit_soon(self)

    def put_back(self, receipt: RecordReceipt, *, is_counted: bool) -> None:
        self._release(receipt)
        if not is_counted:
            self._open[receipt.offset] -= 1
        heappush(self._returned, (receipt.offset, receipt.message))
        self.reader.advance(self)

    def _release(self, receipt: RecordReceipt) -> None:
        receipt.is_released = True
        self.unsettled.remove(receipt)
        receipt.holder.release(receipt)

    @property
    def progress(self) -> FeedProgress:
        undelivered = offset_of(self._ready[0]) if self._ready else self.position
        return FeedProgress(max(undelivered, self._known_end), self._open, not self.is_leaving or bool(self.unsettled))

    def to_commit(self) -> Commit:
        if self.origin.has_letters:
            return Commit(self.progress.first, "")  # Their tombstones tell what is finished.
        commit = self.progress.to_commit(self.topic.id, self.topic.cluster_id)
        self._is_note_full = len(commit.note) > MAX_NOTE_BYTES * 3 // 4
        return commit


_decode = msgspec.json.Decoder(list[int]).decode


class FeedProgress(msgspec.Struct):
    """The progress of a queue in one partition, and its form in a commit.

    A commit has the lowest unfinished offset, which other programs understand. Its metadata, the *note*, says what is
    finished behind that, and how often each unfinished record was delivered:

        offset 40, note "acemq1 KbLGxlSF [1,60,0,1,3,9,2,1,0,0,77]"

    The version is followed by the beginning of the topic's id. Here a process has the partition (1). All is finished
    before offset 40 + 60, except for two runs. Each run is a gap, a length and a count: offset 40 has had three
    deliveries, and the offsets 50 and 51 have had one. The last run is empty, and has a hash of the cluster's id in
    place of its count.
    """

    end: int
    """All records before this offset are finished, except for the open ones."""
    open: dict[int, int] = {}
    """The number of deliveries by offset."""
    is_owned: bool = False
    """A process has the partition, and has not released it in order."""

    @property
    def first(self) -> int:
        return min(self.open, default=self.end)

    def skip_to(self, offset: int) -> None:
        self.end = max(self.end, offset)
        self.open = {each: count for each, count in self.open.items() if each >= offset}

    def to_commit(self, topic_id: str, cluster_id: str) -> Commit:
        """A note that would be too long ends early. A successor then repeats what is finished behind its end."""
        first = behind = self.first
        end = self.end
        runs = ""
        for start, length, count in self._runs():
            if len(runs) > MAX_NOTE_BYTES - 120:
                end = start
                break
            runs += f",{start - behind},{length},{count}"
            behind = start + length
        return Commit(first, f"{_beginning(topic_id)}[{self.is_owned:d},{end - first}{runs}{_ending(cluster_id)}")

    @staticmethod
    def from_commit(commit: Commit, topic_id: str) -> FeedProgress:
        """The note of another program, version or topic is ignored, so that only the offset counts."""
        if not commit.note.startswith(_beginning(topic_id)):
            return FeedProgress(commit.offset)
        text = commit.note.removeprefix(_beginning(topic_id)).rstrip("\0")
        try:
            is_owned, span, *numbers = _decode(text)
            runs = list(zip(numbers[::3], numbers[1::3], numbers[2::3], strict=True))
        except ValueError, msgspec.DecodeError:
            return FeedProgress(commit.offset)
        if not all(0 <= each < _MAX_NUMBER for each in (span, *numbers)) or sum(numbers[1::3]) > _MAX_OPEN:
            return FeedProgress(commit.offset)
        progress = FeedProgress(commit.offset + span, {}, bool(is_owned))
        behind = commit.offset
        for gap, length, count in runs:
            progress.open |= dict.fromkeys(range(behind + gap, behind + gap + length), count)
            behind += gap + length
        is_consistent = progress.first == commit.offset and behind <= progress.end
        return progress if is_consistent else FeedProgress(commit.offset)

    def _runs(self) -> list[list[int]]:
        runs: list[list[int]] = []
        for offset, count in sorted(self.open.items()):
            if runs and runs[-1][0] + runs[-1][1] == offset and runs[-1][2] == count:
                runs[-1][1] += 1
            else:
                runs.append([offset, 1, count])
        return runs


def is_for_other_topic(commit: Commit, topic_id: str) -> bool:
    """Whether acemq has made the commit for another topic of this name: a deleted one, or the source of a mirror."""
    return commit.note.startswith(_VERSION) and not commit.note.startswith(_beginning(topic_id))


def is_for_deleted_topic(commit: Commit, topic_id: str, cluster_id: str) -> bool:
    """Whether the topic was made anew, and a process has committed its old offset before it knew that."""
    return is_for_other_topic(commit, topic_id) and commit.note.rstrip("\0").endswith(_ending(cluster_id))


def _beginning(topic_id: str) -> str:
    return f"{_VERSION}{topic_id[:_ID_LENGTH]} "


def _ending(cluster_id: str) -> str:
    return f",0,0,{crc32(cluster_id.encode())}]"
