"""Dead letters of a handler with `failures_to=`, for the commands and the Deck. They have no `App` of that handler."""

from acemq import Topology
from acemq.core.transport import Outgoing
from acemq.engine.connection import runtime_of
from tests.support.waiting import LIMIT

TOPOLOGY = Topology().queue("charges", dead_letter=True)
REASON = "the failure was announced to declines, and that notice may have cancelled the work"


async def fail(mq):
    """Put `o-1` into `charges.dlq` with the mark of a final notice, and `o-2` without one."""
    await mq.declare(TOPOLOGY)
    failure = {"x-acemq-error": "no credit", "x-acemq-failed-as": "rejected", "x-acemq-failed-at": 1_000}
    letters = [
        Outgoing(
            exchange="",
            routing_key="charges.dlq",
            body=b'"order"',
            headers={"x-acemq-id": id, **failure, **mark},
            message_id=id,
            content_type="application/json",
        )
        for id, mark in (("o-1", {"x-acemq-failed-doubt": "1000 notice declines"}), ("o-2", {}))
    ]
    await runtime_of(mq).transport.publish(letters, within=LIMIT)


async def depths(mq):
    return [(await mq.depth(each)).ready for each in ("charges.dlq", "charges")]
