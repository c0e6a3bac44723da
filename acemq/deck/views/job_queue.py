"""The view of one job queue."""

from datetime import datetime, timedelta
from weakref import WeakKeyDictionary

from msgspec.structs import replace
from starlette.responses import Response

from acemq.deck.charts import trend_chart
from acemq.deck.readings import SharedReadings
from acemq.deck.visit import Visit
from acemq.jobs import Point
from acemq.jobs.jobs import opened_store
from acemq.ops.attention.failing_jobs import failing_entries, newest_retrying
from acemq.ops.attention.jobs import queue_entries
from acemq.ops.jobs.jobs import find_queue, report_of
from acemq.ops.jobs.runs import MINUTE, first_step, read_runs, runs_by_task, trend_of

HOUR = timedelta(hours=1)
MINUTES_SHOWN = 60
HOURS_SHOWN = 24

_ended_hours = WeakKeyDictionary[SharedReadings, dict[tuple[str, datetime], list[Point]]]()
"""Each Deck's points of ended hours, by queue and current hour. They take longest to read, and no longer change."""


async def show(visit: Visit, name: str) -> Response:
    queue = await find_queue(visit.jobs, name)
    store = await opened_store(visit.jobs)
    now = await store.now()
    this_hour = first_step(now, HOUR, 1)
    earlier = await _hours_before(this_hour, visit, name)  # alone, so that it is kept even if the page is late
    hour = await read_runs(store, first_step(now, MINUTE, MINUTES_SHOWN), MINUTE, name)
    retrying = await newest_retrying(visit.jobs, name)
    day = [*earlier, *(replace(each, at=this_hour) for each in hour if each.at >= this_hour)]
    report = await report_of(visit.jobs, queue, trend_of(hour, now), now)
    workers = await store.live_workers()
    return visit.page(
        "job_queue.html",
        report=report,
        entries=[*queue_entries(queue, workers, now), *await failing_entries(store, retrying, now, name)],
        retrying=retrying,
        hour=trend_chart(trend_of(hour, now, MINUTE, MINUTES_SHOWN), now, MINUTE, MINUTES_SHOWN),
        day=trend_chart(trend_of(day, now, HOUR, HOURS_SHOWN), now, HOUR, HOURS_SHOWN),
        tasks=visit.window(runs_by_task(day), "tasks_from"),
        workers=visit.window([each for each in workers if name in each.queues]),
        groups=await visit.jobs.queues.groups(name),
        store_now=now,
    )


async def _hours_before(hour: datetime, visit: Visit, name: str) -> list[Point]:
    kept = {key: points for key, points in _ended_hours.get(visit.readings, {}).items() if key[1] == hour}
    if (name, hour) not in kept:
        points = await read_runs(visit.jobs.store, first_step(hour, HOUR, HOURS_SHOWN), HOUR, name)
        kept[name, hour] = [each for each in points if each.at < hour]
        _ended_hours[visit.readings] = kept
    return kept[name, hour]
