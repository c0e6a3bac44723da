"""The views of one queue and of one pipeline."""

from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.deck.charts import trend_chart
from acemq.deck.queue_rows import queue_rows
from acemq.deck.stopped_bodies import bodies_of
from acemq.deck.visit import Visit
from acemq.ops.processes.held_keys import HeldKeys


async def show_broker_queue(visit: Visit, name: str) -> Response:
    found = await visit.snapshot_of_broker()
    rows = (each for each in queue_rows(found) if each.kind in ("broker", "ordered"))
    if (row := next((each for each in rows if name == each.name or name in each.parts), None)) is None:
        raise HTTPException(404, f"Neither the topology nor a process that has answered has a queue {name!r}.")
    names = row.parts or (row.name,)
    processes = found.processes
    held = HeldKeys() if found.overview.broker is None else found.overview.broker.held
    consumers = [(each.process, one) for each in processes.answers for one in each.consumers if one.queue in names]
    stops = [(each.process, one) for each in processes.answers for one in each.stopped_readers if one.stream == name]
    halts = visit.window([each for each in processes.halts if each.name == row.name], "halts_from", 10)
    held_keys = visit.window([each for each in held.keys if each.name == row.name], "held_from", 10)
    room_waits = visit.window([each for each in processes.room_waits if each.name == row.name], "waits_from", 10)
    owners = {each.partition: each.process for each in processes.partitions if each.name == row.name}
    is_ordered = row.kind == "ordered"
    return visit.page(
        "broker_queue.html",
        row=row,
        chart=None if row.trend is None else trend_chart(row.trend, found.asked_at),
        consumers=visit.window(consumers),
        states={one.state for process, one in consumers if process.control == "all"},
        refusing=list(dict.fromkeys(process for process, _ in consumers if process.control != "all")),
        halts=halts,
        room_waits=room_waits,
        held_keys=held_keys,
        halt_bodies=await bodies_of(visit, processes, halts.rows),
        wait_bodies=await bodies_of(visit, processes, room_waits.rows),
        held_bodies=await bodies_of(visit, processes, held_keys.rows),
        owners=owners,
        silent_partitions=[each for number, each in enumerate(row.parts) if is_ordered and not owners.get(number)],
        unread_keys=held.gap if is_ordered else None,
        stops=visit.window(stops, "stops_from", 10),
        partitions=visit.window([each for each in processes.partitions if each.name == row.name], "partitions_from"),
        numbers=found.broker_queues,
    )


async def show_pipeline(visit: Visit, name: str) -> Response:
    found = await visit.snapshot_of_broker()
    steps = [each for each in queue_rows(found) if each.pipeline == name]
    if not steps:
        raise HTTPException(404, f"Neither the App nor a process that has answered has a pipeline {name!r}.")
    return visit.page(
        "pipeline.html",
        name=name,
        queues=found.pipelines[name],
        steps=steps,
        asked_at=found.asked_at,
        trend_chart=trend_chart,
    )
