"""Sums of the runs of jobs, from the series that every store keeps."""

from collections import defaultdict
from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from typing import NamedTuple

from msgspec.structs import replace

from acemq.jobs import DeadReason, JobFilter, Place, Point
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.stores.summaries import start_of_step
from acemq.ops.base.trend import Trend

MINUTE = timedelta(minutes=1)
TREND_MINUTES = 30
FAILURES = ("retried", "dead", "lost")
ORDINARY_ENDS = (DeadReason.CANCELLED, DeadReason.COMPENSATED)


class TaskRuns(NamedTuple):
    task: str
    runs: int
    failed: int
    mean: timedelta
    longest: timedelta


def first_step(now: datetime, step: timedelta, steps: int) -> datetime:
    return start_of_step(now, step) - (steps - 1) * step


async def read_runs(store: JobStore, since: datetime, step: timedelta, queue: str | None = None) -> list[Point]:
    """Return the series. It counts ordinary ends as `dead`, so further points take back the newest 200 of each kind."""
    points = await store.series(since, step, queue)
    dead = {(each.at, each.queue, each.task): each for each in points if each.outcome == "dead"}
    left = {key: each.count for key, each in dead.items()}
    for reason in ORDINARY_ENDS if dead else ():
        ended = await store.page(Place.DEAD, JobFilter(queue=queue, reason=reason, since=since), None, PAGE_LIMIT)
        for job in ended.rows:
            key = start_of_step(job.finished_at or since, step), job.queue, job.task
            if job.started_at and left.get(key):
                left[key] -= 1
                one = replace(dead[key], count=-1, total=timedelta())
                points += one, replace(one, count=1, outcome=reason)
    return points


def grouped[K](points: Iterable[Point], key: Callable[[Point], K]) -> dict[K, list[Point]]:
    groups: defaultdict[K, list[Point]] = defaultdict(list)
    for point in points:
        groups[key(point)].append(point)
    return groups


def trend_of(points: Iterable[Point], now: datetime, step: timedelta = MINUTE, steps: int = TREND_MINUTES) -> Trend:
    runs = [0] * steps
    failed = [0] * steps
    for point in points:
        if (back := max((now - point.at) // step, 0)) < steps:  # a new step may have begun since `now`
            runs[back] += point.count
            failed[back] += point.count if point.outcome in FAILURES else 0
    return Trend(tuple(runs), tuple(failed))


async def queue_trends(store: JobStore, now: datetime, queue: str | None = None) -> dict[str, Trend]:
    points = await read_runs(store, first_step(now, MINUTE, TREND_MINUTES), MINUTE, queue)
    return {name: trend_of(own, now) for name, own in grouped(points, lambda each: each.queue).items()}


def runs_by_task(points: Iterable[Point]) -> list[TaskRuns]:
    """The task that has taken the most time is first."""
    rows: list[TaskRuns] = []
    for task, own in grouped(points, lambda each: each.task).items():
        runs = sum(each.count for each in own)
        failed = sum(each.count for each in own if each.outcome in FAILURES)
        total = sum((each.total for each in own), timedelta())
        rows.append(TaskRuns(task, runs, failed, total / (runs or 1), max(each.longest for each in own)))
    return sorted(rows, key=lambda row: (-row.mean * row.runs, row.task))
