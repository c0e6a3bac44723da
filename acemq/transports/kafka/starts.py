"""Chooses the offsets at which a new queue or binding begins.

An entry can be new although its queue is not: the topology has expired, or was left behind in a move to another
cluster. The group's offsets then show where the queue stands, and they count.
"""

from acemq.core.topology.objects import ForeignTopic
from acemq.core.transport import AccessDenied

from .admin import Admin, Commit, Partition, Topic
from .clients import log
from .entries import QueueEntry, StartOffsets
from .progress import is_for_deleted_topic
from .registry import Registry


class Starts:
    def __init__(self, admin: Admin, registry: Registry) -> None:
        self._admin, self._registry = admin, registry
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
