"""Where records arrive, and in which order."""

import pytest

import acemq
from acemq import PublishRefusedError, Topology
from tests.support.waiting import until_async
from tests.transports.kafka.client import Inbox

pytestmark = pytest.mark.full


async def test_a_key_keeps_its_order_in_a_topic_that_takes_less_than_a_megabyte(url, other):
    other.create("payments", settings={"max.message.bytes": "100000"})
    async with acemq.connect(f"{url}&linger.ms=200") as mq:
        await mq.send_many("payments", [bytes([number]) * 10_000 for number in range(100)], ordering_key="a")
    assert [each.value()[0] for each in other.read("payments")] == [*range(100)]


async def test_a_running_producer_learns_of_an_added_partition(mq):
    small = await mq.ordered("ledger", int).partitions(1).declare()
    await small.send(1, key="a")
    await mq.purge("ledger.0")
    ledger = await mq.ordered("ledger", int).partitions(2).declare()
    key = next(filter(ledger.partition_of, "abcdefgh"))

    async def is_sent():
        try:
            return await ledger.send(2, key=key)
        except PublishRefusedError:
            return False

    await until_async(is_sent)
    assert await ledger.depths() == {0: 0, 1: 1}


async def test_a_delayed_message_reaches_the_other_readers_of_a_queues_topic(mq, other):
    await mq.declare(Topology().queue("orders"))
    async with mq.scheduler(), mq.consume("orders", int, (inbox := Inbox()).handle):
        await mq.send("orders", 1, delay=2)
        await inbox.has(1)
    assert [each.value() for each in other.read("orders")] == [b"1"]
