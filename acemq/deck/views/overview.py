"""The overview: the attention list, then the queues of all kinds."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Literal

import msgspec
from starlette.responses import Response

from acemq.deck.readings import Snapshot
from acemq.deck.visit import Visit
from acemq.ops.attention.entries import Entry
from acemq.ops.broker_survey import BrokerQueue
from acemq.ops.jobs import QueueReport

ENTRIES_SHOWN = 25
QUEUES_SHOWN = 100
_ABOUT_A_QUEUE = ("halted", "late", "unserved", "paused")


class ListedQueue(msgspec.Struct, frozen=True):
    """A job queue with its `report`, or a queue of the broker with its `numbers`."""

    name: str
    kind: Literal["jobs", "broker", "ordered"]
    entries: Sequence[Entry]
    report: QueueReport | None = None
    numbers: BrokerQueue | None = None
    partitions: Sequence[str] = ()


async def show(visit: Visit) -> Response:
    found = await visit.snapshot()
    return visit.page(
        "overview.html",
        overview=found.overview,
        levels=Counter(each.level for each in found.overview.entries),
        entries=visit.window(found.overview.entries, "entries_from", ENTRIES_SHOWN),
        queues=visit.window(queue_rows(found), "from", QUEUES_SHOWN),
    )


def queue_rows(found: Snapshot) -> list[ListedQueue]:
    """Return all queues by name. The partitions of an ordered queue are one row."""

    def about(name: str, source: str) -> list[Entry]:
        return [
            e for e in found.overview.entries if (e.subject, e.source) == (name, source) and e.what in _ABOUT_A_QUEUE
        ]

    rows = [
        ListedQueue(each.queue.name, "jobs", about(each.queue.name, "job store"), each) for each in found.job_queues
    ]
    others = found.broker_queues
    for name, queues in found.ordered.items():
        total = _sum(name, [others.pop(each) for each in queues if each in others])
        rows.append(ListedQueue(name, "ordered", about(name, "broker"), numbers=total, partitions=queues))
    rows += [ListedQueue(name, "broker", about(name, "broker"), numbers=each) for name, each in others.items()]
    return sorted(rows, key=lambda row: (row.name, row.kind))


def _sum(name: str, parts: Sequence[BrokerQueue]) -> BrokerQueue:
    def total(field: str) -> int | None:
        known: list[int] = [count for each in parts if (count := getattr(each, field)) is not None]
        return sum(known) if known else None

    return BrokerQueue(name, total("ready"), total("dead"), total("parked"), total("consumers"))
