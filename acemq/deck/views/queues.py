"""The view of one queue."""

from __future__ import annotations

from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.deck.charts import MINUTE, BarChart, ChartBar, first_minute, runs_chart
from acemq.deck.views.overview import queue_rows
from acemq.deck.visit import Visit
from acemq.jobs.jobs import opened_store
from acemq.ops.attention.jobs import live_workers, queue_entries
from acemq.ops.jobs import queue_report

MIN_BARS = 30


async def show_job_queue(visit: Visit, name: str) -> Response:
    report, store = await queue_report(visit.jobs, name), await opened_store(visit.jobs)
    now = await store.now()
    since, workers = first_minute(now), await live_workers(store, now)
    return visit.page(
        "job_queue.html",
        report=report,
        entry=next(queue_entries(report.queue, workers, now), None),
        chart=runs_chart(await visit.jobs.read.series(since=since, step=MINUTE, queue=name), since),
        workers=visit.window([each for each in workers if name in each.queues]),
        groups=await visit.jobs.queues.groups(name) if store.capabilities.groups else [],
        store_now=now,
    )


async def show_broker_queue(visit: Visit, name: str) -> Response:
    found = await visit.snapshot()
    for silence in found.silence_of("broker"):
        raise HTTPException(503, silence.detail)
    rows = (each for each in queue_rows(found) if each.kind != "jobs")
    if (row := next((each for each in rows if name == each.name or name in each.partitions), None)) is None:
        raise HTTPException(404, f"Neither the topology nor a process that has answered has a queue {name!r}.")
    names, processes = row.partitions or (row.name,), found.processes
    consumers = [(each.process, one) for each in processes.answers for one in each.consumers if one.queue in names]
    stops = [(each.process, one) for each in processes.answers for one in each.stopped_readers if one.stream == name]
    depths = visit.readings.depths.get(row.name, ())
    return visit.page(
        "broker_queue.html",
        row=row,
        chart=BarChart([ChartBar(*each) for each in depths], max(len(depths), MIN_BARS)),
        consumers=visit.window(consumers),
        states={one.state for _, one in consumers},
        halts=visit.window([each for each in processes.halts if each.name == row.name], "halts_from", 10),
        stops=visit.window(stops, "stops_from", 10),
        partitions=visit.window([each for each in processes.partitions if each.name == row.name], "partitions_from"),
        numbers=found.broker_queues,
    )
