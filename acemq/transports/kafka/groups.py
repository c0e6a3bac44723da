"""Finds out whether any consumer group reads a topic. Kafka tells offsets only for one group at a time."""

from __future__ import annotations

import asyncio

from acemq.errors import AcemqError

from .admin import Admin, Topic

_GROUPS_AT_ONCE = 16
"""Each question takes a client of its own."""


async def has_any_group(admin: Admin, topic: Topic) -> bool:
    """Whether a group that the user may see has offsets in the topic."""
    groups = await admin.groups()
    for at in range(0, len(groups), _GROUPS_AT_ONCE):
        if any(await asyncio.gather(*(_has_offsets(admin, each, topic) for each in groups[at : at + _GROUPS_AT_ONCE]))):
            return True
    return False


async def _has_offsets(admin: Admin, group: str, topic: Topic) -> bool:
    try:
        return await admin.has_offsets(group, topic)
    except AcemqError:
        return False
