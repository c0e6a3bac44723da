"""The overview: the attention list, then the queues of all kinds."""

from collections import Counter

from starlette.responses import Response

from acemq.deck.charts import trend_chart
from acemq.deck.queue_rows import queue_rows
from acemq.deck.visit import Visit

ENTRIES_SHOWN = 25
QUEUES_SHOWN = 100


async def show(visit: Visit) -> Response:
    found = await visit.snapshot()
    return visit.page(
        "overview.html",
        overview=found.overview,
        levels=Counter(each.level for each in found.overview.entries),
        entries=visit.window(found.overview.entries, "entries_from", ENTRIES_SHOWN),
        queues=visit.window(queue_rows(found), "from", QUEUES_SHOWN),
        asked_at=found.asked_at,
        trend_chart=trend_chart,
    )
