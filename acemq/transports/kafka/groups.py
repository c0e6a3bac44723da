"""Finds out whether any consumer group reads a topic. Kafka tells offsets only for one group at a time."""

import asyncio
from itertools import batched

from acemq.errors import AcemqError

from .admin import Admin, Topic
from .commits import MAX_CLIENTS


async def has_any_group(admin: Admin, topic: Topic) -> bool:
    """Whether a group that the user may see has offsets in the topic."""
    groups = await admin.groups()
    for part in batched(groups, MAX_CLIENTS, strict=False):
        if any(await asyncio.gather(*(_has_offsets(admin, each, topic) for each in part))):
            return True
    return False


async def _has_offsets(admin: Admin, group: str, topic: Topic) -> bool:
    try:
        return bool(await admin.commits(group, topic.partitions))
    except AcemqError:
        return False
