"""Keeps the order of messages that move to a head queue in one batch.

The broker may refuse one copy of a batch and accept later ones. The originals from that gap on then stay in the
partition. Each copy names the message before it, so that the next consumer, too, finds the copies behind the gap.

A copy whose predecessor is missing is not always behind a gap: that message may have been handled. Only the partition
can tell. So such a copy waits for the partition's deliveries, and is dropped only after its original has arrived.
"""

from collections.abc import Iterable, Sequence
from itertools import pairwise, takewhile
from zlib import crc32

from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.clock import Clock
from acemq.core.delivery_limit import equal_copy, is_near_limit
from acemq.core.transport import Capabilities, Delivery, Outgoing


def next_batch(waiting: Sequence[Delivery], can: Capabilities) -> list[Delivery]:
    """Return the deliveries that move together. One without an id moves alone, as equal ones look like its copies."""
    urgent = takewhile(lambda each: each.message_id and is_near_limit(each, can), waiting)
    return list(urgent) or [waiting[0]]


def linked_copies(batch: Sequence[Delivery], queue: str, clock: Clock) -> list[Outgoing]:
    """Return a copy of each delivery. All but the first name the message before them."""
    copies = [equal_copy(batch[0], clock, queue=queue)]
    for earlier, delivery in pairwise(batch):
        copy = equal_copy(delivery, clock, queue=queue)
        copies.append(replace(copy, headers={**copy.headers, h.FOLLOWS: _fingerprint(earlier)}))
    return copies


def may_have_gap(from_head: Sequence[Delivery]) -> bool:
    """Whether a copy follows a message that is not before it in the head queue."""
    seen: set[str] = set()
    for copy in from_head:
        if h.FOLLOWS in copy.headers and h.text(copy.headers[h.FOLLOWS]) not in seen:
            return True
        seen.add(_fingerprint(copy))
    return False


def copies_behind_gap(from_head: Sequence[Delivery], from_partition: Iterable[Delivery]) -> dict[Delivery, bool]:
    """Return each copy that would pass the message before it, and whether its own message comes again behind that."""
    if not may_have_gap(from_head):
        return {}
    last_position = {_fingerprint(each): position for position, each in enumerate((*from_head, *from_partition))}
    in_order: set[str] = set()
    behind_gap: dict[Delivery, bool] = {}
    for position, copy in enumerate(from_head):
        earlier = h.text(copy.headers.get(h.FOLLOWS)) or ""
        own = _fingerprint(copy)
        if earlier not in in_order and last_position.get(earlier, 0) > position:
            behind_gap[copy] = last_position[own] > last_position[earlier]
        else:
            in_order.add(own)
    return behind_gap


def _fingerprint(delivery: Delivery) -> str:
    """Return a text that a message shares with its copies. The id is not enough, as a forwarded envelope keeps it."""
    return f"{delivery.message_id}:{crc32(delivery.body)}"
