"""A condition on the depth of a queue, for `until_async`."""

from acemq import AceMQ


async def has_ready(mq: AceMQ, queue: str, count: int) -> bool:
    return (await mq.depth(queue)).ready == count
