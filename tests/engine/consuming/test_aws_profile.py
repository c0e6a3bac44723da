"""The engine on a broker that behaves as SQS does: leases outlast connections, and only FIFO queues keep an order."""

import asyncio
from datetime import timedelta

import pytest
from msgspec.structs import replace

import acemq
from acemq import Ack, CapabilityError, PartitionFailure, RetryPolicy, Topology
from acemq.transports.memory import MemoryBroker, Profile
from acemq.transports.memory.port import MemoryTransport
from tests.engine.like_aws import broker as broker
from tests.support.handlers import ignore

SECOND, MINUTE, HOUR, DAY = timedelta(seconds=1), timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)
LEASE = 30 * SECOND
TOPOLOGY = Topology().queue("orders", dead_letter=True).queue("fifo", ordered=True).exchange("news", "topic")


@pytest.fixture
def connect(broker, name, clock):
    return lambda client: acemq.connect(f"memory://{name}", clock=clock, name=client)


@pytest.fixture
async def mq(connect):
    async with connect("first") as mq:
        await mq.declare(TOPOLOGY.bind("orders", "news", "#"))
        yield mq


def bodies(broker, queue):
    return [each.body for each in broker.snapshot() if each.queue == queue]


# The profile


async def test_a_delivery_outlasts_its_connection_until_its_lease_ends(mq, broker, clock):
    await mq.send_many("orders", [1, 2])
    await mq.pull("orders", int)
    broker.disconnect("the process is gone")
    await clock.advance(LEASE - SECOND)
    assert (await mq.depth("orders")).held == 1
    await clock.advance(SECOND)
    assert [each.payload for each in await mq.pull_many("orders", int)] == [2, 1]


async def test_a_fifo_queue_withholds_a_key_while_one_of_its_messages_is_unacknowledged(mq):
    for payload in ("a1", "a2", "b1"):
        await mq.send("fifo", payload, ordering_key=payload[0])
    first = await mq.pull("fifo", str)
    assert [each.payload for each in await mq.pull_many("fifo", str)] == ["b1"]
    await first.accept()
    assert (await mq.pull("fifo", str)).payload == "a2"


async def test_a_requeue_takes_the_later_deliveries_of_its_key_with_it(mq):
    await mq.send_many("fifo", [1, 2, 3])
    first, *_ = await mq.pull_many("fifo", int)
    await first.release()
    assert [each.payload for each in await mq.pull_many("fifo", int)] == [1, 2, 3]


async def test_the_retention_deletes_dead_letters_too(mq, broker, clock):
    await mq.send("orders", 1)
    await mq.send("orders.dlq", 2)
    await clock.advance(14 * DAY)
    assert broker.snapshot() == []


@pytest.mark.parametrize(
    ("call", "named"),
    [
        (lambda mq: mq.send("orders", 1, ordering_key="a"), "ordering_key="),
        (lambda mq: mq.declare(TOPOLOGY.bind("fifo", "news", "a")), "without ordered=True"),
        (lambda mq: mq.declare(TOPOLOGY.bind("orders", "news", "*.b.*")), "between two wildcards"),
    ],
)
async def test_the_profile_refuses_what_aws_refuses(mq, call, named):
    with pytest.raises(acemq.AcemqError, match=named):
        await call(mq)


# Waits and the retention


@pytest.mark.parametrize("to", [("", "orders"), ("", "fifo"), ("news", "a")])
async def test_a_delay_over_half_the_retention_is_refused(mq, to):
    await mq.publish(*to, 1, delay=7 * DAY)
    with pytest.raises(CapabilityError, match=r"delay=7 days, 0:00:01 needs a retention .* Use a job"):
        await mq.publish(*to, 1, delay=7 * DAY + SECOND)


async def test_a_retry_policy_with_such_a_wait_is_refused(mq):
    await (await mq.consume("orders", int, ignore, retry=RetryPolicy.fixed(2, 7 * DAY))).close()
    with pytest.raises(CapabilityError, match=r"retry= with a wait of 8 days.* Use a job"):
        mq.consume("orders", int, ignore, retry=RetryPolicy.fixed(2, 8 * DAY))


async def test_a_handler_that_asks_for_such_a_wait_makes_a_dead_letter(mq, clock):
    async def handle(message):
        return Ack.retry(delay=20 * DAY)

    async with mq.consume("orders", int, handle):
        await mq.send("orders", 1)
        await clock.advance(SECOND)
    assert "a wait of 20 days" in (await mq.pull("orders.dlq", int)).failure.text


@pytest.mark.parametrize("queue", ["orders", "fifo"])
async def test_postponements_are_not_taken_for_crashes(mq, clock, queue):
    attempts = []

    async def handle(message):
        attempts.append(message.attempt)
        return Ack.in_progress(MINUTE) if len(attempts) < 30 else None

    async with mq.consume(queue, int, handle) as consumer:
        await mq.send(queue, 1)
        await clock.advance(HOUR)
    assert (attempts, consumer.counters.dead_lettered) == ([1] * 30, 0)


# Messages that crash their process


async def test_each_message_over_the_limit_is_given_up_when_its_lease_ends(mq, connect, broker, clock):
    handled = []

    async def handle(message):
        handled.append(message.payload)

    for payload in (1, 2):
        await mq.send("orders", payload)
        for _ in range(2):
            await (await mq.pull("orders", int)).release()
        await mq.pull("orders", int)
        broker.disconnect("the process is gone")
        await clock.advance(5 * SECOND)
    async with connect("second") as other, other.consume("orders", int, handle, max_deliveries=3):
        await clock.advance(LEASE)
    assert (handled, bodies(broker, "orders.dlq")) == ([], [b"1", b"2"])


# Ordered queues


def ledger(mq):
    return mq.ordered("ledger", int).partitions(1).on_failure(PartitionFailure.STOP, attempts=1)


@pytest.mark.parametrize("prefetch", [1, 5])
async def test_two_processes_handle_a_partition_in_order(mq, connect, clock, prefetch):
    events = []

    async def handle(message):
        events.append(message.payload)
        await acemq.core.clock.sleep(clock, 20)  # with a prefetch, leases must be renewed
        events.append(message.payload)

    async with connect("second") as other:
        here, there = await ledger(mq).declare(), await ledger(other).declare()
        async with here.consume(handle, prefetch=prefetch), there.consume(handle, prefetch=prefetch):
            for number in range(12):
                await here.send(number, key="k")
            await clock.advance(HOUR)
    assert events == sorted([*range(12)] * 2)
    assert 0 < here.counters.handled < 12


async def test_a_halted_message_stays_with_its_process_beyond_hold(mq, connect, clock):
    handled = []

    async def handle(message):
        handled.append(message.payload)
        if message.payload == 1:
            raise ValueError("broken")

    async with connect("second") as other:
        here, there = await ledger(mq).declare(), await ledger(other).declare()
        async with here.consume(handle, hold=MINUTE), there.consume(handle, hold=MINUTE):
            await here.send(1, key="k")
            await here.send(2, key="k")
            await clock.advance(10 * MINUTE)
            assert (handled, list(here.halted_partitions), list(there.halted_partitions)) == ([1], [0], [])
            await here.skip(0)
            await clock.advance(SECOND)
    assert handled == [1, 2]


async def test_a_halt_outlasts_the_longest_time_that_a_message_can_be_held(clock):
    async def fail(message):
        raise ValueError("broken")

    broker = MemoryBroker.named("patient", clock=clock, profile=Profile.AWS, lease=4 * HOUR)
    async with (
        acemq.connect("memory://patient", clock=clock) as mq,
        ledger(mq).declare() as queue,
        queue.consume(fail),
    ):
        await queue.send(1, key="k")
        await queue.send(2, key="k")
        await clock.advance(13 * HOUR)
        assert (queue.counters.halted, list(queue.halted_partitions)) == (1, [0])
        assert {each.body: each.deliveries for each in broker.snapshot()} == {b"1": 2, b"2": 0}


async def test_sharing_is_refused(mq):
    with pytest.raises(CapabilityError, match=r"sharing\(\) needs exclusive consumers"):
        (await ledger(mq).sharing(1).declare()).consume(ignore)


async def test_a_partition_that_is_not_a_fifo_queue_is_refused(mq, name, clock):
    await mq.declare(Topology().queue("ledger.0"))
    async with acemq.connect(f"memory://{name}", clock=clock, topology=acemq.TopologyMode.NONE) as other:
        with pytest.raises(CapabilityError, match=r"queue 'ledger\.0' does not have"):
            await (await ledger(other).declare()).consume(ignore)


# Replays


@pytest.fixture
def late_depth(monkeypatch):
    depth = MemoryTransport.depth

    async def nothing_yet(transport, queue):
        return replace(await depth(transport, queue), ready=0)

    monkeypatch.setattr(MemoryTransport, "depth", nothing_yet)


async def replay_in_time(replay, clock):
    running = asyncio.create_task(replay.run())
    await clock.advance(MINUTE)
    return await running


async def test_a_replay_needs_no_depth_and_passes_over_what_came_later(mq, broker, clock, late_depth):
    await mq.send_many("orders.dlq", [2, 1])
    last = await mq.pull("orders.dlq", int)

    async def put_a_new_one_before_the_last(message):
        if message.body == b"1":
            await acemq.core.clock.sleep(clock, 1)
            await mq.send("orders.dlq", 9)
            await last.release()
        return True

    result = await replay_in_time(mq.replay("orders.dlq").where(put_a_new_one_before_the_last), clock)
    assert (result.replayed, result.stopped) == (2, "drained")
    assert bodies(broker, "orders") == [b"1", b"2"]
    assert bodies(broker, "orders.dlq") == [b"9"]


async def test_a_message_that_fails_again_at_once_is_replayed_once_in_each_run(mq, clock):
    async def reject(message):
        return Ack.reject("no")

    async with mq.consume("orders", int, reject) as consumer:
        await mq.send_many("orders", [1, 2, 3])
        await clock.advance(SECOND)
        for _ in range(2):
            assert (await replay_in_time(mq.replay("orders.dlq"), clock)).replayed == 3
    assert consumer.counters.rejected == 9


async def test_a_delayed_message_is_checked_against_its_exchange_and_not_the_control_queue(mq):
    with pytest.raises(acemq.MessageTooLargeError):
        await mq.publish("news", "k", "x" * 300_000, delay=HOUR)
    await mq.send("fifo", "x" * 300_000, delay=HOUR)
    with pytest.raises(acemq.BatchPublishError) as failure:
        await mq.publish_many("news", "k", ["x" * 300_000, "small"], delay=HOUR)
    assert [type(each) for each in failure.value.results] == [acemq.MessageTooLargeError, acemq.Receipt]
