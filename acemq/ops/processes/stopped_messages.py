"""The body of the message at which a key is held or a partition is halted.

The status of a process has no body, because each client of the broker can read it. That of a held key is in its table,
and for that of a halt, its process is asked. An outbox has only the body as it was sent, which a correction leaves.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from typing import NamedTuple

from acemq.control.messages import ActAnswer, HaltStatus, HeldKeyStatus
from acemq.core.topology.names import ordered_queue_of
from acemq.errors import AcemqError
from acemq.jobs.values import Actor
from acemq.ops.base.sources import Sources
from acemq.ops.messages.excerpts import whole_body
from acemq.ops.processes.control import Processes, show_message
from acemq.ops.processes.held_keys import find_held_store
from acemq.stores import OutboxKeeper, OutboxRecord
from acemq.stores.held import row_of

AS_SENT_TEXT = "This is the body as it was sent. If it was corrected since, its handler has got another one."
UNREAD_BODY_TEXT = (
    "The body was not read. The process of a halt shows it only with control=all. After a skip, the dead letter has it."
)


class StoppedBody(NamedTuple):
    text: str = ""
    """It is not decrypted. Empty: it was not read."""
    is_as_sent: bool = False
    """Whether it comes from an outbox, and not from the message that has stopped."""


async def find_record(outbox: OutboxKeeper, halt: HaltStatus) -> tuple[OutboxRecord, datetime | None] | None:
    """Return the outbox record of a halted message, and when it was published."""
    found = await outbox.find(halt.message_id)
    return found if found is not None and ordered_queue_of(found[0].routing_key) == halt.name else None


async def ask_for_bodies(
    sources: Sources, processes: Processes, stops: Sequence[HaltStatus], within: timedelta, *, by: Actor
) -> dict[HaltStatus, ActAnswer]:
    """Return the answers that have the body of a halt, or of a wait for room. Only some processes may be asked."""
    allowed = [each for each in processes.answers if each.process.control == "all"]
    shown = {stop for each in allowed for stop in (*each.halts, *each.room_waits)}
    answers = dict[HaltStatus, ActAnswer]()

    async def ask(stop: HaltStatus) -> None:
        assert sources.broker is not None
        with suppress(AcemqError, TimeoutError):  # The halt is shown all the same.
            async with asyncio.timeout(within.total_seconds()):
                mq = await sources.broker()
                if answer := await show_message(mq, stop.name, stop.partition, stop.message_id, by=by, wait=within):
                    answers[stop] = answer

    await asyncio.gather(*map(ask, shown.intersection(stops)))
    return answers


async def read_bodies(
    sources: Sources, processes: Processes, stops: Sequence[HaltStatus], within: timedelta, *, by: Actor
) -> dict[HaltStatus, StoppedBody]:
    """Return the bodies that were found in time."""
    answers = await ask_for_bodies(sources, processes, stops, within, by=by)
    bodies = dict[HaltStatus, StoppedBody]()
    for stop, answer in answers.items():
        bodies[stop] = StoppedBody(whole_body(answer.body, answer.content_type, is_cut=answer.is_cut))
    held = {(each.name, each.message_id): each for each in stops if isinstance(each, HeldKeyStatus)}
    with suppress(Exception):  # The stores raise the errors of their drivers. The halt is shown all the same.
        async with asyncio.timeout(within.total_seconds()):
            if held and (store := await find_held_store(sources.program, within)) is not None:
                for each in await store.with_ids({id for _, id in held}):
                    if (row := row_of(each)) is not None and (key := held.get((row.name, row.message_id))):
                        bodies.setdefault(key, StoppedBody(whole_body(each.body, each.content_type)))
            for outbox in () if sources.outbox is None else (sources.outbox, *sources.further_outboxes):
                for stop in stops:
                    if stop not in bodies and (found := await find_record(outbox, stop)):
                        bodies[stop] = StoppedBody(whole_body(found[0].body, found[0].content_type), is_as_sent=True)
    return bodies
