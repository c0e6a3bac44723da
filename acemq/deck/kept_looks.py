"""The dead letters that one Deck has read, kept so that its next pages do not fetch them again."""

from __future__ import annotations

import time
from datetime import datetime, timedelta
from weakref import WeakKeyDictionary

from acemq.core.topology import dead_letter_queue_of, parked_queue_of
from acemq.deck.readings import SharedReadings, Snapshot
from acemq.deck.visit import Visit
from acemq.ops import dead_letters, looks
from acemq.ops.bulk import MAX_ITEMS
from acemq.ops.bulk_messages import MessageSelection
from acemq.ops.dead_letters import QueueScan

KEPT_SECONDS = 30.0
PREVIEWS_KEPT = 20


class KeptLooks:
    def __init__(self) -> None:
        self.scans: dict[str, tuple[float, timedelta, QueueScan]] = {}
        """The last scan of each source: when it was read, how long that could take, and the result."""
        self.previews: dict[tuple[MessageSelection, datetime], frozenset[int] | None] = {}
        """The messages that each has covered. They are too many for the address of the act."""


_kept: WeakKeyDictionary[SharedReadings, KeptLooks] = WeakKeyDictionary()


def kept_looks(visit: Visit) -> KeptLooks:
    kept = _kept.setdefault(visit.readings, KeptLooks())
    since = time.monotonic() - KEPT_SECONDS
    kept.scans = {source: each for source, each in kept.scans.items() if each[0] > since}
    kept.previews = dict([*kept.previews.items()][-PREVIEWS_KEPT:])
    return kept


async def scan(visit: Visit, source: str, within: timedelta) -> QueueScan:
    """Return the last scan if the depth is unchanged and a new one would reach no further. Otherwise scan again."""
    mq = await visit.mq()
    depth = await looks.count(mq, source)
    if kept := kept_looks(visit).scans.get(source):
        _, had, found = kept
        if found.extent.total == depth and (had >= within or found.extent.read >= min(depth, MAX_ITEMS)):
            return found
    found = await dead_letters.scan(mq, source, within=within, known=known_depth(visit, source))
    if found.extent.total == depth and not found.extent.hidden:
        kept_looks(visit).scans[source] = time.monotonic(), within, found
    return found


def known_depth(visit: Visit, source: str) -> int:
    """Return the largest depth that this Deck has seen lately."""
    kept = kept_looks(visit).scans.get(source)
    last = visit.readings.recent(KEPT_SECONDS)
    counted = 0 if last is None else depths_in(last).get(source, 0)
    return max(counted, 0 if kept is None else kept[2].extent.total)


def depths_in(reading: Snapshot) -> dict[str, int]:
    """Return the depths of the dead-letter and parked queues that have messages."""
    return {
        source: count
        for queue, each in reading.broker_queues.items()
        for source, count in ((dead_letter_queue_of(queue), each.dead), (parked_queue_of(queue), each.parked))
        if count
    }
