"""Finds out whether any consumer group reads a topic. Kafka tells offsets only for one group at a time."""

import asyncio

from acemq.errors import AcemqError

from .admin import Admin, Topic
from .commits import MAX_CLIENTS


async def has_any_group(admin: Admin, topic: Topic) -> bool:
    """Whether a group that the user may see has offsets in the topic."""
    groups = await admin.groups()
    for at in range(0, len(groups), MAX_CLIENTS):
        if any(await asyncio.gather(*(_has_offsets(admin, each, topic) for each in groups[at : at + MAX_CLIENTS]))):
            return True
    return False


async def _has_offsets(admin: Admin, group: str, topic: Topic) -> bool:
    try:
        return bool(await admin.commits(group, topic.partitions))
    except AcemqError:
        return False
