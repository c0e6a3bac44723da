"""Keeps the order of messages that move to a head queue in one batch.

The broker may refuse one copy of a batch and accept later ones. The originals from that gap on then stay in the
partition. Each copy names the message before it, so that the next consumer, too, finds the copies behind the gap.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import pairwise
from zlib import crc32

from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.clock import Clock
from acemq.core.delivery_limit import equal_copy
from acemq.core.transport import Delivery, Outgoing


def linked_copies(batch: Sequence[Delivery], queue: str, clock: Clock) -> list[Outgoing]:
    """Return a copy of each delivery. All but the first name the message before them."""
    copies = [equal_copy(batch[0], clock, queue=queue)]
    for earlier, delivery in pairwise(batch):
        copy = equal_copy(delivery, clock, queue=queue)
        copies.append(replace(copy, headers={**copy.headers, h.FOLLOWS: _fingerprint(earlier)}))
    return copies


def copies_behind_gap(from_head: Sequence[Delivery], from_partition: Iterable[Delivery]) -> list[Delivery]:
    """Return the copies that would pass a message of the partition. The original of each is in `from_partition`."""
    if not any(h.FOLLOWS in copy.headers for copy in from_head):
        return []
    neighbours = set(pairwise(map(_fingerprint, from_partition)))
    in_order: set[str] = set()
    behind_gap: list[Delivery] = []
    for copy in from_head:
        earlier = h.text(copy.headers.get(h.FOLLOWS))
        own = _fingerprint(copy)
        if earlier not in in_order and (earlier, own) in neighbours:
            behind_gap.append(copy)
        else:
            in_order.add(own)
    return behind_gap


def _fingerprint(delivery: Delivery) -> str:
    """Return a text that a message shares with its copies. The id is not enough, as other programs may send none."""
    return f"{delivery.message_id or ''}:{crc32(delivery.body)}"
