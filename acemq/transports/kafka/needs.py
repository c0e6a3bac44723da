"""Lists the topics, groups and rights that a topology needs, for the team that runs the cluster."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Literal

from msgspec.structs import replace

from acemq.core.topology import Queue, Topology
from acemq.core.topology.needs import NeededRight, NeededTopic, Needs
from acemq.core.transport import AccessDenied

from .admin import Admin, Topic
from .layout import TopicLayout
from .options import KafkaOptions
from .registry import Registry

_OPERATIONS = ("Read", "Write", "Delete", "DescribeConfigs")
_TO_READ = ("Read", "DescribeConfigs")


async def list_needs(topology: Topology, options: KafkaOptions, admin: Admin, registry: Registry) -> Needs:
    with suppress(AccessDenied):
        await registry.refresh()
    found = await admin.topics(TopicLayout(topology, options, registry).topic_names, only_allowed=True)
    queues = tuple(_with_real_count(queue, options.prefix, found) for queue in topology.queues)
    layout = TopicLayout(replace(topology, queues=queues), options, registry)
    followed = dict(_followed_topics(layout))
    topics: list[NeededTopic] = []
    for name, wanted in sorted(layout.topics.items()):
        source = followed.get(name)
        count = found[name].count if name in found and source is None else wanted.count
        topics.append(
            NeededTopic(
                name=name,
                partitions=count if source is None or source in found else None,
                partitions_of=source,
                settings=wanted.settings,
                exists=name in found or await _exists(admin, name),
            )
        )
    groups = sorted({registry.topic, *(entry.group for _, entry in layout.queues)})
    return Needs(topics=tuple(topics), groups=tuple(groups), rights=_rights_of(layout, groups, options.prefix))


async def _exists(admin: Admin, name: str) -> bool | None:
    """`None`: this user may not look."""
    try:
        return bool(await admin.topics([name]))
    except AccessDenied:
        return None


def _with_real_count(queue: Queue, prefix: str, found: Mapping[str, Topic]) -> Queue:
    """The helpers of a queue get as many partitions as its topic has, unless an ordered queue states its own number."""
    if queue.part_of is None:
        topic = found.get(prefix + queue.name)
    else:
        topic = None if queue.part_of.reading is None else found.get(queue.part_of.reading.topic)
    return queue if topic is None else replace(queue, partitions=topic.count)


def _followed_topics(layout: TopicLayout) -> Iterator[tuple[str, str]]:
    """Yield each helper topic of a queue with `reading()`, and the topic that this queue reads."""
    for _, entry in layout.queues:
        if entry.is_read_only:
            yield from ((helper, entry.topic) for helper in layout.helper_topics_of(entry))


def _rights_of(layout: TopicLayout, groups: list[str], prefix: str) -> tuple[NeededRight, ...]:
    """With a prefix, one right covers all own topics, and one all own groups."""
    of_topics = _rights_on_topics(layout)
    rights: list[NeededRight] = []
    if prefix:
        rights.append(NeededRight(resource="topic", name=prefix, pattern="prefixed", operations=_OPERATIONS))
        rights.append(NeededRight(resource="group", name=prefix, pattern="prefixed", operations=("Read",)))

    def add(resource: Literal["topic", "group"], name: str, operations: tuple[str, ...]) -> None:
        if not (prefix and name.startswith(prefix)):
            rights.append(NeededRight(resource=resource, name=name, pattern="literal", operations=operations))

    for name in sorted(of_topics):
        add("topic", name, tuple(each for each in _OPERATIONS if each in of_topics[name]))
    for name in groups:
        add("group", name, ("Read",))
    return tuple(rights)


def _rights_on_topics(layout: TopicLayout) -> Mapping[str, set[str]]:
    rights = defaultdict[str, set[str]](set)
    for name in layout.topics:
        rights[name].update(_TO_READ, ["Write"])
    for _, entry in layout.queues:
        rights[entry.topic].update(_TO_READ)
        if (copies := entry.topic if entry.kind == "waiting" else entry.retry_topic) is not None:
            rights[copies].add("Delete")
    bound = {binding.exchange for binding, _ in layout.bindings}
    for _, exchange in layout.exchanges:
        rights[exchange.topic].update(_TO_READ if exchange.name in bound else ["Write"])
    for external in layout.external:
        rights[external.name].add("Write")
    return rights
