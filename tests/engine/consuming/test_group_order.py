"""`consume` on a FIFO queue, as on SQS: one message of a group at a time, and groups side by side."""

import asyncio
from datetime import timedelta

import pytest

import acemq
from acemq import Ack, ClaimCheckCodec, JsonCodec, MemoryPayloadStore, RetryPolicy, Topology
from tests.engine.like_aws import broker as broker

SECOND, HOUR = timedelta(seconds=1), timedelta(hours=1)


@pytest.fixture
async def mq(broker, name, clock):
    async with acemq.connect(f"memory://{name}", clock=clock) as mq:
        await mq.declare(Topology().queue("fifo", ordered=True, dead_letter=True, lease=HOUR).queue("plain"))
        for group in "ab":
            await mq.send_many("fifo", [f"{group}{number}" for number in (1, 2, 3)], ordering_key=group)
        yield mq


def failing(tried, times):
    """Return a handler that fails so often at `a1`."""

    async def handle(message):
        tried.append((message.payload, message.attempt))
        if message.payload == "a1" and message.attempt <= times:
            raise ValueError("not yet")

    return handle


def of_a(tried):
    return [each for each in tried if each[0] < "b"]


async def test_groups_run_side_by_side_and_each_in_its_order(mq, clock):
    started, may_end = [], asyncio.Event()

    async def handle(message):
        started.append(message.payload)
        if message.payload == "a1":
            await may_end.wait()

    async with mq.consume("fifo", str, handle):
        await clock.advance(SECOND)
        running = started.copy()
        may_end.set()
        await clock.advance(SECOND)
    assert running == ["a1", "b1", "b2", "b3"]
    assert started[4:] == ["a2", "a3"]


@pytest.mark.parametrize(("queue", "at_once"), [("fifo", 3), ("plain", 4)])
async def test_messages_without_a_key_are_one_group_only_in_a_fifo_queue(mq, clock, queue, at_once):
    async def handle(message):
        await asyncio.Event().wait()

    await mq.send_many(queue, list("wxyz"))
    consumer = await mq.consume(queue, str, handle)
    await clock.advance(SECOND)
    running = consumer.in_flight
    await consumer.close(0)
    assert running == at_once


async def test_a_failed_message_keeps_its_place_and_holds_up_only_its_group(mq, clock):
    tried = []
    async with mq.consume("fifo", str, failing(tried, 2), concurrency=1):
        await clock.advance(SECOND / 10)
        assert [payload for payload, _ in tried] == ["a1", "b1", "b2", "b3"]
        await clock.advance(10 * SECOND)
    assert of_a(tried) == [("a1", 1), ("a1", 2), ("a1", 3), ("a2", 1), ("a3", 1)]


async def test_a_group_goes_on_when_its_message_is_dead_lettered(mq, clock):
    tried = []
    async with mq.consume("fifo", str, failing(tried, 9), retry=RetryPolicy.fixed(2, SECOND)):
        await clock.advance(10 * SECOND)
    assert of_a(tried) == [("a1", 1), ("a1", 2), ("a2", 1), ("a3", 1)]
    dead = await mq.pull("fifo.dlq", str)
    assert (dead.payload, dead.attempt) == ("a1", 2)


async def test_a_stop_during_the_wait_keeps_the_order(mq, clock):
    tried = []
    for _ in range(3):
        async with mq.consume("fifo", str, failing([], 1), retry=RetryPolicy.fixed(2, HOUR)):
            await clock.advance(SECOND)
    async with mq.consume("fifo", str, failing(tried, 0)):
        await clock.advance(SECOND)
    assert tried == [("a1", 1), ("a2", 1), ("a3", 1)]


async def test_a_message_that_waits_too_long_for_its_lease_is_passed_with_a_warning(mq, clock, caplog):
    tried = []
    async with mq.consume("fifo", str, failing(tried, 2), retry=RetryPolicy.fixed(3, 7 * HOUR).with_jitter(0)):
        await clock.advance(8 * HOUR)
        assert of_a(tried) == [("a1", 1), ("a1", 2), ("a2", 1), ("a3", 1)]
        await clock.advance(8 * HOUR)
    assert tried[-1] == ("a1", 3)
    assert "later messages of its group 'a' pass it" in caplog.text


async def test_a_failed_batch_is_tried_again_in_its_order_before_the_next_one(mq, clock):
    batches = []

    async def handle(batch):
        batches.append([message.payload for message in batch])
        return Ack.retry("not yet") if len(batches) == 1 else None

    async with mq.consume_batches("fifo", str, handle, most=2, within=SECOND, concurrency=2):
        await clock.advance(10 * SECOND)
    assert [each for batch in batches for each in batch if each < "b"] == ["a1", "a2", "a1", "a2", "a3"]


async def test_a_batch_has_no_message_behind_one_whose_payload_store_fails(mq, name, clock):
    class Store(MemoryPayloadStore):
        is_down = True

        async def get(self, key):
            if self.is_down:
                raise ConnectionError("the store is down")
            return await super().get(key)

    store, handled = Store(), []
    codec = ClaimCheckCodec(JsonCodec(), store, threshold=100)

    async def handle(batch):
        handled.extend(message.payload[:2] for message in batch)

    await mq.purge("fifo")
    async with acemq.connect(f"memory://{name}", clock=clock, codec=codec) as other:
        for payload in ("a1", "a2" * 100, "a3", "b1", "a4"):
            await other.send("fifo", payload, ordering_key=payload[0])
        async with other.consume_batches("fifo", str, handle, most=5, within=SECOND):
            await clock.advance(2 * SECOND)
            store.is_down = False
            await clock.advance(60 * SECOND)
    assert handled == ["a1", "b1", "a2", "a3", "a4"]


async def test_groups_that_wait_for_a_retry_do_not_use_up_the_prefetch(mq, clock):
    handled = []

    async def handle(message):
        if message.payload == "fails":
            raise ValueError("not yet")
        handled.append(message.payload)

    await mq.purge("fifo")
    for group in "stuvwxyz":
        await mq.send_many("fifo", ["fails", *["behind"] * 9], ordering_key=group)
    await mq.send("fifo", "other", ordering_key="e")
    async with mq.consume("fifo", str, handle, retry=RetryPolicy.fixed(2, HOUR)):
        await clock.advance(10 * SECOND)
    assert handled == ["other"]


async def test_a_released_message_comes_again_before_the_next_one_of_its_group(mq, clock):
    tried = []

    async def handle(message):
        tried.append(message.payload)
        return Ack.release() if tried == ["a1"] else None

    async with mq.consume("fifo", str, handle, concurrency=1):
        await clock.advance(SECOND)
    assert [each for each in tried if each < "b"] == ["a1", "a1", "a2", "a3"]
