"""The patterns on Kafka."""

import asyncio
import time
from dataclasses import dataclass
from datetime import timedelta

import pytest

import acemq
from acemq import Ack, App, CapabilityError, From, Message, RetryPolicy, Routes, RoutingSlip, Topology, UnitOfWork
from acemq.app.app import program_of
from acemq.transports.kafka.reader import COMMIT_SECONDS
from tests.examples.flights_demo import ALL_FLIGHTS, FIRST_150, KILL, expect, run
from tests.support.waiting import LIMIT, until, until_async
from tests.transports.kafka.client import Inbox


@pytest.mark.full
@pytest.mark.ci
async def test_a_retry_a_dead_letter_and_a_replay_reach_no_other_service(mq, other):
    both = Topology().exchange("news", "fanout").queue("mail").queue("books").bind("mail", "news").bind("books", "news")
    await mq.declare(both)
    mail, attempts = Inbox(), []

    async def book(message):
        attempts.append(message.attempt)
        return Ack.retry("not yet") if len(attempts) < 3 else None

    async def is_replayed():
        return (await mq.replay("books.dlq").run()).replayed == 1

    async with mq.consume("mail", int, mail.handle), mq.consume("books", int, book, retry=RetryPolicy.fixed(2, 0.01)):
        await mq.publish("news", "placed", 7)
        await until_async(is_replayed)
        await until(lambda: len(attempts) == 3 and mail)
    assert (attempts, mail.payloads) == ([1, 2, 1], [7])
    assert [each.value() for each in other.read("news")] == [b"7"]
    assert other.read("books") == other.read("books.retry") == []  # A stop deletes the handled retries.


@pytest.mark.full
async def test_a_long_retry_waits_in_a_topic_and_outlasts_its_consumer(mq, other):
    policy = RetryPolicy(max_attempts=2, first=3, broker_from=1)
    await mq.declare(Topology().queue("orders"))
    tried = []

    async def handle(message):
        tried.append((message.attempt, time.time()))
        return Ack.retry("later") if message.attempt == 1 else None

    await mq.send("orders", 1)
    async with mq.consume("orders", int, handle, retry=policy):
        await until(lambda: tried)
    assert len(other.read("orders.retry.3s")) == 1
    async with mq.consume("orders", int, handle, retry=policy):
        await until(lambda: len(tried) == 2)
    assert tried[1][0] == 2
    assert tried[1][1] - tried[0][1] >= 3
    assert other.settings_of("orders.retry.3s")["retention.ms"] == "-1"


@pytest.mark.full
async def test_a_queue_that_is_deleted_and_declared_again_reports_no_loss(mq):
    policy, attempts = RetryPolicy(max_attempts=2, first=1, broker_from=1), []

    async def handle(message):
        attempts.append(message.attempt)
        return Ack.retry("later") if message.attempt == 1 else None

    for _ in range(2):
        attempts.clear()
        await mq.declare(Topology().queue("orders"))
        await mq.send("orders", 1)
        async with mq.consume("orders", int, handle, retry=policy):
            await until(lambda: attempts == [1, 2])
        await mq.delete("orders")
    assert mq.state.lost == {}


@pytest.mark.full
async def test_a_replayed_letter_does_not_return_when_kafka_forgets_the_group(url, other):
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("orders", dead_letter=True))
        await mq.send_many("orders.dlq", range(4))
        assert (await mq.replay("orders.dlq").run(where=lambda each: each.body in b"13")).replayed == 2
    other.forget_group("orders.dlq")
    async with acemq.connect(url) as mq:
        assert (await mq.depth("orders.dlq")).ready == 2
        assert [each.payload for each in await mq.pull_many("orders.dlq", int)] == [0, 2]


@pytest.mark.full
@pytest.mark.parametrize("source", ["orders.dlq", "inbox"])
async def test_pulls_go_on_however_many_messages_they_leave_open(source, mq):
    await mq.declare(Topology().queue("orders", dead_letter=True).queue("inbox", partitions=1))
    await mq.send_many(source, range(3_000))
    for _ in range(30):
        some = await mq.pull_many(source, int, most=100, wait=LIMIT)
        assert some
        await asyncio.gather(*(each.accept() for each in some[::2]))
        await asyncio.sleep(COMMIT_SECONDS)


@pytest.mark.full
async def test_two_replays_at_once_copy_each_letter_once(mq, url, other):
    await mq.declare(Topology().queue("orders", dead_letter=True))
    await mq.send_many("orders.dlq", range(100))
    async with acemq.connect(url) as second:
        await asyncio.gather(mq.replay("orders.dlq").run(), second.replay("orders.dlq").run())
    assert sorted(int(each.value()) for each in other.read("orders.retry")) == [*range(100)]


@pytest.mark.full
async def test_an_ordered_queue_is_one_topic_and_is_deleted_whole(mq, other):
    ledger = await mq.ordered("ledger", int).partitions(3).sharing().declare()
    handled = []

    async def book(message):
        handled.append(message.queue)
        return Ack.reject("no") if len(handled) == 1 else None

    async def is_replayed():
        return (await mq.replay("ledger.dlq").run()).replayed == 1

    number = ledger.partition_of("a")
    async with ledger.consume(book):
        await ledger.send(1, key="a")
        await until_async(is_replayed)
        await until(lambda: len(handled) == 2)
    assert handled == [f"ledger.{number}"] * 2
    assert {each.partition() for each in other.read("ledger.dlq")} == {number}
    assert other.topics() == {"acemq.topology": 1, "ledger": 3, "ledger.retry": 3, "ledger.dlq": 3, "ledger.parked": 3}
    with pytest.raises(CapabilityError, match="Delete 'ledger'"):
        await mq.delete("ledger.2")
    assert await mq.delete("ledger")
    assert "ledger" not in other.topics()
    assert not await mq.exists("ledger.0")


@pytest.mark.full
async def test_more_partitions_are_refused_until_the_last_consumer_has_stopped(mq, url, other):
    async with acemq.connect(url) as old:
        small = await old.ordered("ledger", int).partitions(1).declare()
        await small.consume(Inbox().handle)
        await until(lambda: small.owned_partitions)
        with pytest.raises(acemq.PartitionCountError, match="a process consumes"):
            await mq.ordered("ledger", int).partitions(2).declare()
    ledger = await mq.ordered("ledger", int).partitions(2).keyed_by(str).declare()
    async with ledger.consume((inbox := Inbox()).handle):
        await ledger.send_many(range(20))
        await inbox.has(20)
    assert {each.queue for each in inbox} == {"ledger.0", "ledger.1"}
    assert other.topics()["ledger.dlq"] == 2


@pytest.mark.full
async def test_requests_and_private_subscriptions_need_no_topic_for_a_process(mq, url, other):
    await mq.declare(Topology().queue("quotes").exchange("news", "topic"))

    async def double(message):
        return 2 * message.payload

    async with mq.respond("quotes", int, double), acemq.connect(url) as second:
        assert await mq.request("", "quotes", 1, int) == 2
        await mq.subscribe("news", "a.*", int, Inbox().handle, group=None)
        topics = other.topics()
        assert await second.request("", "quotes", 2, int) == 4
        async with second.subscribe("news", "a.*", int, (inbox := Inbox()).handle, group=None):
            await mq.publish("news", "a.b", 5)
            await inbox.has(1)
        assert other.topics() == topics


@pytest.mark.full
async def test_an_old_build_does_not_drop_what_a_new_build_has_bound(mq, url):
    old = Topology().exchange("news", "topic", outside_readers=True).queue("mail").bind("mail", "news", "a")
    await mq.declare(old)
    async with mq.consume("mail", str, (inbox := Inbox()).handle), acemq.connect(url) as new:
        await new.publish("news", "b", "before its binding", ordering_key="k")
        await new.declare(old.bind("mail", "news", "b").exchange("more").bind("mail", "more", "c"))
        for exchange, key in (("news", "unbound"), ("news", "b"), ("more", "c")):
            await new.publish(exchange, key, key, ordering_key="k")
        await inbox.has(2)
    assert sorted(inbox.payloads) == ["b", "c"]
    assert (await mq.depth("mail")).ready == 0
    assert mq.state.unmatched == {"mail": 2}


@pytest.mark.full
async def test_an_exchange_gets_its_declared_retention(mq, other):
    await mq.declare(Topology().exchange("news", "topic", retention=timedelta(days=30)))
    async with mq.subscribe("news", "a.*", int, Inbox().handle, group="mail"):
        assert other.settings_of("news")["retention.ms"] == "2592000000"


@pytest.mark.full
async def test_a_delayed_message_counts_as_ready_once_it_is_due_and_keeps_its_id(mq):
    await mq.declare(Topology().queue("orders"))
    await mq.send("orders", 1, delay=7_000)
    await mq.send("orders", 2, delay=1.5, message_id="soon")

    async def is_due():
        return (await mq.depth("acemq.schedule.due")).ready == 1

    await until_async(is_due)
    assert [(await mq.depth(f"acemq.schedule.{wait}")).ready for wait in ("1s", "1h")] == [0, 1]
    async with mq.scheduler(), mq.consume("orders", int, (inbox := Inbox()).handle):
        await inbox.has(1)
    assert [each.id for each in inbox] == ["soon"]


@pytest.mark.full
async def test_a_key_of_another_programs_topic_is_held_while_the_others_go_on(url, other, engine):
    app, booked, bad = App(url, database=engine), [], {0}
    fraud = app.ordered("fraud", int).reading(other.create("payments")).hold_keys(at_most=5)

    @fraud.consume(retry=RetryPolicy.none())
    @app.once()
    async def book(number: int, unit: UnitOfWork) -> None:
        if number in bad:
            raise ValueError("not yet")
        booked.append(number)

    await app.create_tables()
    async with app.lifespan():
        other.write_each("payments", [{"key": "ab"[number % 2], "value": str(number)} for number in range(6)])
        await until(lambda: other.offsets("fraud", "payments") == {0: 6})
        bad.clear()
        await until(lambda: len(booked) == 6)
    assert booked == [1, 3, 5, 0, 2, 4]


@pytest.mark.full
async def test_batches_of_a_partition_keep_its_order(url, other, engine):
    app, batches = App(url, database=engine), []
    fraud = app.ordered("fraud", int).reading(other.create("payments"), start=From.first())
    other.write("payments", *map(str, range(100)), key="a")

    @fraud.consume_batches(most=20)
    @app.once()
    async def book(numbers: list[int], unit: UnitOfWork) -> None:
        batches.append(numbers)

    await app.create_tables()
    async with app.lifespan():
        await until(lambda: sum(map(len, batches)) == 100)
    assert [number for batch in batches for number in batch] == [*range(100)]
    assert max(map(len, batches)) == 20


@dataclass
class Placed:
    order: int


@dataclass
class Ship:
    order: int


@pytest.mark.full
async def test_an_event_becomes_a_command_and_then_follows_a_slip(url):
    app, visited = App(url, name="shipping"), []
    app.declare(Topology().queue("pack").queue("post"))
    bus = app.bus(Routes().event(Placed).command(Ship))

    @bus.handle(Placed)
    async def plan(event: Placed) -> None:
        await bus.send(Ship(event.order))

    @bus.handle(Ship)
    async def ship(command: Message[Ship]) -> None:
        await app.mq.forward(RoutingSlip.start_of("pack", "post"), command.payload.order, command.envelope)

    @app.consume("pack", int)
    async def pack(message: Message[int]) -> None:
        await app.mq.forward(RoutingSlip.of(message).advance(), message.payload, message.envelope)

    @app.consume("post", int)
    async def post(order: int) -> None:
        visited.append(order)

    async with app.lifespan():
        await bus.publish(Placed(7))
        await until(lambda: visited == [7])


@pytest.mark.full
async def test_the_applied_topology_of_an_app_is_what_the_app_uses(mq, url, other):
    app = App(url)
    app.ordered("ledger", int).partitions(3)
    app.ordered("fraud", int).reading(other.create("payments", 2))
    await mq.declare(program_of(app).topology)
    assert other.topics() == {"acemq.topology": 1, "payments": 2, "fraud.retry": 2, "ledger": 3, "ledger.retry": 3}
    async with app.lifespan():
        assert not (await mq.plan(program_of(app).topology)).missing


@pytest.mark.full
@pytest.mark.timeout(600)
def test_the_demo_has_right_sums_also_in_a_second_run(url, tmp_path):
    expect(run(tmp_path, "--departures", "150", url=url), *FIRST_150, *KILL)
    expect(run(tmp_path, url=url), *ALL_FLIGHTS, *KILL)
