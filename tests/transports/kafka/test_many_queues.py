"""A service with many queues lives within an ordinary limit of open files."""

import asyncio

import pytest

import acemq
from tests.support.waiting import LIMIT, until
from tests.transports.kafka.many_queues import Service, names_of, topology_of

pytestmark = [pytest.mark.full, pytest.mark.timeout(1_200)]

KILLS = 10
ROUND = 10
"""Messages that each queue gets at once."""
PATIENCE_SECONDS = 240


@pytest.fixture
def url(kafka, other):
    return f"{kafka.url}?prefix={other.prefix}&partitions=1&session_timeout=6"


async def send_to_each(mq, count, numbers):
    await asyncio.gather(*(mq.send_many(name, numbers, timeout=LIMIT) for name in names_of(count)))


async def test_eighty_queues_are_served(mq, url, tmp_path):
    await mq.declare(topology_of(80))
    await send_to_each(mq, 80, [0])
    with Service(url, tmp_path / "handled", 80) as service:
        await until(lambda: service.count_queues_with(0) == 80, within=PATIENCE_SECONDS)


async def test_fifty_queues_lose_and_reorder_nothing_through_kills_and_a_restart_of_the_broker(url, kafka, tmp_path):
    service = Service(url, tmp_path / "handled", 50)
    sent = 0

    async def send_round(begun):
        """Return when that many queues have begun with the new messages."""
        nonlocal sent
        async with acemq.connect(url) as mq:
            await send_to_each(mq, 50, range(sent, sent + ROUND))
        sent += ROUND
        await until(lambda: service.count_queues_with(sent - ROUND) >= begun, within=PATIENCE_SECONDS)

    async def get_busy():
        await send_round(begun=50)
        await send_round(begun=1)

    async with acemq.connect(url) as mq:
        await mq.declare(topology_of(50))
    for _ in range(KILLS):
        with service:
            await get_busy()
    with service:
        await get_busy()
        await asyncio.to_thread(kafka.restart)
        await send_round(begun=50)
        await until(lambda: service.count_queues_with(sent - 1) == 50, within=PATIENCE_SECONDS)
        handled = service.handled

    # A kill repeats the messages since the last commit, so only the first handling of each counts.
    firsts = {name: [*dict.fromkeys(numbers)] for name, numbers in handled.items()}
    assert firsts == {name: [*range(sent)] for name in names_of(50)}
