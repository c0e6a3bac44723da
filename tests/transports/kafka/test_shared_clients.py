"""The queues of a connection share clients and memory, and do not harm each other by that."""

import asyncio
import tracemalloc

import pytest

import acemq
from acemq import Topology
from acemq.engine.connection import runtime_of
from acemq.transports.kafka import commits, fetcher
from tests.services.kafka import GUEST
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import Inbox
from tests.transports.kafka.many_queues import names_of, topology_of

pytestmark = [pytest.mark.full, pytest.mark.timeout(240)]

LARGE = f'"{"x" * 20_000}"'


def parts_of(mq):
    return runtime_of(mq).transport._parts


def fetchers_of(mq):
    """Leave out that of the tables."""
    parts = parts_of(mq)
    return [
        each
        for each in parts.clients.threads
        if isinstance(each, fetcher.Fetcher) and each is not parts.tables._fetcher
    ]


def feeds_of(mq, name):
    return [feed for feed in parts_of(mq).readers._open[name].feeds.values() if feed.buffered_bytes]


def is_full(mq, name):
    feeds = feeds_of(mq, name)
    return bool(feeds) and not any(feed in each._assigned.values() for feed in feeds for each in fetchers_of(mq))


def bound_to_news(*names):
    topology = Topology().exchange("news", "fanout")
    for name in names:
        topology = topology.queue(name, partitions=1).bind(name, "news", "")
    return topology


async def hang(message):
    await asyncio.Event().wait()


async def test_only_a_second_reader_of_a_partition_has_a_second_fetcher_and_an_empty_one_ends(mq):
    await mq.declare(topology_of(3))
    await mq.declare(bound_to_news("billing", "shipping"))
    inbox = Inbox()

    async def serve(name):
        consumer = await mq.consume(name, str, inbox.handle)
        await mq.send(name, name)
        await until(lambda: name in inbox.payloads)
        return consumer

    sharing = [await serve(name) for name in (*names_of(3), "billing")]
    (shared,) = fetchers_of(mq)
    second = await serve("shipping")
    assert len(fetchers_of(mq)) == 2
    await second.close()
    await until(lambda: fetchers_of(mq) == [shared])
    for consumer in sharing:
        assert not shared.is_stopping
        await consumer.close()
    await until(lambda: not fetchers_of(mq))


async def test_questions_about_many_groups_take_turns_with_a_few_clients(mq, other, monkeypatch):
    count, running = 3 * commits.MAX_CLIENTS, []
    await mq.declare(topology_of(count))
    for number, name in enumerate(names_of(count)):
        await mq.send_many(name, range(number + 1))
        other.commit(name, name, 1)
    ask, threads = commits._GroupClient.ask, parts_of(mq).clients.threads

    def counting(client, question):
        running.append(sum(isinstance(each, commits._GroupClient) and not each.is_stopping for each in threads))
        ask(client, question)

    monkeypatch.setattr(commits._GroupClient, "ask", counting)
    depths = await asyncio.gather(*map(mq.depth, names_of(count)))
    assert [each.ready for each in depths] == [*range(count)]
    assert max(running) == commits.MAX_CLIENTS
    await until(lambda: sum(isinstance(each, commits._GroupClient) for each in threads) <= commits.MAX_CLIENTS)


async def test_the_depth_of_a_consumed_queue_needs_no_client_even_if_another_process_shares_it(mq, url, monkeypatch):
    await mq.declare(Topology().queue("orders", partitions=2))
    inbox, asked = Inbox(), []
    async with (
        acemq.connect(url) as second,
        mq.consume("orders", int, inbox.handle),
        second.consume("orders", int, inbox.handle),
    ):
        readers = [parts_of(each).readers._open["orders"] for each in (mq, second)]
        await until(lambda: all(each.is_settled and each.serves("orders") for each in readers))
        for number in range(10):
            await mq.send("orders", number, ordering_key=str(number))
        await inbox.has(10)
        ask = commits.CommitReader.ask
        monkeypatch.setattr(commits.CommitReader, "ask", lambda *given: asked.append(given) or ask(*given))

        async def is_empty():
            return (await runtime_of(mq).transport.depth("orders")).ready == 0

        await until_async(is_empty)
        assert asked == []
        monkeypatch.setattr(readers[0].member, "_read", lambda *_: None)  # The member is busy, as in a rebalance.
        assert (await is_empty(), len(asked)) == (True, 1)


@pytest.mark.parametrize("topics", ["their own", "one exchange"])
async def test_the_backlogs_of_all_queues_share_one_limit_of_memory(topics, mq, other, monkeypatch):
    monkeypatch.setattr(fetcher, "MAX_TOTAL_BYTES", 2 * 2**20)
    names = names_of(8)
    await mq.declare(topology_of(8) if topics == "their own" else bound_to_news(*names))
    for topic in names if topics == "their own" else ["news"]:
        other.write(topic, *[LARGE] * 200, partition=0)
    tracemalloc.start()
    try:
        consumers = [await mq.consume(name, str, hang, prefetch=1) for name in names]
        await until(lambda: all(is_full(mq, name) for name in names))
        kept = tracemalloc.take_snapshot().filter_traces([tracemalloc.Filter(True, fetcher.__file__)])
    finally:
        tracemalloc.stop()
    assert 2 * 2**20 < sum(each.size for each in kept.traces) < 4 * 2**20
    await asyncio.gather(*(each.close(0) for each in consumers))


async def test_idle_partitions_leave_the_memory_to_a_busy_one(mq, other, monkeypatch):
    monkeypatch.setattr(fetcher, "MAX_TOTAL_BYTES", 16 * 2**20)
    await mq.declare(Topology().queue("orders", partitions=32))
    other.write("orders", *[LARGE] * 200, partition=0)
    consumer = await mq.consume("orders", str, hang, prefetch=1)
    await until(lambda: is_full(mq, "orders"))
    assert feeds_of(mq, "orders")[0].buffered_bytes > 2**20
    await consumer.close(0)


@pytest.mark.parametrize("state", ["stuck", "paused"])
async def test_a_queue_that_takes_all_memory_holds_up_no_other(state, mq, other, monkeypatch):
    monkeypatch.setattr(fetcher, "MAX_TOTAL_BYTES", 2**20)
    await mq.declare(bound_to_news("slow", "billing").queue("mail", partitions=1))
    slow, goes_on = Inbox(), asyncio.Event()

    async def handle(message):
        await goes_on.wait()
        await slow.handle(message)

    consumer = await mq.consume("slow", str, handle, prefetch=1)
    if state == "paused":
        consumer.pause()
        goes_on.set()
    texts = [f"{number:>20000}" for number in range(200)]
    for topic in ("news", "mail"):
        other.write(topic, *(f'"{text}"' for text in texts), partition=0)
    await until(lambda: is_full(mq, "slow"))
    for name in ("mail", "billing"):
        await mq.consume(name, str, (inbox := Inbox()).handle)
        await inbox.has(200)
        assert inbox.payloads == texts
    assert not slow
    goes_on.set()
    consumer.resume()
    await slow.has(200)
    assert slow.payloads == texts


async def test_a_queue_that_is_made_anew_is_read_by_the_fetcher_that_knew_the_old_one(mq, other):
    await mq.declare(Topology().queue("mail"))
    await mq.consume("mail", int, (mail := Inbox()).handle)
    await mq.send("mail", 0)
    await mail.has(1)
    (shared,) = fetchers_of(mq)
    for partitions in (2, 1, 3):
        await mq.declare(Topology().queue("orders", partitions=partitions))
        numbers = range(partitions * 100, partitions * 100 + 20)
        other.write_each("orders", [{"value": str(number), "partition": number % partitions} for number in numbers])
        async with mq.consume("orders", int, (inbox := Inbox()).handle):
            await inbox.has(20)
        assert sorted(inbox.payloads) == [*numbers]
        await mq.delete("orders")
    assert fetchers_of(mq) == [shared]


async def test_a_queue_that_is_made_anew_is_read_although_the_old_one_had_later_leaders(mq, kafka, other):
    await mq.declare(Topology().queue("mail", partitions=1).queue("orders", partitions=1))
    await asyncio.to_thread(kafka.restart)  # This raises the leader epochs. Those of a new topic begin at 0.
    await mq.consume("mail", int, (mail := Inbox()).handle)
    other.write("mail", "0")
    await mail.has(1)
    for number in (1, 2):
        await mq.declare(Topology().queue("orders", partitions=1))
        other.write("orders", str(number))
        async with mq.consume("orders", int, (orders := Inbox()).handle):
            await orders.has(1)
        assert orders.payloads == [number]
        await mq.delete("orders")
        await mq.send("mail", number)
    await mail.has(3)
    assert mail.payloads == [0, 1, 2]


async def test_a_queue_that_is_made_anew_takes_messages_at_once(mq, other):
    for partitions in (4, 1, 2):
        await mq.declare(Topology().queue("orders", partitions=partitions))
        for number in range(20):
            await mq.send("orders", number)
        assert len(other.read("orders")) == 20
        await mq.delete("orders")


async def test_a_topic_without_the_right_to_read_is_named_each_time_and_holds_up_no_other(kafka, other):
    payments = other.create("payments")
    other.allow_guest("topic", "payments", "describe")
    for kind in ("topic", "group"):
        other.allow_guest(kind, "shop.", "all")
    async with acemq.connect(f"{kafka.url_of(GUEST)}?prefix={other.prefix}shop.&partitions=1") as mq:
        await mq.declare(Topology().queue("mail"))
        await mq.consume("mail", int, (mail := Inbox()).handle)
        fraud = await mq.ordered("fraud", int).reading(payments).declare()
        for number in range(2):
            async with fraud.consume(Inbox().handle):
                feeds = parts_of(mq).readers._open["fraud"].feeds
                await until(lambda feeds=feeds: any(payments in (feed.problem or "") for feed in feeds.values()))
                await mq.send("mail", number)
                await mail.has(number + 1)
                assert len(fetchers_of(mq)) == 1
        assert parts_of(mq).readers._open["mail"].problem_of("mail") is None
