"""The dead letters that one Deck has read, kept so that its next pages do not fetch them again."""

import time
from collections import Counter, defaultdict
from collections.abc import Iterator
from datetime import datetime, timedelta
from weakref import WeakKeyDictionary

from acemq.core.topology import dead_letter_queue_of, parked_queue_of
from acemq.deck.readings import SharedReadings, Snapshot
from acemq.deck.visit import PAGE_ROWS, Visit
from acemq.ops.messages import dead_letters, filters, looks
from acemq.ops.messages.bulk_messages import MessageSelection
from acemq.ops.messages.dead_letters import QueueScan
from acemq.patterns.replay import MAX_SEARCHED_MESSAGES

KEPT_SECONDS = 30.0
PREVIEWS_KEPT = 20


class KeptLooks:
    def __init__(self) -> None:
        self.scans: dict[MessageSelection, tuple[float, QueueScan]] = {}
        """The last scan of each source, and the last one with filters, each with the time at which it was read."""
        self.previews: dict[tuple[MessageSelection, datetime], frozenset[str] | None] = {}
        """The messages that each has covered. They are too many for the address of the act."""


_kept: WeakKeyDictionary[SharedReadings, KeptLooks] = WeakKeyDictionary()


def kept_looks(visit: Visit) -> KeptLooks:
    kept = _kept.setdefault(visit.readings, KeptLooks())
    since = time.monotonic() - KEPT_SECONDS
    kept.scans = {selection: each for selection, each in kept.scans.items() if each[0] > since}
    kept.previews = dict([*kept.previews.items()][-PREVIEWS_KEPT:])
    return kept


async def scan(visit: Visit, selection: MessageSelection, within: timedelta | None = None) -> QueueScan:
    """Return the last scan if the depth is unchanged and a new one would reach no further. Otherwise scan again."""
    mq = await visit.mq()
    source = selection.source
    depth = await looks.count(mq, source)
    for found in _kept_scans(kept_looks(visit), selection):
        is_far_enough = within is not None or found.extent.read >= min(depth, MAX_SEARCHED_MESSAGES)
        if found.extent.total == depth and is_far_enough:
            return found
    where = [filters.parse(text) for text in selection.where]
    found = await dead_letters.scan(mq, source, where=where, within=within, known=known_depth(visit, source))
    if found.extent.total == depth and not found.extent.hidden:
        kept = kept_looks(visit)
        kept.scans = {other: each for other, each in kept.scans.items() if not other.where}
        kept.scans[selection] = time.monotonic(), found
    return found


def _kept_scans(kept: KeptLooks, selection: MessageSelection) -> Iterator[QueueScan]:
    """Yield the scans that answer a selection. That of the whole queue answers for a fault whose rows it has."""
    if selection in kept.scans:
        yield kept.scans[selection][1]
    if (of_queue := kept.scans.get(MessageSelection(selection.source))) is None:
        return
    whole = of_queue[1]
    for fault in whole.faults:
        if selection.where == (f"fault={fault.fault}",):
            rows = tuple(each for each in whole.messages if each.fault == fault.fault)
            # Only its rows tell how many messages of one fault need force.
            if len(rows) >= (fault.count if whole.needs_force else min(fault.count, PAGE_ROWS)):
                needs_force = Counter(each.needs_force for each in rows if each.needs_force)
                yield QueueScan(whole.source, rows, (fault,), whole.extent, needs_force, whole.read_at)


def known_depth(visit: Visit, source: str) -> int:
    """Return the largest depth that this Deck has seen lately."""
    kept = kept_looks(visit).scans.get(MessageSelection(source))
    last = visit.readings.recent(KEPT_SECONDS)
    counted = 0 if last is None else depths_in(last).get(source, 0)
    return max(counted, 0 if kept is None else kept[1].extent.total)


def depths_in(reading: Snapshot) -> dict[str, int]:
    """Return the depths of the dead-letter and parked queues that have messages, joined for several partitions."""
    whole_of = {queue: name for name, queues in reading.ordered.items() for queue in queues}
    joined = defaultdict[str, dict[str, int]](dict)
    for queue, each in reading.broker_queues.items():
        for source_of, count in ((dead_letter_queue_of, each.dead), (parked_queue_of, each.parked)):
            if count:
                joined[source_of(whole_of.get(queue, queue))][source_of(queue)] = count
    return {whole if len(parts) > 1 else next(iter(parts)): sum(parts.values()) for whole, parts in joined.items()}
