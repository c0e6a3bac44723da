"""The body of the message at which a key is held or a partition is halted.

The status of a process has no body, because each client of the broker can read it. So the body comes from the table of
held keys, or from the outbox. Before a skip, the process that has the message is asked for it.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timedelta

from acemq.control.messages import MAX_SHOWN_BODY_BYTES, HaltStatus, HeldKeyStatus
from acemq.core.topology.names import ordered_queue_of
from acemq.jobs.values import Actor
from acemq.ops.base.sources import Sources
from acemq.ops.messages.excerpts import whole_body
from acemq.ops.processes.control import show_message
from acemq.ops.processes.held_keys import find_held_store
from acemq.stores import OutboxKeeper, OutboxRecord
from acemq.stores.held import row_of

NO_COPY_TEXT = (
    "The outbox and the App's database have no copy of the body. With control=all, its process shows it in the preview "
    "of a skip. After a skip, the dead letter has it."
)


async def find_record(outbox: OutboxKeeper, halt: HaltStatus) -> tuple[OutboxRecord, datetime | None] | None:
    """Return the outbox record of a halted message, and when it was published."""
    found = await outbox.find(halt.message_id)
    return found if found is not None and ordered_queue_of(found[0].routing_key) == halt.name else None


async def read_bodies(sources: Sources, stops: Sequence[HaltStatus], within: timedelta) -> dict[tuple[str, str], str]:
    """Return the bodies that were found in time, by ordered queue and message id. They are not decrypted."""
    bodies = dict[tuple[str, str], str]()
    held = {each.message_id for each in stops if isinstance(each, HeldKeyStatus)}
    with suppress(Exception):  # The stores raise the errors of their drivers. The halt is shown all the same.
        async with asyncio.timeout(within.total_seconds()):
            if held and (store := await find_held_store(sources.program, within)) is not None:
                for each in await store.with_ids(held):
                    if (row := row_of(each)) is not None:
                        bodies.setdefault((row.name, row.message_id), whole_body(each.body, each.content_type))
            for outbox in () if sources.outbox is None else (sources.outbox, *sources.further_outboxes):
                for stop in stops:
                    if (stop.name, stop.message_id) not in bodies and (found := await find_record(outbox, stop)):
                        bodies[stop.name, stop.message_id] = whole_body(found[0].body, found[0].content_type)
    return bodies


async def read_body_before_skip(sources: Sources, stop: HaltStatus, within: timedelta, *, by: Actor) -> str | None:
    """Prefer a stored copy, which does not have to pass through the broker."""
    stored = (await read_bodies(sources, [stop], within)).get((stop.name, stop.message_id))
    if stored is not None or sources.broker is None:
        return stored
    answer = await show_message(await sources.broker(), stop.name, stop.partition, stop.message_id, by=by)
    if answer is None:
        return None
    body = whole_body(answer.body, answer.content_type)
    if len(answer.body) == MAX_SHOWN_BODY_BYTES:
        body += "\n… and the rest, which the dead letter will have"
    return body
