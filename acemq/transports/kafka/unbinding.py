"""Removes a binding. It applies only when its queue reads, so the queue must first have passed the earlier records."""

import asyncio
import time

from acemq.core.optional_parts import Unbinding
from acemq.errors import TopologyError

from .entries import BindingEntry, QueueEntry
from .parts import KafkaParts

_LOOK_SECONDS = 0.25
_FOLLOW_SECONDS = 1.0
"""Time for the readers in other processes to learn of the removal. They follow the topology without being asked."""


async def unbind(parts: KafkaParts, request: Unbinding) -> bool:
    registry, binding = parts.registry, request.binding
    await registry.refresh()
    bound = next(
        (each for each in registry.bindings_of(binding.queue, binding.exchange) if each.pattern == binding.key), None
    )
    if bound is None:
        return False
    if not request.force and (queue := registry.queues.get(binding.queue)) is not None:
        await _wait_until_read(parts, queue, bound, request.within.total_seconds())
    await parts.declarations.unbind(bound)
    await asyncio.sleep(_FOLLOW_SECONDS)
    return True


async def _wait_until_read(parts: KafkaParts, queue: QueueEntry, bound: BindingEntry, seconds: float) -> None:
    """Wait until the queue has finished all records that the exchange's topic has now."""
    deadline = time.monotonic() + seconds
    inputs = [each for each in await parts.positions.inputs_of(queue) if each.source.exchange == bound.exchange]
    if not inputs:
        return
    partitions = [each.partition for each in inputs]
    ends = await parts.admin.high_watermarks(partitions)
    beginnings = await parts.admin.beginnings(partitions)
    while True:
        stored = await parts.positions.read(queue, inputs)
        feeds = parts.readers.feeds_of(queue)
        left = 0
        for each in inputs:
            # A private queue commits nothing, so only its own process knows where it stands.
            progress = feeds[each.partition].progress if each.partition in feeds else stored[each]
            first = max(progress.first, beginnings[each.partition], bound.start.offset(each.topic.id, each.number))
            left += max(ends[each.partition] - first, 0)
        if not left:
            return
        if time.monotonic() >= deadline:
            raise TopologyError(
                f"the binding stays, because queue {queue.name!r} has not passed {left:,} of the earlier records of "
                f"{bound.exchange!r} within {seconds:g} s, and would miss those that only this binding matches",
                advice="Let its consumers catch up and try again, or force the removal to drop these messages",
            )
        await asyncio.sleep(_LOOK_SECONDS)
