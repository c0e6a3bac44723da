"""A pause keeps the order of a partition, and that of an exclusive consumer."""

import asyncio
from datetime import timedelta

import pytest

from acemq import PartitionFailure, Topology
from acemq.engine.consuming.receiving import buffer
from acemq.engine.telemetry import OWNER_CHANGED
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile
from tests.support.waiting import until, until_async

HOUR = timedelta(hours=1)
on_each_profile = pytest.mark.parametrize(
    "profile", [Profile.FULL, Profile.RABBITMQ, Profile.RABBITMQ_4], ids=lambda profile: profile.name
)


def described(mq, name="ledger", partitions=1):
    return mq.ordered(name, int).partitions(partitions).keyed_by(lambda number: "ab"[number % 2])


async def test_short_pauses_between_two_messages_keep_the_order(mq, name):
    ledger, handled, loop = await described(mq, name).declare(), [], asyncio.get_running_loop()

    def pause_briefly():
        consumer.pause()
        loop.call_later(0.01, consumer.resume)

    async def handle(message):
        handled.append(message.payload)
        if message.payload % 5 == 4:
            loop.call_later(0.001 * (message.payload // 5 % 4), pause_briefly)

    async with ledger.consume(handle) as consumer:
        consumer.pause()
        for number in range(60):
            await ledger.send(number)
        consumer.resume()
        await until(lambda: len(handled) == 60)
    assert handled == list(range(60))


@pytest.mark.parametrize("prefetch", [1, 4])
async def test_long_pauses_return_messages_to_their_place(mq, name, prefetch, monkeypatch):
    monkeypatch.setattr(buffer, "MAX_PAUSED_BUFFER_TIME", timedelta(milliseconds=20))
    ledger, handled = await described(mq, name).declare(), []

    async def handle(message):
        handled.append(message.payload)
        if message.payload in (0, 1, 5):
            consumer.pause()

    async def is_back():
        is_paused = consumer.partitions[0].subscription.phase == "paused"
        return is_paused and (await mq.depth(ledger.queues[0])).ready == 12 - len(handled)

    async with ledger.consume(handle, prefetch=prefetch) as consumer:
        for number in range(12):
            await ledger.send(number)
        for count in (1, 2, 6):
            await until(lambda count=count: len(handled) == count)
            await until_async(is_back)
            consumer.resume()
        await until(lambda: len(handled) == 12)
    assert handled == list(range(12))


@on_each_profile
async def test_a_long_pause_of_an_exclusive_consumer_keeps_the_order_and_the_running_message(profile):
    handled, may_end = [], asyncio.Event()

    async def handle(message):
        handled.append(message.payload)
        await may_end.wait()

    async with MessageHarness(profile=profile) as h:
        await h.mq.declare(Topology().queue("q"))
        await h.mq.send_many("q", range(8))
        async with h.mq.consume("q", int, handle, exclusive=True, concurrency=1, prefetch=3) as consumer:
            await until(lambda: handled)
            consumer.pause()
            await h.advance(timedelta(minutes=5))
            may_end.set()
            await h.advance(HOUR)
            assert (handled, (await h.mq.depth("q")).ready) == ([0], 7)
            consumer.resume()
            await h.run_until_idle()
    assert handled == list(range(8))


@on_each_profile
async def test_a_pause_holds_back_the_retry_of_a_message_and_all_partitions(profile):
    tried = []

    async def handle(message):
        tried.append(message.payload)
        if tried == [0]:
            raise ConnectionError("the bank is away")

    async with MessageHarness(profile=profile) as h:
        ledger = await described(h.mq, partitions=2).on_failure(PartitionFailure.RETRY_IN_PLACE).declare()
        async with ledger.consume(handle, prefetch=2) as consumer:
            await ledger.send_many([0, 2, 4])
            await until(lambda: ledger.counters.retried)
            consumer.pause()
            await ledger.send(1)
            await h.advance(HOUR)
            assert (tried, ledger.owned_partitions) == ([0], {0, 1})
            consumer.resume()
            await h.run_until_idle()
    assert ([number for number in tried if number != 1], tried.count(1)) == ([0, 0, 2, 4], 1)


async def test_a_paused_process_takes_no_further_partitions(diagnostics):
    def taken():
        return {each.queue for each in diagnostics if each.name == OWNER_CHANGED}

    async with MessageHarness(on_diagnostic=diagnostics.append) as h:
        ledger = await described(h.mq, partitions=2).sharing(at_most=1).declare()
        async with ledger.consume(lambda message: None) as consumer:
            consumer.pause()
            await h.advance(timedelta(minutes=1))
            assert len(taken()) == 1
            consumer.resume()
            await h.advance(timedelta(seconds=3))
            assert taken() == set(ledger.queues)


async def test_more_long_pauses_than_the_delivery_limit_neither_halt_nor_delete_a_message():
    handled = []

    async def handle(message):
        handled.append(message.payload)

    async with MessageHarness(profile=Profile.RABBITMQ_4) as h:
        ledger = await described(h.mq).declare()
        async with ledger.consume(handle, prefetch=3) as consumer:
            consumer.pause()
            for number in range(6):
                await ledger.send(number)
            for _ in range(40):
                await h.advance(timedelta(minutes=2))
                consumer.resume()
                consumer.pause()
            assert not handled
            assert await h.mq.exists("ledger.0.head")
            consumer.resume()
            await h.run_until_idle()
    assert handled == list(range(6))
