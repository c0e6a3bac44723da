"""The view of the history of one job or message."""

from __future__ import annotations

from msgspec.structs import replace
from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.deck.addresses import address
from acemq.deck.next_steps import link_of
from acemq.deck.readings import QUICK_ANSWER_WAIT
from acemq.deck.responses import redirect
from acemq.deck.visit import Visit
from acemq.ops.explain import explain

EVENTS_SHOWN = 100


async def find(visit: Visit) -> Response:
    id = (visit.fields.text("id") or "").strip()
    return redirect(visit.request, address("explain", id) if id else "")


async def show_explanation(visit: Visit, id: str) -> Response:
    if visit.is_refresh:
        raise HTTPException(400, "Messages are fetched only when an operator opens the view.")
    async with visit.readings.turn("fetch"):
        found = await explain(replace(visit.sources, answer_wait=QUICK_ANSWER_WAIT), id)
    steps = [link for trace in found.traces for step in trace.next_steps if (link := link_of(step))]
    events = found.shown_events()[-EVENTS_SHOWN:]
    return visit.page("explain.html", found=found, events=events, steps=steps)
