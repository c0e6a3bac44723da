"""A message that returns to the broker keeps its place in its partition, and no other runs twice for it."""

import asyncio
import time
from asyncio import sleep
from contextlib import suppress
from typing import Literal
from unittest.mock import AsyncMock

import pytest

from acemq import (
    Ack,
    ClaimCheckCodec,
    ClosedError,
    FatalError,
    JsonCodec,
    MemoryIdempotencyStore,
    MemoryPayloadStore,
    RetryPolicy,
    Topology,
)
from acemq.core.transport import Settled, Verb
from acemq.transports.memory import raises
from acemq.transports.memory.faults import delay
from tests.patterns.bank import bank as bank
from tests.patterns.bank import on, raise_counts
from tests.support.leases import expire_leases

pytestmark = pytest.mark.virtual_time

ENTRIES = ["a0", "a1", "a2", "a3"]
BUG = raises(RuntimeError("a mistake of a driver"))
with_each_bug = pytest.mark.parametrize("bug", [BUG, raises(asyncio.CancelledError())], ids=["error", "cancelled"])
with_and_without_concurrency = pytest.mark.parametrize("concurrency", [None, 2])


def is_requeue(settlement):
    return settlement.verb is Verb.REQUEUE


# Settlements that fail


@on("RABBITMQ", "leased")
@with_each_bug
async def test_a_message_whose_acknowledgement_raises_comes_again_first(bank, bug):
    ledger = await bank.ledger_with(ENTRIES)
    bank.broker.faults.next("settle", bug)
    await ledger.consume(bank.apply, prefetch=3)
    await sleep(1.9)
    assert bank.started == ["a0"]
    await sleep(5)
    assert (bank.started, bank.left()) == (["a0", *ENTRIES], {})


@on("leased")
@with_each_bug
async def test_a_message_whose_dead_letter_raises_comes_again_first(bank, bug):
    ledger = await bank.ledger_with(ENTRIES)
    bank.outcomes["a0"] = [Ack.reject("closed")] * 2
    bank.broker.faults.next("publish", bug)
    await ledger.consume(bank.apply, prefetch=3)
    await sleep(10)
    assert (bank.started, bank.left()) == (["a0", *ENTRIES], {"a0": "ledger.0.dlq"})


@on("leased")
@pytest.mark.parametrize(("effect", "times"), [("fail", 1), ("fail", 4), (delay(1), 3)], ids=["one", "all", "slow"])
async def test_no_message_passes_one_whose_requeue_is_late(bank, effect, times):
    ledger = await bank.ledger_with(ENTRIES)
    bank.broker.faults.next("settle", BUG)
    bank.broker.faults.next("settle", effect, times=times, match=is_requeue)
    await ledger.consume(bank.apply, prefetch=3)
    await sleep(10)
    assert (bank.started, bank.left()) == (["a0", *ENTRIES], {})


@on("leased")
@pytest.mark.parametrize("moment", [0.5, 1.5, 3.5])
async def test_a_stop_does_not_wait_for_requeues_that_keep_failing(bank, moment):
    ledger = await bank.ledger_with(["a0"])
    bank.broker.faults.next("settle", BUG)
    bank.broker.faults.next("settle", "fail", times=99, match=is_requeue)
    consumer = await ledger.consume(bank.apply)
    await sleep(moment)
    async with asyncio.timeout(1):
        await consumer.close()
    assert (bank.started, bank.left()) == (["a0"], {"a0": "ledger.0"})


@on("RABBITMQ_4", "leased")
@pytest.mark.parametrize("failing", [["a0"], ["a0", "b0"]], ids=" ".join)
async def test_messages_return_only_when_the_handlers_of_other_keys_have_ended(bank, failing):
    ledger = await bank.ledger_with(sent := ["a0", "b0", "c0", "a1", "b1", "c1"])
    bank.seconds = {"b0": 2, "c0": 5}
    bank.broker.faults.next("settle", BUG, times=len(failing))
    await ledger.consume(bank.apply, concurrency=3)
    await sleep(10)
    assert (sorted(bank.started, key=lambda entry: entry[0]), bank.left()) == (sorted(sent + failing), {})


@on("RABBITMQ_4", "leased")
@pytest.mark.parametrize("seconds", [0.5, 3], ids=["halted before", "halted meanwhile"])
async def test_a_halted_key_neither_holds_up_the_return_of_another_nor_runs_again(bank, seconds):
    ledger = await bank.ledger_with(["a0", "b0", "a1", "b1"])
    bank.outcomes["b0"], bank.seconds["b0"] = [FatalError("closed")], seconds
    bank.broker.faults.next("settle", BUG)
    await ledger.consume(bank.apply, concurrency=2)
    await sleep(10)
    assert bank.started == ["a0", "b0", "a0", "a1"]
    ledger.resume(0)
    await sleep(5)
    assert (bank.started[4:], bank.left()) == (["b0", "b1"], {})


# Messages that the broker takes back


@on("FULL", "leased")
@pytest.mark.parametrize("prefetch", [1, 2])
@pytest.mark.parametrize("has_failed", [False, True])
async def test_no_message_passes_one_whose_lease_alone_has_ended(bank, prefetch, has_failed):
    ledger = await bank.ledger_with(ENTRIES)
    bank.outcomes["a0"] = [OSError("away")] * has_failed
    await ledger.consume(bank.apply, prefetch=prefetch)
    await sleep(1.5 if has_failed else 0.5)
    bank.end_lease("a0")
    await sleep(10)
    assert (bank.started, bank.left()) == (["a0", *ENTRIES], {})


@on("leased")
async def test_a_message_that_is_on_its_way_does_not_pass_one_whose_lease_ends(bank):
    ledger = await bank.ledger_with(["a0", "a1"])
    await ledger.consume(bank.apply, prefetch=2)
    await sleep(0.5)
    bank.end_lease("a1")
    bank.end_lease("a0")
    await sleep(10)
    assert bank.started == ["a0", "a0", "a1"]


@with_and_without_concurrency
async def test_a_halt_outlasts_a_lost_connection_and_can_then_be_skipped(bank, concurrency):
    ledger = await bank.ledger_with(ENTRIES)
    bank.outcomes["a0"] = [FatalError("closed")]
    await ledger.consume(bank.apply, concurrency=concurrency)
    await sleep(2)
    bank.broker.disconnect("cut")
    await sleep(5)
    assert bank.started == ["a0"]
    await asyncio.wait_for(ledger.skip(0), 1)
    await sleep(5)
    assert (bank.started, bank.left()) == (ENTRIES, {"a0": "ledger.0.dlq"})


@with_and_without_concurrency
async def test_the_next_message_does_not_inherit_the_halt_of_one_that_was_removed(bank, concurrency):
    ledger = await bank.ledger_with(ENTRIES, deliveries=1)
    bank.outcomes = {"a0": [FatalError("closed")], "a1": [OSError("away")] * 2}
    await ledger.consume(bank.apply, concurrency=concurrency)
    await sleep(2)
    bank.broker.remove("ledger.0", 1)
    await sleep(10)
    assert (bank.done, ledger.counters.halted, bank.left()) == (ENTRIES[1:], 1, {})


async def test_a_new_message_does_not_end_the_halt_of_another_key(bank):
    ledger = await bank.ledger_with(["a0", "a1"])
    bank.outcomes["a0"] = [FatalError("closed")]
    await ledger.consume(bank.apply, concurrency=2)
    await sleep(2)
    await ledger.send("b0")
    await sleep(2)
    ledger.resume(0)
    await sleep(3)
    assert bank.done == ["b0", "a0", "a1"]


async def test_a_returned_message_does_not_end_the_halt_of_a_key_behind_it(bank):
    ledger = await bank.ledger_with(["a0", "b0", "b1"])
    bank.seconds["a0"], bank.outcomes["b0"] = 3, [FatalError("closed")]
    await ledger.consume(bank.apply, concurrency=2)
    await sleep(2)
    expire_leases(bank.broker, "ledger.0")
    await sleep(10)
    assert (bank.done, ledger.halted_partitions[0].key) == (["a0"], "b")


async def test_messages_that_are_lost_while_they_wait_for_a_handler_run_once_and_one_at_a_time(bank):
    ledger = await bank.ledger_with(["a0", "b0", "a1", "b1"])
    bank.outcomes["a0"], bank.seconds["b0"] = [OSError("away")], 3
    await ledger.consume(bank.apply, concurrency=1)
    await sleep(3)
    expire_leases(bank.broker, "ledger.0")
    await sleep(5.5)
    assert len(bank.done) == 3
    await sleep(1)
    assert (sorted(bank.done), bank.left()) == (["a0", "a1", "b0", "b1"], {})


async def test_only_the_halt_of_a_message_that_was_removed_ends(bank):
    ledger = await bank.ledger_with(["a0", "b0"])
    bank.outcomes = {"a0": [FatalError("closed")], "b0": [FatalError("closed")]}
    await ledger.consume(bank.apply, concurrency=2)
    await sleep(2)
    bank.broker.remove("ledger.0", 1)
    await sleep(1)
    assert ledger.halted_partitions[0].key == "b"
    await asyncio.wait_for(ledger.skip(0), 1)
    assert (ledger.halted_partitions, bank.left()) == ({}, {"b0": "ledger.0.dlq"})


async def test_a_retry_that_waits_for_a_free_handler_does_not_start_if_its_message_is_gone(bank):
    ledger = await bank.ledger_with(["a0", "b0"])
    bank.outcomes["a0"], bank.seconds["b0"] = [OSError("away")], 2
    await ledger.consume(bank.apply, concurrency=1)
    await sleep(2.99)
    bank.broker.remove("ledger.0", 1)
    await sleep(3)
    assert bank.started == ["a0", "b0"]


# Returns after the hold


async def test_a_message_that_waits_for_a_free_handler_returns_with_the_halted_one(bank):
    ledger = await bank.ledger_with(["a0", "b0", "c0"])
    bank.outcomes, bank.seconds["c0"] = {"a0": [FatalError("closed")], "b0": [OSError("away")]}, 3
    await ledger.consume(bank.apply, concurrency=1, hold=3.99)
    await sleep(10)
    assert (bank.done, [each.deliveries for each in bank.broker.snapshot()]) == (["c0", "b0"], [2])


async def test_a_skip_of_a_returned_message_outlasts_a_lost_connection(bank):
    ledger = await bank.ledger_with(["a0"])
    bank.outcomes["a0"] = [FatalError("closed")]
    await ledger.consume(bank.apply, hold=1)
    await sleep(3)
    bank.broker.stall("deliver")
    skipping = asyncio.ensure_future(ledger.skip(0))
    await sleep(1)
    bank.broker.disconnect("cut")
    bank.broker.release("deliver")
    await asyncio.wait_for(skipping, 1)
    assert bank.left() == {"a0": "ledger.0.dlq"}


@pytest.mark.parametrize("event", ["takeover", "purge"])
async def test_the_halt_of_a_returned_message_ends_if_that_is_gone(bank, event):
    ledger = await bank.ledger_with(["a0"], name="first")
    mq, other = await bank.connect()
    bank.outcomes["a0"] = [FatalError("closed")]
    await ledger.consume(bank.apply, concurrency=2, hold=1)
    await sleep(3)
    bank.broker.disconnect("cut", client="first")
    if event == "takeover":
        async with other.consume(bank.apply):
            await sleep(2)
    else:
        await mq.purge("ledger.0")
        await other.send("b0")
    await sleep(2)
    assert (ledger.halted_partitions, bank.left()) == ({}, {})


@on("RABBITMQ")
async def test_many_returns_do_not_count_as_crashes(bank):
    ledger = await bank.ledger_with(["a0", "a1"])
    bank.outcomes["a0"] = [OSError("away")] * 17
    await ledger.consume(bank.apply, retry=RetryPolicy.fixed(20, 1), hold=0.5, prefetch=2)
    await sleep(40)
    assert bank.done == ["a0", "a1"]


@pytest.mark.parametrize("event", ["resume", "stop", "cut"])
async def test_a_halted_message_keeps_its_place_while_its_return_waits_for_another_key(bank, event):
    ledger = await bank.ledger_with(["a0", "b0", "a1"])
    bank.outcomes["a0"], bank.seconds["b0"] = [FatalError("closed")], 5
    consumer = await ledger.consume(bank.apply, concurrency=2, hold=2)
    await sleep(4)
    if event == "stop":
        await consumer.close()
        await ledger.consume(bank.apply, concurrency=2)
    else:
        ledger.resume(0)
    if event == "cut":
        bank.broker.disconnect("cut")
    await sleep(10)
    assert (bank.done, bank.left()) == (["b0", "a0", "a1", *["b0"] * (event == "cut")], {})


async def test_retries_keep_their_pauses_and_their_number_across_returns(bank):
    ledger = await bank.ledger_with(ENTRIES)
    bank.outcomes["a0"] = [OSError("away")] * 3
    await ledger.consume(bank.apply, retry=RetryPolicy.fixed(3, 10), hold=2, prefetch=3)
    await sleep(25)
    assert (bank.started, ledger.halted_partitions[0].attempts) == (["a0"] * 3, 3)
    await sleep(10)
    assert (bank.done, bank.left()) == (ENTRIES, {})


async def test_keys_whose_holds_end_together_all_go_on(bank):
    ledger = await bank.ledger_with(sent := ["a0", "b0", "a1", "b1"])
    bank.outcomes = {"a0": [OSError("away")], "b0": [OSError("away")]}
    await ledger.consume(bank.apply, concurrency=2, retry=RetryPolicy.fixed(2, 5), hold=1)
    await sleep(1.995)
    end = time.monotonic() + 0.01
    while time.monotonic() < end:
        pass  # after a blocked loop, both timers fire in one turn
    await sleep(12)
    assert (sorted(bank.done, key=lambda entry: entry[0]), bank.left()) == (sorted(sent), {})


# Waits and halts


@pytest.mark.parametrize(
    ("outcome", "pause"), [(Ack.release(), 1), (Ack.in_progress(3), 3)], ids=["released", "put off"]
)
async def test_a_message_that_has_not_failed_pauses_in_its_place(bank, outcome, pause):
    ledger = await bank.ledger_with(["a0", "a1"])
    bank.outcomes["a0"] = [outcome]
    await ledger.consume(bank.apply, prefetch=2)
    await sleep(pause + 0.9)
    assert bank.started == ["a0"]
    await sleep(0.2)
    assert bank.started == ["a0", "a0"]


async def test_a_skip_needs_no_end_of_a_pause(bank):
    ledger = await bank.ledger_with(["a0", "a1"])
    bank.outcomes["a0"] = [OSError("away")]
    consumer = await ledger.consume(bank.apply, retry=RetryPolicy.none())
    await sleep(2)
    consumer.pause()
    await sleep(10)
    await asyncio.wait_for(ledger.skip(0), 1)
    assert bank.left() == {"a0": "ledger.0.dlq", "a1": "ledger.0"}


@pytest.mark.parametrize(
    "retry", [RetryPolicy.fixed(2, 1), RetryPolicy.fixed(9, 1).give_up_after(2.5)], ids=["attempts", "age"]
)
async def test_a_partition_halts_when_its_policy_ends(bank, retry):
    ledger = await bank.ledger_with(["a0"])
    bank.outcomes["a0"] = [OSError("away")] * 9
    await ledger.consume(bank.apply, retry=retry)
    await sleep(4)
    assert ledger.halted_partitions[0].attempts == 2


async def test_a_halt_ends_by_itself_after_a_pause(bank):
    ledger = await bank.ledger_with(["a0"])
    bank.outcomes["a0"] = [OSError("away")]
    consumer = await ledger.consume(bank.apply, retry=RetryPolicy.none())
    await sleep(2)
    consumer.pause()
    await sleep(10)
    consumer.resume()
    await sleep(10)
    assert (bank.done, ledger.halted_partitions) == (["a0"], {})


async def test_a_fatal_failure_after_a_resume_is_not_tried_again_by_itself(bank):
    ledger = await bank.ledger_with(["a0"])
    bank.outcomes["a0"] = [OSError("away"), FatalError("closed")]
    await ledger.consume(bank.apply, retry=RetryPolicy.none())
    await sleep(2)
    ledger.resume(0)
    await sleep(10)
    assert bank.started == ["a0", "a0"]


async def test_a_halted_message_can_be_skipped_while_it_waits_for_a_free_handler(bank):
    ledger = await bank.ledger_with(["a0", "b0", "a1"])
    bank.outcomes["a0"], bank.seconds["b0"] = [OSError("away")], 12
    await ledger.consume(bank.apply, retry=RetryPolicy.none(), concurrency=1)
    await sleep(10)
    await asyncio.wait_for(ledger.skip(0), 1)
    await sleep(5)
    assert (bank.done, bank.left()) == (["b0", "a1"], {"a0": "ledger.0.dlq"})


async def test_a_stop_ends_a_skip_that_waits_for_the_broker(bank):
    ledger = await bank.ledger_with(["a0"])
    bank.outcomes["a0"] = [FatalError("closed")]
    async with ledger.consume(bank.apply, hold=1):
        await sleep(3)
        bank.broker.stall("deliver")
        skipping = asyncio.ensure_future(ledger.skip(0))
        await sleep(1)
    with pytest.raises(ClosedError, match="still in its place"):
        await asyncio.wait_for(skipping, 1)


# Stops, claims and claim checks


async def test_a_handler_that_outlives_the_stop_acknowledges_nothing(bank):
    async def apply(entry: str):
        with suppress(asyncio.CancelledError):
            await sleep(5)
        await sleep(20)

    consumer = await (await bank.ledger_with(["a0"])).consume(apply)
    await sleep(1)
    await consumer.close(0)
    await sleep(30)
    assert bank.left() == {"a0": "ledger.0"}


async def test_with_idempotency_a_failure_keeps_its_place_and_a_duplicate_does_not_run(bank):
    ledger = await bank.ledger_with(["a0", "a1", "a0", "a2"])
    bank.outcomes["a0"] = [OSError("away")]
    await ledger.consume(bank.apply, idempotency=MemoryIdempotencyStore(), prefetch=3)
    await sleep(10)
    assert (bank.started, bank.left()) == (["a0", "a0", "a1", "a2"], {})


async def test_no_message_passes_one_whose_payload_store_is_away(bank, monkeypatch):
    store = MemoryPayloadStore()
    ledger = await bank.ledger_with(ENTRIES, codec=ClaimCheckCodec(JsonCodec(), store, threshold=0))
    with monkeypatch.context() as outage:
        outage.setattr(store, "get", AsyncMock(side_effect=OSError("away")))
        await ledger.consume(bank.apply, prefetch=3)
        await sleep(5)
    await sleep(20)
    assert (bank.started, bank.left()) == (ENTRIES, {})


@pytest.mark.parametrize(("gone", "queue"), [("before", "parked"), ("meanwhile", "parked"), ("never", "dlq")])
async def test_a_halted_message_can_be_skipped_whether_or_not_its_payload_is_gone(bank, monkeypatch, gone, queue):
    store = MemoryPayloadStore()
    ledger = await bank.ledger_with(["a0"], codec=ClaimCheckCodec(JsonCodec(), store, threshold=0))
    bank.outcomes["a0"] = [FatalError("closed")]
    if gone == "before":
        monkeypatch.setattr(store, "get", AsyncMock(return_value=None))
    await ledger.consume(bank.apply)
    await sleep(2)
    if gone == "meanwhile":
        monkeypatch.setattr(store, "get", AsyncMock(return_value=None))
    await asyncio.wait_for(ledger.skip(0), 1)
    await sleep(2)
    assert (ledger.halted_partitions, bank.left()) == ({}, {"a0": f"ledger.0.{queue}"})


# High counts


@on("FULL")
async def test_a_lease_that_ends_before_a_return_does_not_count_as_a_crash(bank):
    ledger = await bank.ledger_with(["a0"], deliveries=14)
    bank.broker.faults.next("settle", BUG)
    await ledger.consume(bank.apply)
    await sleep(1.5)
    bank.end_lease("a0")
    await sleep(5)
    assert (bank.started, bank.left()) == (["a0", "a0"], {})


@on("FULL")
async def test_a_stop_before_the_return_of_a_retried_message_does_not_count_as_a_crash(bank):
    ledger = await bank.ledger_with(["a0"], deliveries=14)
    bank.outcomes["a0"] = [Ack.in_progress(1)]
    bank.broker.faults.next("settle", BUG)
    async with ledger.consume(bank.apply):
        await sleep(3.5)
    assert (bank.done, bank.left()) == (["a0"], {"a0": "ledger.0"})
    await ledger.consume(bank.apply)
    await sleep(2)
    assert (bank.done, bank.left()) == (["a0", "a0"], {})


@on("RABBITMQ")
async def test_a_return_behind_an_undecodable_message_does_not_count_as_a_crash(bank):
    await bank.ledger_with(["a0", "a1"], deliveries=14)
    mq, _ = await bank.connect()
    ledger = await mq.ordered("ledger", Literal["a1"]).partitions(1).declare()
    await ledger.consume(bank.apply, prefetch=2, hold=1)
    await sleep(2)
    await ledger.skip(0)
    await sleep(2)
    assert (bank.done, bank.left()) == (["a1"], {"a0": "ledger.0.parked"})


@on("RABBITMQ_4", "AWS")
@pytest.mark.parametrize(("deliveries", "at_once"), [(9, 3), (10, 1)])
async def test_messages_that_have_returned_many_times_run_alone(bank, deliveries, at_once):
    ledger = await bank.ledger_with(sent := ["a0", "b0", "c0"], deliveries=deliveries)
    bank.seconds = dict.fromkeys(sent, 10)
    await ledger.consume(bank.apply, concurrency=3)
    await sleep(9)
    assert bank.started == sent[:at_once]
    await sleep(30)
    assert (bank.started, bank.left()) == (sent, {})


@pytest.mark.parametrize("hold", [1, 60])
async def test_a_message_that_may_crash_its_process_halts_the_next_consumer_too(bank, hold):
    ledger = await bank.ledger_with(["a0"], deliveries=15)
    for _ in range(2):
        async with ledger.consume(bank.apply, hold=hold):
            await sleep(3)
            assert (bank.started, list(ledger.halted_partitions)) == ([], [0])
            assert {each.state for each in bank.broker.snapshot()} == {"ready" if hold == 1 else "held"}


@on("AWS")
async def test_a_message_that_is_paused_during_the_search_for_a_stop_mark_runs_once(bank):
    ledger = await bank.ledger_with(["a0"], deliveries=12)
    bank.broker.faults.next("exists", delay(2), match=lambda queue: queue == "ledger.0.head")
    consumer = await ledger.consume(bank.apply)
    await sleep(1)
    consumer.pause()
    await sleep(3)
    assert bank.started == []
    consumer.resume()
    await sleep(5)
    assert (bank.started, bank.left()) == (["a0"], {})


@on("FULL")
@pytest.mark.parametrize(("deliveries", "wait"), [(2, 0), (3, 1), (9, 7), (12, 0)])
async def test_after_crashes_a_partition_lets_others_begin_first_until_its_trial(bank, monkeypatch, deliveries, wait):
    monkeypatch.setattr("random.uniform", max)
    ledger = await bank.ledger_with(["a0"], deliveries=deliveries)
    await ledger.consume(bank.apply, concurrency=2)
    await sleep(wait + 0.5)
    assert (bank.started, bank.done) == (["a0"], [])


# A crash must not count for other messages


@pytest.fixture
async def two_suspects(bank):
    """A process with `a0` in its ordered queue and `m0` in the queue `mail`. The next delivery of each is a trial."""
    await bank.ledger_with(["a0"], deliveries=12)
    mq, ledger = await bank.connect()
    await mq.declare(Topology().queue("mail"))
    await mq.send("mail", "m0")
    await raise_counts(mq, "mail", messages=1, by=12)
    return mq, ledger


@on("RABBITMQ_4", "FULL")
@with_and_without_concurrency
async def test_a_suspect_of_another_queue_waits_for_the_trial_in_a_partition(bank, two_suspects, concurrency):
    mq, ledger = two_suspects
    bank.seconds["a0"] = 3
    await ledger.consume(bank.apply, concurrency=concurrency)
    await sleep(1)
    await mq.consume("mail", str, bank.apply)
    await sleep(1.5)
    assert bank.started == ["a0"]
    await sleep(2)
    assert (bank.done, bank.left()) == (["a0", "m0"], {})


@with_and_without_concurrency
async def test_the_retry_of_a_suspect_waits_for_the_trial_in_another_queue(bank, two_suspects, concurrency):
    mq, ledger = two_suspects
    bank.outcomes["a0"], bank.seconds["m0"] = [OSError("away")], 3
    await ledger.consume(bank.apply, concurrency=concurrency, retry=RetryPolicy.fixed(2, 2))
    await sleep(1.5)
    await mq.consume("mail", str, bank.apply)
    await sleep(2.5)
    assert bank.started == ["a0", "m0"]
    await sleep(2)
    assert (bank.done, bank.left()) == (["m0", "a0"], {})


async def test_with_concurrency_an_acknowledgement_leaves_before_the_next_message_of_its_key_starts(bank, monkeypatch):
    settle = bank.broker.settle
    left_by_a_crash = []

    def settle_in_next_turn(batch, link):  # as the driver for RabbitMQ does
        asyncio.get_running_loop().call_soon(settle, batch, link)
        return [Settled.DONE] * len(batch)

    async def apply(entry: str):
        left_by_a_crash.append(sorted(bank.left()))

    ledger = await bank.ledger_with(["a0", "a1", "a2"])
    monkeypatch.setattr(bank.broker, "settle", settle_in_next_turn)
    await ledger.consume(apply, concurrency=2)
    await sleep(1)
    assert left_by_a_crash == [["a0", "a1", "a2"], ["a1", "a2"], ["a2"]]
