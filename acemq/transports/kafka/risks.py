"""Warns of what can lose confirmed messages: the settings of topics, and a backlog that nears their retention."""

import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from datetime import timedelta
from math import inf

from acemq.core.transport import AccessDenied

from .admin import Admin, Topic
from .clients import log
from .feed import Feed
from .registry import Registry

_DAY_MS = 86_400_000
_NAMED_TOPICS = 3
_REPEAT_SECONDS = 600.0
"""Time after which a retention is read again, and a warning is repeated."""


async def find_risks(admin: Admin, registry: Registry) -> list[str]:
    """Return one sentence for each kind of risk, with the topics that have it."""
    try:
        await registry.refresh()
        roles = _roles_of_topics(registry)
        topics = await admin.topics(roles, only_allowed=True)
    except AccessDenied as error:
        return [f"no topic was checked: {error}"]
    settings = await admin.settings_of(topics)
    found: defaultdict[str, list[str]] = defaultdict(list)
    for name in sorted(topics):
        for risk in _risks_of(topics[name], roles[name], settings.get(name)):
            found[risk].append(name)
    return [f"{_listed(names)}: {risk}" for risk, names in found.items()]


def _roles_of_topics(registry: Registry) -> dict[str, str]:
    roles = {registry.topic: "table"}
    roles |= {each.topic: "log" for each in registry.exchanges.values() if each.name != "acemq.control"}
    for entry in registry.queues.values():
        if entry.kind != "private":
            roles[entry.topic] = {"work": "log", "letters": "table", "waiting": "copies"}[entry.kind]
        if entry.retry_topic is not None:
            roles[entry.retry_topic] = "copies"
    return roles


def _risks_of(topic: Topic, role: str, settings: Mapping[str, str] | None) -> Iterator[str]:
    if topic.replicas < 2:
        yield "one replica, so a crash of its machine loses confirmed messages; use a replication factor of 3"
    if settings is None:
        yield "this user may not read the settings, so they were not checked"
        return
    if topic.replicas > 1 and settings.get("min.insync.replicas") == "1":
        yield "min.insync.replicas=1 confirms a message that only one node has; set it to 2"
    if settings.get("unclean.leader.election.enable") == "true":
        yield "unclean.leader.election.enable=true lets a node lead that lacks confirmed messages; turn it off"
    policy = settings.get("cleanup.policy", "delete")
    if role == "table":
        if policy != "compact":
            yield f"cleanup.policy={policy} deletes dead letters or declarations by their age; set it to compact"
        return
    if "compact" in policy:
        yield "compaction removes an unread message when a later one has its key; set cleanup.policy=delete"
    retention = int(settings.get("retention.ms", -1))
    if role == "copies" and retention >= 0:
        yield "retention.ms deletes retries and delayed messages that still wait; set it to -1"
    elif 0 <= retention < _DAY_MS:
        yield "retention.ms is under a day, so a short halt loses unread messages; raise it"
    if int(settings.get("retention.bytes", -1)) >= 0:
        yield "retention.bytes deletes unread messages of a large backlog; set it to -1"


def _listed(names: list[str]) -> str:
    more = len(names) - _NAMED_TOPICS
    return ", ".join(names[:_NAMED_TOPICS]) + (f" and {more} more" if more > 0 else "")


class RetentionWatch:
    """Warns when an unfinished record has used half of its topic's retention, as during a long halt."""

    def __init__(self, admin: Admin) -> None:
        self._admin = admin
        self._retentions: dict[str, float] = {}
        self._warned: set[str] = set()
        self._since = time.monotonic()

    async def check(self, feeds: Iterable[Feed]) -> None:
        if time.monotonic() - self._since > _REPEAT_SECONDS:
            self._since = time.monotonic()
            self._retentions.clear()
            self._warned.clear()
        for feed in feeds:
            if feed.queue in self._warned or (written_at := feed.oldest_written_at) is None:
                continue
            retention = await self._retention_of(feed.topic.name)
            if (age := time.time() - written_at) > retention / 2:
                self._warned.add(feed.queue)
                log.warning(
                    "the oldest message of %r has waited for %s, and topic %r deletes it after %s; let the queue catch "
                    "up, or raise retention.ms",
                    feed.queue, timedelta(seconds=round(age)), feed.topic.name, timedelta(seconds=retention),
                )  # fmt: skip

    async def _retention_of(self, topic: str) -> float:
        if topic not in self._retentions:
            settings = (await self._admin.settings_of([topic])).get(topic, {})
            milliseconds = int(settings.get("retention.ms", -1))
            deletes = milliseconds >= 0 and "delete" in settings.get("cleanup.policy", "")
            self._retentions[topic] = milliseconds / 1000 if deletes else inf
        return self._retentions[topic]
