"""The outbox, and one of its records."""

from starlette.responses import Response

from acemq.core.envelope import correlation_id_in
from acemq.deck.visit import PAGE_ROWS, Visit
from acemq.ops import outbox as ops
from acemq.ops.messages.dead_letters import MAX_MESSAGES

FAILING_SHOWN = 10


async def show_list(visit: Visit) -> Response:
    store = visit.outbox
    start = visit.fields.number("from") or 0
    return visit.page(
        "outbox.html",
        summary=await ops.summarize(store),
        retired=visit.window(await ops.list_retired(store, limit=min(start + PAGE_ROWS + 1, MAX_MESSAGES))),
        failing=await ops.list_failing(store, limit=FAILING_SHOWN),
    )


async def show_record(visit: Visit, id: str) -> Response:
    record = await ops.find(visit.outbox, id)
    return visit.page(
        "record.html",
        record=record,
        tree_id=correlation_id_in(record.headers) or record.id,
        max_attempts=visit.outbox.max_attempts,
    )
