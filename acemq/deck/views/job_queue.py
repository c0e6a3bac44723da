"""The view of one job queue."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from starlette.responses import Response

from acemq.deck.charts import BarChart, ChartBar
from acemq.deck.visit import Visit
from acemq.jobs import Point
from acemq.jobs.jobs import opened_store
from acemq.ops.attention.failing_jobs import failing_entries, newest_retrying
from acemq.ops.attention.jobs import live_workers, queue_entries
from acemq.ops.job_runs import MINUTE, first_step, read_runs, runs_by_task, trend_of
from acemq.ops.jobs import queue_report

HOUR = timedelta(hours=1)
MINUTES_SHOWN, HOURS_SHOWN = 60, 24


async def show(visit: Visit, name: str) -> Response:
    report, store = await queue_report(visit.jobs, name), await opened_store(visit.jobs)
    now = await store.now()
    workers, retrying = await live_workers(store, now), await newest_retrying(visit.jobs, name)
    hour = await read_runs(store, first_step(now, MINUTE, MINUTES_SHOWN), MINUTE, name)
    day = await read_runs(store, first_step(now, HOUR, HOURS_SHOWN), HOUR, name)
    return visit.page(
        "job_queue.html",
        report=report,
        entries=[*queue_entries(report.queue, workers, now), *await failing_entries(store, retrying, now, name)],
        retrying=retrying,
        hour=_chart(hour, now, MINUTE, MINUTES_SHOWN),
        day=_chart(day, now, HOUR, HOURS_SHOWN),
        tasks=visit.window(runs_by_task(day), "tasks_from"),
        workers=visit.window([each for each in workers if name in each.queues]),
        groups=await visit.jobs.queues.groups(name) if store.capabilities.groups else [],
        store_now=now,
    )


def _chart(points: Iterable[Point], now: datetime, step: timedelta, steps: int) -> BarChart:
    trend, since = trend_of(points, now, step, steps), first_step(now, step, steps)
    return BarChart([ChartBar(since + n * step, trend.runs[~n], trend.failed[~n]) for n in range(steps)], steps)
