"""The queues of all kinds, each with the same numbers."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from datetime import timedelta
from typing import Literal

import msgspec
from msgspec.structs import replace

from acemq.core.topology import lane_queues_of
from acemq.deck.readings import Snapshot
from acemq.ops.attention.entries import Entry
from acemq.ops.base.trend import Trend
from acemq.ops.jobs.jobs import QueueReport
from acemq.ops.processes.broker_survey import BrokerQueue
from acemq.ops.processes.queue_activity import activity_of, consumers_by_queue

_ABOUT_A_QUEUE = ("halted", "held", "failing", "late", "unserved", "paused", "unknown")


class ListedQueue(msgspec.Struct, frozen=True, kw_only=True):
    """A job queue with its `report`, or a queue of the broker with its `numbers`. `None` stands for unknown."""

    name: str
    kind: Literal["jobs", "broker", "ordered", "pipeline"]
    entries: Sequence[Entry]
    lag: timedelta | None
    running: int | None
    trend: Trend | None
    report: QueueReport | None = None
    numbers: BrokerQueue | None = None
    parts: Sequence[str] = ()
    """The queues of its partitions, priority lanes or steps."""
    is_counted: bool = True
    """False: `numbers` lack a queue, or a part of it."""
    pipeline: str | None = None
    step: int = 0
    """Its position in `pipeline`, from 1."""

    @property
    def has_activity(self) -> bool:
        """Whether a process or the job store has told its runs or its lag."""
        return (self.trend, self.lag, self.running) != (None, None, None)


def queue_rows(found: Snapshot) -> list[ListedQueue]:
    """Return all queues by name. The partitions of an ordered queue are one row, and so are priority lanes.

    A pipeline has a row, which those of its steps follow in their order.
    """
    about = defaultdict[tuple[str, str], list[Entry]](list)
    for entry in found.overview.entries:
        if entry.what in _ABOUT_A_QUEUE and (entry.source == "broker" or entry.service == found.service):
            about[entry.source, entry.subject].append(entry)
    rows = [_job_row(each, about["job store", each.queue.name]) for each in found.job_queues]
    counted = found.broker_queues
    ordered = found.ordered
    consumers = consumers_by_queue(found.processes)
    unread = set(found.overview.broker.unread if found.overview.broker else ())
    for name, parts in _broker_queues(found, {*counted, *unread}).items():
        names = parts or (name,)
        own = [one for queue in names for one in consumers.get(queue, ()) if one.queue == queue]
        activity = activity_of(own)
        rows.append(
            ListedQueue(
                name=name,
                kind="ordered" if name in ordered else "broker",
                entries=[entry for each in dict.fromkeys((name, *parts)) for entry in about["broker", each]],
                lag=activity.lag,
                running=activity.running if own else None,
                # A queue without an active consumer may have no trend.
                trend=activity.trend if activity.lag is not None or activity.trend.runs else None,
                # The consumer of a queue reads all its lanes.
                numbers=_sum(
                    name, [counted[each] for each in names if each in counted], sum if name in ordered else max
                ),
                parts=parts,
                is_counted=unread.isdisjoint(names),
            )
        )
    for name, queues in found.pipelines.items():
        rows = _with_pipeline(rows, name, queues)
    return sorted(rows, key=_position)


def _position(row: ListedQueue) -> tuple[str, str, int]:
    return (row.name, row.kind, 0) if row.pipeline is None else (row.pipeline, "pipeline", row.step)


def _with_pipeline(rows: list[ListedQueue], name: str, queues: Sequence[str]) -> list[ListedQueue]:
    """Mark the rows of the steps, and add a row with their sums."""
    steps = list[ListedQueue]()
    others = list[ListedQueue]()
    for row in rows:
        if row.kind == "broker" and row.name in queues:
            steps.append(replace(row, pipeline=name, step=queues.index(row.name) + 1))
        else:
            others.append(row)
    if not steps:
        return rows
    running = [each.running for each in steps if each.running is not None]
    whole = ListedQueue(
        name=name,
        kind="pipeline",
        entries=[entry for each in steps for entry in each.entries],
        lag=max((each.lag for each in steps if each.lag is not None), default=None),
        running=sum(running) if running else None,
        trend=None,
        numbers=_sum(name, [each.numbers for each in steps if each.numbers is not None], sum),
        parts=queues,
        is_counted=len(steps) == len(queues) and all(each.is_counted for each in steps),
    )
    return [*others, whole, *steps]


def _job_row(report: QueueReport, entries: Sequence[Entry]) -> ListedQueue:
    queue = report.queue
    lag = report.lag.runnable
    running = queue.fetched + queue.running
    return ListedQueue(
        name=queue.name, kind="jobs", entries=entries, lag=lag, running=running, trend=report.trend, report=report
    )


def _broker_queues(found: Snapshot, names: set[str]) -> dict[str, tuple[str, ...]]:
    """Return the name of each row, with its parts."""
    wholes = dict(found.ordered)
    consumed = set(found.processes.queues)
    for name in names:
        low, _, high = lanes = lane_queues_of(name)
        if {low, high} <= names and consumed.isdisjoint((low, high)):
            wholes[name] = lanes
    return dict.fromkeys(names.difference(*wholes.values()), ()) | wholes


def _sum(name: str, parts: Sequence[BrokerQueue], consumers: Callable[[Iterable[int]], int]) -> BrokerQueue:
    def total(field: str, combine: Callable[[Iterable[int]], int] = sum) -> int | None:
        known: list[int] = [count for each in parts if (count := getattr(each, field)) is not None]
        return combine(known) if known else None

    return BrokerQueue(name, total("ready"), total("dead"), total("parked"), total("consumers", consumers))
