"""A message that is postponed as "in progress" has had an outcome, however the broker counts its deliveries."""

from datetime import timedelta

import pytest

import acemq
from acemq import Ack, Topology
from tests.support.waiting import until

SOON = timedelta(milliseconds=1)


@pytest.fixture(params=["memory://", "sqlite:///{}/mq.db"])
async def mq(request, tmp_path):
    async with acemq.connect(request.param.format(tmp_path)) as mq:
        await mq.declare(Topology().queue("q", dead_letter=True))
        await mq.send("q", "x")
        yield mq


async def postpone(mq):
    for _ in range(5):
        assert not (await settle_next(mq, Ack.in_progress(SOON))).dead_lettered
    await settle_next(mq, Ack.retry(delay=SOON))


async def settle_next(mq, ack):
    """Give the message to a new consumer, which tests its first delivery against the limit."""

    async def handle(message):
        await until(lambda: bool(opened))
        await opened[0].close()
        return ack

    opened = []
    async with mq.consume("q", str, handle, max_deliveries=3) as consumer:
        opened.append(consumer)
        await until(lambda: consumer.state == "closed" or consumer.counters.dead_lettered > 0)
    return consumer.counters


async def test_postponements_do_not_count_towards_the_delivery_limit(mq):
    await postpone(mq)
    assert (await settle_next(mq, Ack.accept())).acked == 1


async def test_deliveries_without_an_outcome_still_count_after_postponements(mq):
    await postpone(mq)
    async with mq.consume("q", str, lambda message: Ack.release(), max_deliveries=3) as consumer:
        await until(lambda: consumer.counters.dead_lettered == 1)
    dead = await mq.pull("q.dlq", str)
    assert dead.failure.how == "delivery_limit"
    assert "x-acemq-postponed" not in dead.wire_headers, "the copy has a new count of deliveries"
    await dead.accept()
