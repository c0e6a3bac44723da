"""The prefetched messages of a partition keep their order, and halt nothing, when they return again and again."""

from contextlib import asynccontextmanager

import pytest

import acemq
from acemq import FatalError
from acemq.transports.rabbitmq import quorum
from tests.support.waiting import until, until_async


async def refuse(number: int):
    raise FatalError("not yet")


async def filled(mq, name, count):
    ledger = await mq.ordered(name, int).partitions(1).keyed_by(str).declare()
    await ledger.send_many(range(count))
    return ledger


async def handle_all(ledger, count, prefetch):
    handled = []

    async def apply(number: int):
        if number not in handled:  # a stop can come between a copy and the acknowledgement of its original
            handled.append(number)

    async with ledger.consume(apply, prefetch=prefetch):
        await until(lambda: len(handled) >= count or ledger.halted_partitions)
        assert not ledger.halted_partitions
    return handled


@pytest.mark.full
@pytest.mark.parametrize("count", [1, 5, 60])
async def test_a_takeover_during_an_election_keeps_the_order(rabbit_url, name, monkeypatch, count):
    counting = quorum._counting
    answers_without_leader = [quorum.QueueCounts(0, 0)]

    @asynccontextmanager
    async def counting_during_election(connection, queue):
        async def ask():
            return answers_without_leader.pop() if answers_without_leader else await ask_leader()

        async with counting(connection, queue) as ask_leader:
            yield ask

    async def has_all_back():
        return await ledger.depths() == {0: count}

    async with acemq.connect(rabbit_url) as mq:
        ledger = await filled(mq, name, count)
        async with ledger.consume(refuse, prefetch=40):
            await until(lambda: ledger.halted_partitions)
        await until_async(has_all_back)
        monkeypatch.setattr(quorum, "_counting", counting_during_election)
        assert await handle_all(ledger, count, 40) == list(range(count))
    assert not answers_without_leader


@pytest.mark.full
@pytest.mark.timeout(300)
@pytest.mark.parametrize("limit", [0.2, 20])
async def test_quick_restarts_with_a_large_prefetch_do_not_look_like_crashes(rabbit_url, name, limit):
    async with acemq.connect(rabbit_url) as mq:
        ledger = await filled(mq, name, 600)
        for _ in range(22):
            async with ledger.consume(refuse, prefetch=500) as consumer:
                await until(lambda: ledger.owned_partitions)
                await consumer.close(limit)
        assert await handle_all(ledger, 600, 500) == list(range(600))
