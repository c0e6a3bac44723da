"""The audit: who has changed what."""

from starlette.responses import Response

from acemq.deck.visit import PAGE_ROWS, Visit


async def show_audit(visit: Visit) -> Response:
    return visit.page("audit.html", page=await visit.jobs.audit.page(visit.fields.cursor(), PAGE_ROWS))
