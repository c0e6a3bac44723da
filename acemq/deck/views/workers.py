"""The workers of jobs, the processes that answer, and the circuit breakers."""

import asyncio
from datetime import datetime
from typing import NamedTuple

from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.deck.readings import Snapshot
from acemq.deck.visit import Visit
from acemq.jobs.jobs import opened_store
from acemq.jobs.values import BreakerState, WorkerRecord
from acemq.ops.base.sources import SOURCE_LIMIT, read_each


class _StoreWorkers(NamedTuple):
    workers: list[WorkerRecord]
    live: set[str]
    breakers: list[BreakerState]
    now: datetime | None


async def show_workers(visit: Visit) -> Response:
    if not (visit.has("broker") or visit.has("job store")):
        raise HTTPException(404, "This Deck has no broker and no job store, which this address needs.")

    async def of_store() -> _StoreWorkers:
        store = await opened_store(visit.jobs)
        now = await store.now()
        live = {each.id for each in await store.live_workers()}
        workers = sorted(await store.workers(), key=lambda each: (each.id not in live, each.id))
        return _StoreWorkers(workers, live, await store.breakers(), now)

    async def of_broker() -> Snapshot | None:
        return await visit.snapshot() if visit.has("broker") else None

    reading = read_each(visit.sources, {"job store": of_store} if visit.has("job store") else {}, SOURCE_LIMIT)
    read, found = await asyncio.gather(reading, of_broker())
    store = next((each.value for each in read if each.value), _StoreWorkers([], set(), [], None))
    silent = [f"job store: {each.status.detail}" for each in read if each.status.state == "no answer"]
    survey = found.overview.broker if found else None
    return visit.page(
        "workers.html",
        silent=[*silent, *(each.detail for each in (found.silence_of("broker") if found else ()))],
        workers=visit.window(store.workers),
        live=store.live,
        breakers=visit.window(store.breakers, "breakers_from"),
        store_now=store.now,
        processes=visit.window(survey.processes.answers, "processes_from") if survey else None,
        notes=survey.notes if survey else (),
    )
