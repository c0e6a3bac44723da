"""Sums of the runs of jobs, from the series that every store keeps."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from datetime import datetime, timedelta

from acemq.jobs.stores import JobStore
from acemq.jobs.values import Point
from acemq.ops.trend import Trend

MINUTE = timedelta(minutes=1)
TREND_MINUTES = 30
FAILURES = ("retried", "dead", "lost")


async def recent_runs(store: JobStore, now: datetime, queue: str | None = None) -> list[Point]:
    return await store.series(now.replace(second=0, microsecond=0) - (TREND_MINUTES - 1) * MINUTE, MINUTE, queue)


def trend_of(points: Iterable[Point], now: datetime) -> Trend:
    runs, failed = [0] * TREND_MINUTES, [0] * TREND_MINUTES
    for point in points:
        minute = max((now - point.at) // MINUTE, 0)  # a new minute may have begun since `now`
        runs[minute] += point.count
        failed[minute] += point.count if point.outcome in FAILURES else 0
    return Trend(tuple(runs), tuple(failed))


def trends_by_queue(points: Iterable[Point], now: datetime) -> dict[str, Trend]:
    queues: defaultdict[str, list[Point]] = defaultdict(list)
    for point in points:
        queues[point.queue].append(point)
    return {name: trend_of(own, now) for name, own in queues.items()}
