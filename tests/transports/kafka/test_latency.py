"""The known causes of waits in Kafka's client are absent. The benchmarks measure the times themselves."""

import pytest
from confluent_kafka import Consumer

import acemq
from acemq import Topology
from acemq.transports.kafka import fetcher, member
from tests.support.waiting import until
from tests.transports.kafka.client import Inbox

pytestmark = pytest.mark.full

ORDERS = Topology().queue("orders", partitions=1)


async def test_a_full_prefetch_causes_no_further_fetch(kafka, url, other):
    """A pause would drop the fetched records, and the frozen node could not send them again."""
    handled = []

    async def handle(message):
        kafka.freeze(message.payload < 49)
        handled.append(message.payload)

    async with acemq.connect(url.replace("session_timeout=4", "session_timeout=300")) as mq:
        await mq.declare(ORDERS)
        other.write("orders", *map(str, range(50)))
        try:
            await mq.consume("orders", int, handle, prefetch=1)
            await until(lambda: len(handled) == 50)
        finally:
            kafka.freeze(False)
    assert handled == [*range(50)]


async def test_a_lone_record_does_not_wait_for_a_whole_batch(mq, monkeypatch):
    waits = set()

    class Watched(Consumer):
        def consume(self, num_messages, timeout):
            waits.add(timeout)
            return super().consume(num_messages, timeout)

    monkeypatch.setattr(fetcher, "Consumer", Watched)
    await mq.declare(ORDERS)
    async with mq.consume("orders", int, (inbox := Inbox()).handle):
        await mq.send("orders", 1)
        await inbox.has(1)
    assert waits == {0}


async def test_a_group_waits_ten_seconds_for_a_dead_process_and_not_the_time_of_the_brokers(kafka, other, monkeypatch):
    sessions = []

    def watched(settings):
        sessions.append(settings["session.timeout.ms"])
        return Consumer(settings)

    monkeypatch.setattr(member, "Consumer", watched)
    async with acemq.connect(f"{kafka.url}?prefix={other.prefix}") as mq:
        await mq.declare(ORDERS)
        await mq.consume("orders", int, Inbox().handle)
        await until(lambda: other.offsets("orders", "orders"))
        group = other.group("orders")
    assert (group.type.name, group.partition_assignor, sessions) == ("CLASSIC", "cooperative-sticky", [10_000])
