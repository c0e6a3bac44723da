"""A handler far slower than its broker holds a prefetch of messages, and nothing grows."""

import asyncio

import pytest

from acemq import AceMQ, Message
from tests.support import processes
from tests.support.plain_connection import mq as mq
from tests.support.waiting import until

MEGABYTE = 1 << 20


@pytest.fixture(params=["rabbit_url", "redis_url"])
def url(request: pytest.FixtureRequest) -> str:
    return request.getfixturevalue(request.param)


@pytest.mark.full
@pytest.mark.timeout(120)
async def test_fifty_thousand_messages_and_ten_handled_a_second(mq: AceMQ, queue: str) -> None:
    count = 50_000
    await mq.send_many(queue, (b"x" * 2_048 for _ in range(count)))

    async def slow(message: Message[bytes]) -> None:
        await asyncio.sleep(0.1)  # the work itself

    async with mq.consume(queue, bytes, slow, concurrency=1, prefetch=50) as consumer:
        await until(lambda: consumer.counters.acked == 10)
        memory, tasks = processes.resident_bytes(), len(asyncio.all_tasks())
        for second in range(1, 20):
            await until(lambda: consumer.counters.acked >= 10 * (second + 1))  # noqa: B023
            assert consumer.held + consumer.in_flight <= 50
            await until(lambda: len(asyncio.all_tasks()) <= tasks + 1)  # background work has tasks for a moment
            assert processes.resident_bytes() - memory < 30 * MEGABYTE
            handled = consumer.counters.acked
            ready = (await mq.depth(queue)).ready
            assert count - consumer.counters.acked - 50 <= ready <= count - handled
    await mq.purge(queue)
