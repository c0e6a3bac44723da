"""Writes to a queue and looks into it, as another program would."""

from acemq import AceMQ
from acemq.core.headers import HeaderValue
from acemq.core.transport import Outgoing, Published
from acemq.engine.connection import runtime_of
from tests.support.waiting import LIMIT, until_async


async def put(mq: AceMQ, queue: str, headers: dict[str, HeaderValue], body: bytes = b"1") -> None:
    """As another program writes it: without anything that is not given."""
    message = Outgoing(
        exchange="", routing_key=queue, body=body, headers=headers, message_id="", content_type="application/json"
    )
    (result,) = await runtime_of(mq).transport.publish([message], within=LIMIT)
    assert result.outcome is Published.ROUTED


async def all_back(mq: AceMQ, queue: str, count: int) -> None:
    async def ready() -> bool:
        return (await mq.depth(queue)).ready == count

    await until_async(ready)


async def left(mq: AceMQ, queue: str) -> list[int]:
    """What is in a queue, in order; it is given back."""
    pulled = await mq.pull_many(queue, int, most=1_000)
    payloads = [each.payload for each in pulled]
    for each in pulled:
        await each.release()
    return payloads
