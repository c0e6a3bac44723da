"""The view of all that an id has caused."""

from datetime import UTC, datetime
from functools import partial

from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.deck.addresses import address
from acemq.deck.charts import TimeAxis
from acemq.deck.next_steps import Repairs, page_of
from acemq.deck.responses import redirect
from acemq.deck.visibility import visible_to
from acemq.deck.visit import Visit
from acemq.ops.explain import TreePart, explain
from acemq.ops.explain.history import ONLY_KEY_TEXT, ROUTINE_GAPS
from acemq.ops.explain.parts import all_parts

EVENTS_SHOWN = 100


async def find(visit: Visit) -> Response:
    id = (visit.fields.text("id") or "").strip()
    return redirect(visit.request, address("explain", id) if id else "")


async def show_explanation(visit: Visit, id: str) -> Response:
    if visit.is_refresh:
        raise HTTPException(400, "Messages are fetched only when an operator opens the view.")
    sources = visit.readings.for_page(visit.sources)
    async with visit.readings.turn("fetch"):
        found = visible_to(visit.operator, await explain(sources, id, bodies=visit.sees_contents, by=visit.actor))
    parts = list(all_parts(found.parts))
    return visit.page(
        "explain.html",
        found=found,
        axis=TimeAxis(parts, partial(_period_of, now=datetime.now(UTC))),
        repairs=Repairs(found, visit.operator),
        page_of=partial(page_of, explained=id),
        events=found.shown_events()[-EVENTS_SHOWN:],
        only_key_text=ONLY_KEY_TEXT,
        routine_gaps=ROUTINE_GAPS,
    )


def _period_of(part: TreePart, now: datetime) -> tuple[datetime, datetime] | None:
    """A part lasts from its send to its latest state, or until now while it is under way. A delay would dwarf all."""
    if part.outcome is not None and part.outcome.state == "delayed":
        return None
    end = now if part.outcome is not None and part.outcome.level == "under way" else part.at
    return None if end is None else (min(part.began_at or end, end), end)
