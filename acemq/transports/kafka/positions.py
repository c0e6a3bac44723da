"""Where a queue stands in each partition that it reads. Its depth and a purge follow from that."""

import time
from collections.abc import Callable, Collection, Mapping
from itertools import batched
from typing import NamedTuple

from acemq.core.transport import AccessDenied

from .admin import Admin, Commit, Partition, Topic
from .clients import log
from .entries import MarkEntry, QueueEntry
from .feed import Feed, FeedProgress, is_for_deleted_topic, is_for_other_topic
from .member import GroupMember
from .producer import RecordWriter
from .records import NewRecord
from .registry import QueuePlace, Registry, SourceTopic
from .tables import Tables


class QueueInput(NamedTuple):
    """One partition that a queue reads."""

    source: SourceTopic
    topic: Topic
    number: int

    @property
    def partition(self) -> Partition:
        return self.topic.name, self.number

    def __str__(self) -> str:
        return f"partition {self.number} of topic {self.topic.name!r}"


class Backlog(NamedTuple):
    ready: int
    held: int


class Positions:
    def __init__(self, admin: Admin, registry: Registry, tables: Tables, writer: RecordWriter) -> None:
        self._admin = admin
        self._registry = registry
        self._tables = tables
        self._writer = writer

    async def inputs_of(self, entry: QueueEntry) -> list[QueueInput]:
        sources = self._registry.sources_of(entry)
        topics = await self._admin.topics([each.topic for each in sources])
        return [
            QueueInput(source, topics[source.topic], number)
            for source in sources
            if source.topic in topics
            for number in range(topics[source.topic].count)
        ]

    async def read(
        self, entry: QueueEntry, inputs: Collection[QueueInput], member: GroupMember | None = None
    ) -> dict[QueueInput, FeedProgress]:
        """Return the stored progress of each input."""
        if entry.kind == "letters":
            return {each: FeedProgress((await self._tables.letters(each.topic, each.number)).first) for each in inputs}
        commits = await self._commits_of(entry, inputs, member)
        return {each: self._progress_of(entry, each, commits.get(each.partition)) for each in inputs}

    async def resume(
        self, entry: QueueEntry, inputs: Collection[QueueInput], report: Callable[[str], None]
    ) -> dict[QueueInput, FeedProgress]:
        """Return the progress for a reader that begins. Report each input that does not begin at its group's offset."""
        if entry.kind != "work":
            return await self.read(entry, inputs)
        commits = await self._commits_of(entry, inputs)
        stored = {each: self._progress_of(entry, each, commits.get(each.partition)) for each in inputs}
        for each, progress in stored.items():
            if (commit := commits.get(each.partition)) is None:
                continue
            stands = f"group {entry.group!r} has offset {commit.offset} in {each}"
            purged = self._registry.mark(entry.name, "purged", each.topic, each.number)
            if is_for_deleted_topic(commit, each.topic.id, each.topic.cluster_id):
                report(f"{stands}, but that topic was made anew, so {entry.name!r} reads it from {progress.first}")
            elif progress.first > max(commit.offset, purged):
                report(
                    f"{stands}, but {entry.name!r} passes over the records before {progress.first}, where its binding "
                    f"was recorded. If it was bound before, check that {self._registry.topic!r} is compacted"
                )
            elif is_for_other_topic(commit, each.topic.id):
                log.warning("%s, which seems to come from another cluster. %r goes on there", stands, entry.name)
        return stored

    async def _commits_of(
        self, entry: QueueEntry, inputs: Collection[QueueInput], member: GroupMember | None = None
    ) -> dict[Partition, Commit]:
        """The group's `member` in this process has a client already. Any other way may need a new one."""
        if entry.kind == "private" or not inputs:
            return {}
        partitions = [each.partition for each in inputs]
        commits = None if member is None else await member.read_commits(partitions)
        return await self._admin.commits(entry.group, partitions) if commits is None else commits

    def _progress_of(self, entry: QueueEntry, input: QueueInput, commit: Commit | None) -> FeedProgress:
        source, topic, number = input
        reader = entry.target or entry.name
        if commit is None:
            handled = self._registry.mark(reader, "handled", topic, number)
            progress = FeedProgress(handled or entry.start.offset(topic.id, number))
        elif is_for_deleted_topic(commit, topic.id, topic.cluster_id):
            progress = FeedProgress(0)
        else:
            progress = FeedProgress.from_commit(commit, topic.id)
        bindings = self._registry.bindings_of(reader, source.exchange)
        progress.skip_to(min((each.start.offset(topic.id, number) for each in bindings), default=0))
        progress.skip_to(self._registry.mark(reader, "purged", topic, number))
        return progress

    async def note_handled(self, entry: QueueEntry, feeds: Collection[Feed]) -> None:
        """Store positions that outlast the group's offsets, and delete the retries that are handled."""
        stored = await self.read(entry, [QueueInput(each.source, each.topic, each.number) for each in feeds])
        moved = {
            each: progress.first
            for each, progress in stored.items()
            if progress.first != self._registry.mark(entry.name, "handled", each.topic, each.number)
        }
        marks = [MarkEntry(entry.name, "handled", each.topic.id, each.number, moved[each]) for each in moved]
        await self._registry.write(marks)
        copies = [each for each in moved if each.source.wait_ms or each.topic.name == entry.retry_topic]
        try:
            await self._admin.delete_before({each.partition: moved[each] for each in copies})
        except AccessDenied as error:
            log.warning("the handled retries of %r stay in their topics: %s", entry.name, error)

    async def backlog(
        self, place: QueuePlace, feeds: Mapping[Partition, Feed], member: GroupMember | None = None
    ) -> Backlog:
        """Count offsets, as Kafka's lag does. `feeds` are those of this process, which know more than the commits."""
        entry = place.entry
        inputs = await self._inputs_at(place)
        if entry.kind == "letters":
            letters = sum([len((await self._tables.letters(each.topic, each.number)).offsets) for each in inputs])
            held = sum(len(feeds[each.partition].unsettled) for each in inputs if each.partition in feeds)
            return Backlog(max(letters - held, 0), held)
        own = {each: feeds[each.partition].progress for each in inputs if each.partition in feeds}
        stored = own | await self.read(entry, [each for each in inputs if each not in own], member)
        partitions = [each.partition for each in inputs]
        beginnings = await self._admin.beginnings(partitions)
        ends = await self._admin.high_watermarks(partitions)
        unread = [each for each in inputs if stored[each].first < ends[each.partition]]
        if entry.kind == "waiting":
            beginnings = ends | await self._first_not_due(entry, unread)
        else:
            ends |= await self._first_not_due(entry, unread)
        ready = held = 0
        for each in inputs:
            feed = feeds.get(each.partition)
            progress = stored[each] if feed is None else feed.progress
            progress.skip_to(beginnings[each.partition])
            if feed is not None:
                unsettled = min(len(feed.unsettled), len(progress.open))
            else:
                unsettled = len(progress.open) if progress.is_owned else 0
            ready += max(ends[each.partition] - progress.end, 0) + max(len(progress.open) - unsettled, 0)
            held += unsettled
        return Backlog(ready, held)

    async def is_unread(self, place: QueuePlace) -> bool:
        """Whether messages wait for a group that has no member, and has never told of any progress."""
        entry = place.entry
        if await self._admin.count_members(entry.group):
            return False
        if await self._commits_of(entry, await self.inputs_of(entry)):
            return False
        return (await self.backlog(place, {})).ready > 0

    async def _first_not_due(self, entry: QueueEntry, inputs: list[QueueInput]) -> dict[Partition, int]:
        """A record counts for its retry queue or delay queue while it waits, and then for the queue that reads it."""
        waits = {each.partition: each.source.wait_ms or entry.wait_ms for each in inputs}
        offsets: dict[Partition, int] = {}
        for wait_ms in set(waits.values()) - {0}:
            partitions = [partition for partition in waits if waits[partition] == wait_ms]
            offsets |= await self._admin.first_since(partitions, int(time.time() * 1000) - wait_ms)
        return offsets

    async def purge(self, place: QueuePlace, feeds: Mapping[Partition, Feed]) -> None:
        """Remove dead letters. Any other queue passes over its records, which stay for the topic's other readers."""
        entry = place.entry
        inputs = await self._inputs_at(place)
        if entry.kind == "letters":
            held = {receipt.message.key() for feed in feeds.values() for receipt in feed.unsettled}
            for each in inputs:
                keys = list((await self._tables.letters(each.topic, each.number)).offsets.keys() - held)
                for part in batched(keys, 10_000, strict=False):
                    await self._writer.write_all([NewRecord(*each.partition, key, None) for key in part])
                if each.partition in feeds:
                    feeds[each.partition].drop_before(feeds[each.partition].position)
            return
        ends = await self._admin.ends([each.partition for each in inputs])
        if entry.kind != "waiting":
            ends |= await self._first_not_due(entry, inputs)
        reader = entry.target or entry.name
        await self._registry.write(
            [MarkEntry(reader, "purged", each.topic.id, each.number, ends[each.partition]) for each in inputs]
        )

    async def _inputs_at(self, place: QueuePlace) -> list[QueueInput]:
        entry, number = place
        inputs = await self.inputs_of(entry)
        return [each for each in inputs if number is None or each.number % entry.partitions == number]
