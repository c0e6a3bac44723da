"""Search among the first 10,000 messages of a queue. They are fetched, then requeued to their places."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from acemq.core.message import Message
from acemq.errors import TopologyError
from acemq.mq import AceMQ
from acemq.ops.bulk import MAX_ITEMS
from acemq.ops.dead_letters import DeadLetter, dead_letter_of, peek, run_without_copies
from acemq.ops.filters import MessageFilter
from acemq.patterns.replay import ReplayStopReason

MATCHES_PER_CALL = 100
"""A run pulls no more at a time than it may still accept, so a search for few matches reads this far beyond them."""


class FoundMessages(msgspec.Struct, frozen=True):
    messages: list[DeadLetter]
    looked_at: int
    waiting: int


async def search(mq: AceMQ, source: str, where: Sequence[MessageFilter], limit: int) -> FoundMessages:
    """Return the first `limit` messages that pass all filters. Raises `TopologyError` if the queue does not exist."""
    found, place = list[DeadLetter](), 0

    def keep(message: Message[bytes]) -> bool:
        nonlocal place
        if len(found) < limit:
            place += 1
            if all(accepts(message) for accepts in where):
                found.append(dead_letter_of(place, message))
        return not where or len(found) == limit

    reader = mq.replay(source).where(keep, hold=MAX_ITEMS)
    try:
        waiting = await reader.pending()
    except TopologyError:
        await peek(mq, source, limit=1)  # which raises it with advice for an operator
        raise
    ended = await run_without_copies(reader, MATCHES_PER_CALL if where else limit, dry=True)
    is_whole = ended.stopped is ReplayStopReason.DRAINED and place == ended.looked_at
    return FoundMessages(found, place, place if is_whole else max(waiting, place))
