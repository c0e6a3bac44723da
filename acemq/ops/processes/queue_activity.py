"""The activity that the consumers of a queue report, summed over all processes."""

from collections.abc import Iterable
from datetime import timedelta

import msgspec

from acemq.control.messages import ConsumerStatus
from acemq.ops.base.trend import Trend
from acemq.ops.processes.control import Processes


class QueueActivity(msgspec.Struct, frozen=True, kw_only=True):
    """The work on one queue, or on all partitions of an ordered queue."""

    lag: timedelta | None
    """Time that the oldest message has waited, or `None` if no active consumer reports it."""
    running: int
    trend: Trend


def consumers_by_queue(processes: Processes) -> dict[str, list[ConsumerStatus]]:
    """A consumer is also listed under its priority lanes."""
    found: dict[str, list[ConsumerStatus]] = {}
    for consumer in (each for answer in processes.answers for each in answer.consumers):
        for queue in {consumer.queue, *consumer.lanes}:
            found.setdefault(queue, []).append(consumer)
    return found


def activity_of(consumers: Iterable[ConsumerStatus]) -> QueueActivity:
    consumers = list(consumers)
    lags = [timedelta(seconds=each.lag) for each in consumers if each.lag is not None]
    return QueueActivity(
        lag=max(lags, default=None),
        running=sum(each.in_flight for each in consumers),
        trend=Trend.sum_of(Trend(each.runs, each.failed) for each in consumers),
    )
