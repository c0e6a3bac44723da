"""Messages with high counts move to the head queue of their partition. They keep their order in each failure."""

from asyncio import sleep
from datetime import timedelta
from typing import Literal
from unittest.mock import AsyncMock, Mock

import pytest
from msgspec.structs import replace

from acemq import FatalError, RetryPolicy
from acemq.core.transport import AccessDenied, Settlement, Verb
from acemq.engine.connection import runtime_of
from acemq.transports.memory import raises
from acemq.transports.memory.faults import delay
from acemq.transports.memory.queues import Subscription
from tests.engine.consuming.crashing import crash
from tests.patterns.bank import bank as bank
from tests.support.leases import expire_leases

pytestmark = pytest.mark.virtual_time

OLD, NEW = ["a0", "a1", "a2"], ["a3", "a4"]
HEAD = "ledger.0.head"


@pytest.fixture
async def ledger(bank):
    """The entries of `OLD` must move with their next delivery. Those of `NEW` were never delivered."""
    await bank.ledger_with(OLD, deliveries=12)
    return await bank.ledger_with(NEW)


@pytest.fixture
async def moved(bank, ledger):
    """An earlier consumer has left the entries of `OLD` in the head queue."""
    bank.outcomes["a0"] = [FatalError("closed")]
    async with ledger.consume(bank.apply, prefetch=5):
        await sleep(2)
    assert bank.left() == dict.fromkeys(OLD, HEAD) | dict.fromkeys(NEW, "ledger.0")
    bank.started.clear()


@pytest.fixture
async def half_handled(bank):
    """Of a batch in the head queue only `a3` is left, which therefore looks like a copy behind a gap."""
    ledger = await bank.ledger_with([*OLD, "a3"], deliveries=17)
    async with ledger.consume(bank.apply, prefetch=4):
        await sleep(1)
        ledger.resume(0)
        await sleep(2.5)
    assert bank.left() == {"a3": HEAD}


def is_copy_of(entry):
    return lambda copy: copy.message_id == entry


@pytest.mark.parametrize("event", ["cut", "stop", "crash", "ledger.0", HEAD])
@pytest.mark.parametrize("moment", [0.05, 0.15, 0.25, 0.45, 2])
async def test_an_interrupted_move_loses_nothing_and_keeps_the_order(bank, ledger, event, moment):
    mq, first = await bank.connect()
    bank.broker.faults.next("publish", delay(0.1), times=99)
    consumer = await first.consume(bank.apply, prefetch=5)
    await sleep(moment)
    if event == "cut":
        bank.broker.disconnect("cut")
    elif event in ("stop", "crash"):
        await ledger.consume(bank.apply, prefetch=5)
        await (consumer.close() if event == "stop" else crash(mq))
    else:
        expire_leases(bank.broker, event)
    await sleep(10)
    repeated = ["a1"] if (event, moment) == ("cut", 2) else []  # its handler has ended without a connection
    assert (bank.done, bank.left()) == (sorted(OLD + NEW + repeated), {})


@pytest.mark.parametrize("verb", ["exists", "subscribe", "publish"])
async def test_a_partition_waits_until_its_head_queue_can_be_read(bank, ledger, moved, verb):
    bank.broker.faults.next(verb, "fail", times=3, match=lambda subject: HEAD in str(subject))
    consumer = await ledger.consume(bank.apply, prefetch=5)
    await sleep(2.5)
    assert bank.started == []
    assert "waits for its head queue" in consumer.partitions[0].subscription.error
    await sleep(10)
    assert (bank.started, bank.broker.snapshot()) == (OLD + NEW, [])


@pytest.mark.parametrize("is_blocked", [False, True])
async def test_a_partition_waits_for_the_last_reader_of_its_head_queue(bank, ledger, moved, is_blocked):
    other, _ = await bank.connect()
    await runtime_of(other).transport.subscribe(HEAD, Mock(), prefetch=9, exclusive=True)
    if is_blocked:
        bank.broker.block("low on memory")
    await ledger.consume(bank.apply, prefetch=5)
    await sleep(3)
    assert bank.started == []
    await crash(other)
    await sleep(10)
    assert (bank.started, bank.left()) == (OLD + NEW, {})


@pytest.mark.parametrize("entry", OLD)
async def test_no_message_starts_while_an_unconfirmed_copy_may_still_arrive(bank, ledger, entry):
    bank.broker.faults.next("publish", "fail", match=is_copy_of(entry))
    bank.broker.faults.next("publish", "refuse", times=3, match=is_copy_of(entry))
    await ledger.consume(bank.apply, prefetch=5)
    await sleep(2.5)
    assert bank.started == []
    await sleep(10)
    assert (bank.started, bank.left()) == (OLD + NEW, {})


@pytest.mark.parametrize("entries", [OLD[:1], OLD], ids=len)
async def test_a_stop_waits_for_the_moves_and_starts_no_handler(bank, entries):
    ledger = await bank.ledger_with(entries, deliveries=12)
    bank.broker.faults.next("publish", delay(1), times=99)
    async with ledger.consume(bank.apply, prefetch=3):
        await sleep(0.5)
    assert (bank.started, bank.left()) == ([], dict.fromkeys(entries, HEAD))


@pytest.mark.parametrize("prefetch", [1, 5])
async def test_messages_of_both_queues_return_in_order_after_the_hold(bank, ledger, moved, prefetch):
    bank.outcomes["a1"] = [FatalError("closed")]
    await ledger.consume(bank.apply, prefetch=prefetch, hold=1)
    await sleep(5)
    assert {each.state for each in bank.broker.snapshot()} == {"ready"}
    ledger.resume(0)
    await sleep(10)
    assert (bank.done, bank.broker.snapshot()) == (OLD + NEW, [])


async def test_a_message_that_arrives_during_a_slow_return_is_handled_after_the_halt(bank, monkeypatch):
    close = Subscription.close

    async def close_slowly(subscription):
        await sleep(1)
        await close(subscription)

    ledger = await bank.ledger_with(OLD, deliveries=12)
    bank.outcomes["a0"] = [FatalError("closed")]
    await ledger.consume(bank.apply, prefetch=5, hold=2)
    with monkeypatch.context() as slow:
        slow.setattr(Subscription, "close", close_slowly)
        await sleep(3.5)
    await ledger.send("a3")
    await sleep(1)
    ledger.resume(0)
    await sleep(10)
    assert (bank.done, bank.left()) == ([*OLD, "a3"], {})


@pytest.mark.parametrize("event", ["cut", "hold", "lease", "takeover"])
async def test_the_head_queue_is_read_again_although_the_partition_is_empty(bank, event):
    ledger = await bank.ledger_with(OLD, deliveries=12, name="first")
    bank.outcomes["a0"] = [FatalError("closed")]
    await ledger.consume(bank.apply, prefetch=3, hold=1 if event == "hold" else 60)
    await sleep(3)
    if event == "takeover":
        await (await bank.ledger_with([])).consume(bank.apply)
    if event == "lease":
        expire_leases(bank.broker, HEAD)
    elif event != "hold":
        bank.broker.disconnect("cut", client="first")
    await sleep(1)
    ledger.resume()
    await sleep(5)
    assert (bank.done, bank.left()) == (OLD, {})


async def test_a_user_without_rights_on_the_head_queue_consumes_the_partition(bank):
    ledger = await bank.ledger_with(NEW)
    bank.broker.faults.next("exists", raises(AccessDenied("no rights")), times=99, match=lambda queue: queue == HEAD)
    await ledger.consume(bank.apply)
    await sleep(3)
    assert bank.done == NEW


@pytest.mark.parametrize("moment", [0.05, 0.25])
async def test_a_message_that_arrives_during_the_moves_waits_for_them(bank, moment):
    ledger = await bank.ledger_with(OLD, deliveries=12)
    bank.broker.faults.next("publish", delay(0.1), times=99, match=lambda copy: copy.routing_key == HEAD)
    await ledger.consume(bank.apply, prefetch=5)
    await sleep(moment)
    await ledger.send("a3")
    await sleep(5)
    assert bank.started == [*OLD, "a3"]


async def test_messages_that_are_delivered_late_move_too(bank, ledger):
    bank.broker.stall("deliver")
    await ledger.consume(bank.apply, prefetch=5)
    await sleep(1)
    bank.broker.release("deliver")
    await sleep(0.5)
    assert bank.left() == dict.fromkeys(OLD, HEAD) | dict.fromkeys(NEW, "ledger.0")


async def test_a_copy_that_arrives_behind_the_end_mark_is_handled(bank, moved):
    mq, ledger = await bank.connect()
    await ledger.consume(bank.apply)
    await sleep(6)
    await mq.send(HEAD, "b0")
    await sleep(2)
    assert bank.done == [*OLD, *NEW, "b0"]


async def test_a_partition_goes_on_if_its_head_queue_is_deleted_while_it_is_read(bank, moved):
    mq, ledger = await bank.connect()
    bank.broker.stall("deliver")
    await ledger.consume(bank.apply)
    await sleep(1)
    await mq.delete(HEAD)
    bank.broker.release("deliver")
    await sleep(5)
    assert bank.done == NEW


async def test_a_second_process_stays_on_standby(bank):
    for ledger in (await bank.ledger_with(OLD), await bank.ledger_with(NEW)):
        await ledger.consume(bank.apply)
    await sleep(2.5)
    assert bank.started == OLD


async def test_a_process_that_gets_its_partition_back_finds_a_new_head_queue(bank):
    _, first = await bank.connect()
    await first.consume(bank.apply)
    await sleep(1)
    bank.broker.refuse_dials()
    bank.broker.disconnect("cut")
    await sleep(0.001)  # its first try to reconnect fails
    bank.broker.refuse_dials(False)
    second = await bank.ledger_with(OLD, deliveries=12)
    async with second.consume(bank.apply, prefetch=3):
        await second.send_many(NEW)
        await sleep(0.5)
        assert not first.owned_partitions
    await sleep(5)
    assert (bank.started, first.owned_partitions) == (OLD + NEW, {0})


async def test_a_message_that_returns_during_its_move_runs_once(bank):
    await bank.ledger_with(["a0", "a1"], deliveries=12)
    mq, ledger = await bank.connect()
    transport = runtime_of(mq).transport
    fetched = await transport.pull("ledger.0", most=2, wait=timedelta())
    bank.outcomes["a0"] = [FatalError("closed")]
    bank.broker.faults.next("publish", delay(5), match=is_copy_of("a1"))
    await ledger.consume(bank.apply, prefetch=2, hold=2)
    for delivery in fetched:
        await transport.settle([Settlement(delivery, Verb.REQUEUE)])
        await sleep(2)
    ledger.resume(0)
    await sleep(10)
    assert (bank.done, bank.left()) == (["a0", "a1"], {})


async def test_messages_that_the_head_queue_has_taken_back_run_only_when_they_come_again(bank):
    ledger = await bank.ledger_with(OLD, deliveries=12)
    await ledger.consume(bank.apply, prefetch=3)
    await sleep(0.5)
    bank.broker.stall("deliver")
    expire_leases(bank.broker, HEAD)
    await sleep(3)
    bank.broker.release("deliver")
    await sleep(5)
    assert bank.done == OLD


async def test_a_slow_head_queue_is_not_taken_for_empty_while_publishing_is_blocked(bank, ledger, moved, monkeypatch):
    bank.broker.block("low on memory")
    with monkeypatch.context() as slow:
        slow.setattr(bank.broker, "feed", lambda queue: None)
        await ledger.consume(bank.apply)
        await sleep(0.5)
    bank.broker.release("deliver")
    await sleep(10)
    assert bank.started == OLD + NEW


async def test_no_other_consumer_gets_messages_of_the_head_queue(bank, moved):
    mq, ledger = await bank.connect()
    await ledger.consume(bank.apply)
    await sleep(0.5)
    other = await runtime_of(mq).transport.subscribe(HEAD, Mock(), prefetch=1)
    assert other.state.phase == "waiting"


async def test_a_copy_that_may_be_behind_a_gap_waits_until_the_partition_has_a_leader(bank, half_handled, monkeypatch):
    mq, ledger = await bank.connect()
    transport = runtime_of(mq).transport
    empty = await transport.depth("ledger.0")
    monkeypatch.setattr(transport, "depth", depth := AsyncMock(return_value=replace(empty, consumers=0)))
    await ledger.consume(bank.apply)
    await sleep(3)
    assert bank.started == OLD
    depth.return_value = replace(empty, consumers=1)
    await sleep(3)
    assert bank.started == [*OLD, "a3"]


async def test_the_search_for_a_gap_does_not_wait_for_messages_behind_a_halted_key(bank, half_handled):
    ledger = await bank.ledger_with(["b0", "b1"])
    bank.outcomes = {"a3": [OSError("away")], "b0": [FatalError("closed")]}
    await ledger.consume(bank.apply, concurrency=1, prefetch=1, retry=RetryPolicy.fixed(2, 5))
    await sleep(3)
    assert bank.started == [*OLD, "a3", "b0"]
    expire_leases(bank.broker, HEAD)
    await sleep(10)
    assert (bank.done, bank.left()) == ([*OLD, "a3"], {"b0": "ledger.0", "b1": "ledger.0"})


async def test_a_stop_ends_the_search_for_a_gap(bank, half_handled):
    _, ledger = await bank.connect()
    bank.broker.faults.next("publish", delay(0.5))
    async with ledger.consume(bank.apply):
        await sleep(0.1)
    assert bank.left() == {"a3": HEAD}


async def test_a_partition_with_a_head_queue_is_offered_to_a_build_that_decodes_its_message(bank, ledger):
    mq, _ = await bank.connect()
    old = await mq.ordered("ledger", int).partitions(1).declare()
    await old.consume(lambda message: None)
    await ledger.consume(bank.apply)
    await sleep(120)
    assert bank.done == OLD + NEW


async def test_a_key_that_keeps_failing_does_not_prevent_the_offer(bank):
    async def fail(message):
        raise OSError("away")

    ledger = await bank.ledger_with(["a0", "b0"])
    mq, _ = await bank.connect()
    old = await mq.ordered("ledger", Literal["a0"]).partitions(1).declare()
    await old.consume(fail, concurrency=2, retry=RetryPolicy.none())
    await ledger.consume(bank.apply)
    await sleep(120)
    assert bank.done == ["a0", "b0"]


async def test_no_offer_uses_up_the_deliveries_of_a_message_that_the_head_queue_has_refused(bank):
    await bank.ledger_with(["a0"], deliveries=12)
    bank.broker.faults.next("publish", "refuse", times=99, match=is_copy_of("a0"))
    mq, _ = await bank.connect()
    old = await mq.ordered("ledger", int).partitions(1).declare()
    await old.consume(lambda message: None)
    await sleep(120)
    assert [each.deliveries for each in bank.broker.snapshot() if each.body] == [13]


async def test_restarts_of_a_paused_consumer_do_not_count_as_crashes(bank):
    ledger = await bank.ledger_with(OLD, deliveries=12)
    async with ledger.consume(bank.apply, prefetch=3):
        await sleep(0.5)
    for _ in range(16):
        async with ledger.consume(bank.apply) as consumer:
            consumer.pause()
            await sleep(0.5)
    await ledger.consume(bank.apply)
    await sleep(3)
    assert bank.done == OLD


async def test_a_consumer_that_finds_the_head_queue_during_its_stop_leaves_the_stop_marks(bank):
    ledger = await bank.ledger_with(OLD, deliveries=10)

    async def run_paused(seconds):
        async with ledger.consume(bank.apply, prefetch=3) as consumer:
            consumer.pause()
            await sleep(seconds)

    await run_paused(0.5)
    bank.broker.faults.next("exists", delay(0.2), match=lambda subject: HEAD in str(subject))
    bank.broker.faults.next("publish", delay(0.3), times=2)
    await run_paused(0.1)
    for _ in range(16):
        await run_paused(0.5)
    await ledger.consume(bank.apply)
    await sleep(10)
    assert bank.done == OLD


async def test_restarts_after_long_pauses_do_not_count_as_crashes(bank):
    ledger = await bank.ledger_with(OLD)
    for _ in range(20):
        async with ledger.consume(bank.apply) as consumer:
            consumer.pause()
            await sleep(70)  # the consumer returns its messages after a minute
    await ledger.consume(bank.apply)
    await sleep(10)
    assert bank.done == OLD


async def test_a_lost_connection_among_restarts_does_not_make_them_count_as_crashes(bank):
    ledger = await bank.ledger_with(OLD)
    bank.seconds = {"a0": 1000}
    for run in range(17):
        consumer = await ledger.consume(bank.apply)
        await sleep(5)
        if run == 13:
            bank.broker.disconnect("cut")
            await sleep(5)
        await consumer.close(1)
    bank.seconds = {}
    await ledger.consume(bank.apply)
    await sleep(10)
    assert bank.done == OLD


async def test_a_move_during_a_stop_keeps_the_count_of_earlier_crashes(bank):
    ledger = await bank.ledger_with(OLD)
    bank.seconds = {"a0": 1000}

    async def is_halted_after_crashes(count):
        for _ in range(count):
            mq, its_ledger = await bank.connect()
            await its_ledger.consume(bank.apply)
            await sleep(8)
            if its_ledger.halted_partitions:
                return True
            await crash(mq)
        return False

    async def stop_after(seconds):
        consumer = await ledger.consume(bank.apply)
        await sleep(seconds)
        await consumer.close(0)

    assert not await is_halted_after_crashes(11)
    await stop_after(8)
    bank.broker.faults.next("exists", delay(0.05), match=lambda subject: HEAD in str(subject))
    await stop_after(0.01)
    assert not await is_halted_after_crashes(8)  # The first mark leaves out four deliveries.
    assert await is_halted_after_crashes(1)
